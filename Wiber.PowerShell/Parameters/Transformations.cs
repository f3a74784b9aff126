using System.Collections;
using System.Globalization;
using System.Management.Automation;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Errors;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Parameters;

// A parameter for a duration, time or start position has the type object. Pester mocks and proxy functions copy a parameter's
// type but not its transformation, so a TimeSpan parameter would reject 12h there. The help shows the transformed type.

/// <summary>Takes a duration as a number of seconds, a text such as 500ms, 90s or 7d, or a TimeSpan.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class DurationTransformationAttribute : ArgumentTransformationAttribute
{
    /// <inheritdoc/>
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData) =>
        Read(Argument.Unwrap(inputData));

    /// <summary>Reads a duration.</summary>
    /// <exception cref="ArgumentTransformationMetadataException">It is none.</exception>
    internal static TimeSpan Read(object? value) => TryRead(value, out TimeSpan duration)
        ? duration
        : throw new ArgumentTransformationMetadataException(
            Quantity.FindAmbiguity(value as string) ?? $"\"{value}\" is not a duration such as 5 (seconds), 500ms, 90s, 30m, 12h or 7d");

    /// <summary>Reads a duration; a number is seconds.</summary>
    internal static bool TryRead(object? value, out TimeSpan duration)
    {
        switch (value)
        {
            case TimeSpan given:
                duration = given;
                return true;
            case string text when Quantity.TryParseTime(text, out long ms):
                return TryMilliseconds(ms, out duration);
            case string text when text.Contains(':', StringComparison.Ordinal):
                // The general parser reads 24:00:00 as 24 days.
                return TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out duration);
            case string text when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number):
                return TryMilliseconds(number * 1000, out duration);
            case byte or short or int or long or double or float or decimal:
                return TryMilliseconds(Convert.ToDouble(value, CultureInfo.InvariantCulture) * 1000, out duration);
            default:
                duration = default;
                return false;
        }
    }

    private static bool TryMilliseconds(double ms, out TimeSpan duration)
    {
        bool fits = ms >= 0 && ms < TimeSpan.MaxValue.TotalMilliseconds;
        duration = fits ? TimeSpan.FromMilliseconds(ms) : default;
        return fits;
    }
}

/// <summary>Takes the age at which data is deleted. It needs a unit, because a bare number may have been meant as days.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class AgeTransformationAttribute : ArgumentTransformationAttribute
{
    /// <inheritdoc/>
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData) => Read(Argument.Unwrap(inputData));

    /// <exception cref="CommandException">The value is neither a duration with a unit nor 0.</exception>
    internal static TimeSpan Read(object? value)
    {
        bool isNumber = double.TryParse(Convert.ToString(value, CultureInfo.InvariantCulture), CultureInfo.InvariantCulture, out _);

        // A number that is cast to TimeSpan counts ticks, which are less than a millisecond.
        if (DurationTransformationAttribute.TryRead(value, out TimeSpan age)
            && (age == TimeSpan.Zero || (!isNumber && age.TotalMilliseconds >= 1)))
        {
            return age;
        }

        throw CommandException.InvalidArgument(
            Quantity.FindAmbiguity(value as string) ?? $"\"{value}\" is not a duration with a unit, such as 90s, 12h or 7d",
            "Add a unit, or specify 0.",
            value);
    }
}

/// <summary>Converts a rate such as 10mbit, or a number, to bits per second.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class RateTransformationAttribute : ArgumentTransformationAttribute
{
    /// <inheritdoc/>
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData) => Argument.Unwrap(inputData) switch
    {
        int bits => (long)bits,
        long bits => bits,
        string text when Quantity.TryParseRate(text, out long bits) => bits,
        var value => throw new ArgumentTransformationMetadataException($"\"{value}\" is not a rate such as 500kbit, 10mbit or 1gbit"),
    };
}

/// <summary>Takes where to begin: Earliest, Latest, or an offset.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class FetchStartTransformationAttribute : ArgumentTransformationAttribute
{
    /// <inheritdoc/>
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData)
    {
        object? value = Argument.Unwrap(inputData);
        return TryRead(value, out FetchStart start)
            ? start
            : throw new ArgumentTransformationMetadataException(
                $"\"{value}\" is not Earliest, Latest or a non-negative offset; to start at a time, use -Since");
    }

    /// <summary>Reads where to begin.</summary>
    internal static bool TryRead(object? value, out FetchStart start)
    {
        switch (Convert.ToString(value, CultureInfo.InvariantCulture)?.ToLowerInvariant())
        {
            case "earliest":
                start = FetchStart.Earliest;
                return true;
            case "latest":
                start = FetchStart.Latest;
                return true;
            case { } text when value is not FetchStart
                && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long offset):
                start = FetchStart.At(offset);
                return true;
            default:
                start = value is FetchStart given ? given : default;
                return value is FetchStart;
        }
    }
}

/// <summary>Takes a time as a DateTime, a text such as 2026-01-31T12:00:00Z, or how long ago, such as 90s or 2h.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class InstantTransformationAttribute : ArgumentTransformationAttribute
{
    /// <inheritdoc/>
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData)
    {
        object? value = Argument.Unwrap(inputData);
        return TryRead(value, DateTimeOffset.UtcNow, out DateTimeOffset time)
            ? time
            : throw new ArgumentTransformationMetadataException(
                Quantity.FindAmbiguity(value as string)
                    ?? $"\"{value}\" is not a timestamp such as 2026-01-31T12:00:00Z, or an age such as 90s or 2h");
    }

    /// <summary>Reads a time; how long ago counts from now.</summary>
    internal static bool TryRead(object? value, DateTimeOffset now, out DateTimeOffset time)
    {
        switch (value)
        {
            case DateTimeOffset given:
                time = given;
                return true;
            case DateTime given:
                time = given.Kind == DateTimeKind.Unspecified ? DateTime.SpecifyKind(given, DateTimeKind.Local) : given;
                return true;
            case TimeSpan ago:
                time = now - ago;
                return true;
            case string text when Quantity.TryParseTime(text, out long ms):
                time = now - TimeSpan.FromMilliseconds(ms);
                return true;
            case string text:
                return InstantText.TryParseTyped(text, DateTimeStyles.AssumeLocal, out time)
                    || (IsLocalDate(text) && DateTimeOffset.TryParse(text, CultureInfo.CurrentCulture, DateTimeStyles.AssumeLocal, out time));
            default:
                time = default;
                return false;
        }
    }

    /// <summary>
    /// Whether a text starts with a complete date in the session's format, as Export-Csv writes it. A table's MM-dd has no year, and
    /// some cultures would swap its month and day.
    /// </summary>
    private static bool IsLocalDate(string text) =>
        text.Split(CultureInfo.CurrentCulture.DateTimeFormat.DateSeparator.Trim(), StringSplitOptions.TrimEntries)
            is [{ Length: 1 or 2 or 4 } first, { Length: <= 3 }, _, ..] && first.All(char.IsAsciiDigit);
}

/// <summary>Takes addresses of nodes as a Uri, or as a text with or without scheme and port.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class NodeUriTransformationAttribute : ArgumentTransformationAttribute
{
    /// <inheritdoc/>
    public override object Transform(EngineIntrinsics engineIntrinsics, object inputData)
    {
        object? value = Argument.Unwrap(inputData);
        return value is IEnumerable many and not string
            ? many.Cast<object>().Select(each => Read(Argument.Unwrap(each))).ToArray()
            : new[] { Read(value) };
    }

    /// <summary>Reads an address.</summary>
    /// <exception cref="ArgumentTransformationMetadataException">It is none.</exception>
    internal static Uri Read(object? value) => TryRead(value, out Uri? uri)
        ? uri!
        : throw new ArgumentTransformationMetadataException(
            $"\"{value}\" is not a node address such as http://10.0.0.1:9101 or 10.0.0.1:9101");

    /// <summary>Reads an address.</summary>
    internal static bool TryRead(object? value, out Uri? uri)
    {
        // A Uri has a port, which its text omits if it is the scheme's default.
        string text = value is Uri { IsAbsoluteUri: true, Host.Length: > 0 } given ? ClusterAddresses.Format([given]) : $"{value}";
        if (!text.Contains("://", StringComparison.Ordinal))
        {
            bool hasCa = !string.IsNullOrEmpty(Environment.GetEnvironmentVariable(WiberClient.AuthorityVariable));
            text = hasCa ? $"https://{text}" : $"http://{text}";
        }

        uri = ClusterAddresses.ParseAddress(text);
        return uri is not null;
    }
}

/// <summary>Bounds a duration.</summary>
/// <param name="msMin">The shortest, in milliseconds.</param>
/// <param name="msMax">The longest, in milliseconds.</param>
[AttributeUsage(AttributeTargets.Property)]
public sealed class ValidateDurationAttribute(long msMin, long msMax) : ValidateArgumentsAttribute
{
    /// <summary>The shortest, in milliseconds.</summary>
    public long MsMin { get; } = msMin;

    /// <summary>The longest, in milliseconds.</summary>
    public long MsMax { get; } = msMax;

    /// <inheritdoc/>
    protected override void Validate(object arguments, EngineIntrinsics engineIntrinsics)
    {
        if (arguments is TimeSpan given && (given.TotalMilliseconds < MsMin || given.TotalMilliseconds > MsMax))
        {
            throw new ValidationMetadataException(
                $"the duration must be from {Quantity.Time(MsMin)} to {Quantity.Time(MsMax)}, not {given}");
        }
    }
}

/// <summary>Bounds a -Timeout of requests. A longer one was probably meant for a job.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class ValidateRequestTimeoutAttribute : ValidateArgumentsAttribute
{
    public const string Meaning = "-Timeout limits a request to the cluster, not a job. For jobs, use the queue's -TimeLimit";

    protected override void Validate(object arguments, EngineIntrinsics engineIntrinsics)
    {
        if (arguments is TimeSpan { TotalMilliseconds: < 100 or > 3_600_000 } given)
        {
            throw new ValidationMetadataException($"the duration must be from 100ms to 1h, not {given}. {Meaning}.");
        }
    }
}

/// <summary>What a user gave as an argument.</summary>
internal static class Argument
{
    /// <summary>The object itself, without what PowerShell wraps around it.</summary>
    public static object? Base(object? value) => value is PSObject wrapped ? wrapped.BaseObject : value;

    /// <summary>
    /// The value without what PowerShell wraps around it. A number that ends in a letter is the text that was typed: PowerShell
    /// takes
    /// <c>7d</c> for the decimal number 7 and <c>90s</c> for the short integer 90, and who types them means days and seconds. Of a
    /// time that came out of a file or a job only its properties are left; one of them is the time.
    /// </summary>
    public static object? Unwrap(object? value)
    {
        if (value is not PSObject wrapped)
        {
            return value;
        }

        object plain = wrapped.BaseObject;
        if (plain is PSCustomObject)
        {
            return wrapped.Properties[nameof(DateTimeOffset.UtcDateTime)]?.Value ?? plain;
        }

        return plain is IConvertible and not string and not DateTime && wrapped.ToString() is { Length: > 0 } typed
            && char.IsAsciiLetter(typed[^1]) && !IsText(plain, typed)
                ? typed
                : plain;
    }

    private static bool IsText(object plain, string typed) =>
        string.Equals(Convert.ToString(plain, CultureInfo.InvariantCulture), typed, StringComparison.Ordinal);
}
