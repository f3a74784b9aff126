using Wiber.Node.Broker.Groups.Classic;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Broker.Partitions;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

// The groups' part in removing messages.
internal sealed partial class ConsumerGroups
{
    /// <summary>
    /// Of a topic with more groups, a trim visits only queues and groups with members; replicated. So many groups are mostly
    /// abandoned ones, and each would cost a row in every trim. <see cref="GroupReader.CountExpired"/> derives the others' counts.
    /// </summary>
    public const int CountedReadersMax = 1_000;

    /// <summary>Limits the skipped groups that a trim logs, so that abandoned groups do not displace the others.</summary>
    private const int ReportedSkippedMax = 10;

    public OvertakenGroups Overtaken { get; } = new();

    /// <summary>The groups of <see cref="Overtaken"/> that were neither reset nor deleted since.</summary>
    public string[] ListOvertaken() =>
        Read(reader => Array.FindAll(Overtaken.ListNames(), name => _table.Find(name) is { } group && reader.CountExpired(group) > 0));

    /// <summary>The groups that have lost messages. Of more than <paramref name="countMax"/>, those with members come first.</summary>
    public (string Group, long Count)[] ListExpired(int countMax) => Read(reader => _table.Groups
        .Where(group => group.ExpiredCount > 0)
        .OrderBy(group => !group.IsActive).ThenBy(group => group.Name, StringComparer.Ordinal)
        .Concat(_table.Groups.Where(group => group.ExpiredCount == 0 && reader.CountExpired(group) > 0))
        .Take(countMax)
        .Select(group => (group.Name, reader.CountExpired(group)))
        .ToArray());

    /// <summary>
    /// By topic number and partition, the offset before which every group that reads the topic has finished all messages; 0 if there
    /// is no such group, or if one has no offset in the partition.
    /// </summary>
    public Dictionary<int, long[]> FindFinished(IReadOnlyList<TopicState> topics)
    {
        lock (_gate)
        {
            ILookup<string, ConsumerGroup> subscribers = (topics.Count == 0 ? [] : _table.Active)
                .SelectMany(ListTopics, (group, topic) => (group, topic))
                .ToLookup(each => each.topic, each => each.group);
            return topics.ToDictionary(
                topic => topic.Number, topic => FindFinished(topic, [.. _table.ReadersOf(topic.Number).Union(subscribers[topic.Name])]));
        }
    }

    /// <summary>Counts the unfinished messages that a trim is about to remove from one topic, and returns a digest of the changes.</summary>
    public ulong Expire(TopicState topic, (PartitionState Partition, long FirstOffset)[] cuts, LogEntry entry, GroupChanges changes)
    {
        void ExpireAll(GroupApplier applier)
        {
            IReadOnlyCollection<ConsumerGroup> readers = _table.ReadersOf(topic.Number);
            IEnumerable<ConsumerGroup> counted =
                readers.Count <= CountedReadersMax ? readers : _table.Active.Union(_table.Queues).Where(readers.Contains);
            foreach (ConsumerGroup group in counted.OrderBy(each => each.Name, StringComparer.Ordinal))
            {
                Expire(applier.Step, group, topic, cuts);
            }

            if (readers.Count > CountedReadersMax)
            {
                ReportSkipped(readers.Take(CountedReadersMax), topic.Name, cuts);
            }
        }

        return Change(entry.Index, changes, ExpireAll, entry.Header.TimestampUs);
    }

    /// <summary>A classic member can subscribe to a topic that it may not see, so only its assignment counts.</summary>
    private static IEnumerable<string> ListTopics(ConsumerGroup group) => group.Members.Values.SelectMany(member => member.Topics).Union(
        (group.Classic?.Members ?? []).SelectMany(member => ConsumerProtocol.ReadPartitions(member.Assignment.Span) ?? [])
            .Select(assigned => assigned.Topic));

    private static long[] FindFinished(TopicState topic, ConsumerGroup[] readers) =>
    [
        .. topic.Partitions.Select(each => new TopicPartition(each.Topic, each.Partition))
            .Select(partition => readers.Length == 0 ? 0 : readers.Min(group => group.FindOffset(partition)?.Offset ?? 0)),
    ];

    /// <summary>Changes no replicated state, so the sample may differ between nodes.</summary>
    private void ReportSkipped(IEnumerable<ConsumerGroup> sample, string topic, (PartitionState Partition, long FirstOffset)[] cuts)
    {
        long CountLost(ConsumerGroup group) => cuts.Sum(cut =>
            group.FindOffset(new TopicPartition(cut.Partition.Topic, cut.Partition.Partition)) is { Kafka.Offset: >= 0 } committed
                ? cut.Partition.CountRetained(committed.Offset, cut.FirstOffset)
                : 0);

        IEnumerable<ConsumerGroup> overtaken = sample.Where(each => each is { IsActive: false, Queue: null } && CountLost(each) > 0);
        foreach (ConsumerGroup skipped in overtaken.Take(ReportedSkippedMax))
        {
            Overtaken.Add(skipped.Name, topic, CountLost(skipped));
        }
    }

    private void Expire(GroupStep step, ConsumerGroup group, TopicState topic, (PartitionState Partition, long FirstOffset)[] cuts)
    {
        var reader = new GroupReader(_table, _topics);
        long before = group.ExpiredCount;
        GroupEdit? edit = null;
        foreach ((PartitionState partition, long firstOffset) in cuts)
        {
            var id = new TopicPartition(partition.Topic, partition.Partition);
            bool hasOffset = group.FindOffset(id) is not null;

            // Without an offset, FindStart is slow, and finds a start only in these cases.
            bool mayHaveStart = hasOffset || group.Members.Count > 0 || partition.CreatedAt > topic.Partitions[0].CreatedAt;
            if (!mayHaveStart || reader.FindStart(group, id) is not { } start || start.Offset >= firstOffset)
            {
                continue;
            }

            edit ??= step.Edit(group);
            if (group.Queue is not null && hasOffset)
            {
                new JobLedger(step, edit).Expire(id, firstOffset);
            }
            else
            {
                edit.AddExpired(partition.CountRetained(start.Offset, firstOffset));
            }
        }

        edit?.Complete();
        if (group.ExpiredCount > before)
        {
            Overtaken.Add(group.Name, topic.Name, group.ExpiredCount - before);
        }
    }
}
