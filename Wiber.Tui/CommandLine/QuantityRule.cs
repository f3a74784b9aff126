using System.CommandLine.Parsing;
using System.Globalization;
using Wiber.Protocol.Text;

namespace Wiber.Tui.CommandLine;

/// <summary>Parses numbers of options and arguments, with errors in the words of the user.</summary>
internal static class NumberRule
{
    /// <summary>A whole number of at least so much.</summary>
    public static Func<ArgumentResult, long> Whole(string name, long min) => result =>
    {
        string text = result.Tokens[0].Value;
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value) && value >= min)
        {
            return value;
        }

        result.AddError($"{name} must be an integer of at least {min}, not \"{text}\"");
        return min;
    };

    /// <summary>A whole number within bounds.</summary>
    public static Func<ArgumentResult, long?> Whole(string name, long min, long max) => result =>
    {
        string text = result.Tokens[0].Value;
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value)
            && value >= min
            && value <= max)
        {
            return value;
        }

        result.AddError(string.Create(
            CultureInfo.InvariantCulture, $"{name} must be an integer from {min} to {max}, not \"{text}\""));
        return null;
    };

    /// <summary>A number of seconds, or a duration such as 1m30s.</summary>
    public static Func<ArgumentResult, double> Seconds(string name, double min, double max) => result =>
    {
        string text = result.Tokens[0].Value;
        if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double value))
        {
            value = Quantity.TryParseTime(text, out long ms) ? ms / 1000.0 : double.NaN;
        }

        if (value >= min && value <= max)
        {
            return value;
        }

        result.AddError(string.Create(CultureInfo.InvariantCulture, $"{name} must be from {min} to {max} seconds, not \"{text}\""));
        return min;
    };

    /// <summary>A port.</summary>
    public static Func<ArgumentResult, int?> Port(string name) => result =>
    {
        string text = result.Tokens[0].Value;
        if (ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort value) && value > 0)
        {
            return value;
        }

        result.AddError($"{name} must be a port number from 1 to {ushort.MaxValue}, not \"{text}\"");
        return null;
    };
}

/// <summary>Parses times and sizes of options, with errors in the words of the user.</summary>
internal static class QuantityRule
{
    /// <summary>A duration in milliseconds, such as 90s, 12h, 7d or 0.</summary>
    public static Func<ArgumentResult, long?> Time(
        string name, long msMax = long.MaxValue, string examples = "90s, 30m, 12h or 7d, or 0") => result =>
    {
        if (Quantity.FindAmbiguity(result.Tokens[0].Value) is { } ambiguity)
        {
            result.AddError($"{name} {ambiguity}");
            return null;
        }

        long? ms = Parse(result, Quantity.TryParseTime, $"{name} must be a duration such as {examples}");
        return Limit(result, name, ms, msMax, Quantity.Time);
    };

    /// <summary>A size in bytes, such as 512K or 10G.</summary>
    public static Func<ArgumentResult, long?> Bytes(string name, long bytesMax = long.MaxValue) => result => Limit(
        result,
        name,
        Parse(result, Quantity.TryParseBytes, $"{name} must be a size such as 4096, 512K, 64M or 10G"),
        bytesMax,
        Quantity.Bytes);

    /// <summary>A rate in bits per second, such as 10mbit.</summary>
    public static Func<ArgumentResult, long?> Rate(string name) =>
        result => Parse(result, Quantity.TryParseRate, $"{name} must be a rate such as 500kbit, 10mbit or 1gbit");

    private delegate bool TryParse(string text, out long value);

    private static long? Parse(ArgumentResult result, TryParse parse, string rule)
    {
        string text = result.Tokens[0].Value;
        if (parse(text, out long value))
        {
            return value;
        }

        result.AddError($"{rule}, not \"{text}\"");
        return null;
    }

    private static long? Limit(ArgumentResult result, string name, long? value, long max, Func<long, string> write)
    {
        if (value is null || value <= max)
        {
            return value;
        }

        result.AddError($"{name} must be at most {write(max)}, not \"{result.Tokens[0].Value}\"");
        return null;
    }
}
