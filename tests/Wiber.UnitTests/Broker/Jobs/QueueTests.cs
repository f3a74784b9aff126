using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.UnitTests.Broker.Groups;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>The state machine of queues and of paused groups, before job control. Stored logs are replayed with it.</summary>
public sealed class QueueTests
{
    private const long SecondUs = 1_000_000;

    private readonly QueueBench _queue = new("a", "b");

    [Fact]
    public void A_slow_job_blocks_only_its_key_while_more_jobs_than_the_limit_pass_it()
    {
        _queue.Publish("a", key: 7, count: 4_000);
        Assert.Equal([0], _queue.Lease("a"));

        for (int passed = 0; passed <= QueueLimits.JobsPerQueue; passed += 1_000)
        {
            Assert.True(_queue.Publish("b", key: 0, count: 1_000));
            long[] leased = _queue.Lease("b", 1_000);
            Assert.Equal((4_000 + passed, 1_000), (leased[0], leased.Length));
            _queue.Acknowledge("b", leased[0], leased.Length);
        }

        GroupPartitionDescription partition = Assert.Single(_queue.Groups.Describe().Partitions);
        Assert.Equal((0, 4_000), (partition.Committed!.Value.Offset, partition.Lag));
        Assert.InRange(_queue.Groups.Changes.Jobs.Count, 0, 4_000);
        _queue.Acknowledge("a", 0);
        Assert.Equal([1], _queue.Lease("b"));
    }

    [Fact]
    public void A_full_queue_scans_again_when_a_job_finishes()
    {
        for (int tracked = 0; tracked < QueueLimits.JobsPerQueue; tracked += 4_000)
        {
            Assert.True(_queue.Publish("a", key: 7, count: 4_000));
        }

        Assert.False(_queue.Publish("a", key: 8));
        Assert.True(_queue.Counts.IsFull);
        _queue.Acknowledge("a", Assert.Single(_queue.Lease("a")));
        Assert.True(_queue.Publish("a", key: 8));
        Assert.Equal([1, QueueLimits.JobsPerQueue], _queue.Lease("b"));
    }

    [Fact]
    public void A_scan_does_not_overtake_a_rejected_scan_of_another_partition()
    {
        _queue.Groups.GrowTopic("t", 2);
        _queue.Groups.Topics.SetBounds(_queue.Partition, 0, 1);
        _queue.Groups.Topics.SetBounds(_queue.Groups.Find("t", 1), 0, 1);
        JobScan ScanOf(int partition) => new(_queue.Partition.Topic, [new(partition, 0, 1)], [new(partition, 0, 1, 7, 1)], 0);
        bool Apply(JobScan scan) => _queue.Send(_queue.Command("a") with { Scan = scan }).IsScanApplied;
        JobScan second = ScanOf(1).After(applied: [0, 0], expected: [1, 0]);

        Assert.False(Apply(second));
        Assert.True(Apply(ScanOf(0)));
        Assert.True(Apply(second));

        LeaseItem job = Assert.Single(_queue.Send(_queue.Command("a") with { Max = 2 }).Jobs);
        Assert.Equal((_queue.Partition, 1L), (job.Id.Partition, _queue.Counts.Waiting));
    }

    [Fact]
    public void A_lease_whose_response_was_lost_is_returned_again()
    {
        _queue.Publish("a", key: 0, count: 4);
        QueueOutcome lost = _queue.Groups.Apply(_queue.Command("a") with { Max = 2 }).Queue!;

        QueueOutcome again = _queue.Send(_queue.Command("a") with { Max = 2 });

        Assert.Equal(lost.Lease, again.Lease);
        Assert.Equal(lost.Jobs, again.Jobs);
        Assert.Equal([2, 3], _queue.Lease("a"));
    }

    [Fact]
    public void A_repeated_failure_counts_once_even_if_the_member_has_leased_the_job_again()
    {
        _queue.Publish("a", key: 7, count: 2);
        _queue.Lease("a");
        ExchangeJobs failure = _queue.Failure("a", 0);
        _queue.Send(failure);
        Assert.Empty(_queue.Lease("b"));
        Assert.Equal(new QueueCounts(1, 0, 1, 0, false), _queue.Counts);

        _queue.Groups.TimestampUs += SecondUs;
        Assert.Equal([0], _queue.Lease("a"));

        JobState? state = Assert.Single(_queue.Send(failure).Failed);
        Assert.Equal((1, "a"), (state?.Attempts, state?.Holder));
    }

    [Fact]
    public void A_job_that_fails_without_backoff_does_not_starve_the_others()
    {
        _queue.Publish("a", key: 0, count: 6);
        for (int round = 0; round < 100 && _queue.Counts.Waiting > 0; round++)
        {
            long offset = Assert.Single(_queue.Lease("a", 1));
            _queue.Send(offset == 0
                ? _queue.Command("a") with { Backoff = default, Failures = [new(new JobId(_queue.Partition, 0), AttemptsMax: 0)] }
                : _queue.Command("a") with
                {
                    Results = [new(new JobId(_queue.Partition, offset), 1, JobResultKind.Acknowledged)],
                });
        }

        Assert.Equal(new QueueCounts(0, 0, 1, 0, false) { IsFailing = true }, _queue.Counts);
    }

    [Fact]
    public void A_crash_counts_only_against_a_suspect_that_was_started_alone()
    {
        _queue.Publish("a", key: 0, count: 2);
        _queue.Lease("a");
        _queue.Crash("a");

        // The response with the first suspect may never have arrived.
        Assert.True(_queue.Send(_queue.Command("b") with { Max = 10 }).IsAlone);
        Assert.Empty(_queue.Lease("b"));
        _queue.Join("b");
        Assert.Equal([0], _queue.Lease("b"));
        _queue.Report("b", JobResultKind.Started, 0);
        _queue.Crash("b");

        _queue.Join("c");
        LeaseItem[] all = [.. _queue.Send(_queue.Command("c") with { Max = 10, IsolatesSuspects = false }).Jobs];
        Assert.Equal([1, 0], all.Select(job => job.Attempts));
    }

    [Fact]
    public void Leaving_and_releasing_count_nothing()
    {
        _queue.Publish("a", key: 0, count: 2);
        _queue.Lease("a");
        _queue.Report("a", JobResultKind.Released, 0);
        _queue.Groups.Leave("a");

        Assert.Equal([0, 0], _queue.Send(_queue.Command("b") with { Max = 10 }).Jobs.Select(job => job.Attempts));
    }

    [Fact]
    public void Members_drain_for_a_suspect_unless_they_run_a_long_job()
    {
        _queue.Publish("a", key: 0, count: 10);
        _queue.Lease("a", 1);
        _queue.Lease("b", 1);
        _queue.Crash("b");
        Assert.Empty(_queue.Lease("a", 1));

        _queue.Groups.TimestampUs += 11 * SecondUs;
        Assert.Equal([2], _queue.Lease("a", 1));
        _queue.Acknowledge("a", 0);
        Assert.Empty(_queue.Lease("a", 1));
        _queue.Acknowledge("a", 2);
        Assert.Equal([1], _queue.Lease("a"));
    }

    [Fact]
    public void Only_the_holder_can_acknowledge_a_job()
    {
        _queue.Publish("a", key: 0);
        _queue.Lease("a");

        Assert.Equal(2, _queue.Acknowledge("b", 0, count: 2).Rejected.Count);
        Assert.Empty(_queue.Acknowledge("a", 0).Rejected);
        Assert.Empty(_queue.Acknowledge("a", 0).Rejected);
    }

    [Fact]
    public void A_lease_is_limited_in_bytes_and_skips_what_retention_removed()
    {
        _queue.Publish("a", key: 7, count: 3, kibibytes: 3_000);
        _queue.Publish("a", key: 0, count: 3, kibibytes: 3_000);
        _queue.Groups.Topics.SetBounds(_queue.Partition, 2, 6);

        Assert.Equal(4, _queue.Counts.Waiting);
        Assert.Equal([2, 3], _queue.Lease("a"));
    }

    [Fact]
    public void Other_consumers_cannot_take_over_a_queue_until_it_is_reset()
    {
        _queue.Publish("a", key: 0, count: 2);
        _queue.Lease("a");
        _queue.Acknowledge("a", 1);
        _queue.Groups.Leave("a");
        _queue.Groups.Leave("b");

        Assert.Equal(GroupStatus.QueueInUse, _queue.Groups.Join("c", "t").Status);
        Assert.Equal(GroupStatus.QueueInUse, _queue.Groups.Commit(null, new PartitionOffset(_queue.Partition, 1)).Status);
        Assert.Equal(GroupStatus.OtherKind, _queue.Groups.Apply(KafkaJoin()).Status);
        _queue.Groups.Apply(new ResetOffsets("g", [new PartitionOffset(_queue.Partition, 0)]));
        Assert.Equal(2, _queue.Counts.Waiting);
        Assert.Equal(GroupStatus.Joined, _queue.Groups.Join("c", "t").Status);
        Assert.Equal(GroupStatus.PartitionsAssigned, _queue.Join("a").Status);
    }

    [Fact]
    public void A_queue_starts_at_the_latest_offset_only_in_partitions_that_existed()
    {
        var bench = new GroupBench();
        bench.CreateTopic("t", 1, endOffset: 5);
        bench.Apply(new JoinGroup("g", "a", "", 10_000, ["t", "u"]) { IsQueue = true, StartsAtLatest = true });
        bench.GrowTopic("t", 2);
        bench.CreateTopic("u", 1, endOffset: 5);

        Assert.Equal([5, 0, 0], bench.Describe().Partitions.Select(partition => partition.Committed!.Value.Offset));
    }

    [Fact]
    public void A_paused_queue_accepts_results_and_leases_nothing()
    {
        _queue.Publish("a", key: 0, count: 2);
        _queue.Lease("a", 1);
        _queue.Groups.Apply(new PauseGroup("g", true));

        Assert.Empty(_queue.Acknowledge("a", 0).Rejected);
        Assert.Empty(_queue.Lease("a"));
        _queue.Groups.Apply(new PauseGroup("g", false));
        Assert.Equal([1], _queue.Lease("a"));
    }

    [Fact]
    public void A_paused_group_withholds_its_partitions_and_a_Kafka_group_cannot_be_paused()
    {
        var bench = new GroupBench();
        bench.CreateTopic("t", 1);
        bench.Join("a", "t");

        bench.Apply(new PauseGroup("g", true));
        Assert.Equal("t:0!", bench.Has("a"));
        bench.Leave("a");
        Assert.Equal(GroupStatus.OtherKind, bench.Apply(KafkaJoin()).Status);
        bench.Join("b", "t");
        Assert.Equal("", bench.Has("b"));
        bench.Apply(new PauseGroup("g", false));
        Assert.Equal("t:0", bench.Has("b"));

        bench.Apply(new LeaveGroup("g", "b", LogIndex.Zero, LeaveReason.Left));
        bench.Apply(KafkaJoin());
        Assert.Equal(GroupStatus.NotPausable, bench.Apply(new PauseGroup("g", true)).Status);
    }

    private static CompleteRebalance KafkaJoin() => new(
        "g",
        100,
        new ClassicGroup(
            ConsumerProtocol.Type,
            "range",
            "k",
            true,
            [
                new ClassicMember(
                    "k", null, "", "", 10_000, 10_000, ConsumerProtocol.WriteTopics(["t"]), ConsumerProtocol.WritePartitions([]))
            ]));
}
