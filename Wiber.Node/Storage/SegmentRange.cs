using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>Consecutive entries of a segment, which are verified with one read.</summary>
internal readonly record struct SegmentRange(SegmentSpan Span, LogIndex Previous, LogIndex Last)
{
    private const int StepBytes = 1024 * 1024;

    public int Bytes => (int)(Span.BytesAfter(Previous) - Span.BytesAfter(Last));

    /// <summary>The shortest range after an entry that has this many bytes, or else the rest of the segment.</summary>
    public static SegmentRange After(SegmentSpan span, LogIndex previous, int bytes)
    {
        previous = LogIndex.Max(previous, span.First.Previous);
        var range = new SegmentRange(span, previous, previous);
        while (range.Last < span.Last && range.Bytes < bytes)
        {
            range = range with { Last = range.Last.Next };
        }

        return range;
    }

    public static IEnumerable<SegmentRange> All(SegmentSpan span)
    {
        SegmentRange range = default;
        do
        {
            yield return range = After(span, range.Last, StepBytes);
        }
        while (range.Last < span.Last);
    }

    /// <summary>The position of the first corrupt record in a file, 0 for a corrupt segment header, or null.</summary>
    public long? FindCorruption(IDiskFile file)
    {
        using BufferPool.Lease rented = BufferPool.Shared.Borrow(Math.Max(Bytes, SegmentHeader.Bytes));
        Span<byte> rest = rented.Span;
        if (!rest[..file.Read(rest[..SegmentHeader.Bytes], 0)].SequenceEqual(Span.Segment.Header.ToBytes()))
        {
            return 0;
        }

        rest = rest[..file.Read(rest[..Bytes], Span.End - Span.BytesAfter(Previous))];
        for (LogIndex index = Previous.Next; index <= Last; index = index.Next)
        {
            int bytes = new SegmentRange(Span, index.Previous, index).Bytes;
            if (rest.Length < bytes || !IsIntact(rest[..bytes], index))
            {
                return Span.Segment.Positions.PositionOf(index);
            }

            rest = rest[bytes..];
        }

        return null;
    }

    private static bool IsIntact(ReadOnlySpan<byte> record, LogIndex index) =>
        LogRecordHeader.TryRead(record, out LogRecordHeader header)
        && LogRecordHeader.TryReadMark(record, out _)
        && header.Index == index
        && LogRecordHeader.RecordBytes(header.BodyBytes) == record.Length
        && Crc32C.Compute(record.Slice(LogRecordHeader.Bytes, header.BodyBytes)) == header.BodyChecksum
        && !record[(LogRecordHeader.Bytes + header.BodyBytes)..].ContainsAnyExcept((byte)0);
}
