using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Indexes;

/// <summary>
/// Caches which log entry holds a range of a partition's committed offsets, so that the keys of one batch need one read of the log instead
/// of one each. It is local to a node, and changes no result. Thread-safe.
/// </summary>
internal sealed class EntryRanges
{
    private const int Capacity = 4_096;

    /// <summary>A smaller entry is read quickly, and would evict larger ones.</summary>
    private const int MessagesMin = 16;

    private static readonly Comparer<Range> ByOffset = Comparer<Range>.Create(static (left, right) => left.First.CompareTo(right.First));

    private readonly List<Range> _ranges = [];

    public LogIndex? Find(long offset)
    {
        lock (_ranges)
        {
            int found = _ranges.BinarySearch(new Range(offset, 0, default), ByOffset);
            int position = found >= 0 ? found : ~found - 1;
            return position >= 0 && offset < _ranges[position].First + _ranges[position].Count ? _ranges[position].Entry : null;
        }
    }

    public void Add(long firstOffset, int count, LogIndex entry)
    {
        var range = new Range(firstOffset, count, entry);
        lock (_ranges)
        {
            if (_ranges.Count == Capacity)
            {
                _ranges.Clear();
            }

            if (count >= MessagesMin && _ranges.BinarySearch(range, ByOffset) is < 0 and var missing)
            {
                _ranges.Insert(~missing, range);
            }
        }
    }

    private readonly record struct Range(long First, int Count, LogIndex Entry);
}
