using System.Collections.Immutable;
using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>Finds and reads entries in one segment's part of the log.</summary>
internal static class LogReader
{
    /// <summary>Reads entries of this segment with one positional read. The entries share the buffer.</summary>
    /// <returns>
    /// At least one entry, then as many as are there up to <paramref name="to"/> and fit into <paramref name="bytesMax"/>.
    /// </returns>
    /// <exception cref="StorageException">What is there is damaged.</exception>
    public static List<LogEntry> Read(SegmentSpan span, LogIndex from, LogIndex to, int bytesMax, Func<int, byte[]> allocate)
    {
        span.Segment.Check();
        PositionTable positions = span.Segment.Positions;
        to = LogIndex.Min(to, span.Last);
        long start = positions.AtOrBefore(from);

        // The first entry is whole within its interval, however large it is; the last one's interval is the most that can be
        // needed.
        long firstEnd = Math.Min(positions.After(from) ?? span.End, span.End);
        long lastEnd = Math.Min(positions.After(to) ?? span.End, span.End);
        long latestStart = positions.AtOrBefore(from.Previous) < start ? start : firstEnd;
        long end = Math.Max(firstEnd, Math.Min(lastEnd, positions.WithoutPart(latestStart + bytesMax)));
        int wantedBytes = checked((int)(end - start));
        byte[] buffer = allocate(wantedBytes);
        Memory<byte> rest = buffer.AsMemory(0, span.Segment.File.Read(buffer.AsSpan(0, wantedBytes), start));

        var entries = new List<LogEntry>();
        LogIndex next = from;
        int totalBytes = 0;
        while (next <= to && LogRecordHeader.TryRead(rest.Span, out LogRecordHeader header) && header.Index <= next)
        {
            int recordBytes = LogRecordHeader.RecordBytes(header.BodyBytes);
            if (header.Index == next)
            {
                if (entries.Count > 0 && (totalBytes + recordBytes > bytesMax || recordBytes > rest.Length))
                {
                    return entries;
                }

                if (LogEntry.Read(rest, out LogEntry? entry) == 0)
                {
                    break;
                }

                entries.Add(entry!);
                totalBytes += recordBytes;
                next = next.Next;
            }

            rest = rest[Math.Min(recordBytes, rest.Length)..];
        }

        // Running out of bytes between entries is the limit that was asked for; anything else in front of the wanted entry is
        // damage.
        bool isLimit = entries.Count > 0 && rest.Length < LogRecordHeader.Bytes && end < span.End;
        if (next <= to && !isLimit)
        {
            throw Damage(span, end - rest.Length, $"entry {next} cannot be read");
        }

        return entries;
    }

    /// <summary>Finds where an entry of this segment begins, and its header.</summary>
    /// <exception cref="StorageException">A header on the way is damaged.</exception>
    public static long Locate(SegmentSpan span, LogIndex index, out LogRecordHeader header)
    {
        span.Segment.Check();
        var window = new FileWindow(span.Segment.File);
        long position = span.Segment.Positions.AtOrBefore(index);
        while (position < span.End
            && LogRecordHeader.TryRead(window.At(position, LogRecordHeader.Bytes).Span, out header)
            && header.Index <= index)
        {
            if (header.Index == index)
            {
                return position;
            }

            position += LogRecordHeader.RecordBytes(header.BodyBytes);
        }

        throw Damage(span, position, $"entry {index} cannot be found");
    }

    private static StorageException Damage(SegmentSpan span, long position, string what) =>
        new($"{span.Segment.FullName}: corrupt at byte {position}: {what}");
}

/// <summary>
/// The durable log at one moment, immutable: a reader takes the newest view and needs no lock. Only the active segment is written
/// to.
/// </summary>
internal sealed record LogView(ImmutableArray<SegmentSpan> Sealed, SegmentSpan Active)
{
    public SegmentSpan Oldest => Sealed.IsEmpty ? Active : Sealed[0];

    /// <summary>The entry before the first one that is there.</summary>
    public LogIndex PreviousIndex => Previous.Index;

    public LogLink Previous => Oldest.Segment.Header.Previous;

    public LogIndex LastIndex => Active.Last;

    public IEnumerable<SegmentSpan> Spans => Sealed.Append(Active);

    public IEnumerable<Segment> Segments => Spans.Select(span => span.Segment);

    /// <summary>The segment with this entry, or the one it would follow.</summary>
    public SegmentSpan Find(LogIndex index)
    {
        if (index >= Active.First)
        {
            return Active;
        }

        int low = 0;
        int high = Sealed.Length - 1;
        while (low < high)
        {
            int middle = low + ((high - low + 1) / 2);
            if (Sealed[middle].First <= index)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        return Sealed[low];
    }
}

/// <summary>
/// Where some of a segment's entries lie, one about every so many bytes: a sparse index from log index to byte position. The
/// writer adds, any thread looks up.
/// </summary>
internal sealed class PositionTable(int intervalBytes)
{
    private readonly Lock _lock = new();
    private readonly List<(LogIndex Index, long Position)> _entries = [];

    /// <summary>Notes an entry if the last one noted is far enough away. Entries come in order.</summary>
    public void Add(LogIndex index, long position)
    {
        lock (_lock)
        {
            if (_entries.Count == 0 || position - _entries[^1].Position >= intervalBytes)
            {
                _entries.Add((index, position));
            }
        }
    }

    /// <summary>Forgets entries from here on.</summary>
    public void TruncateFrom(LogIndex first)
    {
        lock (_lock)
        {
            int count = FindFirst(entry => entry.Index >= first);
            _entries.RemoveRange(count, _entries.Count - count);
        }
    }

    /// <summary>The position of the last noted entry that is not after the given one.</summary>
    public long AtOrBefore(LogIndex index)
    {
        lock (_lock)
        {
            int after = FindFirst(entry => entry.Index > index);
            return after == 0 ? SegmentHeader.Bytes : _entries[after - 1].Position;
        }
    }

    /// <summary>
    /// Where to end a read that may go up to a position: there, or in front of the entry that is known to reach over it. A part of a
    /// large one would be read for nothing.
    /// </summary>
    public long WithoutPart(long end)
    {
        lock (_lock)
        {
            int after = FindFirst(entry => entry.Position > end);
            return after > 0 && after < _entries.Count && _entries[after].Index == _entries[after - 1].Index.Next
                ? _entries[after - 1].Position
                : end;
        }
    }

    /// <summary>The position of the first noted entry after the given one, if there is one.</summary>
    public long? After(LogIndex index)
    {
        lock (_lock)
        {
            int after = FindFirst(entry => entry.Index > index);
            return after == _entries.Count ? null : _entries[after].Position;
        }
    }

    private int FindFirst(Func<(LogIndex Index, long Position), bool> isBehind)
    {
        int low = 0;
        int high = _entries.Count;
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            if (isBehind(_entries[middle]))
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low;
    }
}
