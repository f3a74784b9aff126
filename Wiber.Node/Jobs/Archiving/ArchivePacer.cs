using System.Diagnostics;
using Wiber.Node.Broker;

namespace Wiber.Node.Jobs.Archiving;

/// <summary>Slows archiving down while clients keep the node busy, by sleeping for a multiple of the time that it worked.</summary>
/// <param name="findActivity">Returns the work that clients have caused so far.</param>
/// <param name="findBacklog">Returns the size of the log that waits to be archived; null if the work must not wait.</param>
/// <param name="stop">Cancels the work.</param>
internal sealed class ArchivePacer(Func<NodeActivity> findActivity, Func<long?> findBacklog, CancellationToken stop)
{
    /// <summary>A busy node archives for about 2% of the time, and an idle one for half of it.</summary>
    private const double BusyFactor = 50;
    private const double IdleFactor = 1;

    /// <summary>Above this backlog the factor falls in proportion, so that archiving keeps up with any steady load.</summary>
    private const double ToleratedBacklogBytes = 512 * 1024 * 1024;

    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan SleepMax = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReviewInterval = TimeSpan.FromMilliseconds(250);

    private long _workStarted;
    private long _reviewed = Stopwatch.GetTimestamp();
    private NodeActivity _reviewedActivity;
    private double _factor;

    /// <summary>Starts to count working time.</summary>
    public void Begin() => _workStarted = Stopwatch.GetTimestamp();

    /// <exception cref="OperationCanceledException">The node is stopping.</exception>
    public void Pace()
    {
        TimeSpan worked = Stopwatch.GetElapsedTime(_workStarted);
        if (worked >= Slice)
        {
            Review();
            TimeSpan sleep = worked * _factor;
            stop.WaitHandle.WaitOne(sleep < SleepMax ? sleep : SleepMax);
            Begin();
        }

        stop.ThrowIfCancellationRequested();
    }

    private void Review()
    {
        TimeSpan elapsed = Stopwatch.GetElapsedTime(_reviewed);
        if (elapsed < ReviewInterval)
        {
            return;
        }

        NodeActivity activity = findActivity();
        bool isBusy = activity.IsBusySince(_reviewedActivity, elapsed);
        _factor = findBacklog() is not { } backlog ? 0
            : isBusy ? Math.Clamp(BusyFactor * ToleratedBacklogBytes / Math.Max(backlog, 1), IdleFactor, BusyFactor)
            : IdleFactor;
        (_reviewed, _reviewedActivity) = (Stopwatch.GetTimestamp(), activity);
    }
}

/// <summary>The totals of a node's work for its clients.</summary>
/// <param name="LogBytes">The size of all applied entries.</param>
/// <param name="Operations">The number of applied entries, and of messages and batches that were read.</param>
internal readonly record struct NodeActivity(long LogBytes, long Operations)
{
    private const double BusyBytesPerSecond = 1024 * 1024;

    /// <summary>A producer with one small message in flight writes few bytes, but waits for every sync.</summary>
    private const double BusyOperationsPerSecond = 200;

    public static NodeActivity Of(MessageBroker broker) =>
        new(broker.LogBytes, (long)broker.AppliedIndex.Value + broker.ReadCounters.Messages + broker.ReadCounters.Batches);

    public bool IsBusySince(NodeActivity earlier, TimeSpan elapsed) =>
        LogBytes - earlier.LogBytes >= BusyBytesPerSecond * elapsed.TotalSeconds
        || Operations - earlier.Operations >= BusyOperationsPerSecond * elapsed.TotalSeconds;
}
