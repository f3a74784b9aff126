using System.Globalization;
using System.Text.RegularExpressions;
using NodaTime;
using NodaTime.Text;
using NodaTime.TimeZones;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Text;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// The occurrences of <c>@every 45m from 2027-01-04T09:00</c>. The start is the first one. Whole days are counted on the wall clock,
/// with the daylight-saving rules of cron, and other intervals in elapsed time.
/// </summary>
internal sealed partial class IntervalExpression
{
    private const long SecondsMax = 3_660 * TimeSpan.SecondsPerDay;
    private const string Example = "such as \"@every 45m\", \"@every 1h30m\" or \"@every 2w from 2027-01-04T09:00\"";

    private static readonly string[] StartFormats = ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd'T'HH:mm:ssK"];

    private static readonly ZoneLocalMappingResolver Resolver =
        Resolvers.CreateMappingResolver(Resolvers.ReturnEarlier, Resolvers.ReturnStartOfIntervalAfter);

    private readonly long _seconds;
    private readonly DateTimeZone _zone;

    /// <summary>The wall time is kept apart, because it may be one that the first day skips.</summary>
    private readonly (LocalDateTime Wall, Instant At)? _start;

    /// <exception cref="FormatException">The expression is invalid. The message has an example.</exception>
    public IntervalExpression(string text, DateTimeZone zone)
    {
        Match match = Syntax().Match(text);
        _zone = zone;
        _seconds = Quantity.TryParseTime(match.Groups["length"].Value, out long ms) ? ms / TimeSpan.MillisecondsPerSecond : 0;
        if (_seconds is 0 or > SecondsMax)
        {
            throw new FormatException($"invalid interval \"{text}\": expected 1s to 3660d in the units s, m, h, d and w, {Example}");
        }

        _start = match.Groups["start"] is { Success: true } start
            ? ReadStart(start.Value.Replace(' ', 'T'))
                ?? throw new FormatException($"invalid start in \"{text}\": expected a date from 1970 to 2399 and an optional time, {Example}")
            : null;
    }

    public bool HasStart => _start is not null;

    private bool IsWholeDays => _seconds % TimeSpan.SecondsPerDay == 0;

    public bool HasLengthOf(IntervalExpression other) => _seconds == other._seconds;

    /// <summary>Returns the start for an interval that begins now: one interval later, at a whole minute if it has no seconds.</summary>
    public string FormatDefaultStart(long nowUs)
    {
        bool hasSeconds = _seconds % TimeSpan.SecondsPerMinute != 0;
        long seconds = nowUs / TimeSpan.MicrosecondsPerSecond;
        ZonedDateTime now = Instant.FromUnixTimeSeconds(seconds - (hasSeconds ? 0 : seconds % 60)).InZone(_zone);
        ZonedDateTime later = now + Duration.FromSeconds(_seconds);
        LocalDateTime wall = IsWholeDays ? now.LocalDateTime.PlusSeconds(_seconds) : later.LocalDateTime;
        bool isRepeated = !IsWholeDays && _zone.ResolveLocal(wall, Resolver) != later;
        return wall.ToString(hasSeconds ? "uuuu-MM-dd'T'HH:mm:ss" : "uuuu-MM-dd'T'HH:mm", CultureInfo.InvariantCulture)
            + (isRepeated ? OffsetPattern.CreateWithInvariantCulture("+HH:mm").Format(later.Offset) : "");
    }

    /// <inheritdoc cref="CronCalendar.FindNext"/>
    public long FindNext(long afterUs)
    {
        (LocalDateTime wall, Instant start) = _start ?? throw new FormatException("the interval has no start");
        long FindOccurrence(long number) => ToUs(IsWholeDays && number > 0
            ? _zone.ResolveLocal(wall.PlusSeconds(number * _seconds), Resolver).ToInstant()
            : start + Duration.FromSeconds(number * _seconds));

        // A change of the zone's offset moves an occurrence by at most a day.
        afterUs = Math.Min(afterUs, StoredSchedule.NeverUs);
        long next = Math.Max(0, ((afterUs - ToUs(start)) / (_seconds * TimeSpan.MicrosecondsPerSecond)) - 1);
        while (FindOccurrence(next) <= afterUs)
        {
            next++;
        }

        return Math.Min(FindOccurrence(next), StoredSchedule.NeverUs);
    }

    private static long ToUs(Instant time) => time.ToUnixTimeTicks() / TimeSpan.TicksPerMicrosecond;

    /// <summary>Every node must be able to read a stored schedule, so this admits neither milliseconds nor capitals.</summary>
    [GeneratedRegex(@"^@(?i:every) (?<length>(?:[0-9]{1,9}[smhdw]){1,5})(?: from (?<start>.+))?$")]
    private static partial Regex Syntax();

    private (LocalDateTime, Instant)? ReadStart(string text)
    {
        if (!DateTime.TryParseExact(text, StartFormats, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out DateTime time)
            || time.Year is < 1970 or > 2399)
        {
            return null;
        }

        LocalDateTime wall = LocalDateTime.FromDateTime(time);
        ZonedDateTime zoned = time.Kind == DateTimeKind.Utc ? wall.InUtc().WithZone(_zone) : _zone.ResolveLocal(wall, Resolver);
        return (time.Kind == DateTimeKind.Utc ? zoned.LocalDateTime : wall, zoned.ToInstant());
    }
}
