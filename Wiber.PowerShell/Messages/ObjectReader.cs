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
    /// <summary>A double holds every number with this many digits.</summary>
    private const int DoubleDigits = 15;

    /// <summary>The members that every object has, so that no property can have these names.</summary>
    private static readonly string[] ReservedNames = ["PSObject", "PSBase", "PSAdapted", "PSExtended", "PSTypeNames", "ToString"];

    /// <summary>Reads JSON. An object becomes a custom object, or a hashtable if properties cannot have its names.</summary>
    /// <param name="json">The value.</param>
    /// <param name="types">Its <see cref="PayloadTypes"/>. They are ignored where they do not fit the value.</param>
    /// <returns>The value, or an <see cref="InvalidJson"/> if it has a duplicate name or an unpaired surrogate.</returns>
    public static object? Read(JsonElement json, JsonElement types = default)
    {
        try
        {
            return ReadValue(json, types);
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
            nameof(Double) when double.TryParse(text, culture, out double number) => number,
            _ => text,
        };
    }

    /// <summary>
    /// Returns null for invalid text. PowerShell compares dates without their time zones, so a time arrives in local time, as Get-Date
    /// returns it. Midnight is a date without a time, which must keep its day.
    /// </summary>
    public static DateTime? ReadDate(string text, CultureInfo culture)
    {
        if (!DateTime.TryParse(text, culture, DateTimeStyles.RoundtripKind, out DateTime time))
        {
            return null;
        }

        if (DateTimeOffset.TryParse(text, culture, out DateTimeOffset sent) && sent.TimeOfDay == TimeSpan.Zero)
        {
            return DateTime.SpecifyKind(sent.DateTime, time.Kind);
        }

        return time.Kind == DateTimeKind.Utc ? time.ToLocalTime() : time;
    }

    public static bool IsPropertyName(string name) =>
        name.Length > 0 && !ReservedNames.Contains(name, StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether a date begins with two short numbers, which may follow a weekday.</summary>
    private static bool CanSwapDayAndMonth(string text) =>
        Regex.IsMatch(text, @"^(?:[^0-9]*[0-9]{1,2}[./-] ?|\s*[0-9]{1,2} +)[0-9]{1,2}(?![0-9])");

    private static object? ReadValue(JsonElement json, JsonElement types) => json.ValueKind switch
    {
        JsonValueKind.Object => ReadObject(json, types),
        JsonValueKind.Array => ReadArray(json, types),
        JsonValueKind.String => ReadString(json.GetString()!, types),
        JsonValueKind.Number => ReadNumber(json),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        _ => null,
    };

    private static object?[] ReadArray(JsonElement json, JsonElement types)
    {
        JsonElement[] items =
            types.ValueKind == JsonValueKind.Array && types.GetArrayLength() > 0 ? [.. types.EnumerateArray()] : [default];
        return [.. json.EnumerateArray().Select((item, index) => ReadValue(item, items[Math.Min(index, items.Length - 1)]))];
    }

    private static object ReadObject(JsonElement json, JsonElement types)
    {
        Dictionary<string, JsonElement>? declared = types.ValueKind != JsonValueKind.Object
            ? null
            : types.EnumerateObject().DistinctBy(each => each.Name).ToDictionary(each => each.Name, each => each.Value);
        (string Name, object? Value)[] members =
            [.. json.EnumerateObject().Select(each => (each.Name, ReadValue(each.Value, declared?.GetValueOrDefault(each.Name) ?? default)))];
        bool isHashtable =
            declared?.GetValueOrDefault("") is { ValueKind: JsonValueKind.String } own && own.ValueEquals(PayloadTypes.Hashtable);
        var names = new HashSet<string>(members.Length, StringComparer.OrdinalIgnoreCase);
        if (isHashtable || !Array.TrueForAll(members, each => IsPropertyName(each.Name) && names.Add(each.Name)))
        {
            return new WiberHashtable(members);
        }

        var read = new PSObject();
        foreach ((string name, object? value) in members)
        {
            read.Properties.Add(new PSNoteProperty(name, value));
        }

        return JsonText.Attach(read);
    }

    /// <summary>Returns the first type that holds the number. If none does, the nearest double keeps the digits as its text.</summary>
    private static object ReadNumber(JsonElement json)
    {
        if (json.TryGetInt64(out long whole))
        {
            return json.TryGetInt32(out int small) ? small : (object)whole;
        }

        CultureInfo culture = CultureInfo.InvariantCulture;
        string text = json.GetRawText();
        double nearest = double.Parse(text, culture);

        // A decimal rounds silently: it reads 1e-30 as 0.
        if (json.TryGetDecimal(out decimal exact)
            && (exact.ToString(culture) == text || (text.Length <= DoubleDigits && exact != 0 && (double)exact == nearest)))
        {
            return exact;
        }

        if (BigInteger.TryParse(text, NumberStyles.AllowLeadingSign, culture, out BigInteger large))
        {
            return large;
        }

        return nearest.ToString(culture).Equals(text, StringComparison.OrdinalIgnoreCase) ? nearest : SentText.Attach(nearest, text);
    }

    /// <summary>The base class unescapes its text, which changes the address.</summary>
    private sealed class SentUri(string text) : Uri(text, UriKind.RelativeOrAbsolute)
    {
        public override string ToString() => OriginalString;
    }
}
