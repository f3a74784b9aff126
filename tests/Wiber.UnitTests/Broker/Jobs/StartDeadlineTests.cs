using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Transactions;
using Wiber.Protocol.Api.Groups;
using Wiber.Protocol.Messages;
using Wiber.UnitTests.Broker.Jobs.Model;

namespace Wiber.UnitTests.Broker.Jobs;

public sealed class StartDeadlineTests : IDisposable
{
    private const int DeadlineSeconds = 10;
    private const string Missed = "missed its deadline: no worker started the job within 10s";

    private JobBench _bench = CreateBench();
    private ModelLeader _leader;

    public StartDeadlineTests() => _leader = new ModelLeader(_bench.Node);

    private long LetterCount => _bench.Node.Broker.FindTopic(ModelWorld.DeadTopic)!.Partitions[0].MessageCount;

    public void Dispose() => _bench.Dispose();

    /// <summary>HangfireIO/Hangfire #1830 and #1387: a follow-up missed its wake-up, or waited behind a failed child.</summary>
    [Fact]
    public void A_job_that_misses_the_deadline_is_dead_and_its_follow_up_gets_a_whole_deadline()
    {
        _bench.Start("split");
        _bench.LeaseAll();
        _bench.Start("server", parent: "split");
        _bench.Start("summary", parent: "split", waits: true);
        _bench.Acknowledge("split");

        AssertDiesAfter(DeadlineSeconds, "server");

        Assert.Equal($"{Missed}, although one was connected", ErrorOf("server"));
        Assert.Equal(1, LetterCount);
        _bench.Maintain();
        Watch(DeadlineSeconds - 1);
        Assert.Equal("summary", _bench.LeaseAll());
        Assert.Equal(1, _bench.FindAwaited("summary")!.Value.Dead);
    }

    [Fact]
    public void A_retry_by_hand_and_a_replay_have_a_new_deadline()
    {
        _bench.Start("job");
        AssertDiesAfter(DeadlineSeconds, "job");
        _bench.Retry("job");
        AssertDiesAfter(DeadlineSeconds, "job");
        _bench.Reset(0);
        AssertDiesAfter(DeadlineSeconds, "job");
        Assert.Equal(1, LetterCount);
    }

    [Theory]
    [InlineData("failover")]
    [InlineData("suspension")]
    [InlineData("clock step")]
    [InlineData("pause")]
    public void The_deadline_continues_after_time_that_does_not_count(string gap)
    {
        _bench.Start("job");
        Watch(6);
        switch (gap)
        {
            case "failover":
                _bench.Wait(TimeSpan.MillisecondsPerDay);
                _bench.Restore();
                _leader = new ModelLeader(_bench.Node);
                break;
            case "suspension":
                _leader.Run(afterMs: TimeSpan.MillisecondsPerDay);
                break;
            case "clock step":
                _bench.Wait(TimeSpan.MillisecondsPerDay);
                break;
            default:
                _bench.Node.Apply(new PauseGroup(ModelWorld.Queue, true));
                Watch(30);
                _bench.Node.Apply(new PauseGroup(ModelWorld.Queue, false));
                break;
        }

        AssertDiesAfter(DeadlineSeconds - 6, "job");
    }

    [Fact]
    public void A_delay_does_not_count_even_past_the_scan_offset()
    {
        _bench.Start("first");
        _bench.Start("delayed", delayMs: 5_000);
        Watch(5);
        _bench.Maintain();

        AssertDiesAfter(DeadlineSeconds, "delayed");
    }

    [Fact]
    public void The_jobs_of_one_key_miss_the_deadline_together()
    {
        Array.ForEach(["a", "b", "c"], name => _bench.Start(name, key: "k"));

        AssertDiesAfter(DeadlineSeconds, "c");
    }

    [Fact]
    public void A_job_whose_worker_is_gone_after_an_attempt_is_dead_too()
    {
        _bench.Start("job");
        _bench.LeaseAll();
        Watch(30);
        _bench.Fail("job");

        AssertDiesAfter(DeadlineSeconds, "job");
        Assert.EndsWith("\nfailed", _bench.Find("job").State!.Value.Details.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public void A_wait_for_the_rate_limit_does_not_count()
    {
        _bench.Alter(policy => policy with { Rate = new(1, 60_000) });
        Array.ForEach(["a", "b"], name => _bench.Start(name));
        _bench.LeaseAll();

        Watch(60);

        Assert.Equal("b", _bench.LeaseAll());
    }

    [Fact]
    public void A_wait_for_the_running_limit_counts_only_after_the_running_job_has_lost_its_worker()
    {
        _bench.Node.Apply(new LimitQueue(ModelWorld.Queue, 1));
        Array.ForEach(["a", "b"], name => _bench.Start(name));
        Assert.Equal("a", _bench.LeaseAll());
        Watch(60);

        _bench.ExpireSession();

        // Two more ticks have no time, in case a worker is about to take the slot.
        AssertDiesAfter(DeadlineSeconds + 2, "b");
        Assert.Equal($"{Missed}, because none was connected", ErrorOf("b"));
    }

    /// <summary>Every round of the leader finds the queue below its limit, between a result and the next lease.</summary>
    [Theory]
    [InlineData(1, 0, 4, 10)]
    [InlineData(1, 0, 1, 10)]
    [InlineData(1, 0, 1, 2_000)]
    [InlineData(0, 5, 4, 10)]
    [InlineData(0, 5, 1, 400)]
    [InlineData(0, 100, 4, 400)]
    [InlineData(2, 5, 4, 2_000)]
    public void A_queue_that_works_as_fast_as_its_limits_allow_loses_no_job(int maxRunning, int perSecond, int parallel, int commitMs)
    {
        _bench.Node.Apply(new LimitQueue(ModelWorld.Queue, maxRunning));
        _bench.Alter(policy => policy with { Rate = perSecond > 0 ? new(perSecond, 1_000) : default });
        _leader = new ModelLeader(_bench.Node) { CommitMs = commitMs };
        StartJobs(200);

        for (int round = 0; round < 4 * DeadlineSeconds; round++)
        {
            string[] leased = _bench.Lease(parallel);
            Assert.NotEmpty(leased);
            _bench.Acknowledge(leased);
            _leader.Run(afterMs: 1_000);
        }

        Assert.Equal(0, _bench.Counts.Dead);
    }

    [Theory]
    [InlineData(10, 0)]
    [InlineData(0, 1_000)]
    public void A_limit_that_a_slow_worker_does_not_reach_spares_no_job(int maxRunning, int perSecond)
    {
        _bench.Node.Apply(new LimitQueue(ModelWorld.Queue, maxRunning));
        _bench.Alter(policy => policy with { Rate = perSecond > 0 ? new(perSecond, 1_000) : default });
        _leader = new ModelLeader(_bench.Node) { CommitMs = 10 };
        StartJobs(100);

        for (int second = 0; second <= DeadlineSeconds; second++)
        {
            _bench.Acknowledge(_bench.Lease(max: 1));
            _leader.Run(afterMs: 1_000);
        }

        Assert.Equal((DeadlineSeconds + 1, 99 - DeadlineSeconds), (_bench.Counts.Totals.Done, _bench.Counts.Dead));
    }

    [Fact]
    public void A_worker_that_joins_while_overdue_jobs_are_ended_gets_only_the_new_job()
    {
        Recreate(CreateBench(rowsPerEntry: 1));
        _leader = new ModelLeader(_bench.Node) { CommitMs = 500 };
        _bench.ExpireSession();
        StartJobs(30);
        Watch(DeadlineSeconds - 1);
        _leader.Run(afterMs: 1_000, batchesMax: 1);
        _bench.Join();
        _bench.Start("new");

        // Ending them takes longer than the deadline, and that time must not count for the new job.
        while (_bench.Counts.Dead < 30)
        {
            Assert.Empty(_bench.Lease(max: 100));
            _leader.Run(afterMs: 0, batchesMax: 3);
        }

        Assert.Equal(["new"], _bench.Lease(max: 100));
        Assert.Equal($"{Missed}, because none was connected", ErrorOf("29"));
    }

    [Fact]
    public void On_a_full_disk_overdue_jobs_end_without_letters_and_no_time_counts()
    {
        _bench.Start("overdue");
        Watch(DeadlineSeconds - 1);
        _leader.Run(afterMs: 1_000, batchesMax: 1);
        _bench.Start("new");

        _leader.IsAtReserve = true;
        Watch(30);

        Assert.Equal((JobStatus.Dead, 0), (_bench.Find("overdue").Status, LetterCount));
        Assert.Equal(["new"], _bench.Lease(max: 100));
    }

    [Fact]
    public void An_entry_of_cluster_version_9_keeps_its_error()
    {
        Recreate(CreateBench(ClusterVersion.JobConditions));
        _bench.Start("job");

        AssertDiesAfter(DeadlineSeconds, "job");

        Assert.Equal(Missed, ErrorOf("job"));
    }

    [Fact]
    public void A_wait_behind_an_open_transaction_does_not_count()
    {
        _bench.Start("before");
        ProducerEpoch producer = _bench.Node.Apply(new InitTransactions("p", ProducerEpoch.None, 60_000)).Transaction!.Producer;
        RecordNumbers numbers = TransactionMark.Add(new RecordNumbers(producer.ProducerId, producer.Epoch, 0), mayOpen: true);
        _bench.Node.Apply(_bench.Node.Log.AppendNumbered(ModelWorld.Topic, numbers, new TestMessage("undecided")));
        _bench.Start("behind");
        AssertDiesAfter(DeadlineSeconds, "before");

        _bench.Node.Apply(new EndTransaction("p", producer, IsCommit: true, RaisesEpoch: true));

        AssertDiesAfter(DeadlineSeconds, "behind");
    }

    [Fact]
    public void A_deadline_that_is_set_again_starts_from_zero()
    {
        _bench.Start("job");
        Watch(DeadlineSeconds - 1);

        _bench.Alter(policy => policy with { StartWithinMs = 0 });
        _bench.Alter(policy => policy with { StartWithinMs = DeadlineSeconds * 1_000 });

        AssertDiesAfter(DeadlineSeconds, "job");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public void A_leader_that_fails_halfway_leaves_one_letter(int batches)
    {
        _bench.Start("job");
        Watch(DeadlineSeconds - 1);
        _leader.Run(afterMs: 1_000, batches);
        Assert.Equal((JobStatus.Waiting, true), (_bench.Find("job").Status, _bench.Find("job").State!.Value.HasFailedForGood));

        new ModelLeader(_bench.Node).Run(afterMs: 0);

        Assert.Equal((JobStatus.Dead, 1), (_bench.Find("job").Status, LetterCount));
    }

    [Fact]
    public void An_idle_queue_writes_nothing()
    {
        _bench.Start("later", delayMs: 3_600_000);
        int entries = _bench.Node.Log.Count;

        Watch(30);

        Assert.Equal(entries, _bench.Node.Log.Count);
    }

    private static JobBench CreateBench(int version = ClusterVersion.Newest, int rowsPerEntry = 1_000)
    {
        var bench = new JobBench(version, rowsPerEntry);
        bench.Node.Apply(new CreateTopic(ModelWorld.DeadTopic, TopicDefaults.Of(ModelWorld.DeadTopic, partitions: 1)));
        bench.Alter(policy => policy with { StartWithinMs = DeadlineSeconds * 1_000 });
        return bench;
    }

    private void Recreate(JobBench bench)
    {
        _bench.Dispose();
        (_bench, _leader) = (bench, new ModelLeader(bench.Node));
    }

    private void StartJobs(int count)
    {
        for (int i = 0; i < count; i++)
        {
            _bench.Start($"{i}");
        }
    }

    private string ErrorOf(string name) => _bench.Find(name).State!.Value.Details.LastError;

    private void Watch(int seconds)
    {
        for (int i = 0; i <= seconds; i++)
        {
            _leader.Run(afterMs: i == 0 ? 0 : 1_000);
        }
    }

    /// <summary>A job's time starts at the next tick, which can be a round later.</summary>
    private void AssertDiesAfter(int seconds, string name)
    {
        Watch(seconds - 1);
        Assert.InRange(_bench.Find(name).Status, JobStatus.Waiting, JobStatus.Done - 1);
        Watch(2);
        Assert.Equal(JobStatus.Dead, _bench.Find(name).Status);
    }
}
