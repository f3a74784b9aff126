using System.Collections.Immutable;
using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>Reads entries from one segment.</summary>
internal static class LogReader
{
    /// <summary>Reads the selected entries into one buffer, with one positional read for each run of them.</summary>
    /// <returns>The first selected entry up to <paramref name="to"/>, and then as many as fit into <paramref name="bytesMax"/>.</returns>
    /// <exception cref="StorageException">An entry is corrupt.</exception>
    public static SelectedEntries Read(
        SegmentSpan span, LogIndex from, LogIndex to, TagRange tags, int bytesMax, Func<int, byte[]> allocate)
    {
        span.Segment.Check();
        List<Extent> extents = Select(span, from, LogIndex.Min(to, span.Last), tags, bytesMax, out LogIndex through);
        if (extents.Count == 0)
        {
            return new SelectedEntries([], through);
        }

        byte[] buffer = allocate(extents[^1].BufferEnd);
        var entries = new LogEntry[extents.Count];
        for (int i = 0, filled = 0; i < extents.Count; i++)
        {
            Extent extent = extents[i];
            if (filled <= extent.BufferStart)
            {
                filled = extent.BufferStart
                    + span.Segment.File.Read(buffer.AsSpan(extent.BufferStart..FindRunEnd(extents, i)), extent.Position);
            }

            Memory<byte> record = buffer.AsMemory(extent.BufferStart..Math.Clamp(filled, extent.BufferStart, extent.BufferEnd));
            entries[i] = LogEntry.Read(record, out LogEntry? entry) > 0 && entry!.Index == extent.Index
                ? entry
                : throw Damage(span, extent.Position, $"entry {extent.Index} cannot be read");
        }

        return new SelectedEntries(entries, through);
    }

    /// <summary>Returns the position of an entry of this segment, and its header.</summary>
    /// <exception cref="StorageException">The header is corrupt.</exception>
    public static long Locate(SegmentSpan span, LogIndex index, out LogRecordHeader header)
    {
        span.Segment.Check();
        long position = span.Segment.Positions.PositionOf(index);
        Span<byte> bytes = stackalloc byte[LogRecordHeader.Bytes];
        return LogRecordHeader.TryRead(bytes[..span.Segment.File.Read(bytes, position)], out header) && header.Index == index
            ? position
            : throw Damage(span, position, $"entry {index} cannot be found");
    }

    private static List<Extent> Select(SegmentSpan span, LogIndex from, LogIndex to, TagRange tags, int bytesMax, out LogIndex through)
    {
        PositionTable positions = span.Segment.Positions;
        var extents = new List<Extent>();
        through = to;
        for (LogIndex next = from; next <= to && positions.Find(next, to, tags) is { } index; next = index.Next)
        {
            long position = positions.PositionOf(index);
            int bytes = (int)((index == span.Last ? span.End : positions.PositionOf(index.Next)) - position);
            int start = 0;
            if (extents is [.., var previous])
            {
                // Reading across a gap that is no larger than the entry saves a system call, and at most doubles the bytes.
                long gap = position - previous.Position - previous.Bytes;
                start = previous.BufferEnd + (gap <= bytes ? (int)gap : 0);
                if ((long)start + bytes > bytesMax)
                {
                    through = index.Previous;
                    break;
                }
            }

            extents.Add(new Extent(index, position, start, bytes));
        }

        return extents;
    }

    /// <summary>The end in the buffer of the extents that one read covers, starting with the given one.</summary>
    private static int FindRunEnd(List<Extent> extents, int first)
    {
        int last = first;
        while (last + 1 < extents.Count && extents[last + 1].Shift == extents[first].Shift)
        {
            last++;
        }

        return extents[last].BufferEnd;
    }

    private static StorageException Damage(SegmentSpan span, long position, string what) =>
        StorageException.Corrupt($"{span.Segment.FullName}: corrupt at byte {position}: {what}");

    /// <summary>Where an entry is in the file and in the buffer.</summary>
    private readonly record struct Extent(LogIndex Index, long Position, int BufferStart, int Bytes)
    {
        public int BufferEnd => BufferStart + Bytes;

        /// <summary>Equal for all extents of one read.</summary>
        public long Shift => Position - BufferStart;
    }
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
