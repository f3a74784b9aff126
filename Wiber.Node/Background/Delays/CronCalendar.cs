using Cronos;
using NodaTime;
using NodaTime.TimeZones;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Background.Delays;

/// <summary>The occurrences of a cron expression or an interval in a time zone. Times are microseconds since 1970.</summary>
/// <remarks>
/// Cronos accepts only a <see cref="TimeZoneInfo"/>, which needs the system's zone files and ICU. It therefore evaluates the
/// expression on the wall clock, and this class applies its daylight-saving rules with the offsets of <see cref="TimeZones"/>.
/// </remarks>
internal sealed class CronCalendar
{
    private const int StandardFields = 5;
    private const int DateFields = 3;

    private readonly CronExpression? _expression;
    private readonly IntervalExpression? _interval;
    private readonly DateTimeZone _zone;

    /// <summary>Whether the expression has ranges or steps, which continue through an hour that the wall clock repeats.</summary>
    private readonly bool _hasSteps;

    /// <exception cref="FormatException">The expression or the zone is invalid. The message states the cause.</exception>
    public CronCalendar(string cron, string timeZone)
    {
        if (ScheduleDefinition.IsInterval(cron))
        {
            _zone = TimeZones.Find(timeZone);
            _interval = new IntervalExpression(cron, _zone);
            return;
        }

        string[] fields = cron.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        bool isMacro = fields is [['@', ..]];
        if (!isMacro && fields.Length is not (StandardFields or StandardFields + 1))
        {
            throw new FormatException(
                $"invalid cron expression \"{cron}\": expected 5 fields (minute, hour, day, month, weekday), "
                + $"or 6 with the second first, but found {fields.Length}; for an interval, write \"@every 45m\"");
        }

        try
        {
            _expression = CronExpression.Parse(cron, fields.Length == StandardFields ? CronFormat.Standard : CronFormat.IncludeSeconds);
        }
        catch (Exception error) when (error is CronFormatException or MissingSeedException)
        {
            string cause = error is MissingSeedException ? "H (jitter) is not supported" : error.Message;
            throw new FormatException($"invalid cron expression \"{cron}\": {cause}", error);
        }

        _hasSteps = (isMacro ? _expression.ToString().Split(' ') : fields)
            .SkipLast(DateFields)
            .Any(each => each.AsSpan().ContainsAny("*?-/"));
        _zone = TimeZones.Find(timeZone);
    }

    /// <summary>The IANA name of the time zone.</summary>
    public string ZoneId => _zone.Id;

    /// <summary>Null if the schedule was created by a node with newer time zone data.</summary>
    public static CronCalendar? Find(ScheduleDefinition definition)
    {
        try
        {
            return new CronCalendar(definition.Cron, definition.TimeZone);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>
    /// Adds the start to an interval that has none, so that the stored expression determines its occurrences. It keeps the expression
    /// of an earlier definition with the same interval and zone.
    /// </summary>
    /// <exception cref="FormatException">The expression or the zone is invalid.</exception>
    public static string AddStart(ScheduleDefinition definition, ScheduleDefinition? old, long nowUs) =>
        new CronCalendar(definition.Cron, definition.TimeZone) is not { _interval: { HasStart: false } interval } calendar ? definition.Cron
        : old is not null && Find(old) is { _interval: { } known } earlier && known.HasLengthOf(interval) && earlier.ZoneId == calendar.ZoneId
            ? old.Cron
        : $"{definition.Cron} from {interval.FormatDefaultStart(nowUs)}";

    /// <summary>Returns the first occurrence after a time, or <see cref="StoredSchedule.NeverUs"/>.</summary>
    public long FindNext(long afterUs)
    {
        if (_interval is not null)
        {
            return _interval.FindNext(afterUs);
        }

        for (long fromUs = afterUs + 1; fromUs < StoredSchedule.NeverUs;)
        {
            ZoneInterval interval = _zone.GetZoneInterval(Instant.FromUnixTimeTicks(fromUs * TimeSpan.TicksPerMicrosecond));
            DateTime wall = DateTime.UnixEpoch.AddTicks(FindWallStart(interval, fromUs) * TimeSpan.TicksPerMicrosecond);
            if (_expression!.GetNextOccurrence(wall, inclusive: true) is not { } match)
            {
                break;
            }

            long nextUs = Math.Max(fromUs, ((match - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond) - ToUs(interval.WallOffset));
            fromUs = interval.HasEnd ? ToUs(interval.End) : StoredSchedule.NeverUs;
            if (nextUs < fromUs)
            {
                return Math.Min(nextUs, StoredSchedule.NeverUs);
            }
        }

        return StoredSchedule.NeverUs;
    }

    /// <summary>Returns the first occurrence after a time that a schedule has not published.</summary>
    public long FindUnpublished(StoredSchedule schedule, long afterUs) => schedule.Published.Order().Aggregate(
        FindNext(afterUs), (nextUs, range) => nextUs >= range.FromUs && nextUs < range.ToUs ? FindNext(range.ToUs - 1) : nextUs);

    /// <summary>Returns the last occurrence up to a time, by bisection from an earlier occurrence.</summary>
    public long FindLast(long firstUs, long throughUs)
    {
        while (FindNext(firstUs) <= throughUs)
        {
            long middleUs = firstUs + ((throughUs - firstUs) / 2);
            long nextUs = FindNext(middleUs);
            (firstUs, throughUs) = nextUs <= throughUs ? (nextUs, throughUs) : (firstUs, middleUs);
        }

        return firstUs;
    }

    /// <summary>Lists the occurrences from a given one on, with the offsets of the zone.</summary>
    public IEnumerable<DateTimeOffset> ListFrom(long firstUs)
    {
        for (long us = firstUs; us < StoredSchedule.NeverUs; us = FindNext(us))
        {
            yield return Instant.FromUnixTimeTicks(us * TimeSpan.TicksPerMicrosecond).InZone(_zone).ToDateTimeOffset();
        }
    }

    private static long ToUs(Instant time) => time.ToUnixTimeTicks() / TimeSpan.TicksPerMicrosecond;

    private static long ToUs(Offset offset) => offset.Seconds * TimeSpan.MicrosecondsPerSecond;

    /// <summary>Returns the earliest wall time that can match at or after an instant.</summary>
    private long FindWallStart(ZoneInterval interval, long fromUs)
    {
        long wallUs = fromUs + ToUs(interval.WallOffset);
        if (!interval.HasStart)
        {
            return wallUs;
        }

        // Times that the wall clock skips are due at the transition. Those that it repeats have been due before.
        long reachedUs = ToUs(interval.Start) + ToUs(_zone.GetUtcOffset(interval.Start - Duration.Epsilon));
        bool isSkipped = fromUs == ToUs(interval.Start) && reachedUs < wallUs;
        bool isRepeated = !_hasSteps && wallUs < reachedUs;
        return isSkipped || isRepeated ? reachedUs : wallUs;
    }
}
