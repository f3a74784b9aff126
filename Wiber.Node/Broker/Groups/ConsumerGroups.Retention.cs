using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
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
    /// is no such group, if one has no offset in the partition, or if all of them started after its first message.
    /// </summary>
    public Dictionary<int, long[]> FindFinished(IReadOnlyList<TopicState> topics) => ReadByTopic<long[]>(
        topics, (topic, readers) => [.. topic.Partitions.Select(each => FindFinished(each, readers))]);

    /// <summary>
    /// Like <see cref="FindFinished(IReadOnlyList{TopicState})"/>, but a queue counts with its scan offset, because the jobs before
    /// it keep only their own messages. It is 0 unless the topic belongs to a declared queue.
    /// </summary>
    public Dictionary<int, long[]> FindScanned(IReadOnlyList<TopicState> topics) => ReadByTopic<long[]>(topics, (topic, readers) =>
    {
        bool isOwned = _table.Supports(ClusterFeature.JobRows) && readers.Any(group => group.Queue?.Policy?.Topic == topic.Name);
        return
        [
            .. topic.Partitions.Select(each => !isOwned || CountUnclaimed(each, readers) > 0
                ? 0
                : readers.Min(group => group.Queue is null ? OffsetOf(group, each).Offset : OffsetOf(group, each).NextToScan)),
        ];
    });

    /// <summary>By topic number, why messages are not finished. Only the visible groups are named.</summary>
    public Dictionary<int, TopicHold> FindHolds(IReadOnlyList<TopicState> topics, Func<string, bool> isVisible) => ReadByTopic(
        topics,
        (topic, readers) => new TopicHold(
            readers.Select(group => (group.Name, Count: topic.Partitions.Sum(each => CountHeld(each, group))))
                .Where(each => each.Count > 0 && isVisible(each.Name))
                .OrderByDescending(each => each.Count).ThenBy(each => each.Name, StringComparer.Ordinal)
                .FirstOrDefault().Name,
            topic.Partitions.Sum(each => CountUnclaimed(each, readers))));

    /// <summary>The topics that cannot delete finished messages, because all their groups started after an earlier message.</summary>
    public string[] ListUnclaimed(IReadOnlyList<TopicState> topics)
    {
        Dictionary<int, bool> isHeld =
            ReadByTopic(topics, (topic, readers) => readers.Length > 0 && topic.Partitions.Any(each => CountUnclaimed(each, readers) > 0));
        return [.. topics.Where(each => isHeld[each.Number]).Select(each => each.Name).Order(StringComparer.Ordinal)];
    }

    /// <summary>The messages of each group from its position to an offset, for up to <see cref="CountedReadersMax"/> groups.</summary>
    public GroupRisk[] ListUnfinished(PartitionState partition, long before) => Read<GroupRisk[]>(reader =>
    [
        .. from each in _table.ReadersOf(partition.Topic).Take(CountedReadersMax)
           let start = reader.FindStart(each, new TopicPartition(partition.Topic, partition.Partition))?.Offset ?? before
           where start < before
           select new GroupRisk(each.Name, partition.CountRetained(start, before)),
    ]);

    /// <summary>Whether a group has committed a position. A negative Kafka offset is not one.</summary>
    public bool HasOffset(string group, TopicPartition partition) =>
        Read(_ => _table.Find(group)?.FindOffset(partition) is { Offset: > 0 } or { Kafka.Offset: 0 });

    /// <summary>Counts the unfinished messages that a trim is about to remove from one topic, and returns a digest of the changes.</summary>
    public ulong Expire(TopicState topic, (PartitionState Partition, long FirstOffset)[] cuts, LogEntry entry, GroupChanges changes)
    {
        void ExpireAll(GroupStep step)
        {
            IReadOnlyCollection<ConsumerGroup> readers = _table.ReadersOf(topic.Number);
            IEnumerable<ConsumerGroup> counted =
                readers.Count <= CountedReadersMax ? readers : _table.Active.Union(_table.Queues).Where(readers.Contains);
            foreach (ConsumerGroup group in counted.OrderBy(each => each.Name, StringComparer.Ordinal))
            {
                Expire(step, group, topic, cuts);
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

    private static CommittedOffset OffsetOf(ConsumerGroup group, PartitionState partition) =>
        group.FindOffset(new TopicPartition(partition.Topic, partition.Partition)) ?? default;

    private static long FindFinished(PartitionState partition, ConsumerGroup[] readers) =>
        readers.Length == 0 || CountUnclaimed(partition, readers) > 0 ? 0 : readers.Min(group => FindFinished(partition, group));

    /// <summary>The dead and the recently ended jobs of a declared queue are before its committed offset.</summary>
    private static long FindFinished(PartitionState partition, ConsumerGroup group)
    {
        var first = new JobId(new TopicPartition(partition.Topic, partition.Partition), partition.Bounds.FirstOffset);
        long committed = OffsetOf(group, partition).Offset;
        return group.Queue is { HasRows: true } queue
            ? Math.Min(committed, queue.ListKept(first).Select(job => job.Id.Offset).FirstOrDefault(committed))
            : committed;
    }

    private static long CountHeld(PartitionState partition, ConsumerGroup group) =>
        Math.Max(0, partition.StableOffset - Math.Max(partition.Bounds.FirstOffset, OffsetOf(group, partition).Offset));

    private static long CountUnclaimed(PartitionState partition, ConsumerGroup[] readers) =>
        partition.CountRetained(0, readers.Min(group => (long?)OffsetOf(group, partition).StartOffset) ?? partition.StableOffset);

    private Dictionary<int, T> ReadByTopic<T>(IReadOnlyList<TopicState> topics, Func<TopicState, ConsumerGroup[], T> read)
    {
        lock (_gate)
        {
            ILookup<string, ConsumerGroup> subscribers = (topics.Count == 0 ? [] : _table.Active)
                .SelectMany(ListTopics, (group, topic) => (group, topic))
                .ToLookup(each => each.topic, each => each.group);
            return topics.ToDictionary(
                topic => topic.Number, topic => read(topic, [.. _table.ReadersOf(topic.Number).Union(subscribers[topic.Name])]));
        }
    }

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
                JobEngine.OnTrimming(step, edit, id, firstOffset);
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

/// <summary>Why a topic that deletes finished messages keeps some.</summary>
/// <param name="Group">The group that keeps the most messages, or null.</param>
/// <param name="UnclaimedCount">The messages before the start of every group.</param>
internal readonly record struct TopicHold(string? Group, long UnclaimedCount);

/// <summary>The messages that a group can lose. In a queue, the count includes finished jobs after an unfinished one.</summary>
internal sealed record GroupRisk(string Group, long Count);
