using System.Buffers.Binary;
using System.Numerics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Indexes;

/// <summary>
/// Which messages of a log entry were not stored, because they were there already or the whole entry was refused.
/// </summary>
internal sealed class SkippedPositions
{
    /// <summary>No message of the entry was stored.</summary>
    public static readonly SkippedPositions All = new([]);

    private const int BitsPerWord = 64;

    private readonly ulong[] _words;

    private SkippedPositions(ulong[] words) => _words = words;

    private bool IsAll => _words.Length == 0;

    /// <summary>Takes the outcome of a batch of which something was skipped.</summary>
    public static SkippedPositions Of(ReadOnlySpan<MessageOutcome> messages)
    {
        var words = new ulong[(messages.Length + BitsPerWord - 1) / BitsPerWord];
        int skipped = 0;
        for (int position = 0; position < messages.Length; position++)
        {
            if (messages[position].Duplicate)
            {
                words[position / BitsPerWord] |= 1UL << (position % BitsPerWord);
                skipped++;
            }
        }

        return skipped == messages.Length ? All : new SkippedPositions(words);
    }

    /// <summary>The inverse of <see cref="ToBytes"/>.</summary>
    public static SkippedPositions FromBytes(ReadOnlySpan<byte> bytes)
    {
        Invariant.Require(bytes.Length % sizeof(ulong) == 0);
        if (bytes.IsEmpty)
        {
            return All;
        }

        var words = new ulong[bytes.Length / sizeof(ulong)];
        for (int word = 0; word < words.Length; word++)
        {
            words[word] = BinaryPrimitives.ReadUInt64LittleEndian(bytes[(word * sizeof(ulong))..]);
        }

        return new SkippedPositions(words);
    }

    /// <summary>A bit per position, or nothing when all were skipped.</summary>
    public byte[] ToBytes()
    {
        var bytes = new byte[_words.Length * sizeof(ulong)];
        for (int word = 0; word < _words.Length; word++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(word * sizeof(ulong)), _words[word]);
        }

        return bytes;
    }

    public bool Contains(int position) => IsAll || (_words[position / BitsPerWord] & (1UL << (position % BitsPerWord))) != 0;

    /// <summary>How many of an entry's messages were stored.</summary>
    public int StoredCount(int count)
    {
        if (IsAll)
        {
            return 0;
        }

        foreach (ulong word in _words)
        {
            count -= BitOperations.PopCount(word);
        }

        return count;
    }
}

/// <summary>The entries of a partition of which messages were skipped, in the order of the log. Not thread-safe.</summary>
internal sealed class SkippedTable
{
    private readonly List<LogIndex> _entries = [];
    private readonly List<SkippedPositions> _positions = [];

    public int Count => _entries.Count;

    public (LogIndex Entry, SkippedPositions Positions) this[int position] => (_entries[position], _positions[position]);

    public void Add(LogIndex entry, SkippedPositions positions)
    {
        Invariant.Require(_entries.Count == 0 || _entries[^1] < entry);
        _entries.Add(entry);
        _positions.Add(positions);
    }

    public SkippedPositions? Find(LogIndex entry)
    {
        int position = _entries.BinarySearch(entry);
        return position < 0 ? null : _positions[position];
    }

    /// <summary>
    /// Removes the entries in ascending spans, which exclude their end; returns the starts of those that had any.
    /// </summary>
    public HashSet<LogIndex> RemoveSpans(IEnumerable<(LogIndex First, LogIndex End)> spans)
    {
        HashSet<LogIndex> affected = [];
        (int kept, int next) = (0, 0);
        foreach ((LogIndex first, LogIndex end) in spans)
        {
            for (; next < _entries.Count && _entries[next] < end; next++)
            {
                if (_entries[next] >= first)
                {
                    affected.Add(first);
                    continue;
                }

                (_entries[kept], _positions[kept]) = (_entries[next], _positions[next]);
                kept++;
            }
        }

        _entries.RemoveRange(kept, next - kept);
        _positions.RemoveRange(kept, next - kept);
        return affected;
    }

    /// <summary>Removes the entries up to this one. False if there are none.</summary>
    public bool RemoveThrough(LogIndex last)
    {
        int position = _entries.BinarySearch(last);
        int count = position < 0 ? ~position : position + 1;
        _entries.RemoveRange(0, count);
        _positions.RemoveRange(0, count);
        return count > 0;
    }
}

/// <summary>
/// The offsets of a partition whose messages were deleted, in order. One is added per log entry, which moves those behind it:
/// at most 8 MiB. Not thread-safe.
/// </summary>
internal sealed class HoleSet
{
    private readonly List<long> _offsets = [];

    public int Count => _offsets.Count;

    public long this[int position] => _offsets[position];

    public bool Contains(long offset) => _offsets.BinarySearch(offset) >= 0;

    /// <summary>Adds an offset that is not there yet.</summary>
    public void Add(long offset)
    {
        int position = _offsets.BinarySearch(offset);
        Invariant.Require(position < 0);
        _offsets.Insert(~position, offset);
    }

    /// <summary>Removes the holes before an offset; gives how many there were.</summary>
    public int RemoveBefore(long offset)
    {
        int count = CountBefore(offset);
        _offsets.RemoveRange(0, count);
        return count;
    }

    /// <summary>The number of holes from an offset up to, but not including, another.</summary>
    public int CountBetween(long from, long to) => CountBefore(to) - CountBefore(from);

    /// <summary>The holes from an offset up to, but without, another; empty if there are none.</summary>
    public long[] Between(long from, long to)
    {
        int first = CountBefore(from);
        int count = CountBefore(to) - first;
        return count == 0 ? [] : [.. _offsets.GetRange(first, count)];
    }

    /// <summary>The first offset at or behind this one that is no hole.</summary>
    public long SkipFrom(long offset)
    {
        int position = CountBefore(offset);

        // As long as the holes follow each other from the offset on, they are as far from it as from its position.
        return offset + (CountHolesAmong(offset - position, position) - position);
    }

    /// <summary>Where to begin so that so many messages that are no holes lie before the end.</summary>
    public long CountBack(long end, long count)
    {
        // The further back a hole lies, the more messages there are behind it.
        long skippedMessages = end - _offsets.Count - count;
        return skippedMessages + CountHolesAmong(skippedMessages, low: 0);
    }

    private int CountBefore(long offset)
    {
        int position = _offsets.BinarySearch(offset);
        return position < 0 ? ~position : position;
    }

    /// <summary>The number of holes that at most this many messages precede. It is known to be at least <paramref name="low"/>.</summary>
    private int CountHolesAmong(long messages, int low)
    {
        int high = _offsets.Count;
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            (low, high) = _offsets[middle] - middle <= messages ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
