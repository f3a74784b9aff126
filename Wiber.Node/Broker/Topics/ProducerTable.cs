using System.Numerics;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

/// <summary>
/// The producers of a partition, of which the least recently used (by log index, so equal on every node) is forgotten first.
/// </summary>
internal sealed class ProducerTable
{
    /// <summary>A producer that none of this many entries names is unlikely to retry.</summary>
    public const int IdleEntries = 4_096;

    private readonly Dictionary<ulong, LinkedListNode<ProducerState>> _producers = [];
    private readonly LinkedList<ProducerState> _byUse = [];

    // The producers before this one have already been evicted as idle.
    private LinkedListNode<ProducerState>? _firstActive;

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
            Unlink(node);
        }
        else
        {
            if (_producers.Count == BrokerLimits.ProducersPerPartition)
            {
                forgotten = _byUse.First!.Value;
                forgotten.Forgotten = true;
                Unlink(_byUse.First);
                _producers.Remove(forgotten.ProducerId);
            }

            EvictIdle(index);
            node = new LinkedListNode<ProducerState>(new ProducerState(partition, producerId));
            _producers.Add(producerId, node);
        }

        _byUse.AddLast(node);
        _firstActive ??= node;
        node.Value.LastUsed = index;
        return node.Value;
    }

    private void Unlink(LinkedListNode<ProducerState> node)
    {
        _firstActive = node == _firstActive ? node.Next : _firstActive;
        _byUse.Remove(node);
    }

    /// <summary>A client has a new producer id after each start, and each former id would keep 40 KiB of batches in memory.</summary>
    private void EvictIdle(LogIndex index)
    {
        while (_firstActive is { } node && node.Value.LastUsed.Value + IdleEntries < index.Value)
        {
            node.Value.Window.Evict(distance: 1);
            _firstActive = node.Next;
        }
    }
}

/// <summary>A producer in a partition.</summary>
internal sealed class ProducerState(PartitionState partition, ulong producerId)
{
    // The batches of the checkpoint in flight, which the store may or may not have yet.
    private IReadOnlyList<ProducedBatch> _writing = [];

    // Before its first checkpoint, the store may have batches from before this producer was last forgotten.
    private bool _isStored;
    private int _newestInJournal = BatchJournal.None;

    public PartitionState Partition { get; } = partition;

    public ulong ProducerId { get; } = producerId;

    public ProducerKey Key => new(Partition.Topic, Partition.Partition, ProducerId);

    public ProducerWindow Window { get; } = new();

    /// <summary>The last entry that named the producer, whatever came of it.</summary>
    public LogIndex LastUsed { get; set; }

    /// <summary>The producer was dropped for newer ones; what was not written of it need not be.</summary>
    public bool Forgotten { get; set; }

    /// <summary>The changes that this producer was noted in.</summary>
    public ChangesId? NotedIn { get; set; }

    /// <summary>Looks up a sequence, and first loads the evicted batches if it may be among them.</summary>
    /// <exception cref="BrokerStoreException">They cannot be read.</exception>
    public SequenceMatch Find(ulong sequence, IBrokerStore store, BatchJournal journal, out ProducedBatch batch)
    {
        if (Window.EvictedCount > 0 && sequence <= Window.EvictedThrough)
        {
            IReadOnlyList<ProducedBatch> stored = _isStored ? store.FindBatches(Key, Window.EvictedThrough) : [];
            IEnumerable<ProducedBatch> unwritten = _writing.Concat(journal.Read(_newestInJournal));
            stored = [.. stored.Union(unwritten.Where(each => each.Sequence <= Window.EvictedThrough)).OrderBy(each => each.Sequence)];
            if (stored.Count < Window.EvictedCount)
            {
                throw new BrokerStoreException($"the state store lacks batches of producer {ProducerId}") { IsCorrupt = true };
            }

            Window.Reload(stored);
        }

        return Window.Find(sequence, out batch);
    }

    /// <summary>Adds a batch whose sequence <see cref="Find"/> has just reported as unseen.</summary>
    public void Add(ProducedBatch batch, BatchJournal journal)
    {
        Window.Add(batch);
        _newestInJournal = journal.Add(batch, _newestInJournal);
        Window.EvictIfSparse();
    }

    /// <summary>Returns the changes since the last checkpoint, and evicts old batches.</summary>
    /// <param name="journal">The caller clears it afterward.</param>
    /// <param name="buffer">The unused space for the batches of the checkpoint.</param>
    public ProducerRow Freeze(BatchJournal journal, ref ArraySegment<ProducedBatch> buffer)
    {
        ulong floor = Window.Floor;
        int first = buffer.Count;
        foreach (ProducedBatch batch in journal.Read(_newestInJournal))
        {
            if (batch.Sequence >= floor)
            {
                buffer[--first] = batch;
            }
        }

        _writing = buffer[first..];
        buffer = buffer[..first];
        _newestInJournal = BatchJournal.None;
        var row = new ProducerRow(Key, LastUsed, floor, _writing, floor == 0 ? Window.DroppedCount : 0);
        Window.DroppedCount = 0;
        Window.Evict();
        return row;
    }

    /// <summary>Records that the store has the row from <see cref="Freeze"/>.</summary>
    public void Written() => (_writing, _isStored) = ([], true);

    public void Restore(ProducerRow row)
    {
        Window.Restore(row);
        _isStored = true;
    }
}

/// <summary>
/// The highest sequences that a producer used in a partition, in order, in a ring that grows up to its capacity. Sequences mostly
/// come in order and then cost the same at any fill; one that comes late is put in its place.
/// A producer that spreads its sequences over many partitions would fill a ring in each, so batches far before the newest one
/// are evicted: they stay in the window, but only the state store or the unwritten changes have them.
/// </summary>
internal sealed class ProducerWindow
{
    private const int FirstCapacity = 4;
    private const int SlackFactor = 8;

    private ProducedBatch[] _ring = new ProducedBatch[FirstCapacity];
    private int _start;
    private int _count;

    public int Count => _count + EvictedCount;

    public int EvictedCount { get; private set; }

    /// <summary>Evicted sequences are at most this one, and those in memory are higher.</summary>
    public ulong EvictedThrough { get; private set; }

    /// <summary>The number of batches that have left the window since the last checkpoint.</summary>
    public int DroppedCount { get; set; }

    private bool IsFull => Count == BrokerLimits.SequencesPerProducer;

    /// <summary>Sequences below this one are not remembered any more. It is 0 while the lowest batch is evicted.</summary>
    public ulong Floor => IsFull && EvictedCount == 0 ? At(0).Sequence : 0;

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
        DroppedCount += IsFull ? 1 : 0;
        EvictedCount -= IsFull && EvictedCount > 0 ? 1 : 0;
        if (IsFull)
        {
            Invariant.Require(position > 0);
            _start = Wrap(_start + 1);
            _count--;
            position--;
        }
        else if (_count == _ring.Length)
        {
            Resize(_count + 1);
        }

        for (int move = _count; move > position; move--)
        {
            At(move) = At(move - 1);
        }

        At(position) = batch;
        _count++;
    }

    /// <summary>Keeps the smallest ring from growing between checkpoints if its sequences are far apart.</summary>
    public void EvictIfSparse()
    {
        if (_count == FirstCapacity && _ring.Length == FirstCapacity)
        {
            Evict();
        }
    }

    /// <summary>Evicts the batches that a client is unlikely to retry.</summary>
    /// <param name="distance">How far a sequence must be before the newest one.</param>
    public void Evict(ulong distance = BrokerLimits.SequencesPerProducer)
    {
        while (_count > 1 && Newest.Sequence - At(0).Sequence >= distance)
        {
            EvictedThrough = At(0).Sequence;
            EvictedCount++;
            _start = Wrap(_start + 1);
            _count--;
        }

        // Frequent shrinking would only create garbage, because the ring refills before the next checkpoint.
        if (_ring.Length > SlackFactor * Math.Max(1, _count))
        {
            Resize(_count);
        }
    }

    /// <summary>Fills an empty window from its stored row.</summary>
    public void Restore(ProducerRow row)
    {
        foreach (ProducedBatch batch in row.Batches.OrderBy(each => each.Sequence))
        {
            Add(batch);
        }

        EvictedCount = Math.Min(row.EvictedCount, BrokerLimits.SequencesPerProducer - _count);
        EvictedThrough = EvictedCount > 0 ? At(0).Sequence - 1 : 0;
        Evict();
    }

    /// <summary>Reverts the eviction. The stored batches may begin with some that have left the window since the last checkpoint.</summary>
    public void Reload(IReadOnlyList<ProducedBatch> stored)
    {
        Resize(Count);
        for (int position = stored.Count - 1; EvictedCount > 0; position--)
        {
            _start = Wrap(_start - 1);
            At(0) = stored[position];
            _count++;
            EvictedCount--;
        }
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

    private void Resize(int count)
    {
        var ring = new ProducedBatch[BitOperations.RoundUpToPowerOf2((uint)Math.Max(count, FirstCapacity))];
        for (int position = 0; position < _count; position++)
        {
            ring[position] = At(position);
        }

        _ring = ring;
        _start = 0;
    }

    private ref ProducedBatch At(int position) => ref _ring[Wrap(_start + position)];

    /// <summary>Ring lengths are powers of two.</summary>
    private int Wrap(int slot) => slot & (_ring.Length - 1);
}

/// <summary>How a sequence stands to the ones that a producer used.</summary>
internal enum SequenceMatch
{
    Unseen,
    Seen,

    /// <summary>Below the window: not known.</summary>
    TooOld,
}
