using System.Buffers;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateStore;

/// <summary>
/// The rows of compacted partitions that changed since the last checkpoint. It is a part of <see cref="BrokerDelta"/>.
/// </summary>
internal sealed class CompactionChanges
{
    /// <summary>Keys count double, which halves the largest transaction, and with it the write-ahead log.</summary>
    private const int RowsPerKey = 2;

    private readonly Dictionary<(int Topic, int Partition, long Number), LiveBlock> _blocks = [];
    private readonly List<(int Topic, int Partition, LiveBlockList Blocks)> _removals = [];
    private readonly List<EmptySpanRow> _emptySpans = [];
    private int _removalBlocks;

    /// <summary>The latest message of each key that was written.</summary>
    public Dictionary<KeyHash, KeyPlace> Keys { get; } = [];

    /// <summary>
    /// The changed blocks, in the order in which to write them: a block can occur more than once. One without a visible message
    /// is to be deleted.
    /// </summary>
    public IEnumerable<LiveBlockRow> Blocks => _removals
        .SelectMany(removal => Enumerable.Range(0, removal.Blocks.Count)
            .Select(position => new LiveBlockRow(removal.Topic, removal.Partition, removal.Blocks[position])))
        .Concat(SortBlocks());

    public IReadOnlyList<EmptySpanRow> EmptySpans => _emptySpans;

    public int Count => (RowsPerKey * Keys.Count) + _blocks.Count + _removalBlocks + _emptySpans.Count;

    public void Note(int topic, int partition, LiveBlock block) => _blocks[(topic, partition, block.Number)] = block;

    /// <summary>
    /// Returns the receiver of the blocks that one removal changes. These can be all blocks of a partition, so they are kept in
    /// a list, which needs a fraction of the dictionary's memory.
    /// </summary>
    public Action<LiveBlock> BeginRemoval(int topic, int partition)
    {
        var changed = new LiveBlockList();
        return block =>
        {
            if (_blocks.ContainsKey((topic, partition, block.Number)))
            {
                Note(topic, partition, block);
                return;
            }

            if (changed.Count == 0)
            {
                _removals.Add((topic, partition, changed));
            }

            changed.Add(block);
            _removalBlocks++;
        };
    }

    public void Add(EmptySpanRow span) => _emptySpans.Add(span);

    /// <summary>Drops the rows of deleted topics.</summary>
    public void Forget(HashSet<int> topics)
    {
        _removals.RemoveAll(removal => topics.Contains(removal.Topic));
        _emptySpans.RemoveAll(span => topics.Contains(span.Topic));
        Keys.Keys.Where(key => topics.Contains(key.Topic)).ToList().ForEach(key => Keys.Remove(key));
        _blocks.Keys.Where(key => topics.Contains(key.Topic)).ToList().ForEach(key => _blocks.Remove(key));
    }

    /// <summary>
    /// Only the locality of the writes depends on this order, so it compares the low bits of the key as one number, which is much
    /// faster than comparing tuples.
    /// </summary>
    private IEnumerable<LiveBlockRow> SortBlocks()
    {
        ulong[] order = ArrayPool<ulong>.Shared.Rent(_blocks.Count);
        LiveBlockRow[] rows = ArrayPool<LiveBlockRow>.Shared.Rent(_blocks.Count);
        int count = 0;
        foreach (((int topic, int partition, long number), LiveBlock block) in _blocks)
        {
            order[count] = ((ulong)topic << 48) | ((ulong)(ushort)partition << 32) | (uint)number;
            rows[count++] = new LiveBlockRow(topic, partition, block);
        }

        Array.Sort(order, rows, 0, count);
        ArrayPool<ulong>.Shared.Return(order);
        for (int i = 0; i < count; i++)
        {
            yield return rows[i];
        }

        ArrayPool<LiveBlockRow>.Shared.Return(rows);
    }
}

/// <summary>A <see cref="LiveBlock"/>, as stored.</summary>
internal readonly record struct LiveBlockRow(int Topic, int Partition, LiveBlock Block);

/// <summary>
/// Entries without a visible message, from one item of the offset index up to, but not including, another. Their skipped rows and
/// the items between the two are deleted.
/// </summary>
internal readonly record struct EmptySpanRow(int Topic, int Partition, LogIndex First, LogIndex End);
