using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Broker.Groups;

/// <summary>Consumer groups alone, on topics that only exist by name. Every command goes through its encoded form.</summary>
internal sealed class GroupBench
{
    private ulong _index = 100;

    public GroupBench() => Groups.Restore(Topics, GroupRows.Empty);

    public FakeTopics Topics { get; } = new();

    public ConsumerGroups Groups { get; } = new();

    public GroupChanges Changes { get; } = new();

    /// <summary>The time of the next entry.</summary>
    public long TimestampUs { get; set; }

    /// <summary>The entry that was applied last.</summary>
    public LogIndex Applied => new(_index);

    public GroupOutcome Apply(GroupCommand command)
    {
        Assert.True(Wiber.Node.Broker.Commands.BrokerCommand.TryDecode(command.Encode(), out var decoded));
        return Groups.Apply((GroupCommand)decoded, NextIndex(), Changes, TimestampUs);
    }

    public GroupOutcome Join(string member, params string[] topics) =>
        Apply(new JoinGroup("g", member, $"client of {member}", 10_000, topics));

    public GroupOutcome Leave(string member) => Apply(new LeaveGroup("g", member, LogIndex.Zero, LeaveReason.Left));

    public GroupOutcome Release(string member, params TopicPartition[] partitions) =>
        Apply(new ReleasePartitions("g", member, LogIndex.Zero, long.MaxValue, partitions));

    public GroupOutcome Commit(string? member, params PartitionOffset[] offsets) =>
        Apply(new CommitOffsets("g", member, LogIndex.Zero, offsets));

    public void CreateTopic(string name, int partitionCount, long endOffset = 0)
    {
        LogIndex at = NextIndex();
        Topics.Create(name, partitionCount, at);
        foreach (int partition in Enumerable.Range(0, partitionCount))
        {
            Topics.SetBounds(Find(name, partition), 0, endOffset);
        }

        Groups.ApplyTopicChange(name, at, Changes);
    }

    public void GrowTopic(string name, int partitionCount)
    {
        LogIndex at = NextIndex();
        Topics.Grow(name, partitionCount, at);
        Groups.ApplyTopicChange(name, at, Changes);
    }

    public void DeleteTopic(string name) => Groups.ApplyTopicDeletion(Topics.Delete(name), NextIndex(), Changes);

    public TopicPartition Find(string topic, int partition) => new(Topics.FindTopic(topic)!.Value.Topic, partition);

    /// <summary>What a member has, as <c>t:0 t:1!</c>; what it is to let go of is marked.</summary>
    public string Has(string member) => Groups.FindAssignment("g", member) is { } assignment
        ? string.Join(' ', assignment.Partitions.Select(each =>
            $"{each.Topic}:{each.Partition.Partition}{(each.IsRevoking ? "!" : "")}"))
        : "gone";

    public GroupMetadata Describe() => Groups.DescribeGroup("g")!;

    private LogIndex NextIndex() => new(++_index);
}
