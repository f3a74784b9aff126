using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Api;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Protocol.Api;
using Wiber.Simulation.Storage;

namespace Wiber.UnitTests.Background.Delays;

/// <summary>Schedules after downtime and concurrent changes, and the delayed messages of deleted topics.</summary>
public sealed class DueSchedulesTests
{
    private const string Topic = DeliveryBench.Topic;

    private readonly DeliveryBench _bench = new();

    [Theory]
    [InlineData(MissedRuns.All, 210, "1 2 3 4")]
    [InlineData(MissedRuns.Once, 210, "3 4")]
    [InlineData(MissedRuns.None, 210, "4")]
    [InlineData(MissedRuns.None, 181, "3 4")]
    public void After_downtime_the_policy_selects_the_runs(MissedRuns missed, int downMinutes, string hours)
    {
        _bench.Put("a", "@hourly", missed: missed);

        RunAfter(downMinutes);
        RunAfter(240 - downMinutes);

        Assert.Equal(hours, string.Join(' ', _bench.RunsOf("a").Select(time => time.Hour)));
    }

    [Theory]
    [InlineData("30 2 * * *", "europe/berlin", "2027-03-28T00:00Z", "01:00")]
    [InlineData("30 2 * * *", "W. Europe Standard Time", "2027-10-31T00:00Z", "00:30")]
    [InlineData("@hourly", "Europe/Berlin", "2027-10-31T00:00Z", "01:00 02:00 03:00")]
    [InlineData("@daily", "America/Havana", "2025-11-02T03:00Z", "04:00")]
    [InlineData("0 6 * * *", "Asia/Calcutta", "2027-01-01T00:00Z", "00:30")]
    public void Runs_follow_the_wall_clock_of_the_zone(string cron, string zone, string from, string times)
    {
        _bench.Now = DateTimeOffset.Parse(from, CultureInfo.InvariantCulture);
        _bench.Put("a", cron, zone, MissedRuns.All);

        RunAfter(180);

        Assert.Equal(times, string.Join(' ', _bench.RunsOf("a").Select(time => $"{time:HH:mm}")));
    }

    [Fact]
    public void A_schedule_waits_while_its_topic_is_over_quota()
    {
        _bench.Put("a", "@hourly");
        _bench.IsOverQuota = true;
        RunAfter(150);
        Assert.Single(_bench.Blocked);

        _bench.IsOverQuota = false;
        RunAfter(1);

        Assert.Equal(2, Assert.Single(_bench.RunsOf("a")).Hour);
        Assert.Empty(_bench.Blocked);
    }

    [Fact]
    public void An_unchanged_declaration_keeps_all_missed_runs()
    {
        _bench.Put("a", "@hourly", missed: MissedRuns.All);
        _bench.Now = _bench.Now.AddMinutes(210);

        _bench.Put("a", "@hourly", missed: MissedRuns.All);
        RunAfter(1);

        Assert.Equal([1, 2, 3], _bench.RunsOf("a").Select(time => time.Hour));
    }

    [Fact]
    public void Replacing_a_schedule_keeps_an_overdue_run()
    {
        _bench.Put("a", "@hourly");
        _bench.Now = _bench.Now.AddMinutes(60);

        _bench.Put("a", "@hourly");
        _bench.Run();

        Assert.Equal([_bench.Now], _bench.RunsOf("a"));
    }

    [Theory]
    [InlineData(nameof(ScheduleState.Paused))]
    [InlineData(nameof(ScheduleState.TopicDeleted))]
    [InlineData(nameof(ScheduleState.OwnerRevoked))]
    [InlineData(nameof(ScheduleState.Failed))]
    [InlineData(null)]
    public void A_change_also_stops_the_run_in_flight(string? state)
    {
        _bench.Put("a", "@hourly");
        _bench.Now = _bench.Now.AddMinutes(60);
        Proposal inFlight = Assert.Single(_bench.Plan());
        LogIndex version = _bench.Broker.Schedules.Find("a")!.Version;

        _bench.Apply(state switch
        {
            nameof(ScheduleState.Paused) => new PlanSchedule("a", version, ScheduleState.Paused, 0),
            nameof(ScheduleState.TopicDeleted) => new DeleteTopic(Topic),
            nameof(ScheduleState.OwnerRevoked) => new RevokeToken("ana", []),
            nameof(ScheduleState.Failed) => new AlterTopic(Topic, TopicConfig.Default with { MessageBytesMax = 1 }),
            _ => new RemoveSchedule("a", version),
        });
        _bench.Apply(new CreateTopic(Topic, TopicConfig.Default));
        _bench.Commit(inFlight);
        RunAfter(60);

        Assert.Empty(_bench.RunsOf("a"));
        Assert.Equal(state, _bench.Broker.Schedules.Find("a")?.State.ToString());
        Assert.Equal(ApplyStatus.ScheduleConflict, _bench.Apply(new PlanSchedule("a", version, ScheduleState.Active, 0)));
    }

    [Fact]
    public void At_the_limit_only_existing_schedules_are_accepted()
    {
        for (int i = 0; i < ScheduleTable.SchedulesMax; i++)
        {
            _bench.Put($"s{i}", "0 0 * * *");
        }

        Assert.Equal((ApplyStatus.TooManySchedules, ApplyStatus.ScheduleChanged), (_bench.Put("a", "@daily"), _bench.Put("s1", "@daily")));
    }

    [Fact]
    public void The_state_store_keeps_runs_and_removals()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-schedules-");
        try
        {
            using var store = SqliteBrokerStore.Open(
                Path.Combine(folder.FullName, "broker.db"), new("wiber", "n1"), LogIndex.Zero, NullLogger.Instance);
            var bench = new DeliveryBench(store);
            bench.Put("a", "@hourly", "Asia/Tokyo", MissedRuns.All);
            bench.Put("b", "@hourly");
            bench.Checkpoint();
            bench.Now = bench.Now.AddHours(1);
            bench.Run();
            bench.Apply(new RemoveSchedule("b", bench.Broker.Schedules.Find("b")!.Version));
            bench.Checkpoint();

            Assert.Equal(bench.Broker.Schedules.Find("a")!.Encode(), Assert.Single(store.Load().Schedules).Encode());
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Deleting_a_topic_frees_its_delayed_messages_before_they_are_due(bool failsOver)
    {
        _bench.Apply(new CreateTopic(PlannedDelivery.WaitingTopic, TopicConfig.Default));
        _bench.Apply(new CreateTopic("gone", TopicConfig.Default));
        Delay(Topic, "other");
        Delay("gone", "old", count: 1_500);
        _bench.Run();

        _bench.Apply(new DeleteTopic("gone"));
        _bench.Apply(new CreateTopic("gone", TopicConfig.Default));
        Delay("gone", "new");
        if (failsOver)
        {
            _bench.ReplaceLeader();
        }

        _bench.Run();

        Assert.Equal(2, _bench.Broker.FindTopic(PlannedDelivery.WaitingTopic)!.Partitions[0].MessageCount);
        RunAfter(60);
        Assert.Equal(["other", "new"], new[] { Topic, "gone" }.SelectMany(topic => _bench.Broker.Read(topic, 0, 0, 10, 1024).Payloads()));
    }

    [Fact]
    public void Messages_that_were_delayed_by_a_clock_that_was_ahead_are_reported_until_they_are_cancelled()
    {
        _bench.Apply(new CreateTopic(PlannedDelivery.WaitingTopic, TopicConfig.Default));
        Delay(Topic, "late");
        _bench.Run();

        RunAfter(-120);
        Assert.Equal(7_200_000, _bench.Delays.Late.LateMs);

        Delay(Topic, "on time");
        _bench.Apply(new DeleteMessage(_bench.Broker.FindTopic(PlannedDelivery.WaitingTopic)!.Number, 0, 0));
        _bench.Run();
        Assert.Equal(0, _bench.Delays.Late.LateMs);
    }

    [Theory]
    [InlineData(true, 7_200_000)]
    [InlineData(false, 0)]
    public void Only_messages_from_after_a_wrong_step_are_reported_after_a_restart(bool publishes, long lateMs)
    {
        _bench.Apply(new CreateTopic(PlannedDelivery.WaitingTopic, TopicConfig.Default));
        Delay(Topic, "on time", hours: 24);
        _bench.Run();
        RunAfter(120);
        if (publishes)
        {
            Delay(Topic, "late");
            _bench.Run();
        }

        _bench.ReplaceLeader();
        RunAfter(-120);
        _bench.ReplaceLeader();
        _bench.Run();

        Assert.Equal(lateMs, _bench.Delays.Late.LateMs);
    }

    [Theory]
    [InlineData(true, 7_200_000)]
    [InlineData(false, 0)]
    public void Only_jobs_from_after_a_wrong_step_are_reported_until_they_are_cancelled(bool starts, long lateMs)
    {
        _bench.Apply(new DeclareQueue(Topic, StoredPolicy.CreateDefault(Topic), QueueStart.Earliest));
        StartDelayedJob();
        _bench.Run();
        RunAfter(120);
        JobId[] late = starts ? [StartDelayedJob()] : [];

        _bench.ReplaceLeader();
        RunAfter(-120);
        StartDelayedJob();
        _bench.ReplaceLeader();
        _bench.Run();
        Assert.Equal(lateMs, _bench.Delays.Late.LateMs);

        _bench.Apply(new SteerJobs(Topic) { Cancelled = late });
        _bench.Run();
        Assert.Equal(0, _bench.Delays.Late.LateMs);
    }

    [Fact]
    public void Late_messages_that_an_earlier_release_has_noted_are_still_reported()
    {
        var disk = new SimulatedDisk();
        long nowUs = DeliveryBench.ToUs(_bench.Now);
        Assert.True(new NumbersFile(disk, StorageLayout.LateDelays).TryWrite([nowUs, 1, 0, 0, 90_000_000, 0, 1]));
        _bench.Apply(new CreateTopic(PlannedDelivery.WaitingTopic, TopicConfig.Default));
        var late = new LateDelays(disk);
        var work = new DelayedWork(_bench.Broker, new DelayTally());

        // The node has yet to apply the message again.
        late.Update(work, new(nowUs), default);
        Delay(Topic, "late");
        late.Update(work, new(nowUs), default);

        Assert.Equal(90_000, late.LateMs);
    }

    [Fact]
    public void A_message_is_found_by_its_id_before_and_after_it_is_counted()
    {
        _bench.Apply(new CreateTopic(PlannedDelivery.WaitingTopic, TopicConfig.Default));
        var work = new DelayedWork(_bench.Broker, _bench.Delays.Tally);
        HashSet<string> ids = ["counted", "uncounted", "unknown"];
        Delay(Topic, "", id: "counted");
        _bench.Run();
        Delay(Topic, "", count: 1_000);
        Delay(Topic, "", id: "uncounted");

        Assert.Equal([("counted", 0L), ("uncounted", 1_001L)], work.FindMessages(Topic, ids));

        _bench.Apply(new DeleteMessage(_bench.Broker.FindTopic(PlannedDelivery.WaitingTopic)!.Number, 0, 0));
        _bench.ElapsedMs += 1_000;
        _bench.Run();
        Assert.Equal([("uncounted", 1_001L)], work.FindMessages(Topic, ids));
    }

    [Fact]
    public void A_rejected_delivery_is_retried_after_a_minute_even_if_the_clocks_step_back()
    {
        _bench.Apply(new CreateTopic(PlannedDelivery.WaitingTopic, TopicConfig.Default));
        _bench.Apply(new AlterTopic(Topic, TopicConfig.Default with { MessageBytesMax = 1_024 }));
        Delay(Topic, new string('x', 2_000));
        RunAfter(60);
        _bench.Apply(new AlterTopic(Topic, TopicConfig.Default));
        RunAfter(5);
        Assert.Equal(0, _bench.Broker.FindTopic(Topic)!.Partitions[0].EndOffset);

        _bench.ElapsedMs += 60_000;
        RunAfter(-120);

        Assert.Equal(1, _bench.Broker.FindTopic(Topic)!.Partitions[0].EndOffset);
    }

    private void Delay(string topic, string text, int count = 1, int hours = 1, string? id = null)
    {
        var planned = new PlannedDelivery { Topic = topic, Time = _bench.Now.AddHours(hours), Id = id };
        var message = new TestMessage(text) { Headers = [.. planned.ToHeaders()] };
        _bench.Broker.Apply(_bench.Log.AppendMessages(PlannedDelivery.WaitingTopic, [.. Enumerable.Repeat(message, count)]));
    }

    private JobId StartDelayedJob()
    {
        string dueUs = DeliveryBench.ToUs(_bench.Now.AddDays(1)).ToString(CultureInfo.InvariantCulture);
        ApplyOutcome stored = _bench.Broker.Apply(
            _bench.Log.AppendMessages(Topic, new TestMessage("job") { Headers = [new("wiber-job-due", dueUs)] }));
        return new JobId(new TopicPartition(_bench.Broker.FindTopic(Topic)!.Number, 0), stored.BaseOffset);
    }

    private void RunAfter(int minutes)
    {
        _bench.Now = _bench.Now.AddMinutes(minutes);
        _bench.Run();
    }
}
