using System.Diagnostics.CodeAnalysis;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>
/// The replicated state machine: topics, offsets and duplicates. Its state is a function of the entries applied and nothing else,
/// so every node that applied the same entries answers the same. It keeps no payloads: they are in the log and the archive, and
/// this is what finds them there.
/// <para>
/// One thread applies; any number read at the same time. What an entry stores becomes visible as a whole. Changes gather in
/// memory until <see cref="TryFreeze"/> hands them to be stored, see <see cref="BrokerCheckpointer"/>.
/// </para>
/// </summary>
internal sealed partial class MessageBroker
{
    // Held while an entry is applied and while changes are frozen, never while reading. Monitor, because applying waits on it for
    // room.
    private readonly object _applyGate = new();
    private readonly IBrokerStore _store;
    private readonly ILogReader _log;
    private readonly MessageLogReader _reader;
    private readonly KeyExpiry _keyExpiry;
    private readonly ProgressWaiters<(string Topic, int Partition)> _waiters = new();

    // Replaced as a whole by a snapshot; readers go on with the one they have.
    private volatile AppliedState _state;
    private EntryApplier _applier;
    private bool _isWriting;
    private Action? _checkpointDue;
    private Exception? _checkpointFailure;

    /// <summary>Starts from what the store has; entries after <see cref="Applied"/> must be applied next.</summary>
    /// <exception cref="BrokerStoreException">The store cannot be read.</exception>
    public MessageBroker(IBrokerStore store, ILogReader log, JobBounds? jobBounds = null)
    {
        Groups = new ConsumerGroups { Bounds = jobBounds ?? JobBounds.Default };
        _store = store;
        _log = log;
        _reader = new MessageLogReader(log, store, () => AppliedIndex, () => Trim.LastRemoved, () => Rewinds);
        _keyExpiry = new KeyExpiry(FindOffsetByTime, FindMessage);
        Restore(store.Load());
    }

    /// <summary>The last entry applied and the hash up to it.</summary>
    public RollingHash Applied => _state.Applied;

    public LogIndex AppliedIndex => Applied.Index;

    /// <summary>How much of the log is no longer needed, as of the last entry applied.</summary>
    public LogTrim Trim => _state.Trim;

    /// <inheritdoc cref="TimeRewinds"/>
    public TimeRewinds Rewinds => _state.Rewinds;

    /// <summary>The bytes of all applied entries, including those that were removed from the log.</summary>
    public long LogBytes => _state.LogBytes;

    /// <summary>
    /// What may be proposed, see <see cref="Broker.ClusterVersion"/>; as of the last entry applied. On a node that was restored
    /// from a backup it is the first one until it is raised anew, see <see cref="ProducerHorizon"/>.
    /// </summary>
    public int ClusterVersion => _state.Horizon.RaisedAt > RestoredTo ? _state.ClusterVersion : Broker.ClusterVersion.First;

    /// <summary>Whether the cluster accepts writes: it has <see cref="Broker.ClusterVersion.Baseline"/>, and its history has begun.</summary>
    public bool IsWritable => Supports(ClusterFeature.Baseline);

    /// <summary>The last entry of the backup that this node's cluster was restored from, if it was.</summary>
    public LogIndex RestoredTo
    {
        get => LogIndex.Max(field, Origin?.RestoredTo ?? LogIndex.Zero);
        init;
    }

    /// <summary>How many topics there are.</summary>
    public int TopicCount => _state.Topics.Count;

    /// <summary>How many partitions all topics have together; it may be a moment old.</summary>
    public int PartitionCount => _state.Topics.PartitionCount;

    /// <summary>What was read since the process started.</summary>
    public ReadCounters ReadCounters { get; } = new();

    /// <summary>The consumer groups, as of the last entry applied.</summary>
    public ConsumerGroups Groups { get; }

    public JobQueries Jobs => Groups.Jobs;

    /// <summary>The transactional ids, as of the last entry applied.</summary>
    public TransactionTable Transactions => _state.Transactions;

    /// <summary>The number of readers that wait for messages.</summary>
    public int WaiterCount => _waiters.Count + _filteredWaiters.Count;

    /// <summary>Whether new entries may use a feature, according to <see cref="ClusterVersion"/>.</summary>
    public bool Supports(ClusterFeature feature) => feature.IsIn(ClusterVersion);

    /// <summary>
    /// Applies the next entry. Waits if the checkpointer is too far behind.
    /// </summary>
    /// <exception cref="InvariantException">It is not the next entry, or it cannot be read.</exception>
    /// <exception cref="BrokerStoreException">Lookups cannot be read or written; the node cannot go on.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled while it waited. Nothing was applied.</exception>
    public ApplyOutcome Apply(LogEntry entry, CancellationToken cancellationToken = default)
    {
        ApplyOutcome outcome;
        PartitionState[] decided = [];
        lock (_applyGate)
        {
            WaitForRoom(cancellationToken);
            Invariant.Require(entry.Index == AppliedIndex.Next);
            _isChanging = true;
            outcome = _applier.Apply(entry);
            _isChanging = false;
            DigestIfDue(entry);
            if (outcome.StoredCount > 0 && _filteredWaiters.Count > 0)
            {
                _filteredWaiters.Wake(_state.Topics.Find(outcome.Topic)!.Partitions[outcome.Partition], entry, outcome.BaseOffset);
            }

            if (Transactions.Decided.Count > 0)
            {
                decided = [.. Transactions.Decided];
                Transactions.Decided.Clear();
            }

            if (_state.Changes.IsCheckpointDue)
            {
                _checkpointDue?.Invoke();
            }
        }

        foreach (PartitionState partition in decided)
        {
            WakeReaders(partition);
        }

        if (outcome is { StoredCount: > 0, IsUnstable: false })
        {
            _waiters.Complete((outcome.Topic, outcome.Partition), outcome.BaseOffset + outcome.StoredCount);
            _waiters.Complete((outcome.Topic, AllPartitions), (long)entry.Index.Value);
        }
        else if (outcome.StoredCount > 0 && IsReadPastStable(outcome.Topic))
        {
            _waiters.Complete((outcome.Topic, AllPartitions), (long)entry.Index.Value);
        }
        else if (outcome.Status == ApplyStatus.TopicDeleted)
        {
            _waiters.CompleteAll(key => key.Topic == outcome.Topic);
            _filteredWaiters.WakeAll(topic => _state.Topics.Find(topic) is null);
        }

        return outcome;
    }

    /// <summary>A reader that woke after the first of several entries would need a second fetch for the others.</summary>
    public void WakeReadersAfter(Action applyEntries) => _waiters.DeferDuring(applyEntries);

    /// <summary>Whether applying may have to wait until what was applied is stored.</summary>
    public bool MayWait => _state.Changes.Count >= BrokerLimits.ChangesMax - BrokerLimits.ChangesPerCheckpoint;

    /// <summary>
    /// Calls <paramref name="applyEntries"/> only if it cannot wait for the state store, either directly or for a reader that
    /// holds the gate. Such a wait takes seconds on a slow disk.
    /// </summary>
    public bool TryApplyInMemory(IReadOnlyList<LogEntry> entries, Action applyEntries)
    {
        if (!Monitor.TryEnter(_applyGate))
        {
            return false;
        }

        try
        {
            if (entries.Any(entry => entry.Kind == EntryKind.Command) || BatchApplier.MayReadStore(entries, _state))
            {
                return false;
            }

            applyEntries();
            return true;
        }
        finally
        {
            Monitor.Exit(_applyGate);
        }
    }

    /// <summary>
    /// Lends a second broker with the stored state, whose changes are discarded. Both read the same store, so this broker neither
    /// applies nor stores anything until <paramref name="use"/> returns.
    /// </summary>
    /// <exception cref="BrokerStoreException">The store cannot be read.</exception>
    public T UseTemporaryCopy<T>(Func<MessageBroker, T> use, CancellationToken cancellationToken)
    {
        lock (_applyGate)
        {
            WaitWhile(() => _isWriting, cancellationToken);
            return use(new MessageBroker(_store, _log, Groups.Bounds));
        }
    }

    /// <summary>A value that changes whenever a topic is created or deleted.</summary>
    public (int, int) TopicNamesVersion => (_state.Topics.NextNumber, _state.Topics.Count);

    public IEnumerable<string> ListTopicNames() => _state.Topics.ToArray().Select(topic => topic.Name);

    /// <summary>The number of partitions that the next checkpoint writes; it may be a moment old.</summary>
    public int ChangedPartitionCount => _state.Changes.PartitionCount;

    /// <summary>All topics, in the order in which they were made.</summary>
    public IReadOnlyList<TopicMetadata> ListTopics() =>
        Array.ConvertAll(_state.Topics.ToArray(), static topic => topic.Describe());

    /// <summary>The name of the topic with a number; nothing if there is none, or not any more.</summary>
    public string? FindTopicName(int number) => _state.Topics.Find(number)?.Name;

    /// <summary>The log entry that created a topic, or null if the topic does not exist.</summary>
    public LogIndex? FindCreation(string topic) => _state.Topics.Find(topic)?.Partitions[0].CreatedAt;

    /// <summary>Bytes that the messages of a topic take in the log; 0 if there is none of that number any more.</summary>
    public long CountBytes(int number) => _state.Topics.Find(number)?.Partitions.Sum(partition => partition.KeptBytes) ?? 0;

    /// <summary>The Kafka producers that a partition remembers; null if there is no such partition.</summary>
    public RecordProducerRow[]? ListProducers(string topic, int partition)
    {
        lock (_applyGate)
        {
            return _state.Topics.Find(topic)?.FindPartition(partition)?.RecordProducers.All.Select(each => each.ToRow()).ToArray();
        }
    }

    /// <summary>A topic, or nothing if there is none of that name.</summary>
    public TopicMetadata? FindTopic(string topic) => _state.Topics.Find(topic)?.Describe();

    /// <summary>
    /// What the retention of topics lets go, to be proposed as an entry of <see cref="EntryKind.Command"/>; nothing if nothing
    /// may go.
    /// </summary>
    /// <param name="findExpired">Gives the latest time of entries that are so many milliseconds old.</param>
    public TrimPartitions? PlanRetention(Func<long, Timestamp> findExpired) =>
        new RetentionPlanner(_state.Topics).Plan(Groups, findExpired, _keyExpiry);

    /// <summary>The messages that the limits of the whole log remove, as a command; null if there are none.</summary>
    /// <param name="limits">The limits.</param>
    /// <param name="findExpired">Returns the latest timestamp of entries that have an age in milliseconds.</param>
    /// <param name="sealedThrough">The last entry before the active segment. Later messages always stay.</param>
    public TrimPartitions? PlanLogRetention(RetentionLimits limits, Func<long, Timestamp> findExpired, LogIndex sealedThrough) =>
        new LogRetentionPlanner(_state.Topics, Groups).Plan(limits, findExpired, sealedThrough);

    /// <summary>
    /// The last entry in front of all that hold a message that is still there; up to it, the log may be trimmed without any
    /// message going.
    /// </summary>
    public LogIndex FindDead()
    {
        AppliedState state = _state;
        LogIndex applied = state.Applied.Index;
        return new RetentionPlanner(state.Topics).FindDead(applied);
    }

    /// <summary>
    /// Replaces the state, on disk and in memory, by that of another node; <see cref="Apply"/> goes on behind it. Readers are not
    /// disturbed, and those who wait look again. The log must hold every entry up to the snapshot's that the node has not
    /// removed.
    /// </summary>
    /// <param name="snapshot">What <see cref="SnapshotSource"/> of the other node read.</param>
    /// <param name="cancellationToken">Ends the waiting for a checkpoint that is under way.</param>
    /// <returns>False, and nothing is changed, if the state is that of the snapshot already, or a later one.</returns>
    /// <exception cref="InvalidSnapshotException">It is damaged or does not belong here. The old state stays.</exception>
    /// <exception cref="BrokerStoreFullException">There is no room now. The old state stays.</exception>
    /// <exception cref="BrokerStoreException">The store cannot be written; the node cannot go on.</exception>
    public bool Install(Stream snapshot, CancellationToken cancellationToken = default)
    {
        SnapshotHeader header = SnapshotHeader.Read(snapshot);
        TopicState[] before;
        lock (_applyGate)
        {
            // A change of the old state must not be written into the new one.
            WaitWhile(() => _isWriting, cancellationToken);
            Invariant.Require(header.Applied.Index != AppliedIndex || header.Applied == Applied);
            if (header.Applied.Index <= AppliedIndex)
            {
                return false;
            }

            before = [.. _state.Topics.ToArray()];
            Groups.ReplaceStore(() =>
            {
                _store.Install(header, snapshot);
                _isChanging = true;
                Restore(_store.Load());
                _isChanging = false;
            });
            Invariant.Require(Applied == header.Applied);
            _filteredWaiters.WakeAll(_ => true);
        }

        HashSet<string> gone = [.. before.Where(topic => _state.Topics.Find(topic.Number) is null).Select(topic => topic.Name)];
        _waiters.CompleteAll(key => gone.Contains(key.Topic));
        foreach (PartitionState partition in _state.Topics.ToArray().SelectMany(topic => topic.Partitions))
        {
            WakeReaders(partition);
        }

        return true;
    }

    /// <summary>
    /// Takes the changes since the last time, to be written to the store; nothing if there are none. Call <see cref="Written"/>
    /// before the next time.
    /// </summary>
    public BrokerDelta? TryFreeze()
    {
        lock (_applyGate)
        {
            Invariant.Require(!_isWriting);
            if (_state.TryFreeze() is not { } delta)
            {
                return null;
            }

            _isWriting = true;
            Monitor.PulseAll(_applyGate);
            return delta;
        }
    }

    /// <summary>The changes from <see cref="TryFreeze"/> are in the store.</summary>
    public void Written()
    {
        lock (_applyGate)
        {
            Invariant.Require(_isWriting);
            _state.Written();
            _isWriting = false;
            Monitor.PulseAll(_applyGate);
        }
    }

    /// <summary>
    /// From now on <paramref name="due"/> is called when many changes gathered, and applying waits when too many did.
    /// </summary>
    internal void AttachCheckpointer(Action due)
    {
        lock (_applyGate)
        {
            Invariant.Require(_checkpointDue is null);
            _checkpointDue = due;
        }
    }

    /// <summary>Nobody writes changes any more; with a failure, applying fails from now on.</summary>
    internal void DetachCheckpointer(Exception? failure)
    {
        lock (_applyGate)
        {
            _checkpointDue = null;
            _checkpointFailure = failure;
            Monitor.PulseAll(_applyGate);
        }
    }

    [MemberNotNull(nameof(_state), nameof(_applier))]
    private void Restore(BrokerState state)
    {
        _state = new AppliedState(state, _store, Groups);
        _applier = new EntryApplier(_state);
    }

    private void WakeReaders(PartitionState partition)
    {
        _waiters.Complete((partition.TopicName, partition.Partition), partition.StableOffset);
        _waiters.Complete((partition.TopicName, AllPartitions), (long)partition.Bounds.LastIndex.Value);
    }

    private void WaitForRoom(CancellationToken cancellationToken)
    {
        bool HasNoRoom() => _state.Changes.Count >= BrokerLimits.ChangesMax && _checkpointDue is not null;
        if (_checkpointFailure is not null || HasNoRoom())
        {
            _checkpointDue?.Invoke();
            WaitWhile(HasNoRoom, cancellationToken);
        }
    }

    /// <summary>Waits with the gate open for others. Fails if changes can no longer be written.</summary>
    private void WaitWhile(Func<bool> isTooEarly, CancellationToken cancellationToken)
    {
        CancellationTokenRegistration cancelled = cancellationToken.Register(Pulse);
        while (_checkpointFailure is null && isTooEarly())
        {
            cancellationToken.ThrowIfCancellationRequested();
            Monitor.Wait(_applyGate);
        }

        // Not disposed: that would wait for a pulse under way, which waits for the gate.
        cancelled.Unregister();
        if (_checkpointFailure is not null)
        {
            throw new BrokerStoreException(
                $"failed to write a checkpoint of the state store: {_checkpointFailure.Message}", _checkpointFailure);
        }
    }

    private void Pulse()
    {
        lock (_applyGate)
        {
            Monitor.PulseAll(_applyGate);
        }
    }
}
