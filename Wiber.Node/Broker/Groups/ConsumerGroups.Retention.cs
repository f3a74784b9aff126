using Wiber.Node.Broker.Groups.Classic;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Broker.Partitions;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

// The groups' part in removing messages.
internal sealed partial class ConsumerGroups
{
    public OvertakenGroups Overtaken { get; } = new();

    /// <summary>The groups of <see cref="Overtaken"/> that were neither reset nor deleted since.</summary>
    public string[] ListOvertaken() => Read(_ => Array.FindAll(Overtaken.ListNames(), name => _table.Find(name)?.ExpiredCount > 0));

    /// <summary>The groups that have lost messages. Of more than <paramref name="countMax"/>, those with members come first.</summary>
    public (string Group, long Count)[] ListExpired(int countMax) => Read(_ => _table.Groups
        .Where(group => group.ExpiredCount > 0)
        .OrderBy(group => !group.IsActive).ThenBy(group => group.Name, StringComparer.Ordinal)
        .Take(countMax)
        .Select(group => (group.Name, group.ExpiredCount))
        .ToArray());

    /// <summary>
    /// For each partition, the offset before which every group that reads the topic has finished all messages; 0 if there is no such
    /// group, or if one has no offset in the partition.
    /// </summary>
    public long[] FindFinished(TopicState topic)
    {
        lock (_gate)
        {
            ConsumerGroup[] readers = [.. _table.ReadersOf(topic.Number).Union(_table.Active.Where(each => Subscribes(each, topic.Name)))];
            return
            [
                .. topic.Partitions.Select(each => new TopicPartition(each.Topic, each.Partition))
                    .Select(partition => readers.Length == 0 ? 0 : readers.Min(group => group.FindOffset(partition)?.Offset ?? 0)),
            ];
        }
    }

    /// <summary>Counts the unfinished messages that a trim is about to remove, and returns a digest of the changes.</summary>
    public ulong Expire(PartitionState partition, long firstOffset, LogEntry entry, GroupChanges changes) =>
        Change(entry.Index, changes, applier => Expire(applier.Step, partition, firstOffset), entry.Header.TimestampUs);

    private static bool Subscribes(ConsumerGroup group, string topic) => group.IsSubscribed(topic)
        || group.Classic?.Members.Any(member => ConsumerProtocol.ReadTopics(member.Metadata.Span)?.Contains(topic) is true) is true;

    private void Expire(GroupStep step, PartitionState partition, long firstOffset)
    {
        var id = new TopicPartition(partition.Topic, partition.Partition);
        var reader = new GroupReader(_table, _topics);
        (ConsumerGroup Group, long Offset)[] overtaken =
        [
            .. _table.ReadersOf(id.Topic)
                .Select(group => (Group: group, Offset: reader.FindStart(group, id)?.Offset ?? firstOffset))
                .Where(each => each.Offset < firstOffset)
                .OrderBy(each => each.Group.Name, StringComparer.Ordinal),
        ];
        foreach ((ConsumerGroup group, long offset) in overtaken)
        {
            GroupEdit edit = step.Edit(group);
            long before = group.ExpiredCount;
            if (group.Queue is not null && group.FindOffset(id) is not null)
            {
                new JobLedger(step, edit).Expire(id, firstOffset);
            }
            else
            {
                edit.AddExpired(partition.CountRetained(offset, firstOffset));
            }

            edit.Complete();
            if (group.ExpiredCount > before)
            {
                Overtaken.Add(group.Name, partition.TopicName, group.ExpiredCount - before);
            }
        }
    }
}
