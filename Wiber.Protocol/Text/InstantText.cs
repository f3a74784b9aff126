using System.Globalization;
using System.Text.RegularExpressions;

namespace Wiber.Protocol.Text;

/// <summary>Parses and formats ISO 8601 timestamps.</summary>
internal static partial class InstantText
{
    private const DateTimeStyles Utc = DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal;

    private static readonly string[] Rfc3339 =
    [
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", "yyyy-MM-dd HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd HH:mm:ss.FFFFFFFzzz",
    ];

    private static readonly string[] TimesOfDay = ["H:mm", "H:mm:ss.FFFFFFF"];

    private static readonly string[] Typed =
    [
        "yyyy-MM-dd'T'H:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'H:mmK", "yyyy-MM-dd H:mm:ss.FFFFFFFK", "yyyy-MM-dd H:mmK", "yyyy-MM-dd", .. TimesOfDay,
        "ddd yyyy-MM-dd H:mm:ssK",
    ];

    /// <summary>Parses an RFC 3339 timestamp, such as <c>2026-01-31T12:00:00Z</c>, to UTC. Its fraction is truncated to 100 ns.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out DateTimeOffset time) =>
        DateTimeOffset.TryParseExact(Normalize(text.ToString()), Rfc3339, CultureInfo.InvariantCulture, Utc, out time);

    /// <summary>Parses a time that a user typed. It may omit the seconds, the offset, and either the date or the time of day.</summary>
    /// <param name="text">The text to parse.</param>
    /// <param name="zone">The time zone to assume if the text has no offset.</param>
    /// <param name="time">The parsed time.</param>
    public static bool TryParseTyped(string text, DateTimeStyles zone, out DateTimeOffset time) =>
        DateTimeOffset.TryParseExact(
            Normalize(text).Replace(" UTC", "Z", StringComparison.Ordinal), Typed, CultureInfo.InvariantCulture, zone | DateTimeStyles.AllowWhiteSpaces, out time);

    /// <summary>Formats a time, and appends its offset unless the text is read as the same instant in the reader's time zone.</summary>
    public static string Format(DateTimeOffset time, string format, TimeZoneInfo reader)
    {
        bool needsOffset = reader.GetUtcOffset(time) != time.Offset || reader.IsAmbiguousTime(time);
        return time.ToString(needsOffset ? format + "zzz" : format, CultureInfo.InvariantCulture);
    }

    /// <summary>Whether a text is a local time without a date that has passed today. As a due time, it may be meant for tomorrow.</summary>
    public static bool IsPastTimeOfDay(string text) =>
        TimeOnly.TryParseExact(text, TimesOfDay, CultureInfo.InvariantCulture, DateTimeStyles.AllowWhiteSpaces, out TimeOnly typed)
        && typed.ToTimeSpan() < DateTime.Now.TimeOfDay;

    /// <summary>RFC 3339 allows <c>t</c>, <c>z</c> and nanoseconds, which no format string accepts.</summary>
    private static string Normalize(string text) => ExcessDigits().Replace(text, "$1").ToUpperInvariant();

    [GeneratedRegex(@"(\.[0-9]{7})[0-9]+")]
    private static partial Regex ExcessDigits();
}
