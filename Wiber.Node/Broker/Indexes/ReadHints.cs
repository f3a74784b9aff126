using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Indexes;

/// <summary>
/// Remembers where recent reads of a partition ended, so that a consumer continues there and not at the previous item of the
/// offset index. The hints are local to a node, and change no result. Not thread-safe.
/// </summary>
internal sealed class ReadHints
{
    private const int Capacity = 4;

    private readonly (LogIndex Index, long BaseOffset)[] _hints = new (LogIndex, long)[Capacity];
    private int _next;

    /// <summary>Records that the first message stored at or after an entry has an offset.</summary>
    public void Add(LogIndex index, long baseOffset)
    {
        if (!_hints.Contains((index, baseOffset)))
        {
            _hints[_next] = (index, baseOffset);
            _next = (_next + 1) % Capacity;
        }
    }

    /// <summary>Moves a starting point forward to the last hint that is not past an offset.</summary>
    public OffsetIndexItem Improve(OffsetIndexItem start, long offset)
    {
        foreach ((LogIndex index, long baseOffset) in _hints)
        {
            if (index > start.Index && baseOffset <= offset)
            {
                start = start with { Index = index, BaseOffset = baseOffset };
            }
        }

        return start;
    }
}
