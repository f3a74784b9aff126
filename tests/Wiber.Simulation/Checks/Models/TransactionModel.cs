using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Simulation.Checks.Models;

/// <summary>Predicts the results of transaction commands, and which messages and offsets they commit or abort.</summary>
internal sealed class TransactionModel(ModelTopics topics, GroupModel groups)
{
    private readonly Dictionary<string, Holder> _holders = [];

    public Expectation Apply(LogEntry entry, TransactionCommand command)
    {
        Holder? holder = _holders.GetValueOrDefault(command.Id);
        if (holder is null && command is InitTransactions)
        {
            _holders.Add(command.Id, new Holder((long)ProducerIdBlock.Of(entry).First));
        }

        string[] staged = [.. holder?.Staged.Select(commit => commit.Group) ?? []];
        TransactionStatus status = command switch
        {
            _ when holder is null => command is InitTransactions ? TransactionStatus.Done : TransactionStatus.UnknownProducer,
            InitTransactions init => Init(entry.Index, holder, init.Producer),
            AddToTransaction add => add.Producer == holder.Current ? Add(entry.Index, holder, add) : Reject(holder, add.Producer),
            StageOffsets stage => stage.Producer == holder.Current ? Stage(entry.Index, holder, stage) : Reject(holder, stage.Producer),
            EndTransaction end => End(entry.Index, holder, end),
            AbortTransaction abort when holder.BeganAt == abort.BeganAt => Decide(entry.Index, holder, false, raisesEpoch: true),
            _ => TransactionStatus.InvalidState,
        };
        bool isCommitted = command is EndTransaction { IsCommit: true } && status == TransactionStatus.Done;
        return new Expectation(ApplyStatus.OfTransaction) { Transaction = status, CommittedGroups = isCommitted ? staged : [] };
    }

    /// <summary>The reason why a transactional batch must be rejected, or null.</summary>
    public ApplyStatus? CheckBatch(ModelPartition partition, RecordNumbers marked) =>
        Find(marked) is not { } holder ? ApplyStatus.UnknownProducer
        : holder.Epoch != marked.Epoch ? ApplyStatus.FencedProducer
        : TransactionMark.MayOpen(marked) || holder.Partitions.Contains(partition) ? null
        : ApplyStatus.NotInTransaction;

    /// <summary>Called before the batch is appended.</summary>
    public void AddBatch(LogIndex index, ModelPartition partition, RecordNumbers marked, int count)
    {
        Holder holder = Find(marked)!;
        holder.BeganAt ??= index;
        holder.Partitions.Add(partition);
        partition.AddUndecided(holder.ProducerId, count);
    }

    /// <summary>Aborts the transaction of an id, and forgets the id.</summary>
    public void Remove(LogIndex index, string id)
    {
        Decide(index, _holders[id], isCommit: false, raisesEpoch: false);
        _holders.Remove(id);
    }

    private static TransactionStatus Reject(Holder holder, ProducerEpoch sent) =>
        sent.ProducerId == holder.ProducerId ? TransactionStatus.Fenced : TransactionStatus.UnknownProducer;

    private static TransactionStatus Stage(LogIndex index, Holder holder, StageOffsets stage)
    {
        if (holder.BeganAt is null && !stage.MayOpen)
        {
            return TransactionStatus.InvalidState;
        }

        holder.BeganAt ??= index;
        holder.Staged.Add(stage.Commit);
        return TransactionStatus.Done;
    }

    private Holder? Find(RecordNumbers marked) =>
        _holders.Values.FirstOrDefault(holder => holder.ProducerId == TransactionMark.Remove(marked).ProducerId);

    private TransactionStatus Init(LogIndex index, Holder holder, ProducerEpoch sent)
    {
        if (sent != ProducerEpoch.None && sent != holder.Current)
        {
            return sent == holder.Previous ? TransactionStatus.Done : TransactionStatus.Fenced;
        }

        Decide(index, holder, isCommit: false, raisesEpoch: true);
        (holder.Previous, holder.WasCommitted) = (sent, null);
        return TransactionStatus.Done;
    }

    private TransactionStatus Add(LogIndex index, Holder holder, AddToTransaction add)
    {
        holder.BeganAt ??= index;
        holder.Partitions.UnionWith(
            add.Partitions.Select(each => topics.Find(each.Topic)?.FindPartition(each.Partition)).OfType<ModelPartition>());
        return TransactionStatus.Done;
    }

    private TransactionStatus End(LogIndex index, Holder holder, EndTransaction end)
    {
        bool isOpen = holder.BeganAt is not null;
        TransactionStatus repeated = holder.WasCommitted == end.IsCommit ? TransactionStatus.Done : TransactionStatus.InvalidState;
        if (end.Producer != holder.Current)
        {
            bool isRetry = end.RaisesEpoch && end.Producer == holder.Previous && !isOpen && holder.WasCommitted is not null;
            return isRetry ? repeated : Reject(holder, end.Producer);
        }

        return isOpen || end is { RaisesEpoch: true, IsCommit: false } ? Decide(index, holder, end.IsCommit, end.RaisesEpoch)
            : end.RaisesEpoch ? TransactionStatus.InvalidState
            : repeated;
    }

    private TransactionStatus Decide(LogIndex index, Holder holder, bool isCommit, bool raisesEpoch)
    {
        foreach (ModelPartition partition in holder.Partitions)
        {
            partition.Decide(index, holder.ProducerId, isCommit);
        }

        foreach (CommitClassicOffsets commit in isCommit ? holder.Staged : [])
        {
            groups.CommitStaged(commit);
        }

        holder.Partitions.Clear();
        holder.Staged.Clear();
        (holder.BeganAt, holder.WasCommitted) = (null, isCommit);
        if (raisesEpoch)
        {
            holder.Previous = holder.Current;
            holder.Epoch++;
        }

        return TransactionStatus.Done;
    }

    /// <summary>A transactional id. No run is long enough to exhaust its epochs.</summary>
    private sealed class Holder(long producerId)
    {
        public long ProducerId => producerId;

        public short Epoch { get; set; }

        public ProducerEpoch Current => new(producerId, Epoch);

        public ProducerEpoch Previous { get; set; } = ProducerEpoch.None;

        /// <summary>Null unless a transaction is open.</summary>
        public LogIndex? BeganAt { get; set; }

        /// <summary>The outcome of the last transaction; null if there was none since the last init.</summary>
        public bool? WasCommitted { get; set; }

        public HashSet<ModelPartition> Partitions { get; } = [];

        public List<CommitClassicOffsets> Staged { get; } = [];
    }
}
