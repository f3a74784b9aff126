namespace Wiber.Node.Clock;

/// <summary>
/// What most of several intervals have in common. Marzullo, "Maintaining the Time in a Distributed System" (thesis, 1984), and
/// the selection of NTP (RFC 5905 §11.2.1).
/// </summary>
internal static class Agreement
{
    /// <summary>
    /// The intersection of the largest number of intervals; of several equally large ones the narrowest, then the lowest.
    /// </summary>
    /// <returns>The intersection and how many intervals contain it; nothing if there are none.</returns>
    public static (ClockInterval Interval, int Count)? Find(IReadOnlyList<ClockInterval> intervals)
    {
        (ClockInterval Interval, int Count)? best = null;
        int count = 0;
        (long Us, int Step)[] ends = Ends(intervals);
        for (int i = 0; i < ends.Length; i++)
        {
            count += ends[i].Step;
            if (ends[i].Step > 0 && ends[i + 1].Step < 0)
            {
                var interval = new ClockInterval(ends[i].Us, ends[i + 1].Us);
                bool isBetter = best is not { } before || count > before.Count
                    || (count == before.Count
                        && interval.HighUs - interval.LowUs < before.Interval.HighUs - before.Interval.LowUs);
                best = isBetter ? (interval, count) : best;
            }
        }

        return best;
    }

    /// <summary>
    /// From the lowest to the highest point that lies in all intervals but <paramref name="faultsMax"/>. If no more of them than
    /// that are false, the true value is in between, which cannot be said of an intersection that a false one has cut off.
    /// </summary>
    public static ClockInterval? FindHull(IReadOnlyList<ClockInterval> intervals, int faultsMax)
    {
        int needed = Math.Max(1, intervals.Count - faultsMax);
        int count = 0;
        long? low = null;
        long high = 0;
        foreach ((long us, int step) in Ends(intervals))
        {
            if (step > 0 && ++count >= needed)
            {
                low ??= us;
            }
            else if (step < 0 && count-- >= needed)
            {
                high = us;
            }
        }

        return low is { } lowest ? new ClockInterval(lowest, high) : null;
    }

    /// <summary>All ends in order; where two meet, the beginning comes first, for both belong to their intervals.</summary>
    private static (long Us, int Step)[] Ends(IReadOnlyList<ClockInterval> intervals) =>
    [
        .. intervals
            .SelectMany(each => ((long Us, int Step)[])[(each.LowUs, 1), (each.HighUs, -1)])
            .OrderBy(end => end.Us)
            .ThenByDescending(end => end.Step),
    ];
}

/// <summary>What the synchronized nodes say together, for one that has no prediction of its own.</summary>
internal static class ClaimAgreement
{
    /// <summary>
    /// Where cluster time lies if a minority of the voters is wrong, and all of that minority among those that are heard; nothing
    /// if too few of them know of the latest reign.
    /// </summary>
    public static (ClockInterval Interval, ulong Reign)? Find(
        long nowUs, ClockGroup view, IReadOnlyCollection<ClusterTimeClaim> claims, int claimsMin, DriftLimit drift)
    {
        ClusterTimeClaim[] known = [.. claims.Where(claim => view.Voters.Contains(claim.Source))];
        ulong reign = known.Select(claim => claim.Reign).DefaultIfEmpty().Max();
        ClockInterval[] intervals =
            [.. known.Where(claim => claim.Reign == reign).Select(claim => claim.Range.At(nowUs, drift))];
        return intervals.Length >= claimsMin && Agreement.FindHull(intervals, view.Voters.Count - view.Majority) is { } hull
            ? (hull, reign)
            : null;
    }
}

/// <summary>Where a source says that cluster time lies, against this node's monotonic clock.</summary>
/// <param name="Source">The node that says so; this one's own name for its prediction.</param>
/// <param name="Reign">The term of the leader whose clock is that cluster time.</param>
/// <param name="IsLeading">Whether it is that leader.</param>
/// <param name="Range">The interval and from when on it ages.</param>
internal sealed record ClusterTimeClaim(string Source, ulong Reign, bool IsLeading, ClusterTimeRange Range);

/// <summary>What the wall clocks of several machines say together of the time.</summary>
internal static class WallAgreement
{
    /// <summary>
    /// What a majority of them agrees on. If there is no such thing, the fault-tolerant midpoint: without as many of the highest
    /// and of the lowest as may be false, what is left lies between right ones (Lundelius Welch and Lynch, "A New Fault-Tolerant
    /// Algorithm for Clock Synchronization", 1988).
    /// </summary>
    /// <param name="walls">Wall clocks minus this node's monotonic clock; one at least.</param>
    public static ClockInterval Of(IReadOnlyList<ClockInterval> walls)
    {
        Invariant.Require(walls.Count > 0);
        if (Agreement.Find(walls) is { } agreed && agreed.Count > walls.Count / 2)
        {
            return agreed.Interval;
        }

        int faults = (walls.Count - 1) / 2;
        ClockInterval[] kept = [.. walls.OrderBy(wall => wall.MidpointUs).Skip(faults).SkipLast(faults)];
        return new ClockInterval(kept.Min(wall => wall.LowUs), kept.Max(wall => wall.HighUs));
    }
}
