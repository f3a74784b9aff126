namespace Wiber.Node.Clock;

/// <summary>What is known of another node's clocks from the exchanges with it.</summary>
internal sealed class PeerClockEstimate(string name, DriftLimit drift)
{
    private ClockAnnouncement? _latest;

    public string Name => name;

    public SampleWindow Window { get; } = new(drift);

    /// <summary>Whether the latest round got an answer.</summary>
    public bool IsReached { get; private set; }

    /// <summary>What it said of cluster time in the latest round; nothing if it was not reached or is not synchronized.</summary>
    public ClusterTimeClaim? Claim { get; private set; }

    /// <summary>How far its clock was found to have moved against this node's beyond all drift, in the latest round.</summary>
    public long JumpUs { get; private set; }

    /// <summary>What it said last; nothing if it was not reached.</summary>
    public ClockAnnouncement? Announced => IsReached ? _latest : null;

    /// <summary>Its last announced settled time; the default if it was not reached.</summary>
    public SettledTime Settled { get; private set; }

    public void Add(ClockExchange sample, ClockAnnouncement announcement)
    {
        if (_latest is { } before && before.Epoch != announcement.Epoch)
        {
            Window.Clear();
        }

        _latest = announcement;
        IsReached = true;
        Settled = new SettledTime(announcement.SettledUs, sample.SentUs);
        JumpUs = Window.Add(sample);
        ClockInterval offset = Window.FindOffset(sample.ReceivedUs)!.Value;
        Claim = announcement.ClusterOffsetUs is not { } clusterOffsetUs
            ? null
            : new ClusterTimeClaim(
                name,
                announcement.Reign,
                announcement.IsLeading,
                new ClusterTimeRange(
                    offset.Shift(clusterOffsetUs).Widen(announcement.IsLeading ? 0 : announcement.BoundUs), sample.SentUs));
    }

    /// <summary>It did not answer in the latest round.</summary>
    public void Miss()
    {
        IsReached = false;
        Claim = null;
        Settled = default;
        JumpUs = 0;
    }

    /// <summary>Its wall clock minus this node's monotonic clock, as far as that is known.</summary>
    public ClockInterval? FindWall(long nowUs) =>
        Announced is { } announced ? Window.FindOffset(nowUs)?.Shift(announced.WallOffsetUs) : null;
}

/// <summary>A peer's <see cref="ClockAnnouncement.SettledUs"/>, and this node's monotonic time when it requested it.</summary>
internal readonly record struct SettledTime(long Us, long RequestedUs);

/// <summary>What a node says of its clocks when another one asks for the time.</summary>
internal sealed record ClockAnnouncement
{
    /// <summary>A random number of its process: after a restart its monotonic clock may be another one.</summary>
    public required ulong Epoch { get; init; }

    /// <summary>Its wall clock minus its monotonic clock, in microseconds.</summary>
    public required long WallOffsetUs { get; init; }

    /// <summary>Its clock line minus its monotonic clock, in microseconds; nothing if it is not synchronized.</summary>
    public long? ClusterOffsetUs { get; init; }

    /// <summary>How far its synchronized clock can be from cluster time, in microseconds.</summary>
    public long BoundUs { get; init; }

    /// <summary>The term of the leader whose clock is that cluster time.</summary>
    public ulong Reign { get; init; }

    /// <summary>Whether it is that leader: then its clock is cluster time.</summary>
    public bool IsLeading { get; init; }

    /// <summary>See <see cref="SynchronizedClock.SteppedUs"/>.</summary>
    public long SteppedUs { get; init; }

    /// <summary>Cluster time without the gaps that the node still waits for; 0 if unknown.</summary>
    public long SettledUs { get; init; }

    /// <summary>What a clock goes by, as it is told to others at a moment.</summary>
    public static ClockAnnouncement Of(ulong epoch, ClockMoment now, ClockSetting? setting, DriftLimit drift) => setting is null
        ? new ClockAnnouncement { Epoch = epoch, WallOffsetUs = now.DifferenceUs }
        : new ClockAnnouncement
        {
            Epoch = epoch,
            WallOffsetUs = now.DifferenceUs,
            ClusterOffsetUs = setting.Line.OffsetUs(now.MonotonicUs),
            BoundUs = setting.BoundUs(now.MonotonicUs, drift),
            Reign = setting.Reign,
            IsLeading = setting.IsLeading,
        };
}

/// <summary>
/// The four timestamps of a question and its answer, all of monotonic clocks, in microseconds (NTP's on-wire protocol, RFC 5905
/// §8): sent and answered by the clock of who asks, received and sent back by that of who is asked.
/// </summary>
internal readonly record struct ClockExchange(long SentUs, long PeerReceivedUs, long PeerSentUs, long ReceivedUs)
{
    /// <summary>Longer on the way, and it says nothing that is worth having.</summary>
    public const long DelayUsMax = 1_000_000;

    /// <summary>Each reading of a clock is cut to whole microseconds, and an interval has one at either end.</summary>
    private const long ResolutionUs = 1;

    /// <summary>The time on the way there and back.</summary>
    public long DelayUs => (ReceivedUs - SentUs) - (PeerSentUs - PeerReceivedUs);

    /// <summary>The best guess of how far the peer's clock is ahead: right if both ways took equally long.</summary>
    public long OffsetUs => ((PeerReceivedUs - SentUs) + (PeerSentUs - ReceivedUs)) / 2;

    /// <summary>How far the peer's clock can have been ahead: whatever part of the delay belongs to which way.</summary>
    public ClockInterval Interval =>
        new ClockInterval(PeerSentUs - ReceivedUs, PeerReceivedUs - SentUs).Widen(ResolutionUs);

    /// <summary>
    /// Whether these can be times of one exchange. A clock that was set back or stood still between them gives others.
    /// </summary>
    public bool IsUsable => DelayUs is >= 0 and <= DelayUsMax && PeerSentUs >= PeerReceivedUs && ReceivedUs >= SentUs;
}

/// <summary>How fast one clock runs against another, from offsets over time.</summary>
internal static class DriftRate
{
    /// <summary>Fewer points say nothing.</summary>
    public const int PointsMin = 3;

    /// <summary>The slope of the line through the points by least squares, in billionths; nothing if there are too few.</summary>
    public static double? Ppb(IReadOnlyList<(long TimeUs, long OffsetUs)> points)
    {
        if (points.Count < PointsMin)
        {
            return null;
        }

        // Times since a boot, squared, would leave no digits for the differences.
        (long originUs, long baseUs) = points[0];
        double meanTime = points.Average(point => (double)(point.TimeUs - originUs));
        double meanOffset = points.Average(point => (double)(point.OffsetUs - baseUs));
        double covariance = 0;
        double variance = 0;
        foreach ((long timeUs, long offsetUs) in points)
        {
            double time = timeUs - originUs - meanTime;
            covariance += time * (offsetUs - baseUs - meanOffset);
            variance += time * time;
        }

        return variance == 0 ? null : covariance / variance * 1e9;
    }
}

/// <summary>
/// The latest exchanges with one peer, and what they together say of how far its monotonic clock is ahead of this node's. Each
/// one alone gives an interval that grows with its age; all are true as long as no clock drifts more than assumed, so their
/// intersection is true too, and narrower than any of them.
/// </summary>
internal sealed class SampleWindow(DriftLimit drift)
{
    /// <summary>Exchanges that are kept.</summary>
    public const int SamplesMax = 20;

    /// <summary>A rate from a shorter time is mostly the noise of the exchanges.</summary>
    private const long SpanUsMin = 60_000_000;

    private readonly Queue<ClockExchange> _samples = new();

    public int Count => _samples.Count;

    public bool IsEmpty => _samples.Count == 0;

    /// <summary>Monotonic time of the latest exchange.</summary>
    public long LatestUs => _samples.Last().ReceivedUs;

    /// <summary>
    /// Adds an exchange. If it contradicts the others, then one of the two clocks broke the assumption, and only what comes from
    /// now on counts.
    /// </summary>
    /// <returns>How far it contradicts them, in microseconds; 0 if it does not.</returns>
    public long Add(ClockExchange sample)
    {
        Invariant.Require(sample.IsUsable);
        long gapUs = 0;
        if (FindOffset(sample.ReceivedUs) is { } known)
        {
            gapUs = known.GapTo(At(sample, sample.ReceivedUs));
            if (gapUs > 0)
            {
                _samples.Clear();
            }
        }

        _samples.Enqueue(sample);
        if (_samples.Count > SamplesMax)
        {
            _samples.Dequeue();
        }

        return gapUs;
    }

    /// <summary>Forgets everything: the peer is another process now, and its clock may begin anew.</summary>
    public void Clear() => _samples.Clear();

    /// <summary>How far the peer's clock can be ahead at a monotonic time of this node; nothing without a sample.</summary>
    public ClockInterval? FindOffset(long nowUs)
    {
        ClockInterval? common = null;
        foreach (ClockExchange sample in _samples)
        {
            ClockInterval interval = At(sample, nowUs);
            common = common is { } before ? before.Intersect(interval) : interval;

            // They met when the newest came, and all of them only grow.
            Invariant.Require(common is not null);
        }

        return common;
    }

    /// <summary>The likeliest offset at a time, within what is possible: the best sample and the drift since.</summary>
    public long? EstimateOffset(long nowUs)
    {
        if (FindOffset(nowUs) is not { } possible)
        {
            return null;
        }

        ClockExchange best = Best(nowUs);
        long driftedUs = (long)((nowUs - best.SentUs) / 1e9 * (FindPpb() ?? 0));
        return possible.Clamp(best.OffsetUs + driftedUs);
    }

    /// <summary>Round trip of the sample that says most at a time.</summary>
    public long DelayUs(long nowUs) => Best(nowUs).DelayUs;

    /// <summary>
    /// How much faster the peer's clock runs, in billionths; nothing from fewer than three samples, or from less than a minute.
    /// </summary>
    public double? FindPpb() => !IsEmpty && LatestUs - _samples.Peek().ReceivedUs >= SpanUsMin
        ? DriftRate.Ppb([.. _samples.Select(sample => (sample.ReceivedUs, sample.OffsetUs))])
        : null;

    private ClockInterval At(ClockExchange sample, long nowUs) =>
        sample.Interval.Widen(drift.PeerGrowthUs(nowUs - sample.SentUs));

    private ClockExchange Best(long nowUs) =>
        _samples.MinBy(sample => (sample.DelayUs / 2) + drift.PeerGrowthUs(nowUs - sample.SentUs));
}
