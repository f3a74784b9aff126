using Wiber.Node.Broker.Lookups;
using Wiber.Node.Broker.Partitions;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Duplicates;

/// <summary>
/// The producers of a partition, of which the least recently used (by log index, so equal on every node) is forgotten first.
/// </summary>
internal sealed class ProducerTable
{
    private readonly Dictionary<ulong, LinkedListNode<ProducerState>> _producers = [];
    private readonly LinkedList<ProducerState> _byUse = [];

    public IReadOnlyCollection<ProducerState> All => _byUse;

    /// <summary>A producer that is known, which does not count as its use.</summary>
    public ProducerState? Find(ulong producerId) =>
        _producers.TryGetValue(producerId, out LinkedListNode<ProducerState>? node) ? node.Value : null;

    /// <summary>Finds or makes a producer and notes that it was used.</summary>
    /// <param name="partition">The partition of this table.</param>
    /// <param name="producerId">The producer.</param>
    /// <param name="index">The entry that names it.</param>
    /// <param name="forgotten">A producer that had to go for it.</param>
    public ProducerState Use(PartitionState partition, ulong producerId, LogIndex index, out ProducerState? forgotten)
    {
        forgotten = null;
        if (_producers.TryGetValue(producerId, out LinkedListNode<ProducerState>? node))
        {
            _byUse.Remove(node);
        }
        else
        {
            if (_producers.Count == BrokerLimits.ProducersPerPartition)
            {
                forgotten = _byUse.First!.Value;
                forgotten.Forgotten = true;
                _byUse.RemoveFirst();
                _producers.Remove(forgotten.ProducerId);
            }

            node = new LinkedListNode<ProducerState>(new ProducerState(partition, producerId));
            _producers.Add(producerId, node);
        }

        _byUse.AddLast(node);
        node.Value.LastUsed = index;
        return node.Value;
    }
}

/// <summary>A producer in a partition.</summary>
internal sealed class ProducerState(PartitionState partition, ulong producerId)
{
    public PartitionState Partition { get; } = partition;

    public ulong ProducerId { get; } = producerId;

    public ProducerWindow Window { get; } = new();

    /// <summary>The last entry that named the producer, whatever came of it.</summary>
    public LogIndex LastUsed { get; set; }

    /// <summary>The producer was dropped for newer ones; what was not written of it need not be.</summary>
    public bool Forgotten { get; set; }

    /// <summary>Batches since the last checkpoint.</summary>
    public List<ProducedBatch> Unwritten { get; } = [];

    /// <summary>The changes that this producer was noted in.</summary>
    public ChangesId? NotedIn { get; set; }
}

/// <summary>
/// The highest sequences that a producer used in a partition, in order, in a ring that grows up to its capacity. Sequences mostly
/// come in order and then cost the same at any fill; one that comes late is put in its place.
/// </summary>
internal sealed class ProducerWindow
{
    private const int FirstCapacity = 4;

    private ProducedBatch[] _ring = new ProducedBatch[FirstCapacity];
    private int _start;
    private int _count;

    private bool IsFull => _count == BrokerLimits.SequencesPerProducer;

    /// <summary>Sequences below this one are not remembered any more.</summary>
    public ulong Floor => IsFull ? At(0).Sequence : 0;

    /// <summary>The batch with the highest sequence; the default if there is none.</summary>
    public ProducedBatch Newest => _count == 0 ? default : At(_count - 1);

    public SequenceMatch Find(ulong sequence, out ProducedBatch batch)
    {
        int position = LowerBound(sequence);
        if (position < _count && At(position).Sequence == sequence)
        {
            batch = At(position);
            return SequenceMatch.Seen;
        }

        batch = default;
        return sequence < Floor ? SequenceMatch.TooOld : SequenceMatch.Unseen;
    }

    /// <summary>Adds an unseen sequence; the lowest one is forgotten if the window is full.</summary>
    public void Add(ProducedBatch batch)
    {
        int position = LowerBound(batch.Sequence);
        if (IsFull)
        {
            Invariant.Require(position > 0);
            _start = Wrap(_start + 1);
            _count--;
            position--;
        }
        else if (_count == _ring.Length)
        {
            Grow();
        }

        for (int move = _count; move > position; move--)
        {
            At(move) = At(move - 1);
        }

        At(position) = batch;
        _count++;
    }

    private int LowerBound(ulong sequence)
    {
        if (_count == 0 || At(_count - 1).Sequence < sequence)
        {
            return _count;
        }

        int low = 0;
        int high = _count - 1;
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            if (At(middle).Sequence < sequence)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    private void Grow()
    {
        var grown = new ProducedBatch[_ring.Length * 2];
        for (int position = 0; position < _count; position++)
        {
            grown[position] = At(position);
        }

        _ring = grown;
        _start = 0;
    }

    private ref ProducedBatch At(int position) => ref _ring[Wrap(_start + position)];

    /// <summary>Ring lengths are powers of two.</summary>
    private int Wrap(int slot) => slot & (_ring.Length - 1);
}

/// <summary>A producer in a partition of a topic.</summary>
internal readonly record struct ProducerKey(int Topic, int Partition, ulong ProducerId);

/// <summary>What is remembered of a producer's batch, to answer a retry with the original's offsets.</summary>
/// <param name="Sequence">The producer's number of the batch.</param>
/// <param name="Index">The log entry that holds it.</param>
/// <param name="BaseOffset">The offset of its first message that was stored.</param>
/// <param name="Count">Messages in it, or <see cref="Conflict"/>.</param>
/// <param name="StoredCount">Those of them that were stored.</param>
/// <param name="Fingerprint">See <see cref="BatchSummary"/>.</param>
internal readonly record struct ProducedBatch(
    ulong Sequence, LogIndex Index, long BaseOffset, int Count, int StoredCount, uint Fingerprint)
{
    /// <summary>The count of a batch whose condition failed. Its retries must fail even if the condition holds by then.</summary>
    public const int Conflict = 0;
}

/// <summary>How a sequence stands to the ones that a producer used.</summary>
internal enum SequenceMatch
{
    Unseen,
    Seen,

    /// <summary>Below the window: not known.</summary>
    TooOld,
}
