using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Archiving;

/// <summary>Derives the archiver's ratio of sleep to work from the clients' load and latency, and from its own backlog.</summary>
internal sealed class ArchiveThrottle
{
    private const double IdleFactor = 1;
    private const double BusyFactor = 50;
    private const double DelayedFactorMax = 200;
    private const double ReclaimingFactorMax = 4;

    /// <summary>Above this backlog the factor falls in proportion, so that archiving keeps up with any steady load.</summary>
    private const double ToleratedBacklogBytes = 512 * 1024 * 1024;

    private const double BusyBytesPerSecond = 1024 * 1024;

    /// <summary>A producer with one small message in flight writes few bytes, but waits for every sync.</summary>
    private const double BusyOperationsPerSecond = 200;

    /// <summary>The median of fewer syncs means little.</summary>
    private const int SyncsMin = 10;

    /// <summary>A burst of writes is often followed by another, or by reads at the leader, which a follower does not see.</summary>
    private static readonly TimeSpan HalfLife = TimeSpan.FromSeconds(1);

    private NodeActivity _previous = new(0, 0, []);
    private double _factor = IdleFactor;
    private bool _wasReclaiming;

    /// <param name="activity">The current totals.</param>
    /// <param name="elapsed">The time since the previous update.</param>
    /// <param name="backlog">The waiting work; null if it must not wait.</param>
    public double Update(NodeActivity activity, TimeSpan elapsed, ArchiveBacklog? backlog)
    {
        double growth = (activity.LogBytes - _previous.LogBytes) / (BusyBytesPerSecond * elapsed.TotalSeconds);
        long[] syncs = [.. activity.Syncs.Zip(_previous.Syncs, (now, before) => now - before)];
        double factorMin = activity.Operations - _previous.Operations >= BusyOperationsPerSecond * elapsed.TotalSeconds
            ? BusyFactor
            : IdleFactor;

        // Longer pauses would not relieve a log that grows fast. They would only raise the backlog at which the archiver keeps up.
        _factor = growth >= 1 ? BusyFactor
            : syncs.Sum() < SyncsMin ? Math.Max(_factor / Math.Pow(2, elapsed / HalfLife), factorMin)
            : Math.Clamp(HasLongTail(syncs) ? _factor * 2 : _factor / 2, factorMin, DelayedFactorMax);
        _previous = activity;

        // Space must be freed faster than the log grows. Growth from before the deletion does not predict that rate.
        bool isReclaiming = backlog is { IsReclaiming: true };
        double reclaimingMax = ReclaimingFactorMax / (_wasReclaiming ? Math.Max(growth, 1) : 1);
        _wasReclaiming = isReclaiming;
        double factor = backlog is { Bytes: var bytes }
            ? Math.Clamp(_factor * ToleratedBacklogBytes / Math.Max(bytes, 1), IdleFactor, _factor)
            : 0;
        return isReclaiming ? Math.Min(factor, reclaimingMax) : factor;
    }

    /// <summary>Two buckets are a factor of about five. The threshold is relative, so a disk that is always slow has no tail.</summary>
    private static bool HasLongTail(long[] counts) => BucketOf(counts, 0.99) - BucketOf(counts, 0.5) >= 2;

    private static int BucketOf(long[] counts, double quantile)
    {
        int bucket = 0;
        for (double rank = quantile * counts.Sum(); rank > counts[bucket]; bucket++)
        {
            rank -= counts[bucket];
        }

        return bucket;
    }
}

/// <summary>The archiver's waiting work.</summary>
/// <param name="Bytes">The size of the log that waits to be archived.</param>
/// <param name="IsReclaiming">Whether the work frees space, because most data is dead or an operator has requested it.</param>
internal readonly record struct ArchiveBacklog(long Bytes, bool IsReclaiming);

/// <summary>The totals of a node's work for its clients.</summary>
/// <param name="LogBytes">The size of all applied entries.</param>
/// <param name="Operations">The number of applied entries, and of messages and batches that were read.</param>
/// <param name="Syncs">The histogram of the log's sync times. A sync waits for the disk and then for a core, so it shows a lack of either.</param>
internal readonly record struct NodeActivity(long LogBytes, long Operations, long[] Syncs)
{
    public static NodeActivity Of(MessageBroker broker, LogStore log) => new(
        broker.LogBytes,
        (long)broker.AppliedIndex.Value + broker.ReadCounters.Messages + broker.ReadCounters.Batches,
        log.Counters.SyncDurations.ReadCounts());
}
