using System.Collections.Frozen;
using System.Globalization;
using System.Management.Automation;
using System.Numerics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Messages;

namespace Wiber.PowerShell.Messages;

/// <summary>Turns JSON into PowerShell objects.</summary>
internal static class ObjectReader
{
    /// <summary>A double holds every number with this many digits.</summary>
    private const int DoubleDigits = 15;

    /// <summary>The members that every object has, so that no property can have these names.</summary>
    private static readonly FrozenSet<string> ReservedNames = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase, "PSObject", "PSBase", "PSAdapted", "PSExtended", "PSTypeNames", "ToString");

    /// <summary>Reads JSON. An object becomes a custom object, or a hashtable if properties cannot have its names.</summary>
    /// <param name="json">The value.</param>
    /// <param name="types">Its <see cref="PayloadTypes"/>. They are ignored where they do not fit the value.</param>
    /// <param name="isPayload">Whether an object, or each one in an array, is a <see cref="JsonPayload"/>.</param>
    /// <returns>The value, or an <see cref="InvalidJson"/> if it has a duplicate name or an unpaired surrogate.</returns>
    public static object? Read(JsonElement json, JsonElement types = default, bool isPayload = false)
    {
        try
        {
            return ReadValue(json, types, isPayload);
        }
        catch (InvalidOperationException error)
        {
            return new InvalidJson(json.GetRawText(), error.Message);
        }
    }

    /// <summary>Returns the value of the declared type, or the text if it has none or is not of that type.</summary>
    public static object ReadString(string text, JsonElement type)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        return (type.ValueKind == JsonValueKind.String ? type.GetString() : null) switch
        {
            // A sender's own converter may have written the day first, and the parser would take it for the month.
            nameof(DateTime) or nameof(DateTimeOffset) or nameof(DateOnly) when CanSwapDayAndMonth(text) => text,
            nameof(DateTime) when ReadDate(text, culture) is { } time => SentText.Attach(time, text),
            nameof(DateTimeOffset) when DateTimeOffset.TryParse(text, culture, out DateTimeOffset time) =>
                SentText.Attach(time, text),
            nameof(DateOnly) when DateOnly.TryParse(text, culture, out DateOnly date) => SentText.Attach(date, text),
            nameof(TimeOnly) when TimeOnly.TryParse(text, culture, out TimeOnly time) => SentText.Attach(time, text),
            nameof(TimeSpan) when TimeSpan.TryParse(text, culture, out TimeSpan duration) => duration,
            nameof(Guid) when Guid.TryParse(text, out Guid id) => id,
            nameof(Version) when Version.TryParse(text, out Version? version) => version,
            nameof(Uri) when Uri.TryCreate(text, UriKind.RelativeOrAbsolute, out _) => new SentUri(text),
            nameof(Double) when double.TryParse(text, culture, out double number) => SentText.Attach(number, text),
            TypesHeader.Number => ReadNumberText(text) ?? text,
            _ => text,
        };
    }

    /// <summary>
    /// Returns null for invalid text. A time with an offset is an instant. It arrives in local time, as Get-Date returns it, because
    /// PowerShell compares dates without their time zones. A time without an offset is the same in every time zone.
    /// </summary>
    public static DateTime? ReadDate(string text, CultureInfo culture) => DateTime.TryParse(text, culture, out DateTime time) ? time : null;

    public static bool IsPropertyName(string name) => name.Length > 0 && !ReservedNames.Contains(name);

    /// <summary>Whether a date begins with two short numbers, which may follow a weekday.</summary>
    private static bool CanSwapDayAndMonth(string text) =>
        Regex.IsMatch(text, @"^(?:[^0-9]*[0-9]{1,2}[./-] ?|\s*[0-9]{1,2} +)[0-9]{1,2}(?![0-9])");

    private static object? ReadValue(JsonElement json, JsonElement types, bool isPayload) => json.ValueKind switch
    {
        JsonValueKind.Object => ReadObject(json, types, isPayload),
        JsonValueKind.Array when isPayload => JsonText.Attach(new PSObject(ReadArray(json, types, isPayload))),
        JsonValueKind.Array => ReadArray(json, types, isPayload),
        JsonValueKind.String => ReadString(json.GetString()!, types),
        JsonValueKind.Number when json.TryGetInt32(out int number) => number,
        JsonValueKind.Number => ReadNumber(json.GetRawText()),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        _ => null,
    };

    private static object?[] ReadArray(JsonElement json, JsonElement types, bool isPayload)
    {
        // Members are attached to an instance, so even empty arrays must not share one.
        object?[] items = new object?[json.GetArrayLength()];
        int index = 0;
        foreach ((JsonElement item, JsonElement itemTypes) in TypesHeader.PairItems(json, types))
        {
            items[index++] = ReadValue(item, itemTypes, isPayload);
        }

        return items;
    }

    private static object ReadObject(JsonElement json, JsonElement types, bool isPayload)
    {
        Dictionary<string, JsonElement>? declared = types.ValueKind != JsonValueKind.Object
            ? null
            : types.EnumerateObject().DistinctBy(each => each.Name).ToDictionary(each => each.Name, each => each.Value);
        bool isHashtable =
            declared?.GetValueOrDefault("") is { ValueKind: JsonValueKind.String } own && own.ValueEquals(PayloadTypes.Hashtable);
        var members = new (string Name, object? Value)[json.GetPropertyCount()];
        var names = new HashSet<string>(members.Length, StringComparer.OrdinalIgnoreCase);
        int index = 0;
        foreach (JsonProperty each in json.EnumerateObject())
        {
            string name = each.Name;
            members[index++] = (name, ReadValue(each.Value, declared?.GetValueOrDefault(name) ?? default, isPayload: false));
            isHashtable |= !IsPropertyName(name) || !names.Add(name);
        }

        if (isHashtable)
        {
            return new WiberHashtable(members);
        }

        PSObject read = isPayload ? new PSObject(new JsonPayload()) : new PSObject();
        foreach ((string name, object? value) in members)
        {
            read.Properties.Add(new PSNoteProperty(name, value), preValidated: true);
        }

        return isPayload ? read : JsonText.Attach(read);
    }

    /// <summary>Returns null unless the text is a number as the module writes it, because an edit can have changed it to 007.</summary>
    private static object? ReadNumberText(string text)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        if (!double.TryParse(text, NumberStyles.Float, culture, out _))
        {
            return null;
        }

        object number = int.TryParse(text, NumberStyles.AllowLeadingSign, culture, out int small) ? small : ReadNumber(text);
        if (Convert.ToString(Argument.Base(number), culture) != text)
        {
            return null;
        }

        // An export would have the decimal separator of its culture.
        return number is decimal ? SentText.Attach(number, text) : number;
    }

    /// <summary>Returns the first type that holds the number. If none does, the nearest double keeps the digits as its text.</summary>
    private static object ReadNumber(string text)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, culture, out long whole))
        {
            return whole;
        }

        // A decimal rounds silently: it reads 1e-30 as 0.
        if (decimal.TryParse(text, NumberStyles.Float, culture, out decimal exact)
            && (exact.ToString(culture) == text || (text.Length <= DoubleDigits && exact != 0 && (double)exact == double.Parse(text, culture))))
        {
            return exact;
        }

        if (BigInteger.TryParse(text, NumberStyles.AllowLeadingSign, culture, out BigInteger large))
        {
            return large;
        }

        double nearest = double.Parse(text, culture);
        return nearest.ToString(culture).Equals(text, StringComparison.OrdinalIgnoreCase) ? nearest : SentText.Attach(nearest, text);
    }

    /// <summary>The base class unescapes its text, which changes the address.</summary>
    internal sealed class SentUri(string text) : Uri(text, UriKind.RelativeOrAbsolute)
    {
        public override string ToString() => OriginalString;
    }
}
