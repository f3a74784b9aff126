namespace Wiber.Node.Clock;

/// <summary>
/// A node's estimate of cluster time. Before its first synchronization it is the wall clock and says so; then it is a line that
/// never runs backwards nor jumps, plus <see cref="SteppedUs"/>. Any number of threads may read it, without a lock.
/// </summary>
internal sealed class SynchronizedClock(IClockSource source, DriftLimit drift)
{
    private const long NotAgreed = long.MinValue;

    private readonly StepHistory _steps = new();
    private ClockSetting? _setting;
    private long _steppedUs;

    /// <summary>Relative to the line, so that no reader counts a step twice while the clock follows it.</summary>
    private long _calendarStepUs = NotAgreed;
    private long _latestUs = long.MinValue;

    /// <summary>What it goes by; nothing before the first synchronization.</summary>
    public ClockSetting? Setting => Volatile.Read(ref _setting);

    /// <summary>Whether cluster time will start at this node's wall clock: a majority agrees with it, and no peer is synchronized.</summary>
    public bool IsWallConfirmed { get; set; }

    /// <summary>Whether <see cref="Read()"/> rests on more than this node's wall clock.</summary>
    public bool IsConfirmed => Setting is not null || IsWallConfirmed;

    /// <summary>The sum of the steps of calendar time that this clock has followed, see <see cref="StepRule"/>.</summary>
    public long SteppedUs
    {
        get => Volatile.Read(ref _steppedUs);
        set => Volatile.Write(ref _steppedUs, value);
    }

    /// <inheritdoc cref="ClockAnnouncement.SettledUs"/>
    public long SettledUs { get; set; }

    /// <summary>The <see cref="SettledUs"/> of each other voter.</summary>
    public IReadOnlyList<SettledTime> PeersSettled { get; set; } = [];

    public IClockSource Source => source;

    public DriftLimit Drift => drift;

    /// <summary>Calendar time minus this clock; null until <see cref="CalendarRule"/> has decided.</summary>
    public long? CalendarStepUs => LineToCalendarUs - SteppedUs;

    private long? LineToCalendarUs => Volatile.Read(ref _calendarStepUs) is not NotAgreed and var stepUs ? stepUs : null;

    public ClockReading Read() => Setting is { } setting ? Read(setting, SteppedUs) : new ClockReading(source.WallUs, null);

    public CalendarReading ReadCalendar() => LineToCalendarUs is { } stepUs
        ? new CalendarReading(new CalendarTime(Read(Setting!, stepUs).TimeUs), IsAgreed: true)
        : new CalendarReading(new CalendarTime(source.WallUs), IsAgreed: false);

    /// <inheritdoc cref="StepHistory.FindDate"/>
    public CalendarTime FindDate(Timestamp past) => _steps.FindDate(past);

    public ClockAnnouncement Announce(ulong epoch, ClockMoment now) =>
        ClockAnnouncement.Of(epoch, now, Setting, drift) with { SteppedUs = SteppedUs, SettledUs = SettledUs };

    /// <param name="stepUs">Calendar time minus the line.</param>
    /// <param name="awaitsLeaderStep">Whether this clock may lag the timestamps, so that its distance says nothing of their dates.</param>
    public void SetCalendarStep(long stepUs, bool awaitsLeaderStep)
    {
        if (!awaitsLeaderStep)
        {
            _steps.Note(new Timestamp(Read().TimeUs), stepUs - SteppedUs);
        }

        Volatile.Write(ref _calendarStepUs, stepUs);
    }

    /// <summary>Goes by something else from now on. Only its owner does this, one at a time.</summary>
    public void Set(ClockSetting setting) => Volatile.Write(ref _setting, setting);

    private ClockReading Read(ClockSetting setting, long stepUs)
    {
        long monotonicUs = source.MonotonicUs;
        long shownUs = monotonicUs + setting.Line.OffsetUs(monotonicUs);
        long timeUs = RaiseTo(shownUs);
        long boundUs = setting.IsLeading ? setting.TakeoverBoundUs : setting.BoundUs(monotonicUs, drift);
        return new ClockReading(timeUs + stepUs, Math.Max(1, boundUs + timeUs - shownUs));
    }

    /// <summary>
    /// A thread that took the line before the present one and was then held up may already have read a little more than this line
    /// says.
    /// </summary>
    private long RaiseTo(long timeUs)
    {
        long latestUs = Volatile.Read(ref _latestUs);
        while (timeUs > latestUs)
        {
            long seenUs = Interlocked.CompareExchange(ref _latestUs, timeUs, latestUs);
            if (seenUs == latestUs)
            {
                return timeUs;
            }

            latestUs = seenUs;
        }

        return latestUs;
    }
}

/// <summary>What a node's synchronized clock says at a moment.</summary>
/// <param name="TimeUs">Microseconds since 1970.</param>
/// <param name="BoundUs">
/// How far that can be from cluster time, in microseconds; nothing while the node is not synchronized. On the leader, whose clock
/// is cluster time, how far it can have been from the cluster time before it when it took over; 1 at least.
/// </param>
public readonly record struct ClockReading(long TimeUs, long? BoundUs);

/// <summary>What a synchronized clock goes by from a moment on.</summary>
internal sealed record ClockSetting
{
    /// <summary>The clock itself.</summary>
    public required ClockLine Line { get; init; }

    /// <summary>The term of the leader whose clock is the cluster time that this clock shows.</summary>
    public required ulong Reign { get; init; }

    /// <summary>Where that cluster time lies; what a leader's own clock shows needs no such thing.</summary>
    public required ClusterTimeRange Range { get; init; }

    /// <summary>True on the leader: this clock is cluster time.</summary>
    public bool IsLeading { get; init; }

    /// <summary>Of a leader: how far its clock can have been from the cluster time before, when it took over.</summary>
    public long TakeoverBoundUs { get; init; }

    /// <summary>How far the clock can be from cluster time at a monotonic time; 0 on the leader.</summary>
    public long BoundUs(long monotonicUs, DriftLimit drift) => IsLeading
        ? 0
        : Range.At(monotonicUs, drift).FarthestUs(Line.OffsetUs(monotonicUs));
}

/// <summary>
/// A synchronized clock's distance from the monotonic one, as a line with a bend: it first moves towards the estimate
/// (<paramref name="SlewPpb"/>) and then only keeps up with the drift (<paramref name="RatePpb"/>). Both rates are far from -1,
/// so the clock goes on forward whatever it corrects.
/// </summary>
/// <param name="StartUs">Monotonic time at which the line begins.</param>
/// <param name="StartOffsetUs">Synchronized minus monotonic clock there.</param>
/// <param name="RatePpb">Billionths by which synchronized time runs faster than the monotonic clock.</param>
/// <param name="SlewPpb">Billionths added to that until the bend.</param>
/// <param name="SlewUs">Monotonic time from the start to the bend.</param>
internal sealed record ClockLine(long StartUs, long StartOffsetUs, long RatePpb, long SlewPpb, long SlewUs)
{
    /// <summary>The fastest correction: as gentle as that of adjtime and NTP.</summary>
    public const long SlewPpbMax = 500_000;

    private const long PpbMax = 10_000_000;
    private const long Billion = 1_000_000_000;

    /// <summary>A line that corrects nothing.</summary>
    public static ClockLine Straight(long startUs, long offsetUs, long ratePpb = 0) => new(startUs, offsetUs, ratePpb, 0, 0);

    /// <summary>A line from an offset to an estimate, as fast as it may be.</summary>
    public static ClockLine Towards(long startUs, long offsetUs, long targetUs, long ratePpb)
    {
        Invariant.Require(Math.Abs(ratePpb) <= PpbMax);
        long distanceUs = targetUs - offsetUs;
        long slewPpb = Math.Sign(distanceUs) * SlewPpbMax;
        return new ClockLine(startUs, offsetUs, ratePpb, slewPpb, Math.Abs(distanceUs) * (Billion / SlewPpbMax));
    }

    /// <summary>Synchronized minus monotonic clock at a monotonic time.</summary>
    public long OffsetUs(long monotonicUs)
    {
        long elapsedUs = Math.Max(0, monotonicUs - StartUs);
        Int128 moved = ((Int128)elapsedUs * RatePpb) + ((Int128)Math.Min(elapsedUs, SlewUs) * SlewPpb);
        return StartOffsetUs + (long)(moved / Billion);
    }

    /// <summary>How far the clock has still to move at a monotonic time.</summary>
    public long RemainingUs(long monotonicUs)
    {
        long elapsedUs = Math.Clamp(monotonicUs - StartUs, 0, SlewUs);
        return (long)((Int128)(SlewUs - elapsedUs) * Math.Abs(SlewPpb) / Billion);
    }
}
