namespace Wiber.Node.Background;

/// <summary>
/// Steps through jobs in order, and applies the <see cref="FailurePolicy"/> to each. The jobs of a lane share one timer, and can
/// share state without locks. One thread at a time.
/// </summary>
internal sealed class JobLane(ILogger logger, params IReadOnlyList<IBackgroundTask> jobs) : IDisposable
{
    private readonly RetryLog[] _retries = [.. jobs.Select(job => new RetryLog(job.Name, logger))];
    private IEnumerator<ProposalBatch>? _round;
    private int _position;

    /// <summary>Raised when a job completes a round without an error.</summary>
    public event Action<IBackgroundTask>? Succeeded;

    /// <summary>Whether a job failed in the last round.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>The names of the jobs that keep failing. Any thread may read it.</summary>
    public IEnumerable<string> FailingJobs => jobs.Where((job, i) => job.KeepsFailing || _retries[i].KeepsFailing).Select(job => job.Name);

    /// <inheritdoc cref="IBackgroundTask.IntervalMs"/>
    public int IntervalMs => HasFailed ? FailurePolicy.RetryMs : jobs.Min(job => job.IntervalMs);

    /// <summary>
    /// Starts or continues a round. Returns the batch to submit before the next step, or null at the end of the round. An exception
    /// means that the node must stop.
    /// </summary>
    public ProposalBatch? Step(long nowMs)
    {
        HasFailed &= _round is not null;
        for (; _position < jobs.Count; _position++)
        {
            try
            {
                _round ??= jobs[_position].Run(nowMs).GetEnumerator();
                if (_round.MoveNext())
                {
                    return _round.Current;
                }

                _retries[_position].Record(null, nowMs);
                if (!jobs[_position].KeepsFailing)
                {
                    Succeeded?.Invoke(jobs[_position]);
                }
            }
            catch (Exception exception) when (FailurePolicy.IsTransient(exception))
            {
                _retries[_position].Record(exception, nowMs);
                HasFailed = true;
            }

            _round?.Dispose();
            _round = null;
        }

        _position = 0;
        return null;
    }

    public void Dispose() => _round?.Dispose();
}
