using System.Collections.Specialized;
using System.Globalization;
using System.Management.Automation;
using System.Numerics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.Client.Messages;

namespace Wiber.PowerShell.Messages;

/// <summary>Turns JSON into PowerShell objects.</summary>
internal static class ObjectReader
{
    /// <summary>What PowerShell hangs on every object; a property of such a name is refused.</summary>
    private static readonly string[] ReservedNames = ["PSObject", "PSBase", "PSAdapted", "PSExtended", "PSTypeNames"];

    /// <summary>
    /// Reads JSON as objects: numbers, strings, arrays, and for what stands in braces custom objects, or tables if it has names
    /// that properties cannot have.
    /// </summary>
    /// <param name="json">The value.</param>
    /// <param name="types">Its <see cref="PayloadTypes"/>. They are ignored where they do not fit the value.</param>
    /// <exception cref="InvalidOperationException">A string has an unpaired surrogate.</exception>
    public static object? Read(JsonElement json, JsonElement types = default) => json.ValueKind switch
    {
        JsonValueKind.Object => ReadObject(json, types),
        JsonValueKind.Array => ReadArray(json, types),
        JsonValueKind.String => ReadString(json.GetString()!, types),
        JsonValueKind.Number => ReadNumber(json),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        _ => null,
    };

    /// <summary>Returns the value of the declared type, or the text if it has none or is not of that type.</summary>
    public static object ReadString(string text, JsonElement type)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        return (type.ValueKind == JsonValueKind.String ? type.GetString() : null) switch
        {
            // A sender's own converter may have written the day first, and the parser would take it for the month.
            nameof(DateTime) or nameof(DateTimeOffset) or nameof(DateOnly) when CanSwapDayAndMonth(text) => text,

            // PowerShell compares dates without their time zones, so a date arrives in local time, as Get-Date returns it.
            nameof(DateTime) when DateTime.TryParse(text, culture, out DateTime time) => SentText.Attach(time, text),
            nameof(DateTimeOffset) when DateTimeOffset.TryParse(text, culture, out DateTimeOffset time) =>
                SentText.Attach(time, text),
            nameof(DateOnly) when DateOnly.TryParse(text, culture, out DateOnly date) => SentText.Attach(date, text),
            nameof(TimeOnly) when TimeOnly.TryParse(text, culture, out TimeOnly time) => SentText.Attach(time, text),
            nameof(TimeSpan) when TimeSpan.TryParse(text, culture, out TimeSpan duration) => duration,
            nameof(Guid) when Guid.TryParse(text, out Guid id) => id,
            nameof(Version) when Version.TryParse(text, out Version? version) => version,
            nameof(Uri) when Uri.TryCreate(text, UriKind.RelativeOrAbsolute, out _) => new SentUri(text),
            nameof(Double) when double.TryParse(text, culture, out double number) => number,
            _ => text,
        };
    }

    public static bool IsPropertyName(string name) =>
        name.Length > 0 && !ReservedNames.Contains(name, StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether a date begins with two short numbers, which may follow a weekday.</summary>
    private static bool CanSwapDayAndMonth(string text) =>
        Regex.IsMatch(text, @"^(?:[^0-9]*[0-9]{1,2}[./-] ?|\s*[0-9]{1,2} +)[0-9]{1,2}(?![0-9])");

    private static object?[] ReadArray(JsonElement json, JsonElement types)
    {
        JsonElement[] items =
            types.ValueKind == JsonValueKind.Array && types.GetArrayLength() > 0 ? [.. types.EnumerateArray()] : [default];
        return [.. json.EnumerateArray().Select((item, index) => Read(item, items[Math.Min(index, items.Length - 1)]))];
    }

    /// <summary>
    /// Names in PowerShell do not differ by case alone; of several the last one counts, as in ConvertFrom-Json.
    /// </summary>
    private static object ReadObject(JsonElement json, JsonElement types)
    {
        Dictionary<string, JsonElement>? declared = types.ValueKind != JsonValueKind.Object
            ? null
            : types.EnumerateObject().DistinctBy(each => each.Name).ToDictionary(each => each.Name, each => each.Value);
        IEnumerable<(string Name, object? Value)> members = json.EnumerateObject()
            .Select(each => (each.Name, Read(each.Value, declared?.GetValueOrDefault(each.Name) ?? default)));
        if (declared?.GetValueOrDefault("") is { ValueKind: JsonValueKind.String } own && own.ValueEquals(PayloadTypes.Hashtable))
        {
            return new WiberHashtable(members);
        }

        if (!json.EnumerateObject().All(property => IsPropertyName(property.Name)))
        {
            return ReadTable(members);
        }

        var read = new PSObject();
        foreach ((string name, object? value) in members)
        {
            read.Properties.Remove(name);
            read.Properties.Add(new PSNoteProperty(name, value));
        }

        return read;
    }

    /// <summary>What a custom object cannot hold, a table can: <c>$_.Payload['']</c>.</summary>
    private static OrderedDictionary ReadTable(IEnumerable<(string Name, object? Value)> members)
    {
        var read = new OrderedDictionary(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, object? value) in members)
        {
            read[name] = value;
        }

        return read;
    }

    /// <summary>The first type that holds the number as it stands there: a decimal takes 1e-30 for 0.</summary>
    private static object ReadNumber(JsonElement json) =>
        json.TryGetInt32(out int small) ? small
        : json.TryGetInt64(out long whole) ? whole
        : json.TryGetDecimal(out decimal exact) && (double)exact == json.GetDouble() ? exact
        : BigInteger.TryParse(json.GetRawText(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out BigInteger large) ? large
        : json.GetDouble();

    /// <summary>The base class unescapes its text, which changes the address.</summary>
    private sealed class SentUri(string text) : Uri(text, UriKind.RelativeOrAbsolute)
    {
        public override string ToString() => OriginalString;
    }
}
