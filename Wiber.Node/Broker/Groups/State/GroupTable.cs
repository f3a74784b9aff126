using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Runs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.State;

/// <summary>
/// The groups by name, with running totals and indexes, so that no command visits the idle ones. A group in the table may change
/// only between <see cref="BeginEdit"/> and <see cref="EndEdits"/>.
/// </summary>
internal sealed class GroupTable
{
    /// <summary>Scans take a part of the groups at a time. A digest has at most this many shards.</summary>
    public const int Buckets = 32;

    private readonly Dictionary<string, ConsumerGroup> _groups = new(StringComparer.Ordinal);
    private readonly ImmutableSortedSet<string>.Builder _names = ImmutableSortedSet.CreateBuilder<string>(StringComparer.Ordinal);
    private readonly HashSet<ConsumerGroup>?[] _buckets = new HashSet<ConsumerGroup>?[Buckets];
    private readonly HashSet<ConsumerGroup> _active = [];
    private readonly HashSet<ConsumerGroup> _queues = [];
    private readonly HashSet<ConsumerGroup> _paused = [];

    /// <summary>For each topic, the number of offsets and ownerships that each group has in it.</summary>
    private readonly Dictionary<int, Dictionary<ConsumerGroup, int>> _readers = [];

    private readonly HashSet<ConsumerGroup> _editing = [];

    /// <summary>The totals of the groups that are not being edited.</summary>
    private GroupTotals _settled;

    public GroupTable(Func<JobRowKey, JobRowEntry?> seekJobRow, JobBounds bounds)
    {
        JobRows = new JobRowTable(seekJobRow);
        (Runs, Bounds) = (new RunTable(JobRows), bounds);
    }

    /// <summary>In no particular order.</summary>
    public IReadOnlyCollection<ConsumerGroup> Groups => _groups.Values;

    /// <summary>A snapshot of the names, which can be read without the lock.</summary>
    public ImmutableSortedSet<string> Names => _names.ToImmutable();

    /// <summary>The groups that had members after the last edit, in no particular order.</summary>
    public IReadOnlyCollection<ConsumerGroup> Active => _active;

    public IReadOnlyCollection<ConsumerGroup> Queues => _queues;

    public IReadOnlyCollection<ConsumerGroup> Paused => _paused;

    private int CountMax => Supports(ClusterFeature.ManyGroups) ? GroupLimits.GroupsMax : GroupLimits.LegacyGroupsMax;

    public JobRowTable JobRows { get; }

    /// <inheritdoc cref="JobRowTable.ChangeCount"/>
    public int JobRowChangeCount => JobRows.ChangeCount;

    public RunTable Runs { get; }

    public JobBounds Bounds { get; }

    public int ClusterVersion { get; set; }

    public bool IsFull => _groups.Count >= CountMax;

    public bool Supports(ClusterFeature feature) => feature.IsIn(ClusterVersion);

    public Action<string>? Removed { get; set; }

    public int JobCount => Totals.Jobs;

    public int MemberCount => Totals.Members;

    /// <summary>Bytes of what Kafka clients say of themselves and get.</summary>
    public long ClassicBytes => Totals.ClassicBytes;

    public long OwnershipCount => Totals.Ownerships;

    public int OffsetCount => Totals.Offsets;

    /// <summary>Topics of each member of each group, added up.</summary>
    public int SubscriptionCount => Totals.Subscriptions;

    /// <summary>Bytes of what is kept with the offsets.</summary>
    public long MetadataBytes => Totals.MetadataBytes;

    public GroupTotals Totals => _editing.Aggregate(_settled, static (totals, group) => totals.Add(group, 1));

    /// <summary>The number of further jobs that a queue can track.</summary>
    public int FindJobCapacity(JobQueue queue)
    {
        int shared = QueueLimits.JobsMax - Totals.Jobs;
        return Math.Clamp(Math.Max(shared, QueueLimits.JobsPerQueueMin - queue.Count), 0, Math.Max(0, Bounds.WorkingSet - queue.Count));
    }

    /// <summary>
    /// The number of due jobs that a queue can bring into memory. Some always fit, so that new jobs cannot starve retries.
    /// </summary>
    public int FindLoadCapacity(JobQueue queue) => Bounds.WorkingSet + Bounds.RowsPerEntry - queue.Count;

    /// <summary>Why nothing can be done for a member; nothing if it can.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="member">The member's name.</param>
    /// <param name="joinedAt">Which member of that name; zero for whichever it is.</param>
    /// <param name="mayBeLeaving">Whether a member counts whose session has ended.</param>
    public GroupStatus? FindMemberProblem(string group, string member, LogIndex joinedAt, bool mayBeLeaving = false) =>
        Find(group) is not { } found ? GroupStatus.UnknownGroup
        : found.FindMember(member) is not { } foundMember || (foundMember.IsLeaving && !mayBeLeaving) ? GroupStatus.UnknownMember
        : joinedAt != LogIndex.Zero && joinedAt != foundMember.JoinedAt ? GroupStatus.Fenced
        : null;

    public ConsumerGroup? Find(string group) => _groups.GetValueOrDefault(group);

    /// <summary>The groups that have an offset or an assigned partition in a topic, in no particular order.</summary>
    public IReadOnlyCollection<ConsumerGroup> ReadersOf(int topic) =>
        _readers.TryGetValue(topic, out Dictionary<ConsumerGroup, int>? readers) ? readers.Keys : Array.Empty<ConsumerGroup>();

    /// <summary>The queues that read a partition, by name. Both collections can be large, so it searches the smaller.</summary>
    public ConsumerGroup[] ListQueuesOf(TopicPartition partition) =>
    [
        .. (ReadersOf(partition.Topic).Count < _queues.Count ? ReadersOf(partition.Topic) : _queues)
            .Where(group => group.Queue is not null && group.FindOffset(partition) is not null)
            .OrderBy(group => group.Name, StringComparer.Ordinal),
    ];

    public List<ConsumerGroup> FindShard(DigestSlice shard) =>
        [.. _buckets.Where((_, bucket) => shard.Contains(bucket)).SelectMany(bucket => bucket ?? [])];

    /// <summary>Adds a group, and begins its edit.</summary>
    public void Add(ConsumerGroup group)
    {
        _groups.Add(group.Name, group);
        _names.Add(group.Name);
        BucketOf(group).Add(group);
        _editing.Add(group);
        group.Table = this;
        CountRows(group, 1);
    }

    public void Remove(ConsumerGroup group)
    {
        if (group.Table != this)
        {
            return;
        }

        BeginEdit(group);
        CountRows(group, -1);
        group.Table = null;
        _groups.Remove(group.Name);
        _names.Remove(group.Name);
        BucketOf(group).Remove(group);
        Removed?.Invoke(group.Name);
        Array.ForEach([_editing, _active, _queues, _paused], set => set.Remove(group));
    }

    public void BeginEdit(ConsumerGroup group)
    {
        if (group.Table == this && _editing.Add(group))
        {
            _settled = _settled.Add(group, -1);
        }
    }

    public void EndEdits()
    {
        foreach (ConsumerGroup group in _editing)
        {
            _settled = _settled.Add(group, 1);
            _ = group.IsActive ? _active.Add(group) : _active.Remove(group);
            _ = group.Queue is not null ? _queues.Add(group) : _queues.Remove(group);
            _ = group.IsPaused ? _paused.Add(group) : _paused.Remove(group);
        }

        // Clearing costs the capacity, so a large edit must not leave its capacity behind.
        _editing.Clear();
        _editing.TrimExcess(1);
    }

    /// <summary>Records that a group has gained (1) or lost (-1) an offset or an ownership in a topic.</summary>
    public void CountRow(ConsumerGroup group, int topic, int change)
    {
        Dictionary<ConsumerGroup, int> readers = CollectionsMarshal.GetValueRefOrAddDefault(_readers, topic, out _) ??= [];
        int rows = readers[group] = readers.GetValueOrDefault(group) + change;
        if (rows == 0 && readers.Remove(group) && readers.Count == 0)
        {
            _readers.Remove(topic);
        }
    }

    /// <summary>Puts a stored state back in place.</summary>
    public static GroupTable Restore(GroupRows rows, Func<JobRowKey, JobRowEntry?> seekJobRow, JobBounds bounds)
    {
        var table = new GroupTable(seekJobRow, bounds);
        foreach (GroupRow row in rows.Groups)
        {
            table.Add(new ConsumerGroup(row.Group)
            {
                Generation = row.Generation,
                Classic = row.Classic,
                IsPaused = row.Mode.IsPaused,
                Queue = row.Mode.IsQueue
                    ? new JobQueue { DeadCount = row.Mode.DeadCount, MaxRunning = row.Mode.MaxRunning, Policy = row.Mode.Policy }
                    : null,
                Totals = row.Mode.Totals,
            });
        }

        foreach (MemberRow row in rows.Members)
        {
            table.Get(row.Group).Put(row.Member);
        }

        foreach (OwnershipRow row in rows.Ownerships)
        {
            ConsumerGroup group = table.Get(row.Group);
            Invariant.Require(group.FindMember(row.Ownership.Owner) is not null);
            group.SetOwnership(row.Partition, row.Ownership);
        }

        foreach (CommittedOffsetRow row in rows.Offsets)
        {
            table.Get(row.Group).SetOffset(row.Partition, row.Committed);
        }

        foreach (IGrouping<string, JobRow> jobs in rows.Jobs.GroupBy(row => row.Group, StringComparer.Ordinal))
        {
            JobQueue? queue = table.Get(jobs.Key).Queue;
            Invariant.Require(queue is not null);
            queue.Restore(jobs.Select(row => (row.Id, row.State)));
        }

        foreach (JobRows each in table.JobRows.Load())
        {
            table.Get(each.Group).Queue!.Rows.Add(each.Topic, each);
        }

        table.EndEdits();
        return table;
    }

    private HashSet<ConsumerGroup> BucketOf(ConsumerGroup group) => _buckets[DigestHash.Of().Add(group.Name).ShardKey % Buckets] ??= [];

    private void CountRows(ConsumerGroup group, int change)
    {
        foreach (TopicPartition partition in group.Offsets.Keys.Concat(group.Ownerships.Keys))
        {
            CountRow(group, partition.Topic, change);
        }
    }

    private ConsumerGroup Get(string name)
    {
        ConsumerGroup? group = Find(name);
        Invariant.Require(group is not null);
        return group;
    }
}

/// <summary>The use of the limits that all groups share.</summary>
internal readonly record struct GroupTotals(
    int Members, long ClassicBytes, long Ownerships, int Offsets, int Subscriptions, long MetadataBytes, int Jobs)
{
    public DigestHash Hash() => DigestHash.Of(Members, ClassicBytes, Ownerships, Offsets, Subscriptions, MetadataBytes, Jobs);

    /// <summary>Adds a group's use if the sign is 1, and subtracts it if the sign is -1.</summary>
    public GroupTotals Add(ConsumerGroup group, int sign) => new(
        Members + (sign * (group.Members.Count + (group.Classic?.Members.Count ?? 0))),
        ClassicBytes + (sign * (group.Classic?.DataBytes ?? 0)),
        Ownerships + (sign * group.Ownerships.Count),
        Offsets + (sign * group.Offsets.Count),
        Subscriptions + (sign * group.SubscriptionCount),
        MetadataBytes + (sign * group.MetadataBytes),
        Jobs + (sign * (group.Queue?.Count ?? 0)));
}
