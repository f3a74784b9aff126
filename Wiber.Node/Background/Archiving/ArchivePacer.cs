using System.Diagnostics;

namespace Wiber.Node.Background.Archiving;

/// <summary>Slows archiving down while clients keep the node busy, by sleeping for a multiple of the time that it worked.</summary>
/// <param name="findActivity">Returns the work that clients have caused so far.</param>
/// <param name="findBacklog">Returns the waiting work; null if it must not wait.</param>
/// <param name="stop">Cancels the work.</param>
internal sealed class ArchivePacer(Func<NodeActivity> findActivity, Func<ArchiveBacklog?> findBacklog, CancellationToken stop)
{
    /// <summary>Above this factor the pauses are longer than the timer resolution of Windows, even after a short slice.</summary>
    private const double ShortSliceFactor = 16;

    // A client whose thread needs the archiver's core waits for the rest of the slice.
    private static readonly TimeSpan ShortSlice = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongSlice = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan SleepMax = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReviewInterval = TimeSpan.FromMilliseconds(250);

    private readonly ArchiveThrottle _throttle = new();
    private long _workStarted;
    private long _reviewed = Stopwatch.GetTimestamp();
    private double _factor;

    /// <summary>Starts to count working time.</summary>
    public void Begin() => _workStarted = Stopwatch.GetTimestamp();

    /// <exception cref="OperationCanceledException">The node is stopping.</exception>
    public void Pace()
    {
        TimeSpan worked = Stopwatch.GetElapsedTime(_workStarted);
        if (worked >= (_factor >= ShortSliceFactor ? ShortSlice : LongSlice))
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

        _factor = _throttle.Update(findActivity(), elapsed, findBacklog());
        _reviewed = Stopwatch.GetTimestamp();
    }
}
