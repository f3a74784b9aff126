using System.Collections.Concurrent;
using Wiber.Node.Replica;

namespace Wiber.Node.Background;

/// <summary>Runs a node's jobs in real time. Lanes run concurrently, so a slow disk operation in one does not delay the others.</summary>
internal sealed class JobRunner(Func<IReadOnlyList<PendingProposal>, bool> tryPropose, ILogger logger, Action<Exception> onFatal)
    : IJobScheduler, IAsyncDisposable
{
    /// <summary>A failed round on a dedicated thread may have written a large file, so its backoff is a multiple of its duration.</summary>
    private const int BackoffFactor = 8;

    private const int BackoffMsMax = 30_000;

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<string, DateTimeOffset> _lastSuccess = new();
    private readonly List<(JobLane Lane, Func<Task> Start)> _lanes = [];
    private Task _run = Task.CompletedTask;

    public long NowMs => Environment.TickCount64;

    public CancellationToken Stopping => _stop.Token;

    /// <summary>When each job last completed a round without an error; the Unix epoch if it has not yet.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> LastSuccess => _lastSuccess;

    /// <inheritdoc cref="JobLane.FailingJobs"/>
    public IEnumerable<string> FailingJobs => _lanes.SelectMany(each => each.Lane.FailingJobs);

    /// <summary>Adds a <see cref="JobLane"/> that runs on the thread pool.</summary>
    public void Add(IReadOnlyList<IBackgroundTask> jobs, JobSignal? signal = null)
    {
        JobLane lane = CreateLane(jobs);
        _lanes.Add((lane, () => Task.Run(() => RunAsync(lane, signal ?? new JobSignal()))));
    }

    /// <summary>Adds a job that runs on a dedicated thread.</summary>
    public void AddBlocking(IBackgroundTask job, JobSignal? signal = null)
    {
        JobLane lane = CreateLane([job]);
        _lanes.Add((lane, () => Task.Factory.StartNew(
            () => Run(lane, signal ?? new JobSignal()), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
    }

    public void Start() => _run = Task.WhenAll(_lanes.Select(each => SuperviseAsync(each.Lane, each.Start())));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        _stop.Dispose();
    }

    private static int RemainingMs(JobLane lane, long startedMs) =>
        (int)Math.Max(0, startedMs + lane.IntervalMs - Environment.TickCount64);

    private JobLane CreateLane(IReadOnlyList<IBackgroundTask> jobs)
    {
        foreach (IBackgroundTask job in jobs)
        {
            _lastSuccess[job.Name] = DateTimeOffset.UnixEpoch;
        }

        var lane = new JobLane(logger, jobs);
        lane.Succeeded += job => _lastSuccess[job.Name] = DateTimeOffset.UtcNow;
        return lane;
    }

    private async Task SuperviseAsync(JobLane lane, Task run)
    {
        try
        {
            using (lane)
            {
                await run;
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node is stopping.
        }
#pragma warning disable CA1031 // A node whose job ended silently would look healthy.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            onFatal(exception);
        }
    }

    private async Task RunAsync(JobLane lane, JobSignal signal)
    {
        long startedMs = Environment.TickCount64;
        while (true)
        {
            await signal.WaitAsync(RemainingMs(lane, startedMs), Stopping);
            startedMs = Environment.TickCount64;
            while (lane.Step(Environment.TickCount64) is { } batch)
            {
                var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                batch.Submit(tryPropose, resumed.SetResult);
                await resumed.Task.WaitAsync(Stopping);
            }
        }
    }

    private void Run(JobLane lane, JobSignal signal)
    {
        long startedMs = Environment.TickCount64;
        while (true)
        {
            signal.Wait(RemainingMs(lane, startedMs), Stopping);
            startedMs = Environment.TickCount64;
            ProposalBatch? batch = lane.Step(startedMs);
            Invariant.Require(batch is null);
            if (lane.HasFailed)
            {
                long backoffMs = BackoffFactor * (Environment.TickCount64 - startedMs);
                Stopping.WaitHandle.WaitOne((int)Math.Clamp(backoffMs, FailurePolicy.RetryMs, BackoffMsMax));
            }
        }
    }
}
