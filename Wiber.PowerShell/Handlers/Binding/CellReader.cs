using System.Collections;
using System.Globalization;
using System.Management.Automation;
using System.Numerics;
using System.Text.RegularExpressions;
using Wiber.Client.Consuming;

namespace Wiber.PowerShell.Handlers.Binding;

/// <summary>
/// Reads the cells of a payload for number, date and time parameters. PowerShell would use only the invariant culture, ignore commas
/// anywhere in a number, round it, and take the first field of any date for its month.
/// </summary>
/// <param name="specified">The value of -Culture, or null for both the calling thread's and the invariant culture.</param>
internal sealed class CellReader(CultureInfo? specified)
{
    private const int ShownCharsMax = 50;

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    public static string Describe(string name, string text) => $"{name} '{JobError.TakeStart(text, ShownCharsMax)}'";

    /// <summary>Returns the type of the items of an array or a generic collection, or null.</summary>
    public static Type? FindElement(Type type) =>
        type.GenericTypeArguments is [var argument] && type.IsAssignableTo(typeof(IEnumerable)) ? argument : type.GetElementType();

    /// <summary>Returns the value to bind.</summary>
    /// <param name="name">The cell's column.</param>
    /// <param name="value">The cell.</param>
    /// <param name="type">The parameter's type.</param>
    /// <exception cref="MessageFailedException">The cell has no valid reading, or two.</exception>
    public object? Read(string name, object? value, Type type)
    {
        Type? element = FindElement(type);
        if (element is not null && value is object?[] items)
        {
            return Array.ConvertAll(items, item => Read(name, item, element));
        }

        Type itemType = Nullable.GetUnderlyingType(element ?? type) ?? element ?? type;
        object? read = ReadItem(name, value, itemType, isInList: element is not null);

        // PowerShell converts a single value to a generic list through its text, which changes a decimal's digits in 7.7.
        bool isTyped = (CellFormats.IsNumber(itemType) || CellFormats.IsDateOrTime(itemType)) && itemType.IsInstanceOfType(read);
        return element is not null && isTyped ? new[] { read } : read;
    }

    private object? ReadItem(string name, object? value, Type type, bool isInList)
    {
        bool isNumber = CellFormats.IsNumber(type);
        if (value is null || type.IsInstanceOfType(value) || !(isNumber || CellFormats.IsDateOrTime(type)))
        {
            return value;
        }

        if (value is not string text)
        {
            return value is int or long or decimal or double or BigInteger
                ? Choose(name, FormattableString.Invariant($"{value}"), type, Invariant)
                : value;
        }

        if (isNumber && isInList && Regex.IsMatch(text, "[0-9][, ][0-9]{3}(?![0-9])"))
        {
            throw new MessageFailedException($"{Describe(name, text)} is one number or several; send a list as an array");
        }

        // PowerShell's literals, such as 0x10 and 1.5GB, are the same in every culture.
        if (isNumber && Regex.IsMatch(text, @"^(0x[0-9a-f]{1,7}|[0-9]{1,12}(\.[0-9]{1,2})?[kmgtp]b)$", RegexOptions.IgnoreCase))
        {
            // Without the suffix d, a fraction is a double, whose binary error .NET 11 carries into the decimal.
            string literal = text.Contains('.', StringComparison.Ordinal) ? text.Insert(text.Length - 2, "d") : text;
            return Read(name, LanguagePrimitives.ConvertTo(literal, typeof(decimal), Invariant), type);
        }

        return Choose(name, text, type, specified);
    }

    private static object Choose(string name, string text, Type type, CultureInfo? only)
    {
        CultureInfo culture = only ?? CultureInfo.CurrentCulture;
        string cultureName = culture.Name.Length == 0 ? "the invariant culture" : culture.Name;
        string example = Type.GetTypeCode(type) switch
        {
            TypeCode.Single or TypeCode.Double or TypeCode.Decimal => $", such as 19{culture.NumberFormat.NumberDecimalSeparator}99",
            TypeCode.DateTime => ", or as 2026-03-04",
            _ => "",
        };
        string remedy = only is null
            ? "specify the culture of the cells with Register-WiberHandler -Culture"
            : $"write the cell as in {cultureName}{example}";
        CellReading? own = CellFormats.Read(text.Trim(), type, culture);
        CellReading? invariant = only is null ? CellFormats.Read(text.Trim(), type, Invariant) : null;

        // The worker's reading counts even if it is not valid: under de-DE, 2,500 for an integer must not become 2500.
        if (own is not null && invariant?.Value is not null && own.Meaning != invariant.Meaning)
        {
            throw new MessageFailedException(
                $"{Describe(name, text)} is {own.Meaning} in {cultureName}, but {invariant.Meaning} in the invariant culture; {remedy}");
        }

        string problem = CellFormats.IsNumber(type) && (own ?? invariant) is not null
            ? $"would be rounded as {type.Name}; correct the cell, or the type of its parameter"
            : $"is not a valid {type.Name} in {cultureName}; {remedy}";
        return own?.Value ?? invariant?.Value ?? throw new MessageFailedException($"{Describe(name, text)} {problem}");
    }
}
