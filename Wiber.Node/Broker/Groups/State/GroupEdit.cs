using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Rows.Legacy;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.State;

/// <summary>
/// Changes one group by one entry: notes what must be stored, counts the generation up if whose partitions are changed, and knows
/// whom it concerns.
/// </summary>
internal sealed class GroupEdit(ConsumerGroup group, LogIndex at, GroupChanges changes)
{
    private readonly HashSet<string> _concerned = new(StringComparer.Ordinal);
    private GroupDigest _digest;

    public ConsumerGroup Group { get; } = group;

    /// <summary>The entry.</summary>
    public LogIndex At { get; } = at;

    /// <summary>Members whose partitions changed or who came or went, in no particular order.</summary>
    public IReadOnlyCollection<string> Concerned => _concerned;

    /// <summary>A number made from everything that changed.</summary>
    public ulong Digest => _digest.Value;

    public void Put(GroupMember member)
    {
        Group.Put(member);
        NoteMember(member.Name, member.JoinedAt);
    }

    public void RemoveMember(string member)
    {
        Group.RemoveMember(member);
        NoteMember(member, LogIndex.Zero);
    }

    /// <summary>Kafka clients made something else of the group; nothing, if it is no longer theirs.</summary>
    public void SetClassic(ClassicGroup? classic)
    {
        Group.Classic = classic;
        changes.NoteGroup(Group.Name);
        _digest.Add(Group.Generation);
        _digest.Add(classic?.Leader);
        _digest.Add(classic?.DataBytes ?? -1);
        foreach (ClassicMember member in classic?.Members ?? [])
        {
            _digest.Add(member.Id);
        }
    }

    /// <summary>Turns a group without members and jobs into a queue, or back.</summary>
    public void SetQueue(bool isQueue)
    {
        RemoveRecords(Group.Queue?.Ended.Records.Keys.Order(JobId.Order));
        Array.ForEach([.. Group.Queue?.Rows.Keys.AsEnumerable() ?? []], DropRows);
        SetTotals(default);
        Group.Queue = isQueue ? new JobQueue() : null;
        NoteMode();
    }

    public void SetPaused(bool isPaused)
    {
        Group.IsPaused = isPaused;
        _concerned.UnionWith(Group.Members.Keys);
        NoteMode();
    }

    public void SetDeadCount(long count)
    {
        Group.Queue!.DeadCount = count;
        NoteMode();
    }

    public void SetMaxRunning(int count)
    {
        Group.Queue!.MaxRunning = count;
        changes.NoteGroup(Group.Name);
        _digest.Add(count);
    }

    /// <summary>Also wakes the members' heartbeats, whose responses have the policy.</summary>
    public void SetPolicy(StoredPolicy? policy)
    {
        Group.Queue!.Policy = policy;
        _concerned.UnionWith(Group.Members.Keys);
        NoteMode();
    }

    public void SetTotals(OutcomeTotals totals)
    {
        if (totals != Group.Totals)
        {
            Group.Totals = totals;
            changes.NoteGroup(Group.Name);
            _digest.Add(totals.Done);
            _digest.Add(totals.Cancelled);
            _digest.Add(totals.Expired);
        }
    }

    public void AddExpired(long count) => SetTotals(Group.Totals with { Expired = Group.Totals.Expired + count });

    /// <summary>Adds, replaces or removes a record of <see cref="EndedJobs"/>.</summary>
    public void SetRecord(JobId start, JobState? state)
    {
        if (Group.Queue!.Ended.Remove(start))
        {
            changes.Jobs.NoteRemoved(Group.Name, start);
        }

        if (state is { } added)
        {
            Group.Queue.Ended.Add(start, added);
            changes.Jobs.NoteAdded(Group.Name, start);
        }

        _digest.Add(start.Offset);
        _digest.Add(state?.Details.End ?? -1);
    }

    public void RemoveRecords(IEnumerable<JobId>? starts)
    {
        foreach (JobId start in starts?.ToArray() ?? [])
        {
            SetRecord(start, null);
        }
    }

    /// <summary>The queue's rows in a topic, which are created if they are missing.</summary>
    public JobRows OpenRows(int topic) =>
        Group.Queue!.FindRows(topic) ?? (Group.Queue.Rows[topic] = Group.Table!.JobRows.Create(Group.Name, topic));

    public void AddRow(JobSpan row)
    {
        OpenRows(row.Id.Partition.Topic).Add(row);
        _digest.Add((row.End << 8) | (byte)row.Stored.Phase);
    }

    public void RemoveRow(JobSpan row)
    {
        OpenRows(row.Id.Partition.Topic).Remove(row);
        _digest.Add(row.End);
    }

    public void AddJob(JobId id, JobState state)
    {
        Group.Queue!.Add(id, state);
        changes.Jobs.NoteAdded(Group.Name, id);
        _digest.Add(id.Offset);
    }

    public void UpdateJob(Job job, JobState state)
    {
        Group.Queue!.Update(job, state);
        changes.Jobs.NoteChanged(Group.Name, job.Id);
        _digest.Add(state.Sequence);
        _digest.Add(((long)state.Attempts << 8) | (byte)state.Phase);
    }

    public void RemoveJob(Job job)
    {
        Group.Queue!.Remove(job);
        changes.Jobs.NoteRemoved(Group.Name, job.Id);
        _digest.Add(job.State.Sequence);
    }

    /// <summary>
    /// Sets or removes an offset. Without a scan offset, a queue forgets its jobs in the partition and scans it again.
    /// Except in a reset, the partition keeps its <see cref="CommittedOffset.StartOffset"/>.
    /// </summary>
    /// <remarks>Unless the caller keeps the rows in step, a queue also forgets its rows in the topic if the offset moves.</remarks>
    public void SetOffset(TopicPartition partition, CommittedOffset? committed, bool isReset = false, bool keepsRows = false)
    {
        if (!keepsRows && Group.FindOffset(partition) is { NextToScan: var scanned } && scanned != committed?.NextToScan)
        {
            DropRows(partition.Topic);
        }

        if (!isReset && committed is { } next && Group.FindOffset(partition) is { Offset: > 0 } before)
        {
            committed = next with { StartOffset = Math.Min(before.StartOffset, next.Offset) };
        }

        while (committed is not { ScanOffset: > 0 } && Group.Queue?.FindInPartition(partition)?.Last!.Value is { } job)
        {
            RemoveJob(job);
        }

        if (committed is not { ScanOffset: > 0 })
        {
            RemoveRecords(Group.Queue?.Ended.FindStarts(partition, EndedJobs.HorizonOffset, long.MaxValue));
        }

        Group.SetOffset(partition, committed);
        changes.NoteOffset(Group.Name, partition);
        _digest.Add(partition);
        _digest.Add(committed?.Offset ?? -1);
        _digest.Add(committed?.Metadata);
    }

    /// <summary>The owner is done with a partition that was revoked from it: now it is the other's.</summary>
    public void HandOver(TopicPartition partition, PartitionOwnership ownership) =>
        SetOwnership(partition, ownership.Target is { } target ? Owned(target) : null);

    /// <summary>The partition does not exist any more.</summary>
    public void RemoveOwnership(TopicPartition partition) => SetOwnership(partition, null);

    /// <summary>
    /// Computes anew which member is to have which partition. What nobody has, or only one who left, has its owner at once; what
    /// must move from a member is asked back from it.
    /// </summary>
    public void Rebalance(ITopicPartitions topics)
    {
        if (Group.Members.Count == 0 && Group.Ownerships.Count == 0)
        {
            return;
        }

        Dictionary<TopicPartition, string> targets = Group.IsPaused || Group.Queue is not null
            ? []
            : RangeAssignor.IsPreferred(Group.Members.Values) ? RangeAssignor.Assign(Group.Members.Values, topics.FindTopic)
            : StickyAssignor.Assign(Group.Members.Values, topics.FindTopic, Group.FindOwnership);
        foreach (TopicPartition partition in targets.Keys.Union(Group.Ownerships.Keys).Order().ToArray())
        {
            PartitionOwnership? before = Group.FindOwnership(partition);
            string? target = targets.GetValueOrDefault(partition);
            bool isOwned = before is not null && IsMember(before.Value.Owner);
            PartitionOwnership? after =
                isOwned ? Revise(before!.Value, target) : target is null ? null : Owned(target);
            if (after != before)
            {
                SetOwnership(partition, after);
            }
        }
    }

    /// <summary>To be called once, after all changes.</summary>
    public void Complete()
    {
        Group.Queue?.ChangedAt = (long)At.Value;
        if (_concerned.Count == 0)
        {
            return;
        }

        Group.Generation = NextGeneration;
        changes.NoteGroup(Group.Name);
        _digest.Add(Group.Generation);
        foreach (string name in _concerned)
        {
            if (Group.FindMember(name) is { } member)
            {
                Group.Put(member with { AssignedGeneration = Group.Generation });
                changes.NoteMember(Group.Name, name);
            }
        }
    }

    /// <summary>The generation that this entry makes, if it changes anybody's partitions.</summary>
    public long NextGeneration => Group.Generation + 1;

    private static PartitionOwnership Owned(string owner) => new(owner, owner, 0);

    private PartitionOwnership Revise(PartitionOwnership before, string? target) =>
        target == before.Owner ? Owned(before.Owner)
        : before with { Target = target, RevokedGeneration = before.IsRevoking ? before.RevokedGeneration : NextGeneration };

    private bool IsMember(string name) => Group.FindMember(name) is not null;

    private void SetOwnership(TopicPartition partition, PartitionOwnership? ownership)
    {
        Concern(Group.FindOwnership(partition)?.Owner);
        Concern(ownership?.Owner);
        Group.SetOwnership(partition, ownership);
        changes.NoteOwnership(Group.Name, partition);
        _digest.Add(partition);
        _digest.Add(ownership?.Owner);
        _digest.Add(ownership?.Target);
        _digest.Add(ownership?.RevokedGeneration ?? 0);
    }

    /// <summary>Ends the long poll of a member's heartbeat.</summary>
    public void Concern(string? member)
    {
        if (member is not null)
        {
            _concerned.Add(member);
        }
    }

    private void DropRows(int topic)
    {
        if (Group.Queue?.Rows.Remove(topic, out JobRows? rows) == true)
        {
            Group.Table!.JobRows.Drop(rows);
            Group.Table.Runs.Abandon(rows.Owner);
        }
    }

    private void NoteMode()
    {
        GroupMode mode = Group.Mode;
        changes.NoteGroup(Group.Name);
        _digest.Add((mode.DeadCount << 2) | (mode.IsQueue ? 2L : 0) | (mode.IsPaused ? 1L : 0));
    }

    private void NoteMember(string member, LogIndex joinedAt)
    {
        Concern(member);
        changes.NoteMember(Group.Name, member);
        _digest.Add(member);
        _digest.Add(joinedAt);
    }
}

/// <summary>Notes which rows of groups entries touch until the next checkpoint. For the applying thread.</summary>
internal sealed class GroupChanges
{
    private readonly HashSet<string> _groups = new(StringComparer.Ordinal);
    private readonly HashSet<(string Group, string Member)> _members = [];
    private readonly HashSet<(string Group, TopicPartition Partition)> _ownerships = [];
    private readonly HashSet<(string Group, TopicPartition Partition)> _offsets = [];

    /// <summary>Rows that wait to be written.</summary>
    public int Count => _groups.Count + _members.Count + _ownerships.Count + _offsets.Count + Jobs.Count + JobRowCount;

    /// <inheritdoc cref="JobRowTable.ChangeCount"/>
    public int JobRowCount { get; set; }

    public JobChanges Jobs { get; } = new();

    public void NoteGroup(string group) => _groups.Add(group);

    public void NoteMember(string group, string member) => _members.Add((group, member));

    public void NoteOwnership(string group, TopicPartition partition) => _ownerships.Add((group, partition));

    public void NoteOffset(string group, TopicPartition partition) => _offsets.Add((group, partition));

    /// <summary>Takes down what the noted rows are now, and which of them are gone.</summary>
    public GroupDelta Freeze(GroupTable table)
    {
        GroupRow? FindGroup(string key) =>
            table.Find(key) is { } group ? new GroupRow(key, group.Generation, group.Classic, group.Mode) : null;

        MemberRow? FindMember((string Group, string Member) key) =>
            table.Find(key.Group)?.FindMember(key.Member) is { } member ? new MemberRow(key.Group, member) : null;

        OwnershipRow? FindOwnership((string Group, TopicPartition Partition) key) =>
            table.Find(key.Group)?.FindOwnership(key.Partition) is { } found
                ? new OwnershipRow(key.Group, key.Partition, found)
                : null;

        CommittedOffsetRow? FindOffset((string Group, TopicPartition Partition) key) =>
            table.Find(key.Group)?.FindOffset(key.Partition) is { } found
                ? new CommittedOffsetRow(key.Group, key.Partition, found)
                : null;

        JobRow? FindJob((string Group, JobId Id) key) =>
            table.Find(key.Group)?.Queue?.FindRow(key.Id) is { } state ? new JobRow(key.Group, key.Id, state) : null;

        var changed = new GroupRows(
            FindAll<string, GroupRow>(_groups, FindGroup, out List<string> groups),
            FindAll<(string, string), MemberRow>(_members, FindMember, out List<(string, string)> members),
            FindAll<(string, TopicPartition), OwnershipRow>(
                _ownerships, FindOwnership, out List<(string, TopicPartition)> ownerships),
            FindAll<(string, TopicPartition), CommittedOffsetRow>(
                _offsets, FindOffset, out List<(string, TopicPartition)> offsets))
        {
            Jobs = FindAll<(string, JobId), JobRow>(Jobs.Keys, FindJob, out List<(string, JobId)> jobs),
        };
        return new GroupDelta(changed, new GroupKeys(groups, members, ownerships, offsets, jobs));
    }

    private static List<TRow> FindAll<TKey, TRow>(IReadOnlyCollection<TKey> keys, Func<TKey, TRow?> find, out List<TKey> gone)
        where TRow : struct
    {
        var rows = new List<TRow>(keys.Count);
        gone = [];
        foreach (TKey key in keys)
        {
            if (find(key) is { } row)
            {
                rows.Add(row);
            }
            else
            {
                gone.Add(key);
            }
        }

        return rows;
    }
}

/// <summary>A number made from changes in their order, so that nodes whose groups went apart show it in their hashes.</summary>
internal struct GroupDigest
{
    public ulong Value { get; private set; }

    public void Add(long value) => Value = RollingHash.Mix(Value, unchecked((ulong)value));

    public void Add(TopicPartition partition) => Add(((long)partition.Topic << 32) | (uint)partition.Partition);

    public void Add(LogIndex index) => Add(unchecked((long)index.Value));

    public void Add(string? text)
    {
        Add(text?.Length ?? -1);
        foreach (char character in text ?? "")
        {
            Add(character);
        }
    }
}
