using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

/// <summary>
/// The consumer groups: which member consumes which partitions, and how far each group is. A part of the replicated state: it
/// changes by entries alone. One thread applies, any number read; what an entry changes becomes visible as a whole.
/// <para>
/// A partition goes from one living member to another as in Kafka's KIP-848: it is first asked back, and the new owner gets it
/// when the old one says that it is done. So it never has two owners.
/// </para>
/// </summary>
internal sealed partial class ConsumerGroups : IGroupState
{
    private const int GroupsPerLock = 256;

    private readonly Lock _gate = new();
    private readonly ProgressWaiters<(string Group, string Member)> _waiters = new();
    private readonly ProgressWaiters<string> _queueWaiters = new();
    private GroupTable _table = new(_ => null, JobBounds.Default);
    private ITopicPartitions _topics = new TopicPartitions(new TopicTable(0), state: null);

    public ConsumerGroups() => (Jobs, JobEngine) = (new JobQueries(this), new JobEngine(this));

    public JobQueries Jobs { get; }

    public JobEngine JobEngine { get; }

    public JobBounds Bounds { get; init; } = JobBounds.Default;

    /// <summary>The members of the last <see cref="ReportSilence"/>. It is not a part of the replicated state.</summary>
    public IReadOnlyList<(LogIndex JoinedAt, long SilentMs)> Silence { get; set; } = [];

    /// <summary>The classic members for the next report, or null until this node's coordinator has listed them.</summary>
    public IReadOnlyList<(LogIndex JoinedAt, long SilentMs)>? ClassicSilence { get; set; }

    /// <summary>Members in <see cref="WaitForAssignmentAsync"/>.</summary>
    public int WaiterCount => _waiters.Count;

    public GroupTotals Totals => Read(_ => _table.Totals);

    /// <summary>How many groups there are.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _table.Groups.Count;
            }
        }
    }

    Lock IGroupState.Gate => _gate;

    GroupTable IGroupState.Table => _table;

    ITopicPartitions IGroupState.Topics => _topics;

    /// <summary>Applies a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="at">Its entry.</param>
    /// <param name="changes">Where to note what must be stored.</param>
    /// <param name="timestampUs">The entry's time.</param>
    public GroupOutcome Apply(
        GroupCommand command, LogIndex at, GroupChanges changes, long timestampUs = 0)
    {
        GroupOutcome? outcome = null;
        ulong digest = Change(at, changes, step => outcome = new GroupApplier(step).Apply(command), timestampUs);
        return outcome! with { Digest = outcome.DigestWith(digest) };
    }

    /// <summary>To be called when a topic was made or got more partitions.</summary>
    /// <returns>A number made from everything that changed.</returns>
    public ulong ApplyTopicChange(string topic, LogIndex at, GroupChanges changes) =>
        Change(at, changes, step => new GroupApplier(step).ApplyTopicChange(topic));

    /// <summary>To be called when a topic is gone: its partitions and offsets are forgotten.</summary>
    /// <returns>A number made from everything that changed.</returns>
    public ulong ApplyTopicDeletion(int topic, LogIndex at, GroupChanges changes) =>
        Change(at, changes, step => new GroupApplier(step).ApplyTopicDeletion(topic));

    /// <summary>Sets the offsets of a transaction that commits, and returns a digest of the changes.</summary>
    public ulong CommitStaged(CommitClassicOffsets command, LogIndex at, GroupChanges changes, long timestampUs) =>
        Change(at, changes, step => new GroupApplier(step).CommitStaged(command), timestampUs);

    /// <inheritdoc cref="StagedOffsets.FindProblem"/>
    public GroupStatus? FindStagingProblem(CommitClassicOffsets command) => Read(_ => StagedOffsets.FindProblem(_table, command));

    /// <inheritdoc cref="KafkaReconciler.Preview"/>
    public HeartbeatPreview Preview(UpdateKafkaMember command) =>
        Read(_ => KafkaReconciler.Preview(_table.Find(command.Group), command));

    /// <inheritdoc cref="KafkaReconciler.FindAssignment"/>
    public KafkaAssignment? FindKafkaAssignment(string group, string id) =>
        Read(_ => KafkaReconciler.FindAssignment(_table.Find(group), id));

    /// <inheritdoc cref="ConsumerGroup.FindKafkaMember"/>
    public GroupMember? FindKafkaMember(string group, string id, string? instanceId = null) =>
        Read(_ => _table.Find(group)?.FindKafkaMember(id, instanceId));

    /// <summary>Sets the cluster version of the following entries. Call it after <see cref="Restore"/> too.</summary>
    public void SetVersion(int clusterVersion) => _table.ClusterVersion = clusterVersion;

    /// <summary>The groups that one digest covers. For the applying thread, or while it waits.</summary>
    public List<ConsumerGroup> FindShard(DigestSlice shard) => _table.FindShard(shard);

    /// <summary>Reports each group that is removed, until the next <see cref="Restore"/>.</summary>
    public void OnRemoved(Action<string> removed) => _table.Removed = removed;

    /// <summary>The limits that all groups share.</summary>
    public (string Name, long Used, long Max)[] ListLimits() => Read<(string, long, long)[]>(_ =>
    [
        ("group_members", _table.MemberCount, GroupLimits.MembersMax),
        ("group_subscriptions", _table.SubscriptionCount, GroupLimits.SubscriptionsMax),
        ("group_assignments", _table.OwnershipCount, GroupLimits.OwnershipsMax),
        ("group_offsets", _table.OffsetCount, GroupLimits.OffsetsMax),
        ("offset_metadata_bytes", _table.MetadataBytes, GroupLimits.MetadataBytesOfAllMax),
        ("member_metadata_bytes", _table.ClassicBytes, ClassicLimits.DataBytesOfAllMax),
        ("queue_jobs", _table.JobCount, QueueLimits.JobsMax),
    ]);

    /// <summary>All groups by name.</summary>
    public IReadOnlyList<GroupListing> ListGroups() => [.. Summarize(ListNames())];

    /// <summary>Summarizes the groups that still exist. It releases the lock between chunks, so that applying continues.</summary>
    public IEnumerable<GroupListing> Summarize(IEnumerable<string> names) =>
        names.Chunk(GroupsPerLock).SelectMany(chunk => Read(reader => reader.List(chunk)));

    /// <summary>Adds up what some groups use of the shared limits. It releases the lock between chunks.</summary>
    public GroupTotals Measure(IEnumerable<string> names) => names.Chunk(GroupsPerLock).Aggregate(
        default(GroupTotals),
        (before, chunk) => Read(_ => chunk.Aggregate(before, (sum, name) => _table.Find(name) is { } found ? sum.Add(found, 1) : sum)));

    /// <summary>The names of all groups, in order.</summary>
    public IReadOnlyList<string> ListNames() => Read(_ => _table.Names);

    /// <summary>The names of the groups with members, then of queues and paused groups, then of the rest.</summary>
    public IEnumerable<string> ListByActivity()
    {
        string[] inUse = [.. NamesOf(table => table.Active).Union(ListQueues()).Union(ListPaused())];
        HashSet<string> listed = [.. inUse];
        return inUse.Concat(ListNames().Where(name => !listed.Contains(name)));
    }

    public IReadOnlyList<string> ListQueues() => NamesOf(table => table.Queues);

    public IReadOnlyList<string> ListActive() => NamesOf(table => table.Active);

    public IReadOnlyList<string> ListPaused() => NamesOf(table => table.Paused);

    /// <summary>A group, or nothing if there is none of that name.</summary>
    public GroupMetadata? DescribeGroup(string group) => Read(reader => reader.Describe(group));

    /// <summary>What a member is to consume, or nothing if it is not in the group.</summary>
    public MemberAssignment? FindAssignment(string group, string member) =>
        Read(reader => reader.FindAssignment(group, member));

    /// <summary>
    /// Completes when a member's assignment has changed since a generation, or the member is not there any more, or another one
    /// has its name; or all of the state was replaced by a snapshot, so that it must be looked at again.
    /// </summary>
    /// <param name="group">The group's name.</param>
    /// <param name="member">The member's name.</param>
    /// <param name="joinedAt">Which member of that name; zero for whichever it is.</param>
    /// <param name="generation">The generation that it knows.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="TooManyWaitersException">As many wait as may.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public Task WaitForAssignmentAsync(
        string group, string member, LogIndex joinedAt, long generation, CancellationToken cancellationToken) =>
        _waiters.WaitAsync((group, member), generation, () => FindProgress(group, member, joinedAt), cancellationToken);

    /// <summary>Completes when an entry after <paramref name="index"/> has changed a queue.</summary>
    /// <exception cref="TooManyWaitersException">Too many callers are waiting.</exception>
    /// <exception cref="OperationCanceledException">The token was canceled.</exception>
    public Task WaitForQueueAsync(string group, LogIndex index, CancellationToken cancellationToken) =>
        _queueWaiters.WaitAsync(
            group, (long)index.Value, () => Read(_ => _table.Find(group)?.Queue?.ChangedAt ?? long.MaxValue), cancellationToken);

    /// <summary>What the leader needs to know of every member, to see who is silent.</summary>
    public IReadOnlyList<SessionMember> ListSessions()
    {
        lock (_gate)
        {
            return SessionMember.List(_table);
        }
    }

    /// <summary>Whether there is a group of that name.</summary>
    public bool HasGroup(string group)
    {
        lock (_gate)
        {
            return _table.Find(group) is not null;
        }
    }

    /// <summary>Whether no other group reads a topic.</summary>
    public bool IsOnlyReader(string group, int topic) => Read(_ => _table.ReadersOf(topic).All(each => each.Name == group));

    public bool IsPaused(string group) => Read(_ => _table.Find(group)?.IsPaused == true);

    /// <summary>Why a declaration would be rejected, or null. For the applying thread.</summary>
    public GroupStatus? FindRefusal(DeclareQueue command, LogIndex at) =>
        Read(_ => new MembershipApplier(new GroupStep(_table, _topics, at, new GroupChanges(), timestampUs: 0)).FindRefusal(command));

    /// <summary>Whether Kafka clients are, or last were, the members of a group.</summary>
    public bool IsOfKafka(string group) => Read(_ => _table.Find(group) is { Classic: not null } or { HasKafkaMembers: true });

    /// <summary>Whether a group that is not a queue has yet to commit past an offset.</summary>
    public bool IsPending(string group, TopicPartition partition, long offset, bool requiresMembers) => Read(_ =>
        _table.Find(group) is { Queue: null } found
        && (found.Members.Count > 0 || !requiresMembers)
        && (found.FindOffset(partition)?.Offset ?? 0) <= offset);

    /// <summary>Whether a group has this member.</summary>
    public bool HasMember(string group, string member)
    {
        lock (_gate)
        {
            return _table.Find(group)?.FindMember(member) is not null;
        }
    }

    /// <summary>What the leader needs to know of a group to lead Kafka clients through a rebalance; nothing if there is none.</summary>
    public ClassicView? FindClassic(string group)
    {
        lock (_gate)
        {
            return _table.Find(group) is { } found
                ? new ClassicView(
                    found.Generation, found.Classic ?? ClassicGroup.Empty, found.ExcludesKafka, found.UsesConsumerProtocol)
                : null;
        }
    }

    /// <summary>The groups that have Kafka clients as members, in no particular order.</summary>
    public IReadOnlyList<string> ListClassic()
    {
        lock (_gate)
        {
            return [.. _table.Active.Where(group => group.Classic is { Members.Count: > 0 }).Select(group => group.Name)];
        }
    }

    /// <summary>Groups of Kafka clients that nobody has used for long, to be proposed; the first 10,000.</summary>
    /// <param name="expiredUs">The latest time of entries that are so old.</param>
    /// <param name="withoutOffsetsUs">The same for groups without offsets.</param>
    public IReadOnlyList<ExpireGroup> ListUnused(long expiredUs, long withoutOffsetsUs = long.MinValue) =>
    [
        .. Enumerable.Range(0, GroupTable.Buckets)
            .SelectMany(bucket => Read(_ => _table.FindShard(new DigestSlice(bucket, GroupTable.Buckets))
                .FindAll(group => group.Classic is { Members.Count: 0 } classic
                    && classic.UsedUs <= (group.Offsets.Count == 0 ? withoutOffsetsUs : expiredUs))
                .ConvertAll(group => new ExpireGroup(group.Name, group.Classic!.UsedUs))))
            .Take(10_000),
    ];

    /// <summary>Where a group goes on, by partition; nothing if there is no such group.</summary>
    public IReadOnlyDictionary<TopicPartition, CommittedOffset>? FindOffsets(string group)
    {
        lock (_gate)
        {
            return _table.Find(group) is { } found ? new Dictionary<TopicPartition, CommittedOffset>(found.Offsets) : null;
        }
    }

    /// <summary>Why a commit would be refused as a whole, whatever it is for; nothing if it would not be.</summary>
    public GroupStatus? FindCommitRefusal(CommitOffsets command)
    {
        lock (_gate)
        {
            bool isActive = _table.Find(command.Group) is { IsActive: true };
            return command.Member is { } member ? _table.FindMemberProblem(command.Group, member, command.JoinedAt)
                : isActive ? GroupStatus.GroupActive
                : null;
        }
    }

    /// <summary>Takes down what the noted rows are now. For the applying thread, or while it waits.</summary>
    public GroupDelta Freeze(GroupChanges changes)
    {
        lock (_gate)
        {
            return changes.Freeze(_table);
        }
    }

    /// <summary>Replaces all groups, and the topics they see. Those who wait look again.</summary>
    public void Restore(ITopicPartitions topics, GroupRows rows, Func<JobRowKey, JobRowEntry?>? seekJobRow = null)
    {
        var table = GroupTable.Restore(rows, seekJobRow ?? (_ => null), Bounds);
        lock (_gate)
        {
            _table = table;
            _topics = topics;
            Silence = [];
        }

        _waiters.CompleteAll(_ => true);
    }

    /// <summary>Replaces the store and the groups. Readers wait if they could combine the old groups with the new store's rows.</summary>
    public void ReplaceStore(Action replace)
    {
        if (!Jobs.HasRows)
        {
            replace();
            return;
        }

        lock (_gate)
        {
            replace();
        }
    }

    ulong IGroupState.Change(LogIndex at, GroupChanges changes, Action<GroupStep> change, long timestampUs) =>
        Change(at, changes, change, timestampUs);

    private ulong Change(
        LogIndex at, GroupChanges changes, Action<GroupStep> change, long timestampUs = 0)
    {
        GroupStep step;
        bool isRunAwaited;
        lock (_gate)
        {
            step = new GroupStep(_table, _topics, at, changes, timestampUs);
            change(step);
            isRunAwaited = JobEngine.CompleteEntry(step);
            _table.EndEdits();
            changes.JobRowCount = _table.JobRowChangeCount;
        }

        if (isRunAwaited)
        {
            Jobs.OnRunAwaited?.Invoke();
        }

        var digest = default(GroupDigest);
        foreach (GroupEdit edit in step.Edits)
        {
            digest.Add(unchecked((long)edit.Digest));
            _queueWaiters.Complete(edit.Group.Name, (long)at.Value);
            foreach (string member in edit.Concerned)
            {
                _waiters.Complete((edit.Group.Name, member), edit.Group.Generation);
            }
        }

        return digest.Value;
    }

    private long FindProgress(string group, string member, LogIndex joinedAt)
    {
        lock (_gate)
        {
            GroupMember? found = _table.Find(group)?.FindMember(member);
            bool isOther = found is null || (joinedAt != LogIndex.Zero && joinedAt != found.JoinedAt);
            return isOther ? long.MaxValue : found!.AssignedGeneration;
        }
    }

    private string[] NamesOf(Func<GroupTable, IEnumerable<ConsumerGroup>> select) =>
        [.. Read(_ => select(_table).ToArray()).Select(group => group.Name).Order(StringComparer.Ordinal)];

    private T Read<T>(Func<GroupReader, T> read)
    {
        lock (_gate)
        {
            return read(new GroupReader(_table, _topics));
        }
    }
}

/// <summary>A group as the coordinator of Kafka clients finds it.</summary>
/// <param name="Generation">That of its last rebalance.</param>
/// <param name="State">What the clients made of it; empty if it has none.</param>
/// <param name="IsTaken">See <see cref="ConsumerGroup.ExcludesKafka"/>.</param>
/// <param name="UsesConsumerProtocol">See <see cref="ConsumerGroup.UsesConsumerProtocol"/>.</param>
internal sealed record ClassicView(long Generation, ClassicGroup State, bool IsTaken, bool UsesConsumerProtocol);
