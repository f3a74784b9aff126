using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Owners;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>
/// What the entries so far have come to. For the applying thread; any thread may look at <see cref="Topics"/>,
/// <see cref="Applied"/>, <see cref="Trim"/>, <see cref="ClusterVersion"/> and <see cref="Horizon"/>.
/// </summary>
internal sealed class AppliedState : IPartitionContext
{
    private readonly RowBuffers _buffers = new();
    private readonly Lock _gate = new();
    private RollingHash _applied;
    private RollingHash _frozen;
    private LogTrim _trim;
    private BrokerChanges? _writing;
    private volatile int _clusterVersion;
    private volatile TokenState _tokens;
    private TokenState _frozenTokens;
    private ulong _reclaimRequestedAt;
    private ProducerHorizon _horizon;

    /// <summary>Goes on from a stored state.</summary>
    /// <param name="stored">The state.</param>
    /// <param name="store">Where it came from; its message ids are looked up there.</param>
    /// <param name="groups">Becomes a part of the state.</param>
    public AppliedState(BrokerState stored, IBrokerStore store, ConsumerGroups groups)
    {
        _applied = stored.Applied;
        _frozen = stored.Applied;
        _trim = stored.Trim;
        _tokens = _frozenTokens = stored.Tokens;
        _clusterVersion = stored.ClusterVersion;
        _horizon = stored.Horizon;
        ReclaimRequestedAt = stored.ReclaimRequestedAt;
        Rewinds = stored.Rewinds;
        LogBytes = stored.LogBytes;
        Topics = BrokerRestore.Run(stored);
        Transactions = new TransactionTable(Topics, stored.Transactions);
        Ids = new MessageIdIndex(store, Changes.MessageIds);
        Schedules = new ScheduleTable(stored.Schedules);
        Keys = new KeyIndex(store, Changes.Compaction.Keys);
        Groups = groups;
        groups.Restore(new TopicPartitions(Topics, this), stored.Groups, store.SeekJobRow);
        groups.SetVersion(_clusterVersion);
        Owners = new OwnerTable(Topics, stored.Owners);
        groups.OnRemoved(group => Owners.Forget(OwnedResource.Groups, group));
        Filters = new BlockFilterBuilder(store);
        Store = store;
    }

    public IBrokerStore Store { get; }

    public TopicTable Topics { get; }

    public TransactionTable Transactions { get; }

    public RangeTally Ranges => Transactions.Ranges;

    public MessageIdIndex Ids { get; }

    public KeyIndex Keys { get; }

    public ScheduleTable Schedules { get; }

    public ConsumerGroups Groups { get; }

    public JobQueries Jobs => Groups.Jobs;

    public JobEngine JobEngine => Groups.JobEngine;

    public OwnerTable Owners { get; }

    /// <summary>Makes the filters by which readers pass over blocks of messages.</summary>
    public BlockFilterBuilder Filters { get; }

    /// <summary>What has changed since the last checkpoint.</summary>
    public BrokerChanges Changes { get; private set; } = new();

    public BatchJournal Batches { get; } = new();

    /// <summary>Bytes of all entries so far, removed ones too.</summary>
    public long LogBytes { get; private set; }

    /// <summary>The last entry applied and the hash up to it.</summary>
    public RollingHash Applied
    {
        get
        {
            lock (_gate)
            {
                return _applied;
            }
        }
    }

    /// <summary>How much of the log is no longer needed.</summary>
    public LogTrim Trim
    {
        get
        {
            lock (_gate)
            {
                return _trim;
            }
        }

        set
        {
            lock (_gate)
            {
                _trim = value;
            }
        }
    }

    /// <summary>What may be in the log behind the last entry applied, see <see cref="Broker.ClusterVersion"/>.</summary>
    public int ClusterVersion => _clusterVersion;

    /// <summary>The API tokens. For any thread.</summary>
    public TokenState Tokens
    {
        get => _tokens;
        set => _tokens = value;
    }

    /// <summary>The last <see cref="Reclaim"/>. For any thread.</summary>
    public LogIndex ReclaimRequestedAt
    {
        get => new(Volatile.Read(ref _reclaimRequestedAt));
        set => Volatile.Write(ref _reclaimRequestedAt, value.Value);
    }

    /// <summary>For any thread: the value is one reference.</summary>
    public TimeRewinds Rewinds { get; set; }

    /// <summary>What may not be known of producers that number their messages.</summary>
    public ProducerHorizon Horizon
    {
        get
        {
            lock (_gate)
            {
                return _horizon;
            }
        }
    }

    /// <summary>Whether entries are applied with a feature. A restore does not change this. Thread-safe.</summary>
    public bool Has(ClusterFeature feature) => feature.IsIn(_clusterVersion);

    /// <summary>Whether a topic, group or transactional id exists. Thread-safe.</summary>
    public bool Contains(OwnedResource resource, string name) => resource switch
    {
        OwnedResource.Topics => Topics.Find(name) is not null,
        OwnedResource.Groups => Groups.HasGroup(name),
        _ => Transactions.FindProducerId(name) is not null,
    };

    /// <summary>The cluster has at least this version from now on.</summary>
    public void Raise(RaiseVersion command, LogEntry entry)
    {
        lock (_gate)
        {
            _clusterVersion = Math.Max(_clusterVersion, command.Version);
            Groups.SetVersion(_clusterVersion);

            // Two leaders may ask for the same, and producers may have begun between the two.
            if (_horizon.RaisedAt <= command.RestoredTo)
            {
                var history = ClusterHistory.Begin(_horizon, command.Version, command.RestoredTo, entry);
                _horizon = _horizon with { RaisedAt = entry.Index, RaisedId = ProducerIdBlock.Of(entry).First, History = history };
            }
        }
    }

    /// <summary>Producers that wrote to a topic may go on with their numbers when there is another of its name.</summary>
    public void NoteTopicDeletion(string name, LogEntry entry)
    {
        lock (_gate)
        {
            // While nodes of release 0.1.0 may belong to the cluster there are no such producers.
            _horizon = _horizon.RaisedId > 0 ? _horizon with { DeletionId = ProducerIdBlock.Of(entry).First } : _horizon;
            if (Has(ClusterFeature.DeletedTopics))
            {
                _horizon = _horizon with { Deleted = _horizon.Deleted.Add(name, _horizon.DeletionId) };
            }
        }
    }

    /// <summary>An entry was applied.</summary>
    public void Advance(LogEntry entry, ApplyOutcome outcome)
    {
        LogBytes += entry.Record.Length;
        lock (_gate)
        {
            _applied = outcome.AddTo(_applied);
        }
    }

    /// <summary>Takes the changes since the last time; nothing if nothing was applied since.</summary>
    public BrokerDelta? TryFreeze()
    {
        if (_applied == _frozen)
        {
            return null;
        }

        BrokerDelta delta = Changes.Freeze(
            _applied, _clusterVersion, LogBytes, _trim, Topics.NextNumber, _horizon,
            Groups.Freeze(Changes.Groups), Batches, _buffers);
        Batches.Clear();
        delta = delta with { Tokens = _tokens == _frozenTokens ? null : _tokens, Schedules = Schedules.Freeze() };
        delta = delta with { Owners = Owners.Freeze(), JobRows = JobEngine.FreezeRows() };
        _frozenTokens = _tokens;
        _writing = Changes;
        Changes = new BrokerChanges();
        Ids.Freeze(Changes.MessageIds);
        Keys.Freeze(Changes.Compaction.Keys);
        _frozen = _applied;
        return delta with { ReclaimRequestedAt = ReclaimRequestedAt, Rewinds = Rewinds };
    }

    /// <summary>What <see cref="TryFreeze"/> gave is in the store.</summary>
    public void Written()
    {
        Invariant.Require(_writing is not null);
        _writing.Written();
        _writing = null;
        Ids.Written();
        Keys.Written();
        JobEngine.RowsWritten();
    }
}

/// <summary>Applies entries of every kind to a state. For the applying thread.</summary>
internal sealed class EntryApplier(AppliedState state)
{
    private readonly BatchApplier _batches = new(state);
    private readonly CommandApplier _commands = new(state);

    /// <summary>Applies the next entry.</summary>
    public ApplyOutcome Apply(LogEntry entry)
    {
        ApplyOutcome outcome = entry.Kind switch
        {
            EntryKind.Messages => _batches.Apply(entry),
            EntryKind.Command => _commands.Apply(entry),
            _ => ApplyOutcome.Advanced(entry),
        };
        outcome.Rewinds = state.Rewinds;
        state.Advance(entry, outcome);
        return outcome;
    }
}
