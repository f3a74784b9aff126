using System.Collections.Immutable;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// Converts log time, which entries and the replicated state use, and which never goes back. After a rewind, log time stays ahead
/// of cluster time by that amount.
/// </summary>
internal readonly struct TimeRewinds(ImmutableArray<TimeRewind> all)
{
    /// <summary>Every read converts through all rewinds.</summary>
    public const int CountMax = 100;

    /// <summary>The rewinds, oldest first.</summary>
    public ImmutableArray<TimeRewind> All => all.IsDefault ? [] : all;

    /// <summary>
    /// Returns the timestamp of an entry. Later rewinds do not change it, because mirrors and generated ids depend on it.
    /// </summary>
    public long ToTimestamp(long logUs)
    {
        for (int i = 0; i < All.Length && logUs >= All[i].ToUs + All[i].ByUs; i++)
        {
            logUs -= All[i].ByUs;
        }

        return logUs;
    }

    /// <summary>
    /// Returns the cluster time of a log time. A time that was still ahead at a rewind becomes that of the rewind, so the order
    /// stays.
    /// </summary>
    public long ToCluster(long logUs)
    {
        foreach ((long toUs, long byUs) in All)
        {
            logUs = logUs <= toUs ? logUs : Math.Max(toUs, logUs - byUs);
        }

        return logUs;
    }

    /// <summary>
    /// Estimates the cluster time of an event. Unlike <see cref="ToCluster"/>, it keeps the ages of the events that were ahead at
    /// a rewind, but not their order with earlier ones.
    /// </summary>
    public long ToEventTime(long logUs) => All.Aggregate(logUs, (us, rewind) => us > rewind.ToUs ? us - rewind.ByUs : us);

    /// <summary>Returns the earliest log time of a cluster time.</summary>
    public long ToLog(long clusterUs)
    {
        for (int i = All.Length - 1; i >= 0; i--)
        {
            (long toUs, long byUs) = All[i];
            clusterUs = clusterUs <= toUs ? clusterUs : Math.Min(clusterUs, long.MaxValue - byUs) + byUs;
        }

        return clusterUs;
    }

    /// <summary>
    /// Returns the log time up to which entries are at least as old as a cluster time. A rewind counts only after the timestamps
    /// before it have passed, because they may have been right, and the clocks wrong.
    /// </summary>
    public long ToExpired(long clusterUs)
    {
        for (int i = All.Length - 1; i >= 0; i--)
        {
            clusterUs += clusterUs >= All[i].ToUs + All[i].ByUs ? All[i].ByUs : 0;
        }

        return clusterUs;
    }

    /// <summary>Adds the rewind of an entry's log time to a cluster time, if the entry is ahead of it.</summary>
    public TimeRewinds Add(long logUs, long toUs) =>
        ToCluster(logUs) - toUs is > 0 and var byUs && All.Length < CountMax ? new(All.Add(new TimeRewind(toUs, byUs))) : this;
}

/// <summary>A rewind of timestamps to a cluster time, and how far they were ahead of it.</summary>
internal readonly record struct TimeRewind(long ToUs, long ByUs);
