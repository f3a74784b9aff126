using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;
using Wiber.PowerShell.Messages;

namespace Wiber.PowerShell.Handlers.Binding;

/// <summary>What a cell means in one culture, and its value, which is null if the culture's format or the type does not fit.</summary>
internal sealed record CellReading(string Meaning, object? Value);

/// <summary>Reads a cell in one culture. The parsers of .NET alone accept separators anywhere, and reorder or complete a date.</summary>
internal static class CellFormats
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    public static bool IsNumber(Type type) =>
        type == typeof(BigInteger) || (!type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal);

    public static bool IsDateOrTime(Type type) => type == typeof(DateTime) || type == typeof(DateTimeOffset) || type == typeof(DateOnly)
        || type == typeof(TimeOnly) || type == typeof(TimeSpan);

    /// <summary>Returns null if the cell has no meaning in the culture.</summary>
    public static CellReading? Read(string text, Type type, CultureInfo culture)
    {
        if (type == typeof(TimeOnly))
        {
            return TimeOnly.TryParse(text, culture, out TimeOnly time) ? new($"{time:o}", time) : null;
        }

        if (type == typeof(TimeSpan))
        {
            // A spreadsheet writes 25:00:00 for 25 hours, which .NET reads as days, as it does a number without a unit.
            text = Regex.Replace(
                text, "(?<=^-?)(2[4-9]|[3-9][0-9]|[0-9]{3,6})(?=:[0-9]+:[0-9.,]+$)", hours => $"{Parse(hours) / 24}:{Parse(hours) % 24}");
            return text.Contains(':') && TimeSpan.TryParse(text, culture, out TimeSpan span) ? new($"{span:c}", span) : null;
        }

        return IsNumber(type) ? ReadNumber(text, type, culture.NumberFormat) : ReadDate(text, type, culture);
    }

    private static int Parse(Match digits) => int.Parse(digits.ValueSpan, Invariant);

    private static CellReading? ReadNumber(string text, Type type, NumberFormatInfo format)
    {
        // de-AT groups amounts with a dot, and other numbers with a space. India groups by two digits before the last three.
        string point = format.NumberDecimalSeparator;
        string separators = string.Concat((format.NumberGroupSeparator + format.CurrencyGroupSeparator).Except(point));
        string group = $@"[\p{{Zs}}{separators.Replace("’", "’'", StringComparison.Ordinal)}]";
        Match parts = Regex.Match(
            text.Replace('\u2212', '-'),
            $@"^([+-]?)([0-9]*|[1-9][0-9]{{0,2}}(?<group>{group})(?:(?:[0-9]{{3}}\k<group>)*|(?:[0-9]{{2}}\k<group>)+)[0-9]{{3}})"
                + $"(?:{Regex.Escape(point)}([0-9]*))?(-|(?(group)|[eE][+-]?[0-9]{{1,3}}))?$");
        string whole = string.Concat(parts.Groups[2].Value.Where(char.IsAsciiDigit));
        string number = $"{parts.Groups[1]}{whole}.{parts.Groups[3]}{parts.Groups[4]}";
        if (!double.TryParse(number, NumberStyles.Any, Invariant, out double real))
        {
            return null;
        }

        IFormattable? value = Type.GetTypeCode(type) switch
        {
            TypeCode.Double => real,
            TypeCode.Single => float.Parse(number, NumberStyles.Any, Invariant),
            TypeCode.Decimal => decimal.TryParse(number, NumberStyles.Any, Invariant, out decimal amount) ? amount : null,
            _ => BigInteger.TryParse(number, NumberStyles.Any, Invariant, out BigInteger integer) ? integer : null,
        };

        // The value must have each significant digit of the cell. PowerShell checks the range of an integer.
        string digits = (whole + parts.Groups[3]).Trim('0');
        string? kept = value?.ToString($"E{Math.Max(0, digits.Length - 1)}", Invariant).Split('E')[0];
        bool isExact = kept?.Replace(".", "", StringComparison.Ordinal).Trim('-', '0') == digits;
        return new(real.ToString(Invariant), isExact ? value : null);
    }

    private static CellReading? ReadDate(string text, Type type, CultureInfo culture)
    {
        // ISO 8601 has one reading, even in a culture with another calendar.
        bool isIso = Regex.IsMatch(text, "^[0-9]{4}-");
        culture = isIso ? Invariant : culture;
        if (!DateTimeOffset.TryParse(text, culture, out DateTimeOffset zoned))
        {
            return null;
        }

        DateTime written = zoned.DateTime;
        object? value = zoned;
        if (type == typeof(DateTime))
        {
            value = ObjectReader.ReadDate(text, culture);
        }
        else if (type == typeof(DateOnly))
        {
            value = written.TimeOfDay == TimeSpan.Zero ? DateOnly.FromDateTime(written) : null;
        }

        // The cell must have the year and the day, and as numbers, the culture's order and separator. 04-03-26 may begin with its year.
        DateTimeFormatInfo format = culture.DateTimeFormat;
        Match fields = Regex.Match(text, "^[^0-9]*([0-9]+)([./-]) ?[0-9]+[./-] ?([0-9]+)");
        int[] numbers = [.. Regex.Matches(text, "(?<![0-9:])[0-9]{1,4}(?![0-9:])").Select(each => Parse(each) % 100)];
        (int year, int month, int day) =
            (format.Calendar.GetYear(written) % 100, format.Calendar.GetMonth(written), format.Calendar.GetDayOfMonth(written));
        bool isYearFirst = fields.Groups[1].Length == 4;
        int[] expected = (isYearFirst ? 'y' : format.ShortDatePattern[0]) switch
        {
            'y' when numbers.Length > 2 => [year, month, day],
            'M' when fields.Success => [month, day, year],
            _ when fields.Success => [day, month, year],
            _ => [day, year],
        };
        string separator = fields.Groups[2].Value;
        bool hasSeparator = format.DateSeparator.Contains(separator, StringComparison.Ordinal) || isYearFirst
            || (separator == "-" && fields.Groups[3].Length == 4);
        bool isValid = isIso || (hasSeparator && numbers.AsSpan().StartsWith(expected));
        return new(written.ToString("yyyy-MM-dd", Invariant), isValid ? value : null);
    }
}
