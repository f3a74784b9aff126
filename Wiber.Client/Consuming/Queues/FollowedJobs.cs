namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Sends the lines of the jobs that heartbeats list as followed. Other jobs cost a field read. No result waits for the lines,
/// and no failure to send them affects a job. Thread-safe.
/// </summary>
internal sealed class FollowedJobs(QueueSession session)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>How long the last lines of an attempt are retried.</summary>
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(5);

    private readonly HashSet<RunningJob> _sending = [];
    private volatile IReadOnlyList<FollowedJob>? _followed;
    private volatile bool _wasUsed;

    public void Update(IReadOnlyList<FollowedJob>? followed)
    {
        _wasUsed |= followed is not null;
        _followed = followed;
        Array.ForEach(followed is null ? [] : session.Progress.List(), NotePrinted);
    }

    /// <summary>Starts to send the lines of a job if it is followed.</summary>
    public void NotePrinted(RunningJob job)
    {
        if (_wasUsed)
        {
            lock (_sending)
            {
                if (!job.HasEnded)
                {
                    Start(job);
                }
            }
        }
    }

    /// <summary>Sends the last lines of a job that is or was followed. Call it once.</summary>
    public void NoteEnded(RunningJob job)
    {
        if (_wasUsed)
        {
            lock (_sending)
            {
                Start(job);
                if (_sending.Remove(job))
                {
                    // A worker that is about to exit must not drop them.
                    session.IncludeInFlush(Task.Run(() => SendEndAsync(job)));
                }
            }
        }
    }

    private long? FindWatch(RunningJob job)
    {
        IReadOnlyList<FollowedJob>? followed = _followed;
        JobRange? position = followed is null ? null : job.Job.ToRange();
        return followed?.FirstOrDefault(each => each.Job == position)?.Watch;
    }

    private void Start(RunningJob job)
    {
        if (FindWatch(job) is not null && _sending.Add(job))
        {
            _ = Task.Run(() => SendWhileRunningAsync(job));
        }
    }

    private async Task SendWhileRunningAsync(RunningJob job)
    {
        for ((long? watch, long next) = (null, 1); !job.HasEnded && !session.Ended.IsCancellationRequested;)
        {
            long? current = FindWatch(job);
            (watch, next) = (current, current == watch ? next : 1);
            if (watch is not null && job.ReadLines(next, hasEnded: false) is { Lines.Count: > 0 } lines
                && await TrySendAsync(lines with { Watch = watch }, session.Ended).ConfigureAwait(false))
            {
                next = lines.Next;
            }

            await Task.Delay(Interval, session.Time, session.Ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Sends the whole tail, because a new leader may not have asked for it yet. The leader skips the lines that it has.</summary>
    private async Task SendEndAsync(RunningJob job)
    {
        using var timeout = new CancellationTokenSource(EndTimeout, session.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, session.Ended);
        PrintedLines lines = job.ReadLines(from: 1, hasEnded: true);
        while (!stop.IsCancellationRequested && !await TrySendAsync(lines, stop.Token).ConfigureAwait(false))
        {
            await Task.Delay(Interval, session.Time, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> TrySendAsync(PrintedLines lines, CancellationToken cancellationToken)
    {
        try
        {
            await session.SendAsync(session.CreateRequest() with { Printed = lines }, TimeSpan.Zero, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (Exception error) when (error is WiberApiException or OperationCanceledException)
        {
            return false;
        }
    }
}
