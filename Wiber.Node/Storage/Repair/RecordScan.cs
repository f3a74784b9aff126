using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Repair;

/// <summary>Finds the records whose headers are intact. Unlike <see cref="SegmentWalk"/>, it continues after corruption.</summary>
internal sealed class RecordScan(FileWindow window, uint group)
{
    private const int RecordAlignment = 8;

    /// <summary>No record starts at or after this byte.</summary>
    public long End { get; init; } = long.MaxValue;

    /// <summary>The last entry to return.</summary>
    public LogIndex Last { get; init; } = LogIndex.MaxValue;

    /// <summary>Scans from the position at which an entry is expected.</summary>
    public IEnumerable<ScannedRecord> From(long position, LogIndex next, LogRecordHeader previous = default)
    {
        long expectedAt = position;
        while (next <= Last && position < End && window.At(position, LogRecordHeader.Bytes) is { IsEmpty: false } bytes)
        {
            if (LogRecordHeader.TryRead(bytes.Span, out LogRecordHeader header) && CanFollow(header, previous, next, position - expectedAt))
            {
                WriteMark? mark = LogRecordHeader.TryReadMark(bytes.Span, out uint value) ? new WriteMark(value) : null;
                var record = new ScannedRecord(window, header, position, mark);
                (previous, next, position, expectedAt) = (header, header.Index.Next, record.End, record.End);
                yield return record;
            }
            else
            {
                int zeros = bytes.Span.IndexOfAnyExcept((byte)0);
                position += Math.Max(RecordAlignment, (zeros < 0 ? bytes.Length : zeros) / RecordAlignment * RecordAlignment);
            }
        }
    }

    /// <summary>After a corrupt header, the scan crosses a payload, which can contain the records of any log.</summary>
    private bool CanFollow(LogRecordHeader header, LogRecordHeader previous, LogIndex next, long skippedBytes) =>
        header.Group == group
        && header.Index >= next
        && header.Index <= Last
        && header.Index - next <= (ulong)skippedBytes / LogRecordHeader.Bytes
        && (header.Index == previous.Index.Next
            ? header.Chain == previous.Checksum
            : header.Term >= previous.Term && (header.HybridTime == 0 || header.HybridTime >= previous.HybridTime));
}

/// <summary>A record with an intact header. Its mark is null if that is corrupt.</summary>
internal sealed record ScannedRecord(FileWindow Window, LogRecordHeader Header, long Position, WriteMark? Mark)
{
    public int Bytes => LogRecordHeader.RecordBytes(Header.BodyBytes);

    public long End => Position + Bytes;

    public LogLink Link => LogLink.To(Header);

    public bool IsIntact => LogEntry.Read(Window.At(Position, Bytes), out _) > 0;

    /// <summary>Returns null if the body is corrupt.</summary>
    public LogEntry? Read()
    {
        Memory<byte> bytes = Window.At(Position, Bytes);
        LogEntry.Read(bytes[..Math.Min(Bytes, bytes.Length)].ToArray(), out LogEntry? entry);
        return entry;
    }
}
