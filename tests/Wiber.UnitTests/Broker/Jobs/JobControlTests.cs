using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Api.Groups;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>The state machine of queues with <see cref="ClusterFeature.JobControl"/>.</summary>
public sealed class JobControlTests
{
    private readonly QueueBench _queue = new("a", "b");

    public JobControlTests() => _queue.Groups.Groups.SetVersion(ClusterVersion.Newest);

    [Theory]
    [InlineData(ClusterVersion.Clocks, false)]
    [InlineData(ClusterVersion.JobRecords, true)]
    public void Jobs_that_fail_together_retry_at_different_times_once_all_nodes_are_upgraded(int version, bool areSpread)
    {
        _queue.Groups.Groups.SetVersion(version);
        _queue.Publish("a", key: 0, count: 10);
        FailedAttempt[] failures = [.. _queue.Lease("a").Select(offset => new FailedAttempt(new JobId(_queue.Partition, offset), 0))];

        long[] dueUs = [.. _queue.Send(_queue.Command("a") with { Failures = failures }).Failed.Select(state => state!.Value.TimeUs)];

        Assert.InRange(dueUs.Max() - dueUs.Min(), areSpread ? 1 : 0, areSpread ? 200_000 : 0);
    }

    [Fact]
    public void Long_errors_evict_no_dead_job()
    {
        _queue.Publish("a", key: 0, count: 3_000);
        while (_queue.Lease("a", 1_000) is [var first, ..] offsets)
        {
            string error = new('x', QueueLimits.ErrorChars);
            FailedAttempt[] failures = [.. offsets.Select(offset => new FailedAttempt(new JobId(_queue.Partition, offset), 1) { Error = error })];
            _queue.Send(_queue.Command("a") with { Failures = failures });
            _queue.Report("a", JobResultKind.DeadLettered, first, offsets.Length);
        }

        Assert.Equal((JobStatus.Dead, JobStatus.Dead), (Find(0).Status, Find(2_999).Status));
    }

    [Fact]
    public void Jobs_are_isolated_after_their_second_crash_while_other_jobs_run()
    {
        _queue.Publish("a", key: 0, count: 10);
        for (int crash = 0; crash < 2; crash++)
        {
            Assert.Equal([0, 1], _queue.Lease("a", 2));
            _queue.Join("a");
        }

        Assert.Equal([0], _queue.Lease("a"));
        Assert.Equal([2, 3], _queue.Lease("a", 2));
        Assert.Equal([1], _queue.Lease("b"));
        _queue.Report("a", JobResultKind.Started, 0);
        _queue.Report("b", JobResultKind.Started, 1);
        _queue.Join("a");
        _queue.Join("b");

        // Only job 1 had a worker to itself. Job 0 gets one now.
        Assert.Equal((0, 1), (Find(0).State?.Attempts, Find(1).State?.Attempts));
        Assert.Equal([0], _queue.Lease("a"));
        Assert.Empty(_queue.Lease("a"));
    }

    [Fact]
    public void A_cancelled_job_notifies_its_worker_and_blocks_its_key_until_it_has_stopped()
    {
        _queue.Publish("a", key: 7, count: 2);
        _queue.Lease("a");
        long generation = _queue.Groups.Describe().Generation;

        Cancel(0);

        MemberAssignment assignment = _queue.Groups.Groups.FindAssignment("g", "a")!;
        Assert.Equal((0, generation + 1), (Assert.Single(assignment.Cancelled).Id.Offset, assignment.Member.AssignedGeneration));
        Assert.Empty(_queue.Lease("b"));
        _queue.Crash("a");
        Assert.Equal([1], _queue.Lease("b"));
        Assert.Equal(JobStatus.Cancelled, Find(0).Status);
    }

    [Fact]
    public void Jobs_that_are_cancelled_before_the_scan_never_run_and_count_once()
    {
        _queue.Groups.Topics.SetBounds(_queue.Partition, 0, 6);
        Cancel(1, 2, 3, 2, 6);
        Assert.Equal((3, 3), (_queue.Counts.Waiting, _queue.Counts.Totals.Cancelled));

        _queue.Publish("a", key: 0, count: 3);
        _queue.Publish("a", key: 0, count: 4);

        Assert.Equal([0, 4, 5, 6], _queue.Lease("a"));
        Assert.Equal((0, 3), (_queue.Counts.Waiting, _queue.Counts.Totals.Cancelled));
    }

    [Fact]
    public void The_limit_applies_across_workers_and_a_postponed_job_frees_its_slot()
    {
        _queue.Groups.Apply(new LimitQueue("g", 3));
        _queue.Publish("a", key: 0, count: 4);
        _queue.Lease("a", 2);
        Assert.Equal([2], _queue.Lease("b"));
        Assert.Equal(0, _queue.Groups.Groups.Jobs.Foresee(_queue.Command("b"), default, out _)!.AvailableCount);

        _queue.Send(_queue.Command("a") with { Results = [new(new(_queue.Partition, 0), 2, JobResultKind.Postponed) { DelayMs = 5 }] });
        Assert.Equal([3], _queue.Lease("b"));
        _queue.Groups.TimestampUs += 5_000;
        Assert.Equal([0], _queue.Lease("b"));
        Assert.Equal(0, Find(0).State?.Attempts);
    }

    [Fact]
    public void Before_job_rows_the_state_is_bounded_and_a_forgotten_dead_job_is_not_reported_as_done()
    {
        _queue.Groups.Groups.SetVersion(ClusterVersion.JobRecords);
        for (int offset = 0; offset < 24_000; offset += 1_000)
        {
            _queue.Publish("a", key: 0, count: 1_000);
            _queue.Send(_queue.Command("a") with { Max = 1_000 });
            _queue.Acknowledge("a", offset, 500);
            JobResult dead = new(new(_queue.Partition, offset + 500), 500, JobResultKind.DeadLettered) { Letter = default(JobId) };
            _queue.Send(_queue.Command("a") with { Results = [dead] });
        }

        Assert.Equal((12_000, 12_000), (_queue.Counts.Totals.Done, _queue.Counts.Dead));
        Assert.Equal(QueueLimits.RecordsPerOutcome + 1, _queue.Groups.Changes.Jobs.Count);
        Assert.Equal((JobStatus.Unknown, JobStatus.Done, JobStatus.Dead), (Find(3_999).Status, Find(4_000).Status, Find(4_500).Status));

        Cancel([.. Enumerable.Range(0, 24_000).Select(offset => (long)offset).Where(offset => Find(offset).Status == JobStatus.Dead)]);
        Assert.Equal((2_000, false), (_queue.Counts.Dead, _queue.Counts.IsFailing));
    }

    [Fact]
    public void A_job_that_keeps_crashing_its_workers_is_failing_until_it_succeeds()
    {
        _queue.Publish("a", key: 0);
        for (int crashes = 0; crashes < FailingJobs.FailuresMin; crashes++)
        {
            Assert.False(_queue.Counts.IsFailing);
            Assert.Single(_queue.Lease("a"));
            _queue.Crash("a");
            _queue.Join("a");
        }

        Assert.Contains("crashed", Assert.Single(_queue.Groups.Groups.Jobs.ListFailing()).Failing.Latest.State!.Value.Details.LastError, StringComparison.Ordinal);
        _queue.Acknowledge("a", Assert.Single(_queue.Lease("a")));
        Assert.False(_queue.Counts.IsFailing);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void A_queue_is_failing_until_its_dead_jobs_are_cancelled(int count)
    {
        _queue.Publish("a", key: 0, count);
        for (int attempt = 0; attempt < 3; attempt++)
        {
            Array.ForEach(_queue.Lease("a"), offset => _queue.Send(_queue.Failure("a", offset) with { Backoff = default }));
        }

        _queue.Report("a", JobResultKind.DeadLettered, 0, count);
        Assert.True(_queue.Counts.IsFailing);

        Cancel(0, 1, 2, 3, 4);
        Assert.Equal((0, count, false), (_queue.Counts.Dead, _queue.Counts.Totals.Cancelled, _queue.Counts.IsFailing));
    }

    [Fact]
    public void Jobs_that_were_read_before_the_upgrade_and_succeed_after_it_are_done()
    {
        var old = new QueueBench("a");
        old.Publish("a", key: 0, count: 4);
        old.Lease("a", 4);
        old.Report("a", JobResultKind.DeadLettered, 1);

        old.Groups.Groups.SetVersion(ClusterVersion.Newest);
        old.Acknowledge("a", 0, 4);

        Assert.True(old.Groups.Groups.Jobs.TryFindJobs(
            "g",
            jobs => Enumerable.Range(0, 4).Select(i => jobs.Find(new JobId(old.Partition, i)).Status).ToArray(),
            out JobStatus[] states));
        Assert.Equal([JobStatus.Done, JobStatus.Unknown, JobStatus.Done, JobStatus.Done], states);
    }

    private void Cancel(params long[] offsets) =>
        _queue.Groups.Apply(new SteerJobs("g") { Cancelled = [.. offsets.Select(offset => new JobId(_queue.Partition, offset))] });

    private FoundJob Find(long offset)
    {
        Assert.True(_queue.Groups.Groups.Jobs.TryFindJobs("g", jobs => jobs.Find(new JobId(_queue.Partition, offset)), out FoundJob job));
        return job;
    }
}
