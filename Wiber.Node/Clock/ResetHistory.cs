namespace Wiber.Node.Clock;

/// <summary>The resets of cluster time that a node knows. It announces them, because a peer may have missed the step.</summary>
/// <param name="UnsettledUs">The lag before the node's restart, until it knows whether a reset skipped that time.</param>
/// <param name="Resets">Oldest first.</param>
internal sealed record ResetHistory(long UnsettledUs, ClockReset[] Resets)
{
    /// <summary>Returns cluster time without the time that it skipped within an age.</summary>
    public Timestamp Discount(Timestamp now, long ageMs)
    {
        long nowUs = now.Us - UnsettledUs;
        for (int i = Resets.Length - 1; i >= 0 && (nowUs - Resets[i].AtUs) / 1_000 < ageMs; i--)
        {
            nowUs -= Resets[i].SkippedUs;
        }

        return new Timestamp(nowUs);
    }
}

/// <summary>A forward jump of cluster time, and the cluster time at which a node noticed it.</summary>
internal sealed record ClockReset(long AtUs, long SkippedUs);
