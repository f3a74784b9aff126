namespace Wiber.Node.Background;

/// <summary>Runs background jobs in real or in simulated time.</summary>
internal interface IJobScheduler
{
    /// <summary>The monotonic clock that jobs receive.</summary>
    public long NowMs { get; }

    public CancellationToken Stopping { get; }

    /// <summary>Adds a <see cref="JobLane"/>.</summary>
    public void Add(IReadOnlyList<IBackgroundTask> jobs, JobSignal? signal = null);

    /// <summary>Adds a job that blocks for long periods and proposes nothing.</summary>
    public void AddBlocking(IBackgroundTask job, JobSignal? signal = null);
}
