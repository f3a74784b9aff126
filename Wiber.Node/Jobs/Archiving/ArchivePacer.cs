using System.Diagnostics;

namespace Wiber.Node.Jobs.Archiving;

/// <summary>Slows archiving down while clients keep the node busy, by sleeping for a multiple of the time that it worked.</summary>
/// <param name="findLogBytes">Returns the size of all entries applied so far.</param>
/// <param name="findBacklog">Returns the size of the log that waits to be archived; null if the work must not wait.</param>
/// <param name="stop">Cancels the work.</param>
internal sealed class ArchivePacer(Func<long> findLogBytes, Func<long?> findBacklog, CancellationToken stop)
{
    private const double BusyBytesPerSecond = 1024 * 1024;

    /// <summary>A busy node archives for about 3% of the time, and an idle one for half of it.</summary>
    private const double BusyFactor = 30;
    private const double IdleFactor = 1;

    /// <summary>Above this backlog the factor falls in proportion, so that archiving keeps up with any steady load.</summary>
    private const double ToleratedBacklogBytes = 1024 * 1024 * 1024;

    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan SleepMax = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReviewInterval = TimeSpan.FromMilliseconds(250);

    private long _workStarted;
    private long _reviewed = Stopwatch.GetTimestamp();
    private long _reviewedLogBytes;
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

        long logBytes = findLogBytes();
        bool isBusy = (logBytes - _reviewedLogBytes) / elapsed.TotalSeconds >= BusyBytesPerSecond;
        _factor = findBacklog() is not { } backlog ? 0
            : isBusy ? Math.Clamp(BusyFactor * ToleratedBacklogBytes / Math.Max(backlog, 1), IdleFactor, BusyFactor)
            : IdleFactor;
        (_reviewed, _reviewedLogBytes) = (Stopwatch.GetTimestamp(), logBytes);
    }
}
