namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Sends the progress of a session's running jobs once a second, even if it is unchanged, because a new leader has none. Thread-safe.
/// </summary>
internal sealed class ProgressReporter(QueueSession session)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly HashSet<RunningJob> _jobs = [];
    private bool _isReporting;

    public void Add(RunningJob job)
    {
        lock (_jobs)
        {
            _jobs.Add(job);
            if (!_isReporting)
            {
                _isReporting = true;
                _ = ReportAsync();
            }
        }
    }

    public void Remove(RunningJob job)
    {
        lock (_jobs)
        {
            _jobs.Remove(job);
        }
    }

    /// <summary>The running jobs that have printed.</summary>
    public RunningJob[] List()
    {
        lock (_jobs)
        {
            return [.. _jobs];
        }
    }

    private async Task ReportAsync()
    {
        while (!session.Ended.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(Interval, session.Time, session.Ended).ConfigureAwait(false);
                RunningJob[] jobs = ListOrStop();
                if (jobs.Length == 0)
                {
                    return;
                }

                JobProgress[] progress = Array.ConvertAll(jobs, job => new JobProgress { Job = job.Job.ToRange(), Text = job.Progress });
                await session.SendAsync(session.CreateRequest() with { Progress = progress }, TimeSpan.Zero, session.Ended)
                    .ConfigureAwait(false);
            }
            catch (Exception error) when (error is WiberApiException or OperationCanceledException)
            {
                // The next report replaces this one.
            }
        }
    }

    private RunningJob[] ListOrStop()
    {
        lock (_jobs)
        {
            // A child process can print after its attempt has ended.
            _jobs.RemoveWhere(job => job.HasEnded);
            _isReporting = _jobs.Count > 0;
            return [.. _jobs.Take(LeaseRequest.ProgressMax)];
        }
    }
}
