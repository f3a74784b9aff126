using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Groups.Classic;
using Wiber.Node.Broker.Groups.KafkaMembers;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

/// <summary>
/// What a group is: its members, whose each partition is, and where the group goes on. Changed through <see cref="GroupEdit"/>.
/// <para>
/// The members are Wiber consumers or KIP-848 consumers, to which the nodes assign partitions, or <see cref="Classic"/> Kafka
/// clients, which assign them themselves. The first member of an empty group determines the kind.
/// </para>
/// </summary>
internal sealed class ConsumerGroup(string name)
{
    private readonly Dictionary<string, GroupMember> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _subscriberCounts = new(StringComparer.Ordinal);
    private readonly Dictionary<TopicPartition, PartitionOwnership> _ownerships = [];
    private readonly Dictionary<TopicPartition, CommittedOffset> _offsets = [];
    private Dictionary<string, GroupMember>? _byKafkaId;

    public string Name { get; } = name;

    /// <summary>The table that indexes the group's topics; null before the group is added and after it is removed.</summary>
    public GroupTable? Table { get; set; }

    /// <summary>How often the ownership of partitions changed.</summary>
    public long Generation { get; set; }

    /// <summary>What Kafka clients made of the group, if it is or was last one of theirs; nothing if it is one of Wiber's.</summary>
    public ClassicGroup? Classic { get; set; }

    /// <summary>
    /// The jobs of a queue, whose members lease single messages instead of owning partitions; null for other groups.
    /// </summary>
    public JobQueue? Queue { get; set; }

    public bool IsPaused { get; set; }

    public OutcomeTotals Totals { get; set; }

    public long ExpiredCount => Totals.Expired;

    /// <summary>
    /// Whether a queue has a job that keeps failing, or a dead job. A dead job without a record can be neither retried nor cancelled,
    /// so it does not count.
    /// </summary>
    public bool IsFailing => Queue is { } queue && queue.Failing.Count + queue.Ended.CountRecords(JobPhase.Dead) > 0;

    /// <summary>Whether a member keeps failing at the next message of one of its partitions.</summary>
    public bool IsStuck => _ownerships.Keys.Any(partition => FindOffset(partition) is { IsStuck: true });

    /// <summary>Whether other consumers would discard its policy, or run jobs that have ended by resuming from the committed offsets.</summary>
    public bool MustStayQueue =>
        Queue is { } queue && (queue.Policy is not null || queue.Count + queue.Ended.CountRecords(JobPhase.CancelledAhead) > 0);

    /// <summary>
    /// Whether classic Kafka clients cannot join. They assign partitions themselves, so they would ignore a pause.
    /// </summary>
    public bool ExcludesKafka => _members.Count > 0 || MustStayQueue || IsPaused;

    /// <summary>Whether the <see cref="Members"/> are KIP-848 consumers.</summary>
    public bool HasKafkaMembers => _byKafkaId is { Count: > 0 };

    /// <summary>Whether the current or the last members are KIP-848 consumers.</summary>
    public bool UsesConsumerProtocol => HasKafkaMembers || Classic is { IsVacated: true };

    public GroupMode Mode => new(IsPaused, Queue is not null, Queue?.DeadCount ?? 0, Queue?.MaxRunning ?? 0, Totals, Queue?.Policy);

    /// <summary>Whether there are members, of whichever kind.</summary>
    public bool IsActive => _members.Count > 0 || Classic is { Members.Count: > 0 };

    /// <summary>The Wiber or KIP-848 consumers. In no particular order, as the rest.</summary>
    public IReadOnlyDictionary<string, GroupMember> Members => _members;

    public IReadOnlyDictionary<TopicPartition, PartitionOwnership> Ownerships => _ownerships;

    public IReadOnlyDictionary<TopicPartition, CommittedOffset> Offsets => _offsets;

    /// <summary>Topics of each member, added up.</summary>
    public int SubscriptionCount { get; private set; }

    /// <summary>Bytes of what is kept with the offsets.</summary>
    public long MetadataBytes { get; private set; }

    /// <summary>There is nothing to know of it.</summary>
    public bool IsVoid => !IsActive && _offsets.Count == 0 && !IsPaused && Queue is not { MaxRunning: > 0 };

    public bool IsSubscribed(string topic) => _subscriberCounts.ContainsKey(topic) || Queue?.Policy?.Topic == topic;

    public GroupMember? FindMember(string member) => _members.GetValueOrDefault(member);

    /// <summary>Finds a KIP-848 member by its instance id, or by its member id if no instance id is specified.</summary>
    public GroupMember? FindKafkaMember(string id, string? instanceId = null) =>
        string.IsNullOrEmpty(instanceId) ? _byKafkaId?.GetValueOrDefault(id)
        : FindMember(new KafkaProfile(id, instanceId).MemberName) is { Kafka: { } kafka } member
            && kafka.Profile.InstanceId == instanceId ? member
        : null;

    public PartitionOwnership? FindOwnership(TopicPartition partition) =>
        _ownerships.TryGetValue(partition, out PartitionOwnership ownership) ? ownership : null;

    public CommittedOffset? FindOffset(TopicPartition partition) =>
        _offsets.TryGetValue(partition, out CommittedOffset committed) ? committed : null;

    /// <summary>Adds a member or replaces the one of that name.</summary>
    public void Put(GroupMember member)
    {
        RemoveMember(member.Name);
        _members.Add(member.Name, member);
        CountSubscriptions(member, 1);
        if (member.Kafka is { } kafka)
        {
            (_byKafkaId ??= new(StringComparer.Ordinal))[kafka.Profile.Id] = member;
        }
    }

    public void RemoveMember(string member)
    {
        if (_members.Remove(member, out GroupMember? removed))
        {
            CountSubscriptions(removed, -1);
            _byKafkaId?.Remove(removed.Kafka?.Profile.Id ?? "");
        }
    }

    /// <summary>Sets whose a partition is; nobody's, if nothing is given.</summary>
    public void SetOwnership(TopicPartition partition, PartitionOwnership? ownership) => Set(_ownerships, partition, ownership);

    /// <summary>Sets where the group goes on; not known, if nothing is given.</summary>
    public void SetOffset(TopicPartition partition, CommittedOffset? committed)
    {
        MetadataBytes += (committed?.MetadataBytes ?? 0) - (FindOffset(partition)?.MetadataBytes ?? 0);
        Set(_offsets, partition, committed);
    }

    private void Set<T>(Dictionary<TopicPartition, T> values, TopicPartition partition, T? value)
        where T : struct
    {
        int before = values.Count;
        if (value is null)
        {
            values.Remove(partition);
        }
        else
        {
            values[partition] = value.Value;
        }

        if (values.Count != before)
        {
            Table?.CountRow(this, partition.Topic, values.Count - before);
        }
    }

    private void CountSubscriptions(GroupMember member, int change)
    {
        SubscriptionCount += change * member.Topics.Count;
        foreach (string topic in member.Topics)
        {
            int count = _subscriberCounts.GetValueOrDefault(topic) + change;
            if (count == 0)
            {
                _subscriberCounts.Remove(topic);
            }
            else
            {
                _subscriberCounts[topic] = count;
            }
        }
    }
}

/// <summary>
/// The part of a group's state that requires <see cref="ClusterFeature.GroupModes"/>; otherwise the default.
/// </summary>
internal readonly record struct GroupMode(
    bool IsPaused, bool IsQueue, long DeadCount, int MaxRunning, OutcomeTotals Totals, StoredPolicy? Policy);

/// <summary>Counts since the last reset. They require <see cref="ClusterFeature.JobControl"/>.</summary>
/// <param name="Done">Jobs that succeeded.</param>
/// <param name="Cancelled">Jobs that were cancelled, or whose messages were deleted or compacted away.</param>
/// <param name="Expired">Messages that retention removed before the group, of any kind, had finished them.</param>
/// <param name="FailureStreak">Failed attempts since a job last succeeded. Only older nodes use it, but it is in the state digest.</param>
internal readonly record struct OutcomeTotals(long Done, long Cancelled, long Expired, long FailureStreak);

/// <summary>A consumer in a group.</summary>
/// <param name="Name">Unique in its group.</param>
/// <param name="Client">What it calls itself for people; may be empty.</param>
/// <param name="SessionTimeoutMs">How long it may be silent.</param>
/// <param name="Topics">The names it subscribes to, each once, in ordinal order; topics of these names need not exist.</param>
/// <param name="JoinedAt">
/// The entry of its last join. It tells this member from an earlier one of the same name, which may still be running.
/// </param>
/// <param name="AssignedGeneration">The generation in which its partitions last changed.</param>
internal sealed record GroupMember(
    string Name,
    string Client,
    int SessionTimeoutMs,
    IReadOnlyList<string> Topics,
    LogIndex JoinedAt,
    long AssignedGeneration)
{
    /// <summary>Null unless the member is a KIP-848 consumer.</summary>
    public KafkaMember? Kafka { get; init; }

    /// <summary>Whether the partitions of a KIP-848 consumer have changed since its epoch began.</summary>
    public bool IsReconciling => Kafka is { Epoch: > 0 } && Kafka.Epoch != AssignedGeneration;
}

/// <summary>Where a group goes on in a partition.</summary>
/// <param name="Offset">The first message that is not done.</param>
/// <param name="Metadata">What is kept with it: the consumer's text, and how often the message was tried.</param>
internal readonly record struct CommittedOffset(long Offset, string Metadata)
{
    /// <summary>
    /// In a queue, the offset before which every message is either finished or in <see cref="ConsumerGroup.Queue"/>; 0 if the
    /// queue has not scanned the partition since the offset was set.
    /// </summary>
    public long ScanOffset { get; init; }

    /// <summary>The group has not received the messages before this offset, because it started there. A reset clears it.</summary>
    public long StartOffset { get; init; }

    /// <summary>The offset at which a queue continues to scan.</summary>
    public long NextToScan => Math.Max(Offset, ScanOffset);

    /// <summary>How often the message at the offset was tried; 0 if nobody counts, or none was.</summary>
    public int Attempts => AttemptCount.Read(Metadata).Attempts;

    public bool IsStuck => AttemptCount.IsStuck(Metadata);

    /// <summary>What the consumer keeps with it; may be empty.</summary>
    public string Text => Kafka.Text;

    /// <summary>The commit as a Kafka client sees it. Its offset may be a <see cref="NegativeOffset"/>.</summary>
    public KafkaCommit Kafka => KafkaCommit.Read(Offset, Metadata);

    /// <summary>Bytes of the metadata in UTF-8.</summary>
    public int MetadataBytes => Encoding.UTF8.GetByteCount(Metadata);
}

/// <summary>Whose a partition is.</summary>
/// <param name="Owner">The member that consumes it and commits for it.</param>
/// <param name="Target">
/// The member that is to have it: the owner, or another one that gets it as soon as the owner lets go of it. Nobody, if no member
/// subscribes to the topic any more.
/// </param>
/// <param name="RevokedGeneration">The generation in which it was asked back from the owner; 0 if the owner keeps it.</param>
internal readonly record struct PartitionOwnership(string Owner, string? Target, long RevokedGeneration)
{
    public bool IsRevoking => Target != Owner;
}

/// <summary>A partition of a topic. A topic that is deleted and made again has another number.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
internal readonly record struct TopicPartition(int Topic, int Partition) : IComparable<TopicPartition>
{
    public int CompareTo(TopicPartition other) =>
        Topic != other.Topic ? Topic.CompareTo(other.Topic) : Partition.CompareTo(other.Partition);
}

/// <summary>The rules for the names of groups and of their members.</summary>
internal static class GroupName
{
    /// <summary>The longest name in UTF-8. Even with every byte percent-encoded, it fits into an HTTP request line.</summary>
    public const int BytesMax = 2048;

    /// <summary>
    /// As in Kafka, any text is a group name. Without <see cref="ClusterFeature.FreeFormGroupNames"/>, admission allows fewer.
    /// </summary>
    public static bool IsValid(string name) => name.Length > 0 && GroupCommand.IsText(name, BytesMax);

    /// <summary>Members are named like topics.</summary>
    public static bool IsPlain(string name) => TopicName.TryValidate(name, out _);
}
