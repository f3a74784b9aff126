using System.Diagnostics.CodeAnalysis;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.State;

/// <summary>What one entry works on: it finds groups and keeps account of those that it changes.</summary>
/// <param name="table">The groups.</param>
/// <param name="topics">The topics, with what the entry did to them.</param>
/// <param name="at">The entry.</param>
/// <param name="changes">Where to note what must be stored.</param>
/// <param name="timestampUs">The entry's time.</param>
internal sealed class GroupStep(GroupTable table, ITopicPartitions topics, LogIndex at, GroupChanges changes, long timestampUs)
{
    private readonly List<GroupEdit> _edits = [];

    public GroupTable Table { get; } = table;

    public ITopicPartitions Topics { get; } = topics;

    /// <summary>The entry.</summary>
    public LogIndex At { get; } = at;

    /// <summary>The entry's time.</summary>
    public long TimestampUs { get; } = timestampUs;

    /// <summary>The number of further jobs that a trim or compaction ends at once, in all queues and partitions of a topic.</summary>
    public int ExpiriesLeft { get; set; } = table.Bounds.RowsPerEntry;

    /// <summary>What was done to which groups.</summary>
    public IReadOnlyList<GroupEdit> Edits => _edits;

    public static GroupOutcome Refuse(GroupCommand command, GroupStatus status) => new(status, command.Group);

    /// <summary>Ends the changes of a group.</summary>
    public static GroupOutcome Done(GroupEdit edit, GroupStatus status)
    {
        edit.Complete();
        return new GroupOutcome(status, edit.Group.Name) { Generation = edit.Group.Generation };
    }

    public GroupEdit Edit(ConsumerGroup group)
    {
        Table.BeginEdit(group);
        var edit = new GroupEdit(group, At, changes);
        _edits.Add(edit);
        return edit;
    }

    /// <summary>Begins changes of a group for one of its members.</summary>
    /// <param name="command">What is to be done.</param>
    /// <param name="name">The member's name.</param>
    /// <param name="joinedAt">Which member of that name; zero for whichever it is.</param>
    /// <param name="edit">The changes.</param>
    /// <param name="refusal">What to answer if there is no such member.</param>
    public bool TryFindMember(
        GroupCommand command,
        string name,
        LogIndex joinedAt,
        [NotNullWhen(true)] out GroupEdit? edit,
        [NotNullWhen(false)] out GroupOutcome? refusal)
    {
        ConsumerGroup? group = Table.Find(command.Group);
        if (Table.FindMemberProblem(command.Group, name, joinedAt, mayBeLeaving: command is LeaveGroup) is { } status)
        {
            edit = null;
            refusal = Refuse(command, status) with { Generation = group?.Generation ?? 0 };
            return false;
        }

        edit = Edit(group!);
        refusal = null;
        return true;
    }

    /// <summary>Begins changes of a group that has no members.</summary>
    /// <param name="command">What is to be done.</param>
    /// <param name="isNewAllowed">Whether the group need not be there; a new one is not in the table yet.</param>
    /// <param name="edit">The changes.</param>
    /// <param name="refusal">What to answer if it has members, or is not there.</param>
    public bool TryFindIdle(
        GroupCommand command,
        bool isNewAllowed,
        [NotNullWhen(true)] out GroupEdit? edit,
        [NotNullWhen(false)] out GroupOutcome? refusal)
    {
        ConsumerGroup? group = Table.Find(command.Group);
        GroupStatus? problem = group is { IsActive: true } ? GroupStatus.GroupActive
            : group is not null ? null
            : !isNewAllowed ? GroupStatus.UnknownGroup
            : Table.IsFull ? GroupStatus.TooManyGroups
            : null;
        edit = problem is null ? Edit(group ?? new ConsumerGroup(command.Group)) : null;
        if (edit?.Group.Classic is { } classic)
        {
            edit.SetClassic(classic with { UsedUs = TimestampUs });
        }

        refusal = problem is null ? null : Refuse(command, problem.Value) with { Generation = group?.Generation ?? 0 };
        return problem is null;
    }

    public void AddIfNew(ConsumerGroup group)
    {
        if (Table.Find(group.Name) is null)
        {
            Table.Add(group);
            changes.NoteGroup(group.Name);
        }
    }

    /// <summary>
    /// Removes a group without members and offsets. Kafka's tools expect theirs to remain until it is deleted or expires.
    /// </summary>
    public void RemoveIfVoid(ConsumerGroup group, bool isDeleted = false)
    {
        if (group.IsVoid && (isDeleted || group.Classic is null || !Table.Supports(ClusterFeature.EmptyKafkaGroups)))
        {
            Table.Remove(group);
            changes.NoteGroup(group.Name);
        }
    }
}

/// <summary>What consumer groups know of topics: the state after the entry that is being applied, or the last one.</summary>
internal interface ITopicPartitions
{
    /// <inheritdoc cref="TimeRewinds"/>
    public TimeRewinds Rewinds => default;

    /// <summary>The topic of a name, or nothing if there is none now.</summary>
    public TopicShape? FindTopic(string name);

    /// <summary>The name of a topic, or nothing if there is none of that number any more.</summary>
    public string? FindName(int topic);

    /// <summary>Which offsets a partition has, or nothing if there is no such partition.</summary>
    public PartitionBounds? FindBounds(TopicPartition partition);

    /// <summary>The entry that made a partition, or nothing if there is no such partition.</summary>
    public LogIndex? FindCreation(TopicPartition partition);

    /// <summary>Whether <see cref="FindBounds"/> ends at an open transaction. For the applying thread.</summary>
    public bool HasOpenTransaction(TopicPartition partition) => false;

    /// <summary>The number of aborted offsets from one up to, but not including, another.</summary>
    public long CountAborted(TopicPartition partition, long from, long to) => 0;

    /// <summary>The number of messages that exist from one offset up to, but not including, another.</summary>
    public long CountRetained(TopicPartition partition, long from, long to) => to - from;

    /// <summary>The offset before which retention has left only the messages that jobs need.</summary>
    public long FindFront(TopicPartition partition) => FindBounds(partition)?.FirstOffset ?? 0;

    /// <summary>Whether the retention of a topic limits the age of its messages.</summary>
    public bool ExpiresByAge(int topic) => false;

    /// <summary>The latest message of a key in the first partition of a compacted topic, or null. For the applying thread.</summary>
    public JobId? FindLatest(string topic, string key) => null;

    /// <summary>Removes a message, if it exists. For the applying thread.</summary>
    public void Remove(JobId message)
    {
    }
}

/// <summary>What groups need to know of a topic.</summary>
/// <param name="Topic">Its number.</param>
/// <param name="PartitionCount">Its partitions, numbered from 0.</param>
internal readonly record struct TopicShape(int Topic, int PartitionCount);
