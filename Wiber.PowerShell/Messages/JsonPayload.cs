using System.ComponentModel;
using System.Globalization;
using System.Management.Automation;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// The base object of a JSON payload, whose properties are note properties. Cmdlets such as Invoke-RestMethod unwrap their
/// arguments, and an unwrapped custom object is empty. Wiber.Format.ps1xml names this class.
/// </summary>
[TypeConverter(typeof(Converter))]
internal sealed class JsonPayload : ICloneable
{
    /// <summary>The message, if this is its whole payload. It is not public, because PowerShell would list it as a property.</summary>
    internal Message? Source { get; set; }

    public override string ToString() => JsonText.Of(PSObject.AsPSObject(this));

    /// <summary>PSObject.Copy adds the properties.</summary>
    object ICloneable.Clone() => new JsonPayload();

    private static PSObject ToCustom(PSObject source)
    {
        var custom = new PSObject();
        foreach (PSPropertyInfo property in source.Properties)
        {
            custom.Properties.Add(property);
        }

        return custom;
    }

    /// <summary>
    /// PowerShell casts only a custom object to a class. With a converter, it prefers an overload for char[] to one for string.
    /// </summary>
    internal sealed class Converter : TypeConverter
    {
        public override bool CanConvertTo(ITypeDescriptorContext? context, Type? destinationType) => true;

        public override object? ConvertTo(ITypeDescriptorContext? context, CultureInfo? culture, object? value, Type destinationType) =>
            LanguagePrimitives.ConvertTo(
                destinationType == typeof(char[]) ? $"{value}" : ToCustom(PSObject.AsPSObject(value)),
                destinationType,
                culture);
    }
}
