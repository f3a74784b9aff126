namespace Wiber.Node.Clock;

/// <summary>
/// Decides how far calendar time is ahead of a node's clock line. Calendar time moves only if a majority of the voters' wall
/// clocks is on one side of it, and only to the nearest clock of that majority. With all voters measured, that is the median.
/// </summary>
/// <remarks>Every node decides for itself, from data that all releases announce.</remarks>
internal sealed class CalendarRule(string self)
{
    /// <summary>Within this distance, calendar time is cluster time, on which the nodes agree more closely.</summary>
    public const long StepUsMin = 1_000_000;

    /// <summary>NTP corrects the wall clocks by at most this much, because a single response can be wrong or stale.</summary>
    private const long CorrectionUsMax = 60_000_000;

    private ClockMoment? _roundStart;
    private bool _isRoundOver;
    private long? _stepUs;
    private long? _wallStepUs;

    /// <summary>
    /// The step that a majority of the wall clocks has reached in the latest round, or that NTP confirms; null without a majority.
    /// Calendar time can be ahead of it: on its way back from an implausible date, it can stop at one wrong clock.
    /// </summary>
    public long? ConfirmedUs { get; private set; }

    public void BeginRound(ClockMoment now) => (_roundStart, _isRoundOver) = (now, false);

    public void EndRound() => _isRoundOver = true;

    /// <summary>Returns calendar time minus the clock line; null until a majority was measured.</summary>
    /// <param name="nowUs">The monotonic clock.</param>
    /// <param name="view">The group.</param>
    /// <param name="clock">The clock line.</param>
    /// <param name="steppedUs">See <see cref="SynchronizedClock.SteppedUs"/>.</param>
    /// <param name="peers">The other members.</param>
    /// <param name="reference">The time of the NTP servers minus the monotonic clock. It corrects the wall clocks.</param>
    public long? Decide(long nowUs, ClockGroup view, ClockLine clock, long steppedUs, IEnumerable<PeerClockEstimate> peers, ClockInterval? reference)
    {
        long IgnoreSmall(long us) => Math.Abs(us - steppedUs) < StepUsMin ? steppedUs : us;

        ConfirmedUs = null;

        // The first decision has no earlier one to fall back on, so it waits for the remaining voters if the clocks disagree.
        if (FindRange(nowUs, view, peers) is { } range
            && (_stepUs is not null || _isRoundOver || range.HalfWidthUs < StepUsMin / 2))
        {
            long offsetUs = clock.OffsetUs(nowUs);
            ClockInterval walls = range.Shift(-offsetUs);
            _wallStepUs = IgnoreSmall(walls.Clamp(_wallStepUs ?? steppedUs));
            (_stepUs, ConfirmedUs) =
                reference?.Shift(-offsetUs).Clamp(_stepUs ?? steppedUs) is { } stepUs && Math.Abs(stepUs - _wallStepUs.Value) <= CorrectionUsMax
                    ? (IgnoreSmall(stepUs), stepUs)
                    : (_wallStepUs.Value, walls.LowUs);
        }

        return _stepUs;
    }

    /// <summary>Whether the latest round found a majority of the wall clocks at this node's own.</summary>
    public bool ConfirmsWall(ClockMoment now, ClockGroup view, IEnumerable<PeerClockEstimate> peers) =>
        FindRange(now.MonotonicUs, view, peers)?.FarthestUs(now.DifferenceUs) < StepUsMin;

    /// <summary>Uses only the latest round. Two clocks that were wrong at different times are not a majority.</summary>
    private ClockInterval? FindRange(long nowUs, ClockGroup view, IEnumerable<PeerClockEstimate> peers)
    {
        if (_roundStart is not { } start)
        {
            return null;
        }

        List<ClockInterval> walls =
        [
            .. peers.Where(peer => peer.IsReached && peer.Window.LatestUs >= start.MonotonicUs && view.Voters.Contains(peer.Name))
                .Select(peer => peer.FindWall(nowUs)!.Value),
        ];
        if (view.Voters.Contains(self))
        {
            walls.Add(ClockInterval.Around(start.DifferenceUs, 0));
        }

        return walls.Count < view.Majority
            ? null
            : new ClockInterval(
                walls.Select(wall => wall.LowUs).OrderDescending().ElementAt(view.Majority - 1),
                walls.Select(wall => wall.HighUs).Order().ElementAt(view.Majority - 1));
    }
}
