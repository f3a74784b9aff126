using System.Globalization;

namespace Wiber.Protocol.Text;

/// <summary>Parses and formats durations, sizes and rates, such as <c>1h30m</c>, <c>512K</c> and <c>10mbit</c>.</summary>
internal static class Quantity
{
    private static readonly (string Unit, long Value)[] Times =
        [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000)];

    /// <summary>Weeks are accepted, but written as days.</summary>
    private static readonly (string Unit, long Value)[] ParsedTimes = [.. Times, ("w", 604_800_000)];

    private static readonly (string Unit, long Value)[] Sizes =
        [("", 1), ("K", 1L << 10), ("M", 1L << 20), ("G", 1L << 30), ("T", 1L << 40)];

    private static readonly (string Unit, long Value)[] Rates =
        [("bit", 1), ("kbit", 1_000), ("mbit", 1_000_000), ("gbit", 1_000_000_000)];

    /// <summary>Formats milliseconds in the largest unit that divides them evenly.</summary>
    public static string Time(long ms) => Write(ms, Times);

    /// <summary>Formats milliseconds approximately, using the two largest units, such as <c>59m 58s</c>.</summary>
    public static string RoughTime(long ms)
    {
        int largest = Math.Max(0, Array.FindLastIndex(Times, each => ms >= each.Value));
        (string unit, long size) = Times[largest];
        string text = string.Create(CultureInfo.InvariantCulture, $"{ms / size}{unit}");
        long rest = largest > 1 ? ms % size / Times[largest - 1].Value : 0;
        return rest == 0 ? text : string.Create(CultureInfo.InvariantCulture, $"{text} {rest}{Times[largest - 1].Unit}");
    }

    /// <summary>Formats bytes in the largest unit that divides them evenly.</summary>
    public static string Bytes(long bytes) => Write(bytes, Sizes);

    /// <summary>Formats bytes approximately, such as <c>512 B</c>, <c>1.5 MiB</c> or <c>120 GiB</c>.</summary>
    public static string RoughBytes(long bytes)
    {
        (string unit, long size) = Sizes.Last(each => each.Value == 1 || bytes >= each.Value);
        double value = (double)bytes / size;
        string number = value.ToString(size > 1 && value < 9.95 ? "0.0" : "0", CultureInfo.InvariantCulture);
        return size == 1 ? $"{number} B" : $"{number} {unit}iB";
    }

    /// <summary>
    /// Tries to parse a duration, such as <c>90s</c>, <c>1h30m</c> or <c>1h 30m</c>, as milliseconds. Each number needs a unit, except
    /// for a lone 0. A capital M is rejected, because it can mean months.
    /// </summary>
    public static bool TryParseTime(string text, out long ms)
    {
        ms = 0;
        long sum = 0;
        for (int start = 0, end = 0; start < text.Length; start = end)
        {
            // A part ends where a digit follows its unit.
            do
            {
                end++;
            }
            while (end < text.Length && (char.IsAsciiDigit(text[end - 1]) || !char.IsAsciiDigit(text[end])));

            string term = text[start..end].TrimEnd(' ');
            if (term.EndsWith('M') || !TryParse(term, ParsedTimes, out long part) || part > long.MaxValue - sum)
            {
                return text == "0";
            }

            sum += part;
        }

        ms = sum;
        return text.Length > 0;
    }

    /// <summary>Returns the error for a duration with a capital M, or null for other text.</summary>
    internal static string? FindAmbiguity(string? text) => text is [.. var number, 'M'] && ushort.TryParse(number, out ushort months)
        ? $"\"{text}\" could mean minutes or months; write {number}m for minutes, or {months * 30}d for months of 30 days"
        : null;

    /// <summary>Tries to parse a size as bytes. A number without a unit means bytes.</summary>
    public static bool TryParseBytes(string text, out long bytes) => TryParse(text, Sizes, out bytes);

    /// <summary>Tries to parse a rate, such as <c>10mbit</c>, as bits per second. A unit is required, except for 0.</summary>
    public static bool TryParseRate(string text, out long bitsPerSecond) => TryParse(text, Rates, out bitsPerSecond) || text == "0";

    internal static string Rate(long bitsPerSecond) => Write(bitsPerSecond, Rates);

    private static string Write(long value, (string Unit, long Value)[] units)
    {
        (string unit, long size) = units.Last(each => each.Value == 1 || (value >= each.Value && value % each.Value == 0));
        return string.Create(CultureInfo.InvariantCulture, $"{value / size}{unit}");
    }

    private static bool TryParse(string text, (string Unit, long Value)[] units, out long value)
    {
        value = 0;
        int digits = text.TakeWhile(char.IsAsciiDigit).Count();
        string unit = text[digits..];
        int found = Array.FindIndex(units, each => each.Unit.Equals(unit, StringComparison.OrdinalIgnoreCase));
        if (found < 0 || !long.TryParse(text.AsSpan(0, digits), NumberStyles.None, CultureInfo.InvariantCulture, out long number)
            || number > long.MaxValue / units[found].Value)
        {
            return false;
        }

        value = number * units[found].Value;
        return true;
    }
}
