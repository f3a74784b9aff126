using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Clock;

namespace Wiber.UnitTests.Broker.Retention;

/// <summary>Retention counts the messages that groups have not finished, or keeps them.</summary>
public sealed class GroupRetentionTests : IDisposable
{
    private static readonly TopicConfig Finished = TopicConfig.Default with { DeletesFinished = true };

    private readonly SqliteBench _bench = new();

    public GroupRetentionTests() => _bench.Publish([.. Enumerable.Repeat(new TestMessage("job"), 10)]);

    private ConsumerGroups Groups => _bench.Broker.Groups;

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void Each_lost_message_is_counted_once_and_reported()
    {
        MoveTo("fast", 9);
        MoveTo("slow", 2);
        _bench.Apply(new JoinGroup("queue", "m", "", 1_000, ["t"]) { IsQueue = true });

        _bench.Apply(new TrimPartitions([new(0, 0, 5)]));
        Assert.Equal([("queue", "t", 5L), ("slow", "t", 3L)], Groups.Overtaken.TakeUnreported(0));
        _bench.Apply(new TrimPartitions([new(0, 0, 7)]));

        Assert.Empty(Groups.Overtaken.TakeUnreported(1_000));
        Assert.Equal([2, 2], Groups.Overtaken.TakeUnreported(60_000).Select(each => each.Count));
        Assert.Equal(["queue", "slow"], Groups.ListOvertaken());
        Groups.Overtaken.TakeUnreported(25 * 3_600_000);
        Assert.Empty(Groups.ListOvertaken());
        _bench.Restart();
        Assert.Equal([("queue", 7L), ("slow", 5L)], Groups.ListExpired(10));
    }

    [Fact]
    public void The_empty_groups_of_a_topic_that_has_very_many_derive_their_counts()
    {
        Assert.All(Enumerable.Range(0, ConsumerGroups.CountedReadersMax + 1), each => MoveTo($"g{each}", 0));
        _bench.Apply(new JoinGroup("g7", "m", "", 1_000, ["t"]));

        _bench.Apply(new TrimPartitions([new(0, 0, 5)]));

        Assert.Equal([("g7", 5L)], Groups.ListExpired(1));
        Assert.Equal(Enumerable.Repeat(5L, 10), Groups.ListExpired(10).Select(each => each.Count));
        Assert.Equal(5, Groups.DescribeGroup("g8")!.Expired);
        Assert.Contains(Groups.ListOvertaken(), name => name != "g7");
    }

    [Fact]
    public void Finished_messages_go_at_the_pace_of_the_slowest_group()
    {
        _bench.Apply(new AlterTopic("t", Finished));
        _bench.Restart();
        Assert.Null(Plan());

        MoveTo("fast", 9);
        MoveTo("slow", 4);
        Assert.Equal(4, _bench.Apply(Plan()!).RemovedCount);

        _bench.Apply(new DeleteGroup("slow"));
        Assert.Equal(5, _bench.Apply(Plan()!).RemovedCount);
        Assert.Empty(Groups.ListExpired(10));
    }

    [Fact]
    public void A_trim_in_flight_respects_a_reset_and_a_new_group()
    {
        _bench.Apply(new AlterTopic("t", Finished));
        MoveTo("g", 9);
        TrimPartitions planned = Plan()!;

        MoveTo("g", 3);
        Assert.Equal(3, _bench.Apply(planned).RemovedCount);

        MoveTo("g", 9);
        _bench.Apply(new JoinGroup("new", "m", "", 1_000, ["t"]));
        Assert.Equal(0, _bench.Apply(planned).RemovedCount);
    }

    [Fact]
    public void Retention_limits_remove_only_finished_messages()
    {
        _bench.Apply(new AlterTopic("t", Finished with { RetentionMessages = 4 }));
        MoveTo("g", 2);

        Assert.Null(_bench.Broker.PlanRetention(_ => new Timestamp(long.MaxValue)));
        Assert.Null(_bench.Broker.PlanLogRetention(new RetentionLimits(1, 1), _ => new Timestamp(long.MaxValue), _bench.Broker.AppliedIndex));
        Assert.Equal(2, _bench.Apply(Plan()!).RemovedCount);
        MoveTo("g", 10);
        Assert.Equal(4, _bench.Apply(Plan()!).RemovedCount);
    }

    [Fact]
    public void Finished_messages_stay_for_the_default_age_unless_the_topic_has_a_limit()
    {
        static Timestamp FindExpired(long ageMs) => new(ageMs > 10_000 ? -1 : long.MaxValue);

        _bench.Apply(new AlterTopic("t", Finished));
        MoveTo("g", 10);
        Assert.Empty(_bench.Broker.PlanFinished(FindExpired, 120_000));
        Assert.Equal(10, Assert.Single(_bench.Broker.PlanFinished(FindExpired, 5_000)).FirstOffset);

        _bench.Apply(new AlterTopic("t", Finished with { RetentionMs = 1_000 }));
        Assert.Single(_bench.Broker.PlanFinished(FindExpired, 120_000));
    }

    [Fact]
    public void Enabling_the_setting_stops_a_retention_trim_in_flight_but_not_an_explicit_trim()
    {
        var trim = new TrimPartitions([new(0, 0, 5)]);
        _bench.Apply(new AlterTopic("t", Finished));

        Assert.Equal(0, _bench.Apply(trim with { IsForLimits = true }).RemovedCount);
        Assert.Equal(5, _bench.Apply(trim).RemovedCount);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Messages_before_the_start_of_every_group_are_not_finished(bool isQueue)
    {
        _bench.Apply(new AlterTopic("t", Finished));
        _bench.Apply(isQueue
            ? new JoinGroup("watch", "m", "", 1_000, ["t"]) { IsQueue = true, StartsAtLatest = true }
            : new CommitOffsets("watch", null, default, [new(default, 10) { StartOffset = 10 }]));
        _bench.Apply(isQueue
            ? new JoinGroup("watch", "n", "", 1_000, ["t"]) { IsQueue = true }
            : new CommitOffsets("watch", null, default, [new(default, 10)]));
        _bench.Restart();

        Assert.Equal(0, _bench.Apply(new TrimPartitions([new(0, 0, 10)]) { KeepsUnfinished = true }).RemovedCount);
        Assert.Equal(new TopicHold(null, 10), FindHold(_ => true));

        MoveTo("work", 4);
        Assert.Equal(4, _bench.Apply(Plan()!).RemovedCount);
        Assert.Equal((new TopicHold("work", 0), default), (FindHold(_ => true), FindHold(name => name != "work")));
    }

    [Fact]
    public void Only_the_first_commit_sets_the_start()
    {
        _bench.Apply(new AlterTopic("t", Finished));
        _bench.Apply(new CommitOffsets("work", null, default, [new(default, 4)]));
        _bench.Apply(new CommitOffsets("work", null, default, [new(default, 6) { StartOffset = 6 }]));

        Assert.Equal(6, _bench.Apply(Plan()!).RemovedCount);
    }

    [Fact]
    public void A_reset_declares_skipped_messages_finished()
    {
        _bench.Apply(new AlterTopic("t", Finished));
        _bench.Apply(new CommitOffsets("watch", null, default, [new(default, 10) { StartOffset = 10 }]));
        _bench.Restart();
        Assert.Null(Plan());

        MoveTo("watch", 10);
        _bench.Restart();
        Assert.Equal(10, _bench.Apply(Plan()!).RemovedCount);
    }

    [Fact]
    public void An_older_cluster_records_no_start()
    {
        using var old = new SqliteBench(ClusterVersion.Schedules);
        old.Publish(new TestMessage("job"));
        old.Apply(new JoinGroup("watch", "m", "", 1_000, ["t"]) { IsQueue = true, StartsAtLatest = true });

        Assert.Equal(new CommittedOffset(1, ""), old.Broker.Groups.FindOffsets("watch")![default]);
    }

    private TopicHold FindHold(Func<string, bool> isVisible) => _bench.Broker.FindHolds(_bench.Broker.ListTopics(), isVisible)[0];

    private TrimPartitions? Plan() =>
        _bench.Broker.PlanFinished(_ => new Timestamp(0), 0) is [_, ..] due ? new TrimPartitions(due) { KeepsUnfinished = true } : null;

    private void MoveTo(string group, long offset) => _bench.Apply(new ResetOffsets(group, [new PartitionOffset(default, offset)]));
}
