using System.Globalization;
using System.Management.Automation;
using System.Reflection;
using System.Text;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>Passes cultures and encodings to an isolated process. A name alone would lose what the session has customized.</summary>
internal static class LocaleFrames
{
    /// <summary>The objects whose writable properties customize a culture.</summary>
    private static readonly Func<CultureInfo, object>[] Parts =
        [each => each.NumberFormat, each => each.DateTimeFormat, each => each.DateTimeFormat.Calendar, each => each.TextInfo];

    /// <summary>Writes the name, and the properties that differ from a new culture of that name.</summary>
    public static void WriteCulture(this BinaryWriter writer, CultureInfo culture)
    {
        var copy = new CultureInfo(culture.Name, culture.UseUserOverride);
        writer.Write(culture.Name);
        writer.Write(culture.UseUserOverride);
        for (int part = 0; part < Parts.Length; part++)
        {
            (object source, object target) = (Parts[part](culture), Parts[part](copy));

            // A new calendar resets the other formats.
            foreach (PropertyInfo property in source.GetType().GetProperties().Where(each => each.CanWrite)
                .OrderBy(each => each.PropertyType != typeof(Calendar)))
            {
                string[] texts = ToTexts(property.GetValue(source));
                if (!texts.SequenceEqual(ToTexts(property.GetValue(target))))
                {
                    Set(copy, part, property.Name, texts);
                    writer.WriteOptional(property.Name);
                    writer.Write(part);
                    writer.WriteList(texts, writer.Write);
                }
            }
        }

        writer.WriteOptional(null);
    }

    public static CultureInfo ReadCulture(this BinaryReader reader)
    {
        var culture = new CultureInfo(reader.ReadString(), reader.ReadBoolean());
        while (reader.ReadOptional() is { } name)
        {
            Set(culture, reader.ReadInt32(), name, reader.ReadList(reader.ReadString));
        }

        return culture;
    }

    public static void WriteEncoding(this BinaryWriter writer, Encoding encoding)
    {
        writer.Write(encoding.CodePage);
        writer.Write(encoding.Preamble.IsEmpty);
    }

    public static Encoding ReadEncoding(this BinaryReader reader)
    {
        (int codePage, bool lacksPreamble) = (reader.ReadInt32(), reader.ReadBoolean());
        return codePage switch
        {
            65001 => new UTF8Encoding(!lacksPreamble),
            1200 or 1201 => new UnicodeEncoding(bigEndian: codePage == 1201, !lacksPreamble),
            _ => CodePagesEncodingProvider.Instance.GetEncoding(codePage) ?? Encoding.GetEncoding(codePage),
        };
    }

    private static string[] ToTexts(object? value) => value is Array items
        ? [.. items.Cast<object>().SelectMany(ToTexts)]
        : [FormattableString.Invariant($"{value}")];

    private static void Set(CultureInfo culture, int part, string name, string[] texts)
    {
        object target = Parts[part](culture);
        PropertyInfo property = target.GetType().GetProperty(name)!;
        Type type = property.PropertyType;
        object value = type == typeof(Calendar)
            ? culture.OptionalCalendars.First(each => $"{each}" == texts[0])
            : LanguagePrimitives.ConvertTo(type.IsArray ? texts : texts[0], type, CultureInfo.InvariantCulture);
        property.SetValue(target, value);
    }
}
