using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.UnitTests.Broker.Jobs.Model;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>Queues that are far larger than the budget of an entry, which <see cref="EntryBudget"/> enforces.</summary>
public sealed class LargeQueueTests : IDisposable
{
    private const int Jobs = 400;

    private readonly JobBench _bench = new(rowsPerEntry: 2);

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(Jobs, true)]
    public void Emptying_a_queue_expires_every_job(int jobsPerDelayedJob, bool isScanned)
    {
        _bench.Start("first");
        for (int i = 1; i < Jobs; i++)
        {
            _bench.Start($"{i}", delayMs: i % jobsPerDelayedJob == 0 ? 60_000 : null);
        }

        if (isScanned)
        {
            _bench.LeaseAll();
            _bench.Node.Complete(new LeaveGroup(ModelWorld.Queue, "w", LogIndex.Zero, LeaveReason.Left));
        }

        _bench.Node.Empty(_bench.Topic);
        _bench.Maintain();

        Assert.Equal((0, Jobs), (_bench.Counts.Waiting, _bench.Counts.Totals.Expired));
    }

    [Fact]
    public void One_entry_of_a_trim_passes_four_times_the_rows_that_it_may_write()
    {
        using var bench = new JobBench(rowsPerEntry: 2);
        bench.Start("first");
        for (int i = 1; i < 40; i++)
        {
            bench.Start($"{i}", delayMs: 60_000);
        }

        TrimPartitions part = bench.Node.Broker.Jobs.Shorten(new TrimPartitions([new(bench.Topic.Number, 0, 40)]));

        Assert.InRange(part.Beginnings[0].FirstOffset, 2, 9);
    }

    [Theory]
    [InlineData(ClusterVersion.JobRows, 4)]
    [InlineData(ClusterVersion.Newest, 2)]
    public void A_compaction_leaves_the_jobs_beyond_its_budget_to_their_leases(int version, int endedAtOnce)
    {
        using var bench = new JobBench(version, rowsPerEntry: 2);
        bench.Node.Apply(new AlterTopic(ModelWorld.Topic, bench.Topic.Config with { Compaction = new(HasRetention: false, 0, 0) }));
        string[] keys = ["a", "b", "c", "d"];
        Array.ForEach(keys, key => bench.Start(key, key: key));
        bench.LeaseAll();
        Array.ForEach(keys, bench.Fail);
        Array.ForEach(keys, key => bench.Start($"new-{key}", key: key));

        bench.Node.Apply(new CompactPartitions([new CompactionStep(bench.Topic.Number, 0, 8, 0)]));

        Assert.Equal(endedAtOnce, bench.Counts.Totals.Cancelled);
        Assert.Equal(keys[endedAtOnce..].Concat(keys[..endedAtOnce].Select(key => $"new-{key}")), bench.LeaseAll().Split(' '));
        Array.ForEach(keys[endedAtOnce..], key => bench.Report(JobResultKind.Removed, key));
        Assert.Equal(4, bench.Counts.Totals.Cancelled);
        Assert.Equal(string.Join(' ', keys[endedAtOnce..].Select(key => $"new-{key}")), bench.LeaseAll());
    }

    [Theory]
    [InlineData(ClusterVersion.JobConditions, false, 1)]
    [InlineData(ClusterVersion.Newest, false, 3)]
    [InlineData(ClusterVersion.Newest, true, 3)]
    public void The_jobs_of_a_lost_worker_return_lease_by_lease_after_its_session_has_ended(int version, bool rejoins, int entries)
    {
        using var bench = new JobBench(version, rowsPerEntry: 2);
        foreach (string[] lease in (string[][])[["a", "b", "c"], ["d", "e"], ["f"]])
        {
            Array.ForEach(lease, name => bench.Start(name));
            bench.LeaseAll();
        }

        GroupCommand command = rejoins
            ? new JoinGroup(ModelWorld.Queue, "w", "", 10_000, [ModelWorld.Topic]) { IsQueue = true }
            : new LeaveGroup(ModelWorld.Queue, "w", LogIndex.Zero, LeaveReason.Expired);
        var running = new List<long>();
        while (bench.Node.Apply(command).Group!.Status == GroupStatus.Incomplete)
        {
            running.Add(bench.Counts.Running);
            var poll = new ExchangeJobs(ModelWorld.Queue, "w", LogIndex.Zero, LogIndex.Zero) { Max = 1 };
            Assert.Equal(GroupStatus.UnknownMember, bench.Node.Apply(poll).Group!.Status);
            Assert.Null(bench.Node.Broker.Groups.FindAssignment(ModelWorld.Queue, "w"));
        }

        Assert.Equal(((long[])[3, 1])[..(entries - 1)], running);
        Assert.Equal((0, 6), (bench.Counts.Running, bench.Counts.Waiting));
        Assert.All("abcdef", name => Assert.Equal(1, bench.Find($"{name}").State!.Value.Details.Crashes));
    }

    [Fact]
    public void A_new_leader_finishes_an_interrupted_leave_at_once_and_counts_no_crash()
    {
        using var bench = new JobBench(ClusterVersion.Newest, rowsPerEntry: 2);
        foreach (string name in (string[])["a", "b", "c"])
        {
            bench.Start(name);
            bench.LeaseAll();
        }

        Assert.Equal(GroupStatus.Incomplete, bench.Node.Apply(new LeaveGroup(ModelWorld.Queue, "w", LogIndex.Zero, LeaveReason.Left)).Group!.Status);

        bench.Node.Apply(Assert.Single(new GroupSessions(bench.Node.Broker.Groups, () => 0, pauseMsMax: 1_000).FindExpired(new Term(2))));

        Assert.Equal((0, 3), (bench.Counts.Running, bench.Counts.Waiting));
        Assert.Equal(0, bench.Find("c").State?.Details.Crashes ?? 0);
    }

    [Theory]
    [InlineData(ClusterVersion.JobConditions, 1)]
    [InlineData(ClusterVersion.Newest, 5)]
    public void A_replay_counts_the_jobs_in_memory_against_its_budget(int version, int entries)
    {
        using var bench = new JobBench(version, rowsPerEntry: 2);
        string[] names = [.. Enumerable.Range(0, 9).Select(i => $"{i}")];
        Array.ForEach(names, name => bench.Start(name));
        bench.Scan(names.Length);
        bench.ExpireSession();
        int before = bench.Node.Log.Count;

        bench.Node.Complete(new ResetOffsets(ModelWorld.Queue, [new PartitionOffset(new(bench.Topic.Number, 0), 0)]));

        Assert.InRange(bench.Node.Log.Count - before, entries, entries + (entries / 5));
        bench.Join();
        Assert.Equal(names, bench.LeaseAll().Split(' '));
    }

    [Fact]
    public void The_removal_of_a_letter_keeps_exactly_the_other_letters()
    {
        _bench.Node.Apply(new CreateTopic(ModelWorld.DeadTopic, TopicDefaults.Of(ModelWorld.DeadTopic, partitions: 1)));
        _bench.Node.Publish(ModelWorld.DeadTopic, 0, [.. Enumerable.Repeat(new TestMessage("letter"), Jobs)]);
        var letters = new TopicPartition(_bench.Node.Broker.FindTopic(ModelWorld.DeadTopic)!.Number, 0);
        int[] deleted = [5, 63, .. Enumerable.Range(128, 65), 301, 390];
        Array.ForEach(deleted, offset => _bench.Node.Apply(new DeleteMessage(letters.Topic, 0, offset)));

        // The second removal continues in the block of the first.
        int[] removed = [300, 330];
        foreach (int offset in removed)
        {
            _bench.Start($"{offset}");
            _bench.LeaseAll();
            _bench.Kill($"{offset}", new JobId(letters, offset));
            _bench.Retry($"{offset}");
        }

        _bench.Restore();
        int[] left = [.. Enumerable.Range(0, Jobs).Except(deleted).Except(removed)];
        MessageBroker broker = _bench.Node.Broker;
        Assert.Equal(left, Enumerable.Range(0, Jobs).Where(offset => broker.FindMessage(ModelWorld.DeadTopic, 0, offset) is not null));
        Assert.Equal(left.Length, broker.FindTopic(ModelWorld.DeadTopic)!.Partitions[0].MessageCount);
    }

    [Fact]
    public void A_replayed_follow_up_waits_for_the_members_that_are_updated_last()
    {
        _bench.Start("night");
        _bench.Start("summary", parent: "night", waits: true);
        string[] rows = [.. Enumerable.Range(0, Jobs).Select(i => $"{i}")];
        Array.ForEach(rows, row => _bench.Start(row, parent: "night"));
        RunRows("night ");
        _bench.Acknowledge("night");
        Assert.Equal("summary", _bench.LeaseAll());
        _bench.Acknowledge("summary");

        _bench.Reset(offset: 1);

        // The summary is scanned while the run still counts most rows as done.
        _bench.Scan(count: 1);
        RunRows("");
        Assert.Equal("summary", _bench.LeaseAll());
        Assert.Equal(new RunCounts(0, Jobs + 1, 0, 0), _bench.FindAwaited("summary"));

        void RunRows(string others)
        {
            Assert.True(_bench.Find("summary").State is { IsHeld: true });
            Assert.Equal(others + string.Join(' ', rows), _bench.LeaseAll());
            _bench.Acknowledge(rows);
        }
    }

    [Fact]
    public void A_reset_skips_all_parents_and_releases_all_their_follow_ups()
    {
        for (int i = 0; i < Jobs / 2; i++)
        {
            _bench.Start($"parent {i}");
            _bench.Start($"summary{i}", parent: $"parent {i}", waits: true);
        }

        _bench.Reset(offset: Jobs, skips: true);

        Assert.Equal(Enumerable.Range(0, Jobs / 2).Select(i => $"summary{i}"), _bench.LeaseAll().Split(' '));
    }
}
