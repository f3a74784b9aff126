using Wiber.Fixtures.Api.OpenApi;
using Wiber.Node;
using Wiber.Node.Background;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Testing;

namespace Wiber.UnitTests.Background;

// Goal: every job has the same failure policy, and none ends or starves silently. Method: scripted jobs.
public sealed class JobRunnerTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    [Fact]
    public void A_transient_failure_is_retried_and_logged_once_while_the_other_jobs_continue()
    {
        using var log = new RecordedLog();
        int attempts = 0;
        var succeeded = new List<string>();
        using var lane = new JobLane(
            log, new Job("a", () => ++attempts < 3 ? throw new FileAccessException("locked") : []), new Job("b", () => []));
        lane.Succeeded += job => succeeded.Add(job.Name);

        lane.Step(0);
        lane.Step(1_000);
        Assert.Equal(FailurePolicy.RetryMs, lane.IntervalMs);
        lane.Step(2_000);

        Assert.False(lane.HasFailed);
        Assert.Equal(["b", "b", "a", "b"], succeeded);
        Assert.Equal(["JOB -> a failed and will be retried: locked", "JOB -> a has recovered"], log.Lines);
    }

    [Fact]
    public void A_job_is_reported_after_ten_seconds_of_failures_and_until_it_succeeds()
    {
        using var log = new RecordedLog();
        int attempts = 0;
        using var lane = new JobLane(
            log, new Job("a", () => []), new Job("b", () => ++attempts != 4 ? throw new FileAccessException("locked") : []));

        string[] reported = [.. ((long[])[0, 9_000, 10_000, 11_000, 12_000]).Select(nowMs =>
        {
            lane.Step(nowMs);
            return string.Concat(lane.FailingJobs);
        })];

        Assert.Equal(["", "", "b", "", ""], reported);
    }

    [Fact]
    public void A_job_with_a_failing_part_is_reported_and_has_no_success()
    {
        using var log = new RecordedLog();
        using var lane = new JobLane(log, new Job("a", () => [], KeepsFailing: true));
        lane.Succeeded += _ => Assert.Fail("the alert relies on the time of the last success");

        lane.Step(0);

        Assert.Equal(["a"], lane.FailingJobs);
    }

    [Theory]
    [InlineData(typeof(StorageException))]
    [InlineData(typeof(InvariantException))]
    [InlineData(typeof(OperationCanceledException))]
    public async Task Any_other_failure_stops_the_node(Type type)
    {
        using var log = new RecordedLog();
        var fatal = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        var signal = new JobSignal();
        await using var runner = new JobRunner(_ => false, log, fatal.SetResult);
        runner.Add([new Job("a", () => throw (Exception)Activator.CreateInstance(type, "failed")!)], signal);

        runner.Start();
        signal.Set();

        Assert.IsType(type, await fatal.Task.WaitAsync(Deadline));
        Assert.Equal(DateTimeOffset.UnixEpoch, runner.LastSuccess["a"]);
    }

    [Fact]
    public async Task A_round_completes_even_if_the_replica_rejects_its_proposals()
    {
        using var log = new RecordedLog();
        var batch = ProposalBatch.Of(new Reclaim(), new Reclaim());
        var signal = new JobSignal();
        await using var runner = new JobRunner(_ => false, log, _ => { });
        runner.Add([new Job("a", () => [batch])], signal);

        signal.Set();
        runner.Start();

        await TestCluster.WaitUntilAsync(() => Task.FromResult(runner.LastSuccess["a"] > DateTimeOffset.UnixEpoch), "a round");
        Assert.All(batch.Results, result => Assert.Equal(ProposalStatus.Overloaded, result.Status));
    }

    [Fact]
    public async Task Queued_cancellations_do_not_starve_delayed_delivery()
    {
        int wakes = 0;
        var delays = new DelayedDelivery(() => default, () => wakes++);
        IDisposable first = await delays.HoldAsync(CancellationToken.None);
        Assert.Null(delays.TryHold());
        Task<IDisposable> second = delays.HoldAsync(CancellationToken.None);

        first.Dispose();

        Assert.Equal(1, wakes);
        using (IDisposable? turn = delays.TryHold())
        {
            Assert.NotNull(turn);
            Assert.False(second.IsCompleted);
        }

        (await second.WaitAsync(Deadline)).Dispose();
    }

    private sealed record Job(string Name, Func<IEnumerable<ProposalBatch>> Round, bool KeepsFailing = false) : IBackgroundTask
    {
        public int IntervalMs => int.MaxValue;

        public IEnumerable<ProposalBatch> Run(long nowMs) => Round();
    }
}
