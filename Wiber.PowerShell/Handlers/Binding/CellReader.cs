using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;

namespace Wiber.PowerShell.Handlers.Binding;

/// <summary>
/// Reads the cells of one payload for number and date parameters. PowerShell would use only the invariant culture, ignore commas
/// anywhere in a number, and take the first field of any date for its month.
/// </summary>
/// <param name="specified">The value of -Culture, or null for the culture of the calling thread, which settles no ambiguity.</param>
internal sealed class CellReader(CultureInfo? specified)
{
    private const int WarningsMax = 10;
    private const int ShownCharsMax = 50;
    private const int Months = 12;
    private const string IsRounded = "has a fraction, which its integer parameter rounds.";

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private readonly CultureInfo _culture = specified ?? CultureInfo.CurrentCulture;

    public List<string> Warnings { get; } = [];

    private string Remedy => specified is null
        ? "specify the culture of the cells with Register-WiberHandler -Culture"
        : $"write the cell as in {NameOf(specified)}";

    public static string Describe(string name, string text) => $"{name} '{JobError.TakeStart(text, ShownCharsMax)}'";

    /// <summary>Returns the type of the items of an array or a generic collection, or null.</summary>
    public static Type? FindElement(Type type) =>
        type.GenericTypeArguments is [var argument] && type.IsAssignableTo(typeof(IEnumerable)) ? argument : type.GetElementType();

    /// <summary>Returns the value to bind. PowerShell converts it, and rejects it if it does not fit.</summary>
    /// <param name="name">The cell's column.</param>
    /// <param name="value">The cell.</param>
    /// <param name="type">The parameter's type.</param>
    /// <exception cref="MessageFailedException">The cell is not a number, but PowerShell might convert it to one.</exception>
    public object? Read(string name, object? value, Type type)
    {
        Type? element = FindElement(type);
        if (element is not null && value is object?[] items)
        {
            return Array.ConvertAll(items, item => Read(name, item, element));
        }

        bool isList = element is not null;
        type = element ?? type;
        type = Nullable.GetUnderlyingType(type) ?? type;
        TypeCode code = type.IsEnum ? TypeCode.Object : Type.GetTypeCode(type);
        bool isInteger = code is >= TypeCode.SByte and <= TypeCode.UInt64 || type == typeof(BigInteger);
        return value switch
        {
            string text when isInteger || code is >= TypeCode.Single and <= TypeCode.Decimal =>
                ReadNumber(name, text, isInteger, isList),
            decimal or double when isInteger && FormattableString.Invariant($"{value}") is var text && IsFraction(text) =>
                Warn(value, name, text, IsRounded),
            string text when type == typeof(DateTime) || type == typeof(DateTimeOffset) || type == typeof(DateOnly) =>
                ReadDate(name, text, type),
            string text when type == typeof(TimeOnly) && !TimeOnly.TryParse(text, Invariant, out _)
                && TimeOnly.TryParse(text, _culture, out TimeOnly time) => time,
            string text when type == typeof(TimeSpan) && !TimeSpan.TryParse(text, Invariant, out _)
                && TimeSpan.TryParse(text, _culture, out TimeSpan duration) => duration,
            _ => value,
        };
    }

    private static string NameOf(CultureInfo culture) => culture.Name.Length == 0 ? "the invariant culture" : culture.Name;

    private static double ValueOf(string number) => double.Parse(number, NumberStyles.Any, Invariant);

    private static bool IsFraction(string number) => !double.IsInteger(ValueOf(number));

    /// <summary>Returns a number without groups and with a decimal point, or null if it is not valid in a culture.</summary>
    private static string? Normalize(string text, CultureInfo culture)
    {
        NumberFormatInfo format = culture.NumberFormat;

        // People type a space for any space, and an apostrophe for the typographic one. India groups by two digits before the last three.
        string group = string.IsNullOrWhiteSpace(format.NumberGroupSeparator) ? @"\p{Zs}"
            : format.NumberGroupSeparator is "’" or "'" ? "['’]"
            : Regex.Escape(format.NumberGroupSeparator);
        Match number = Regex.Match(
            text.Trim().Replace('\u2212', '-'),
            $"^([+-]?)([0-9]*|[1-9][0-9]{{0,2}}(?:{group}[0-9]{{3}})+|[1-9][0-9]?(?:{group}[0-9]{{2}})+{group}[0-9]{{3}})"
                + $"(?:{Regex.Escape(format.NumberDecimalSeparator)}([0-9]*))?([eE][+-]?[0-9]+|-)?$");
        string normal = number.Groups[1].Value + string.Concat(number.Groups[2].Value.Where(char.IsAsciiDigit))
            + (number.Groups[3].Length > 0 ? $".{number.Groups[3]}" : "") + number.Groups[4];
        return double.TryParse(normal, NumberStyles.Any, Invariant, out _) ? normal : null;
    }

    /// <summary>Returns a culture's reading of a date, however loose, and whether it has that culture's separator and order.</summary>
    private static (DateTime? Date, bool IsValid) ParseDate(string text, Match fields, CultureInfo culture)
    {
        if (!DateTime.TryParse(text, culture, out DateTime date))
        {
            return default;
        }

        // An offset must not move the day.
        DateTime written = DateTimeOffset.TryParse(text, culture, out DateTimeOffset zoned) ? zoned.DateTime : date;
        DateTimeFormatInfo format = culture.DateTimeFormat;
        int first = format.ShortDatePattern[0] switch { 'M' => written.Month, 'd' => written.Day, _ => written.Year % 100 };
        return (date, !fields.Success
            || (format.DateSeparator.Contains(fields.Groups[2].Value, StringComparison.Ordinal) && Field(fields, 1) == first));
    }

    private static int Field(Match fields, int group) => int.Parse(fields.Groups[group].ValueSpan, Invariant);

    private string ReadNumber(string name, string text, bool isInteger, bool isList)
    {
        (string? invariant, string? own) = (Normalize(text, Invariant), Normalize(text, _culture));
        bool hasComma = text.Contains(',', StringComparison.Ordinal);
        if ((specified is null ? invariant ?? own : own ?? invariant) is not { } number)
        {
            // PowerShell also knows 0x10 and 1.5GB.
            string remedy = isList ? $"send a list as an array, or {Remedy}" : Remedy;
            return hasComma
                ? throw new MessageFailedException($"{Describe(name, text)} is not a number in {NameOf(_culture)}; {remedy}")
                : text;
        }

        if (specified is null && own is not null && ValueOf(own) != ValueOf(number))
        {
            _ = Warn(number, name, text, DescribeReadings(number, own));
        }
        else if (isList && hasComma && number == invariant)
        {
            _ = Warn(number, name, text, $"is read as the one number {number}. Send a list as an array.");
        }

        return isInteger && IsFraction(number) ? Warn(number, name, text, IsRounded) : number;
    }

    private object ReadDate(string name, string text, Type type)
    {
        // ISO 8601 has one reading, even in a culture with another calendar.
        if (Regex.IsMatch(text, @"^\s*[0-9]{4}-"))
        {
            return text;
        }

        Match fields = Regex.Match(text, @"^[^0-9]*([0-9]{1,2})([./-]) ?([0-9]{1,2})(?![0-9])");
        (DateTime? invariant, bool isInvariant) = ParseDate(text, fields, Invariant);
        (DateTime? own, bool isOwn) = ParseDate(text, fields, _culture);
        if (own is { } date && (specified is not null || invariant is null || (isOwn && !isInvariant)))
        {
            object value = type == typeof(DateTime) ? date
                : type == typeof(DateOnly) ? DateOnly.FromDateTime(date)
                : DateTimeOffset.TryParse(text, _culture, out DateTimeOffset zoned) ? zoned : (object)text;
            return invariant is null ? value : WarnOfGuess(value, date);
        }

        return invariant is null ? text
            : own is not null && own != invariant ? Warn(text, name, text, DescribeReadings(Format(invariant), Format(own)))
            : WarnOfGuess(text, invariant);

        // The order of the fields is a guess if the form fits neither culture, unless only one order is possible.
        object WarnOfGuess(object value, DateTime? reading) =>
            isOwn || isInvariant || (Field(fields, 1) <= Months && (Field(fields, 3) > Months || Field(fields, 1) == Field(fields, 3)))
                ? value
                : Warn(
                    value, name, text, $"is not a date in {NameOf(_culture)}, and is read as {Format(reading)}. To settle this, {Remedy}.");

        static string Format(DateTime? day) => string.Create(Invariant, $"{day:yyyy-MM-dd}");
    }

    private string DescribeReadings(string invariant, string own) =>
        $"is read as {invariant}, as in the invariant culture, but is {own} in {_culture.Name}. To settle this, {Remedy}.";

    private T Warn<T>(T value, string name, string text, string problem)
    {
        if (Warnings.Count < WarningsMax)
        {
            Warnings.Add($"{Describe(name, text)} {problem}");
        }

        return value;
    }
}
