namespace Wiber.Node.Clock;

/// <summary>
/// Decides whether a node's synchronized clock follows a step of calendar time. It follows no implausible step, and moves forward
/// only as far as a majority confirms, because timestamps cannot go back. All steps are relative to the <see cref="ClockLine"/>.
/// </summary>
internal sealed class StepRule
{
    /// <summary>How far a step may lead past the latest time that the cluster has had.</summary>
    public const long ForwardUsMax = 30 * TimeSpan.MicrosecondsPerDay;

    private long _highestUs = long.MinValue;

    /// <summary>Returns the new <see cref="SynchronizedClock.SteppedUs"/>.</summary>
    /// <param name="ownUs">The current one.</param>
    /// <param name="calendarUs">The step to calendar time.</param>
    /// <param name="leaderUs">The leader's step. A follower prefers it, so that its error bound holds.</param>
    /// <param name="logUs">The step to the timestamp of the last log entry.</param>
    /// <param name="confirmedUs">See <see cref="CalendarRule.ConfirmedUs"/>.</param>
    public long Decide(long ownUs, long calendarUs, long? leaderUs, long logUs, long? confirmedUs)
    {
        _highestUs = Math.Max(_highestUs, ownUs);
        long targetUs = Math.Min(calendarUs, Math.Max(ownUs, confirmedUs ?? ownUs));
        return leaderUs is { } ledUs && Math.Abs(calendarUs - ledUs) < CalendarRule.StepUsMin ? ledUs
            : Math.Abs(targetUs - ownUs) < CalendarRule.StepUsMin || targetUs - Math.Max(_highestUs, logUs) > ForwardUsMax ? ownUs
            : targetUs;
    }
}
