using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Broker.Transactions;

/// <summary>
/// The transactional ids. The methods that return descriptions are thread-safe. The others are for the applying thread, which
/// holds <see cref="Gate"/> while it changes anything.
/// </summary>
internal sealed class TransactionTable
{
    private readonly Dictionary<string, TransactionalProducer> _byId = new(StringComparer.Ordinal);
    private readonly Dictionary<long, TransactionalProducer> _byProducerId = [];
    private readonly HashSet<TransactionalProducer> _open = [];
    private readonly TopicTable _topics;

    /// <summary>The ids without an open transaction, the least recently used first.</summary>
    private readonly SortedSet<TransactionalProducer> _idle = new(Comparer<TransactionalProducer>.Create(static (left, right) =>
        left.UsedUs != right.UsedUs ? left.UsedUs.CompareTo(right.UsedUs) : string.CompareOrdinal(left.Id, right.Id)));

    /// <summary>Restores the table, and the transactional state of the partitions.</summary>
    public TransactionTable(TopicTable topics, IReadOnlyList<TransactionRow> rows)
    {
        _topics = topics;
        foreach (TransactionRow row in rows.OrderBy(row => row.Key.Number))
        {
            if (row.Key.Kind != TransactionRowKind.Producer)
            {
                FindPartition(new TopicPartition(row.Key.Topic, row.Key.Partition)).Restore(row, Ranges);
                continue;
            }

            var producer = TransactionalProducer.Read(row.Value!);
            Add(producer);
            Ranges.Count += producer.RangeCount;
            foreach ((TopicPartition partition, OffsetRanges written) in producer.Partitions.Where(each => each.Value.Count > 0))
            {
                FindPartition(partition).Restore(written);
            }
        }
    }

    public Lock Gate { get; } = new();

    public RangeTally Ranges { get; } = new();

    /// <summary>The partitions in which the entry that is being applied has decided messages. Their readers must wake up.</summary>
    public List<PartitionState> Decided { get; } = [];

    public IReadOnlyCollection<TransactionalProducer> Producers => _byId.Values;

    public IReadOnlyCollection<TransactionalProducer> Open => _open;

    /// <summary>The least recently used id without an open transaction.</summary>
    public TransactionalProducer? OldestIdle => _idle.Min;

    public TransactionalProducer? Find(string id) => _byId.GetValueOrDefault(id);

    public TransactionalProducer? Find(long producerId) => _byProducerId.GetValueOrDefault(producerId);

    /// <summary>A partition of a transaction. It exists, because deleting a topic removes it from all transactions.</summary>
    public PartitionState FindPartition(TopicPartition partition)
    {
        PartitionState? found = _topics.Find(partition.Topic)?.FindPartition(partition.Partition);
        Invariant.Require(found is not null);
        return found;
    }

    public void Add(TransactionalProducer producer)
    {
        _byId.Add(producer.Id, producer);
        _byProducerId.Add(producer.Current.ProducerId, producer);
        SetPhase(producer, producer.Phase);
    }

    public void Remove(TransactionalProducer producer)
    {
        Invariant.Require(producer.Phase != TransactionPhase.Open);
        _byId.Remove(producer.Id);
        _idle.Remove(producer);
        _byProducerId.Remove(producer.Current.ProducerId);
    }

    public void SetPhase(TransactionalProducer producer, TransactionPhase phase)
    {
        producer.Phase = phase;
        _ = phase == TransactionPhase.Open ? _open.Add(producer) : _open.Remove(producer);
        _ = phase == TransactionPhase.Open ? _idle.Remove(producer) : _idle.Add(producer);
    }

    public void NoteUse(TransactionalProducer producer, long nowUs)
    {
        bool isIdle = producer.Phase != TransactionPhase.Open && _idle.Remove(producer);
        producer.UsedUs = nowUs;
        if (isIdle)
        {
            _idle.Add(producer);
        }
    }

    /// <summary>The ids that one digest covers.</summary>
    public List<TransactionalProducer> FindShard(DigestSlice shard) =>
        [.. _byProducerId.Where(each => shard.Contains(DigestHash.Of(each.Key).ShardKey)).Select(each => each.Value)];

    public TransactionDescription? Describe(string id)
    {
        lock (Gate)
        {
            return Find(id)?.Describe();
        }
    }

    public long? FindProducerId(string id)
    {
        lock (Gate)
        {
            return Find(id)?.Current.ProducerId;
        }
    }

    /// <summary>The limits that all transactions share.</summary>
    public (string Name, long Used, long Max)[] ListLimits()
    {
        lock (Gate)
        {
            return
            [
                ("transactional_ids", _byId.Count, TransactionLimits.IdsMax),
                ("transaction_ranges", Ranges.Count, TransactionLimits.RangesOfAllMax),
                ("transaction_partitions", _open.Sum(each => each.Partitions.Count), TransactionLimits.PartitionsOfAllMax),
                ("transaction_offset_bytes", _open.Sum(each => each.StagedBytes), TransactionLimits.StagedBytesOfAllMax),
            ];
        }
    }

    /// <summary>All transactional ids, in no particular order.</summary>
    public TransactionDescription[] DescribeAll()
    {
        lock (Gate)
        {
            return [.. _byId.Values.Select(producer => producer.Describe())];
        }
    }

    /// <summary>The open transactions, the oldest first.</summary>
    public TransactionDescription[] DescribeOpen()
    {
        lock (Gate)
        {
            return [.. _open.OrderBy(producer => producer.BeganAt).Select(producer => producer.Describe())];
        }
    }

    /// <summary>
    /// The partitions for which an open transaction has an offset of one of these groups.
    /// </summary>
    public List<(string Group, TopicPartition Partition)> FindStaged(HashSet<string> groups)
    {
        lock (Gate)
        {
            return
            [
                .. from producer in _open
                   from commit in producer.Staged
                   where groups.Contains(commit.Group)
                   from offset in commit.Offsets
                   select (commit.Group, offset.Partition),
            ];
        }
    }

    /// <summary>The oldest transaction that holds back keys, if all together hold back more than a limit.</summary>
    public TransactionDescription? FindKeyHolder(long heldKeysMax)
    {
        lock (Gate)
        {
            (TransactionalProducer Producer, PartitionState Partition)[] holders =
            [
                .. from producer in _open
                   from written in producer.Partitions
                   let partition = _topics.Find(written.Key.Topic)?.FindPartition(written.Key.Partition)
                   where written.Value.Count > 0 && partition?.HeldKeyCount > 0
                   select (producer, partition),
            ];
            return holders.Select(each => each.Partition).Distinct().Sum(partition => partition.HeldKeyCount) > heldKeysMax
                ? holders.MinBy(each => each.Producer.BeganAt).Producer.Describe()
                : null;
        }
    }
}
