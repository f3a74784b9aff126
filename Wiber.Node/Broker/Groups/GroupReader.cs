using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

/// <summary>Describes groups. The table must not change meanwhile.</summary>
internal sealed class GroupReader(GroupTable table, ITopicPartitions topics)
{
    public GroupListing[] List(IEnumerable<string> names) =>
    [
        .. names.Select(table.Find).OfType<ConsumerGroup>()
            .Select(group => new GroupListing(
                group.Name,
                FindPhase(group),
                group.Generation,
                group.Members.Count + (group.Classic?.Members.Count ?? 0),
                group.Offsets.Count)
            {
                Kind = FindKind(group),
                ProtocolType = FindProtocolType(group),
                IsPaused = group.IsPaused,
                IsFailing = group.IsFailing || group.IsStuck,
                UsesConsumerProtocol = group.UsesConsumerProtocol,
            }),
    ];

    public GroupMetadata? Describe(string name) => table.Find(name) is { } group
        ? Describe(group, group.Classic is { } classic ? new ClassicReader(classic, topics).FindOwnerships() : group.Ownerships)
        : null;

    public QueueReader? FindQueue(ConsumerGroup group) =>
        group.Queue is { } queue ? new QueueReader(table, topics, group, queue) : null;

    /// <summary>
    /// The stored count, or the removed offsets after the group's commits in topics whose trims skip empty groups. The stored count
    /// may include some of those offsets, so the larger number applies.
    /// </summary>
    public long CountExpired(ConsumerGroup group)
    {
        if (group.Queue is not null)
        {
            return group.ExpiredCount;
        }

        long removed = 0;
        foreach ((TopicPartition partition, CommittedOffset committed) in group.Offsets)
        {
            if (committed is { Kafka.Offset: >= 0 } && table.ReadersOf(partition.Topic).Count > ConsumerGroups.CountedReadersMax)
            {
                removed += Math.Max(0, (topics.FindBounds(partition)?.FirstOffset ?? 0) - committed.Offset);
            }
        }

        return Math.Max(group.ExpiredCount, removed);
    }

    public MemberAssignment? FindAssignment(string group, string member)
    {
        if (table.Find(group) is not { } found || found.FindMember(member) is not { IsLeaving: false } foundMember)
        {
            return null;
        }

        MemberPartition[] partitions =
        [
            .. found.Ownerships
                .Where(pair => pair.Value.Owner == member)
                .OrderBy(pair => pair.Key)

                // A topic that is just being deleted may be gone already, the ownership of its partitions not yet.
                .Where(pair => topics.FindName(pair.Key.Topic) is not null)
                .Select(pair => new MemberPartition(
                    NameOf(pair.Key), pair.Key, FindStart(found, pair.Key), pair.Value.IsRevoking)),
        ];
        return new MemberAssignment(foundMember, found.Generation, partitions)
        {
            Mode = found.Mode,
            Cancelled =
            [
                .. found.Queue?.FindHeld(member)?.Where(job => job.State.Phase == JobPhase.Cancelling)
                    .Select(job => (NameOf(job.Id.Partition), job.Id)) ?? [],
            ],
        };
    }

    private GroupMetadata Describe(ConsumerGroup group, IReadOnlyDictionary<TopicPartition, PartitionOwnership> ownerships)
    {
        IEnumerable<GroupMember> members =
            group.Classic is { } classic ? ClassicReader.ListMembers(classic, group.Generation) : group.Members.Values;
        GroupPartitionDescription[] partitions = DescribePartitions(group, ownerships);
        return new GroupMetadata(
            group.Name, FindPhase(group), group.Generation, DescribeMembers(members, ownerships, group.Queue), partitions)
        {
            Kind = FindKind(group),
            ProtocolType = FindProtocolType(group),
            IsPaused = group.IsPaused,
            Expired = CountExpired(group),
            Jobs = FindQueue(group)?.Count(partitions.Sum(partition => partition.Lag)),
        };
    }

    private static GroupKind FindKind(ConsumerGroup group) =>
        group.Queue is not null ? GroupKind.Queue
        : group.Classic is not null || group.HasKafkaMembers ? GroupKind.Kafka
        : GroupKind.Wiber;

    private static string FindProtocolType(ConsumerGroup group) => group.Classic?.ProtocolType ?? ConsumerProtocol.Type;

    private static GroupPhase FindPhase(ConsumerGroup group) =>
        !group.IsActive ? GroupPhase.Empty
        : group.Classic is { IsWhole: false } ? GroupPhase.Rebalancing
        : group.Ownerships.Values.Any(ownership => ownership.IsRevoking) ? GroupPhase.Rebalancing
        : group.Members.Values.Any(member => member.IsReconciling) ? GroupPhase.Rebalancing
        : GroupPhase.Stable;

    private static MemberDescription[] DescribeMembers(
        IEnumerable<GroupMember> members, IReadOnlyDictionary<TopicPartition, PartitionOwnership> ownerships, JobQueue? queue)
    {
        ILookup<string, PartitionOwnership> byOwner = ownerships.Values.ToLookup(ownership => ownership.Owner);
        return
        [
            .. members
                .OrderBy(member => member.Name, StringComparer.Ordinal)
                .Select(member => new MemberDescription(
                    member,
                    byOwner[member.Name].Count(),
                    byOwner[member.Name].Count(ownership => ownership.IsRevoking))
                {
                    RunningCount = queue?.FindHeld(member.Name)?.Count ?? 0,
                }),
        ];
    }

    private GroupPartitionDescription[] DescribePartitions(
        ConsumerGroup group, IReadOnlyDictionary<TopicPartition, PartitionOwnership> ownerships) =>
    [
        .. ownerships.Keys.Union(group.Offsets.Keys).Union(group.Queue is null ? ListTopicPartitions(group) : FindAdded(group))
            .Order()
            .Select(partition => DescribePartition(
                group, partition, ownerships.TryGetValue(partition, out PartitionOwnership ownership) ? ownership : null)),
    ];

    private GroupPartitionDescription DescribePartition(
        ConsumerGroup group, TopicPartition partition, PartitionOwnership? ownership)
    {
        // A topic that is just being deleted may be gone already, its offsets not yet.
        PartitionBounds bounds = topics.FindBounds(partition) ?? default;
        CommittedOffset? committed = FindPosition(group, partition);
        long next = Math.Max(committed?.Offset ?? bounds.FirstOffset, bounds.FirstOffset);
        long blocked = Math.Clamp(bounds.HighWatermark - next, 0, bounds.UnstableCount);
        return new GroupPartitionDescription(
            NameOf(partition),
            partition,
            committed,
            bounds.HighWatermark,
            blocked + (FindQueue(group)?.CountUnfinished(partition, bounds.FirstOffset, bounds.EndOffset)
                ?? Math.Max(0, bounds.EndOffset - next - topics.CountAborted(partition, next, bounds.EndOffset))),
            ownership)
        {
            Blocked = blocked,
        };
    }

    /// <summary>
    /// Where a group goes on: where it committed, or at the first message of a partition that came after the group. What was
    /// written there before a member learned of it is as new to the group as the rest; only of what was there before may a consumer
    /// decide to leave it out.
    /// </summary>
    public CommittedOffset? FindStart(ConsumerGroup group, TopicPartition partition) =>
        FindPosition(group, partition) is { } committed ? committed with { Offset = Math.Min(committed.Offset, EndOf(partition)) }
        : IsLater(group, partition) ? new CommittedOffset(0, "")
        : null;

    /// <summary>A negative offset other than "earliest" counts as no offset, as it does for Kafka's own consumers.</summary>
    private static CommittedOffset? FindPosition(ConsumerGroup group, TopicPartition partition) =>
        group.FindOffset(partition) is { Kafka.Offset: >= 0 or NegativeOffset.Earliest } committed ? committed : null;

    /// <summary>Kafka clients may have committed behind it.</summary>
    private long EndOf(TopicPartition partition) => topics.FindBounds(partition)?.EndOffset ?? 0;

    /// <summary>Whether the group consumed the topic, or wanted to, before this partition was made.</summary>
    private bool IsLater(ConsumerGroup group, TopicPartition partition)
    {
        if (topics.FindCreation(partition) is not { } createdAt)
        {
            return false;
        }

        // Partitions are added behind the others.
        string topic = NameOf(partition);
        return Enumerable.Range(0, partition.Partition)
                .Select(number => partition with { Partition = number })
                .Any(before => group.FindOffset(before) is not null && topics.FindCreation(before) < createdAt)
            || group.Members.Values.Any(member => member.JoinedAt < createdAt && member.Topics.Contains(topic));
    }

    /// <summary>Partitions that came while the group was away: nobody owns them, and it never committed there.</summary>
    public IEnumerable<TopicPartition> FindAdded(ConsumerGroup group) =>
        ListTopicPartitions(group).Where(partition => group.FindOffset(partition) is null && IsLater(group, partition));

    /// <summary>All partitions of the topics in which a group has an offset. A Kafka consumer commits only where it has read.</summary>
    private IEnumerable<TopicPartition> ListTopicPartitions(ConsumerGroup group) => group.Offsets.Keys
        .Select(partition => partition.Topic)
        .Distinct()
        .SelectMany(topic => Enumerable
            .Range(0, topics.FindTopic(topics.FindName(topic) ?? "")?.PartitionCount ?? 0)
            .Select(partition => new TopicPartition(topic, partition)));

    private string NameOf(TopicPartition partition) => topics.FindName(partition.Topic) ?? "";
}

/// <summary>A group as shown to users; members by name, partitions by topic and number.</summary>
internal sealed record GroupMetadata(
    string Name,
    GroupPhase Phase,
    long Generation,
    IReadOnlyList<MemberDescription> Members,
    IReadOnlyList<GroupPartitionDescription> Partitions)
{
    /// <summary>Whose group it is.</summary>
    public GroupKind Kind { get; init; }

    /// <summary>What kind of clients its members are to Kafka's tools; empty if it never had any.</summary>
    public string ProtocolType { get; init; } = ConsumerProtocol.Type;

    public bool IsPaused { get; init; }

    /// <inheritdoc cref="ConsumerGroup.ExpiredCount"/>
    public long Expired { get; init; }

    /// <summary>The jobs of a queue; null for other groups.</summary>
    public QueueCounts? Jobs { get; init; }
}

/// <summary>Who divides the partitions of a group.</summary>
internal enum GroupKind
{
    /// <summary>The nodes, among consumers of Wiber.</summary>
    Wiber,

    /// <summary>The members are Kafka clients. With the classic protocol, they assign the partitions themselves.</summary>
    Kafka,

    /// <summary>Partitions are not assigned: the members lease single messages.</summary>
    Queue,
}

/// <summary>A partition that a group consumes or has an offset in, as shown to users.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Committed">Where the group goes on; nothing if it never committed.</param>
/// <param name="EndOffset">One behind the last message.</param>
/// <param name="Lag">Messages from there to the end that are still kept; without a commit, all that are kept.</param>
/// <param name="Ownership">Whose it is, if it is anybody's.</param>
internal sealed record GroupPartitionDescription(
    string Topic,
    TopicPartition Partition,
    CommittedOffset? Committed,
    long EndOffset,
    long Lag,
    PartitionOwnership? Ownership)
{
    /// <summary>The part of the lag that an open transaction keeps from the group.</summary>
    public long Blocked { get; init; }
}

/// <summary>What a group is at.</summary>
internal enum GroupPhase
{
    /// <summary>It has no members.</summary>
    Empty,

    /// <summary>A member still has to let go of a partition that another one is to get.</summary>
    Rebalancing,

    /// <summary>Every partition is with the member that is to have it.</summary>
    Stable,
}

/// <summary>A group in a list.</summary>
internal sealed record GroupListing(string Name, GroupPhase Phase, long Generation, int MemberCount, int OffsetCount)
{
    /// <summary>Whether a queue is failing, or a group is stuck.</summary>
    public bool IsFailing { get; init; }

    /// <inheritdoc cref="ConsumerGroup.UsesConsumerProtocol"/>
    public bool UsesConsumerProtocol { get; init; }

    /// <summary>Whose group it is.</summary>
    public GroupKind Kind { get; init; }

    /// <summary>What kind of clients its members are to Kafka's tools; empty if it never had any.</summary>
    public string ProtocolType { get; init; } = ConsumerProtocol.Type;

    public bool IsPaused { get; init; }
}

/// <summary>A partition that a member consumes.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Committed">
/// Where to go on; nothing if the group never committed, and the partition was there before the group: then the consumer decides.
/// </param>
/// <param name="IsRevoking">The member is to finish, commit, and release it.</param>
internal sealed record MemberPartition(string Topic, TopicPartition Partition, CommittedOffset? Committed, bool IsRevoking);

/// <summary>What a member is to consume.</summary>
/// <param name="Member">Who it is, and since when.</param>
/// <param name="Generation">The group's generation; what the member waits to change.</param>
/// <param name="Partitions">By topic and number.</param>
internal sealed record MemberAssignment(GroupMember Member, long Generation, IReadOnlyList<MemberPartition> Partitions)
{
    public GroupMode Mode { get; init; }

    /// <summary>The cancelled jobs that a queue's member must stop.</summary>
    public IReadOnlyList<(string Topic, JobId Id)> Cancelled { get; init; } = [];
}

/// <summary>A member as shown to users.</summary>
/// <param name="Member">Who it is.</param>
/// <param name="PartitionCount">Partitions that it consumes.</param>
/// <param name="RevokingCount">How many of them it is to let go of.</param>
internal sealed record MemberDescription(GroupMember Member, int PartitionCount, int RevokingCount)
{
    /// <summary>The jobs that a queue's member holds.</summary>
    public int RunningCount { get; init; }
}
