using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.UnitTests.Broker.Jobs;

namespace Wiber.UnitTests.Background;

public sealed class FailingWorkersTests
{
    private readonly QueueBench _queue = new();
    private readonly FailingWorkers _workers;
    private readonly ExchangeJobs _broken;
    private readonly ExchangeJobs _other;

    public FailingWorkersTests()
    {
        _workers = new FailingWorkers(_queue.Groups.Groups, () => true);
        _broken = _queue.Command("broken") with { JoinedAt = _queue.Join("broken").JoinedAt };
        _other = _queue.Command("other") with { JoinedAt = _queue.Join("other").JoinedAt };
    }

    [Fact]
    public void A_worker_backs_off_at_once_and_is_named_when_it_fails_after_another_has_succeeded()
    {
        Fail(_broken, 0, 1, 2, 3, 4);
        Assert.Equal(1_000, _workers.FindBackoffMs(_broken, nowMs: 0));
        _workers.NoteProbe(_broken, nowMs: 1_000);
        Assert.Equal(2_000, _workers.FindBackoffMs(_broken, nowMs: 1_000));
        Succeed(_other);
        Assert.Empty(_workers.List());

        Fail(_broken, 5);
        Assert.Empty(_workers.Run(nowMs: 0));
        Assert.Equal([new FailingWorker("g", "broken", "", 6)], _workers.List());

        Succeed(_broken);
        Assert.Null(_workers.FindBackoffMs(_broken, nowMs: 0));
        Assert.Empty(_workers.List());
    }

    [Fact]
    public void The_retries_of_a_few_bad_jobs_delay_no_worker()
    {
        Fail(_broken, 0, 1, 0, 1, 0, 1, 0, 1);

        Assert.Null(_workers.FindBackoffMs(_broken, nowMs: 0));
    }

    [Fact]
    public void No_worker_backs_off_if_all_fail_or_if_it_is_the_only_one()
    {
        Fail(_broken, 0, 1, 2, 3, 4);
        Fail(_other, 0, 1, 2, 3, 4);
        Assert.Null(_workers.FindBackoffMs(_broken, nowMs: 0));

        Succeed(_other);
        _queue.Crash("other");
        Assert.Null(_workers.FindBackoffMs(_broken, nowMs: 0));
    }

    private void Fail(ExchangeJobs worker, params long[] offsets) => _workers.NoteResults(
        worker with { Failures = [.. offsets.Select(offset => new FailedAttempt(new JobId(_queue.Partition, offset), 0))] }, nowMs: 0);

    private void Succeed(ExchangeJobs worker) => _workers.NoteResults(
        worker with { Results = [new JobResult(new JobId(_queue.Partition, 9), 1, JobResultKind.Acknowledged)] }, nowMs: 0);
}
