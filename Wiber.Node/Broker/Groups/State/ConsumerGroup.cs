using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups.State;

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
    public bool IsFailing => Queue is { } queue && queue.FailingCount + queue.KnownDeadCount > 0;

    /// <summary>Whether a member keeps failing at the next message of one of its partitions.</summary>
    public bool IsStuck => _ownerships.Keys.Any(partition => FindOffset(partition) is { IsStuck: true });

    /// <summary>Whether other consumers would discard its policy, or run jobs that have ended by resuming from the committed offsets.</summary>
    public bool MustStayQueue => Queue is { Policy: not null } or { HasJobs: true };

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

    /// <summary>Whether the group has yet to finish a message, or keeps it for a job.</summary>
    public bool Needs(JobId id) => Queue?.FindSpan(id) is { State: var state }
        ? !state.IsRecord || (Queue.Policy is not null && state.Details.End == 0)
        : id.Offset >= (FindOffset(id.Partition)?.NextToScan ?? 0);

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
