using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// Goes through a segment's records in order and checks everything that can be checked about each, until one is not good.
/// </summary>
internal sealed class SegmentWalk(SegmentHeader segment, FileWindow window, PositionTable? positions = null)
{
    private bool _insideWrite;

    /// <summary>The last good record.</summary>
    public LogLink Last { get; private set; } = segment.Previous;

    /// <summary>The latest hybrid time of the good records; a no-op has none.</summary>
    public ulong LatestHybridTime { get; private set; }

    /// <summary>The membership that the last good record holds, if it is one.</summary>
    public PlacedMembership? Membership { get; private set; }

    /// <summary>Where the next record begins.</summary>
    public long Position { get; private set; } = SegmentHeader.Bytes;

    /// <summary>The number of the write that the next record belongs to.</summary>
    public ulong Write { get; private set; } = segment.FirstWrite;

    /// <summary>Where the write of the last good record begins.</summary>
    public long LastWritePosition { get; private set; } = SegmentHeader.Bytes;

    /// <summary>The last good record says that its write goes on.</summary>
    public bool EndsInsideWrite => _insideWrite;

    /// <summary>Why the record at <see cref="Position"/> is not good.</summary>
    public string Fault { get; private set; } = "";

    /// <summary>The bad record is whole in itself but is not the next one: no torn write leaves that behind.</summary>
    public bool IsForeign { get; private set; }

    /// <summary>Checks the next record and steps over it.</summary>
    public bool Next()
    {
        Memory<byte> bytes = window.At(Position, LogRecordHeader.Bytes);
        if (bytes.Length < LogRecordHeader.Bytes)
        {
            return Fail("the file ends");
        }

        if (!LogRecordHeader.TryRead(bytes.Span, out LogRecordHeader header))
        {
            bool isBlank = !bytes.Span[..LogRecordHeader.Bytes].ContainsAnyExcept((byte)0);
            return Fail(isBlank ? "the record header contains only zeros" : "the record header is corrupt");
        }

        if (!LogRecordHeader.TryReadMark(bytes.Span, out uint markValue))
        {
            return Fail("the record's write mark is corrupt");
        }

        int recordBytes = LogRecordHeader.RecordBytes(header.BodyBytes);
        ReadOnlySpan<byte> record = window.At(Position, recordBytes).Span;
        if (record.Length < recordBytes)
        {
            return Fail("the file ends inside the record");
        }

        if (Crc32C.Compute(record.Slice(LogRecordHeader.Bytes, header.BodyBytes)) != header.BodyChecksum)
        {
            return Fail("the record's body is corrupt");
        }

        if (record[(LogRecordHeader.Bytes + header.BodyBytes)..recordBytes].ContainsAnyExcept((byte)0))
        {
            return Fail("the record's padding is corrupt");
        }

        var mark = new WriteMark(markValue);
        string? mismatch = Mismatch(header, mark);
        if (mismatch is not null)
        {
            IsForeign = true;
            return Fail(mismatch);
        }

        if (!TryReadMembership(header, record))
        {
            IsForeign = true;
            return Fail("the cluster membership in the record cannot be decoded");
        }

        if (!_insideWrite)
        {
            LastWritePosition = Position;
        }

        positions?.Add(header.Index, Position, EntryTag.Of(header.Kind, record.Slice(LogRecordHeader.Bytes, header.BodyBytes)));
        Last = LogLink.To(header);
        LatestHybridTime = Math.Max(LatestHybridTime, header.HybridTime);
        Position += recordBytes;
        _insideWrite = !mark.IsLastOfWrite;
        if (mark.IsLastOfWrite)
        {
            Write++;
        }

        return true;
    }

    private bool TryReadMembership(LogRecordHeader header, ReadOnlySpan<byte> record)
    {
        Membership = null;
        if (header.Kind != EntryKind.Membership)
        {
            return true;
        }

        bool isRead = Node.Raft.Membership.TryDecode(
            record.Slice(LogRecordHeader.Bytes, header.BodyBytes), out Membership? membership);
        Membership = isRead ? new PlacedMembership(header.Index, membership!) : null;
        return isRead;
    }

    private string? Mismatch(LogRecordHeader header, WriteMark mark)
    {
        if (header.Group != segment.Group)
        {
            return $"the record belongs to group {header.Group}, not to group {segment.Group}";
        }

        if (header.Index != Last.Index.Next)
        {
            return $"the record contains entry {header.Index}";
        }

        if (header.Chain != Last.Checksum)
        {
            return "the record's chain checksum does not match the previous record";
        }

        if (header.Term < Last.Term)
        {
            return $"its term {header.Term} is lower than term {Last.Term} of the previous entry";
        }

        return mark.IsOf(Write) ? null : $"the record does not belong to the next write, number {Write}";
    }

    private bool Fail(string fault)
    {
        Fault = fault;
        return false;
    }
}

/// <summary>What reading a segment brought to light.</summary>
internal sealed class SegmentFindings
{
    private readonly List<TermStart> _terms = [];
    private readonly List<PlacedMembership> _memberships = [];

    /// <summary>The part of the segment that belongs to the log.</summary>
    public SegmentSpan Span { get; set; }

    /// <summary>Where in it another term begins than that of the entry before.</summary>
    public IReadOnlyList<TermStart> Terms => _terms;

    public IReadOnlyList<PlacedMembership> Memberships => _memberships;

    /// <summary>The latest hybrid time of its entries; 0 if none has one.</summary>
    public ulong LatestHybridTime { get; private set; }

    /// <summary>Steps over the next record and notes what is in it; false if it is not good.</summary>
    public bool Step(SegmentWalk walk)
    {
        Term before = walk.Last.Term;
        if (!walk.Next())
        {
            return false;
        }

        LatestHybridTime = walk.LatestHybridTime;
        if (walk.Last.Term != before)
        {
            _terms.Add(new TermStart(walk.Last.Term, walk.Last.Index));
        }

        if (walk.Membership is { } membership)
        {
            _memberships.Add(membership);
        }

        return true;
    }
}

/// <summary>
/// What lies behind the last good record of the last segment. Only the very last write can be unfinished, because each write
/// starts after the one before was synced. So a record of a later write proves that what is bad was once good.
/// </summary>
/// <param name="LaterRecordPosition">Where a record of a later write begins, if there is one.</param>
/// <param name="UsedBytes">The bytes up to the last one that is not zero.</param>
internal readonly record struct TailScan(long? LaterRecordPosition, long UsedBytes)
{
    private const int BlockBytes = 64 * 1024;
    private const int RecordAlignment = 8;
    private const int VersionOffset = 4;

    /// <summary>
    /// Looks at everything from <paramref name="start"/> on, where the entry <paramref name="next"/> of this write was expected,
    /// up to <paramref name="usedEnd"/>, behind which there are only zeros: most of a new segment was never written.
    /// </summary>
    public static TailScan Run(FileWindow window, long start, long usedEnd, uint group, LogIndex next, ulong write)
    {
        long usedBytes = 0;
        long position = start;
        while (position < usedEnd)
        {
            ReadOnlySpan<byte> bytes = window.At(position, BlockBytes + LogRecordHeader.Bytes).Span;
            ReadOnlySpan<byte> block = bytes[..Math.Min(BlockBytes, bytes.Length)];
            if (block.IsEmpty)
            {
                break;
            }

            int lastUsed = block.LastIndexOfAnyExcept((byte)0);
            if (lastUsed >= 0)
            {
                usedBytes = position + lastUsed + 1 - start;
            }

            for (int offset = 0; offset <= lastUsed; offset += RecordAlignment)
            {
                // At most this many records fit in between; a body that holds old records of some log does not match it.
                ulong recordsMax = (ulong)(position + offset - start) / LogRecordHeader.Bytes;
                if (IsLater(bytes[offset..], group, next, write, recordsMax))
                {
                    return new TailScan(position + offset, usedBytes);
                }
            }

            position += block.Length;
        }

        return new TailScan(null, usedBytes);
    }

    private static bool IsLater(ReadOnlySpan<byte> bytes, uint group, LogIndex next, ulong write, ulong recordsMax) =>
        bytes.Length >= LogRecordHeader.Bytes
        && bytes[VersionOffset] == LogRecordHeader.LayoutVersion
        && LogRecordHeader.TryRead(bytes, out LogRecordHeader header)
        && LogRecordHeader.TryReadMark(bytes, out uint mark)
        && header.Group == group
        && header.Index > next
        && header.Index - next <= recordsMax
        && new WriteMark(mark).WritesAfter(write) is var distance
        && distance > 0
        && distance <= recordsMax;
}

/// <summary>Reads a file from front to back in large pieces, for code that looks at a few bytes at a time.</summary>
internal sealed class FileWindow(IDiskFile file)
{
    private const int PieceBytes = 1024 * 1024;

    private byte[] _buffer = [];
    private long _start;
    private int _count;

    /// <summary>The bytes from here on, at least as many as asked for unless the file ends. Valid until the next call.</summary>
    public Memory<byte> At(long position, int bytes)
    {
        if (position < _start || position + bytes > _start + _count)
        {
            int wanted = (int)Math.Min(Math.Max(bytes, PieceBytes), Math.Max(file.Length - position, 0));
            if (_buffer.Length < wanted)
            {
                _buffer = GC.AllocateUninitializedArray<byte>(wanted);
            }

            _start = position;
            _count = file.Read(_buffer.AsSpan(0, wanted), position);
        }

        return _buffer.AsMemory((int)(position - _start), (int)(_start + _count - position));
    }

    public bool HasOnlyZerosFrom(long position)
    {
        for (; At(position, 1) is { IsEmpty: false } bytes; position += bytes.Length)
        {
            if (bytes.Span.ContainsAnyExcept((byte)0))
            {
                return false;
            }
        }

        return true;
    }
}
