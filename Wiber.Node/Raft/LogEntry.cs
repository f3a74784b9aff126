using System.Buffers.Binary;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Raft;

/// <summary>
/// An entry of the replicated log. It is its bytes: <see cref="Record"/> is what is sent to peers, written to the log file and
/// read back,
/// never encoded again.
/// </summary>
public sealed class LogEntry
{
    private LogEntry(LogRecordHeader header, Memory<byte> record)
    {
        Header = header;
        Record = record;
    }

    public LogRecordHeader Header { get; }

    public LogIndex Index => Header.Index;

    public Term Term => Header.Term;

    public EntryKind Kind => Header.Kind;

    /// <summary>Header, body and padding.</summary>
    public Memory<byte> Record { get; }

    /// <summary>The body without header and padding.</summary>
    public ReadOnlyMemory<byte> Body => Record.Slice(LogRecordHeader.Bytes, Header.BodyBytes);

    /// <summary>
    /// A buffer for a record with room in front for its header: put the body at <see cref="LogRecordHeader.Bytes"/>.
    /// </summary>
    public static byte[] AllocateRecord(int bodyBytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bodyBytes, LogRecordHeader.BodyBytesMax);
        return new byte[LogRecordHeader.RecordBytes(bodyBytes)];
    }

    /// <summary>
    /// Gives a proposal its place in the log: writes the header in front of the body that is already in the record.
    /// </summary>
    public static LogEntry Seal(Proposal proposal, LogIndex index, Term term, uint group, uint chain)
    {
        var header = new LogRecordHeader(
            proposal.BodyBytes,
            proposal.Kind,
            index,
            term,
            proposal.Time,
            group,
            chain,
            proposal.BodyChecksum,
            0);
        uint checksum = header.Write(proposal.Record.Span);
        return new LogEntry(header with { Checksum = checksum }, proposal.Record);
    }

    /// <summary>
    /// Reads the record at the start of <paramref name="source"/> and checks header and body checksum, and that the padding,
    /// which no
    /// checksum covers, is zero. The entry keeps the memory it was given.
    /// </summary>
    /// <returns>The bytes that the record takes, or 0 if there is no whole and undamaged record.</returns>
    public static int Read(Memory<byte> source, out LogEntry? entry)
    {
        entry = null;
        if (!LogRecordHeader.TryRead(source.Span, out LogRecordHeader header))
        {
            return 0;
        }

        int recordBytes = LogRecordHeader.RecordBytes(header.BodyBytes);
        int bodyEnd = LogRecordHeader.Bytes + header.BodyBytes;
        if (source.Length < recordBytes
            || Crc32C.Compute(source.Span[LogRecordHeader.Bytes..bodyEnd]) != header.BodyChecksum
            || source.Span[bodyEnd..recordBytes].ContainsAnyExcept((byte)0))
        {
            return 0;
        }

        entry = new LogEntry(header, source[..recordBytes]);
        return recordBytes;
    }

    /// <summary>
    /// An entry of the same place and times with another body, for who holds only a part of this one. It cannot be checked or
    /// stored.
    /// </summary>
    /// <param name="record">A record with the body in place.</param>
    /// <param name="bodyBytes">Bytes of that.</param>
    public LogEntry Excerpt(Memory<byte> record, int bodyBytes) => new(Header with { BodyBytes = bodyBytes }, record);

    public override string ToString() => $"{Kind} index={Index} term={Term} bytes={Header.BodyBytes}";

    /// <summary>Bytes of the records of entries.</summary>
    public static long MeasureBytes(IReadOnlyList<LogEntry> entries)
    {
        long bytes = 0;
        for (int i = 0; i < entries.Count; i++)
        {
            bytes += entries[i].Record.Length;
        }

        return bytes;
    }
}

/// <summary>What a log entry's body holds. Zero is not a kind, so that blank disk space is never an entry.</summary>
public enum EntryKind : byte
{
    /// <summary>The empty entry that a new leader appends to commit what earlier terms left (Raft §8).</summary>
    NoOp = 1,

    /// <summary>A batch of messages for one topic partition.</summary>
    Messages = 2,

    /// <summary>A command to the broker: topics, groups and the like.</summary>
    Command = 3,

    /// <summary>A change of the cluster's members (Raft §4 of the thesis).</summary>
    Membership = 4,
}

/// <summary>When a leader appended an entry.</summary>
/// <param name="TimestampUs">Its synchronized time, microseconds since 1970.</param>
/// <param name="HybridTime">Its hybrid logical clock, later than that of every entry before.</param>
/// <param name="ClockBound">
/// How far its clock may have been off, as <see cref="Wiber.Client.Messages.ClockBound"/> has it.
/// </param>
public readonly record struct EntryTime(long TimestampUs, ulong HybridTime, ushort ClockBound = 0)
{
    /// <summary>How far the leader's clock may have been off, in microseconds, rounded up; nothing if it did not know.</summary>
    public long? BoundUs => Wiber.Client.Messages.ClockBound.ToMicroseconds(ClockBound);
}

/// <summary>
/// The 64 bytes in front of every entry, the same on the wire, in the log file and in memory. Little-endian:
/// <code>
///  0 u32 body bytes      4 u8 version   5 u8 kind   6 u16 clock bound (see <see cref="ClockBound"/>)
///  8 u64 index          16 u64 term
/// 24 i64 timestampUs    32 u64 hybrid logical clock; they and the bound are given by the leader that appended the entry
/// 40 u32 group          44 u32 chain: the header checksum of the entry before
/// 48 u32 body checksum  52 u32 header checksum, over bytes 0 to 51
/// 56 u32 write mark     60 u32 mark checksum, over bytes 52 to 59: local to one disk, not part of the entry
/// </code>
/// Checksums are CRC-32C. The chain makes the header checksum depend on every entry before it, so two logs whose entries agree in
/// it
/// agree on all before (the Log Matching property, Raft §5.3, made checkable), and an old record left on disk behind a rewritten
/// tail is never
/// taken for the next one. Builds that knew no clock bound wrote 0, which says so.
/// </summary>
public readonly record struct LogRecordHeader(
    int BodyBytes,
    EntryKind Kind,
    LogIndex Index,
    Term Term,
    EntryTime Time,
    uint Group,
    uint Chain,
    uint BodyChecksum,
    uint Checksum)
{
    public const int Bytes = 64;

    /// <summary>The leader's time, microseconds since 1970.</summary>
    public long TimestampUs => Time.TimestampUs;

    /// <summary>The leader's hybrid logical clock.</summary>
    public ulong HybridTime => Time.HybridTime;

    /// <summary>The version of the record layout that this build reads and writes.</summary>
    public const byte LayoutVersion = 1;

    /// <summary>Bounds the memory that one record can ask for; a claimed length over it is damage.</summary>
    public const int BodyBytesMax = 32 * 1024 * 1024;

    private const int ReplicatedBytes = 52;
    private const int MarkOffset = 56;
    private const int MarkChecksumOffset = 60;

    /// <summary>Bytes that a record with this body takes: header, body, and zeros up to a multiple of eight.</summary>
    public static int RecordBytes(int bodyBytes) => (Bytes + bodyBytes + 7) & ~7;

    /// <summary>Writes the replicated part and its checksum; returns the checksum. The local mark is left as it is.</summary>
    public uint Write(Span<byte> target)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(target, (uint)BodyBytes);
        target[4] = LayoutVersion;
        target[5] = (byte)Kind;
        BinaryPrimitives.WriteUInt16LittleEndian(target[6..], Time.ClockBound);
        BinaryPrimitives.WriteUInt64LittleEndian(target[8..], Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], TimestampUs);
        BinaryPrimitives.WriteUInt64LittleEndian(target[32..], HybridTime);
        BinaryPrimitives.WriteUInt32LittleEndian(target[40..], Group);
        BinaryPrimitives.WriteUInt32LittleEndian(target[44..], Chain);
        BinaryPrimitives.WriteUInt32LittleEndian(target[48..], BodyChecksum);
        uint checksum = Crc32C.Compute(target[..ReplicatedBytes]);
        BinaryPrimitives.WriteUInt32LittleEndian(target[ReplicatedBytes..], checksum);
        return checksum;
    }

    /// <summary>Reads a header whose checksum, version, kind and length are right; the body is not looked at.</summary>
    public static bool TryRead(ReadOnlySpan<byte> source, out LogRecordHeader header)
    {
        header = default;
        if (source.Length < Bytes)
        {
            return false;
        }

        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(source[ReplicatedBytes..]);
        if (checksum != Crc32C.Compute(source[..ReplicatedBytes]))
        {
            return false;
        }

        uint bodyBytes = BinaryPrimitives.ReadUInt32LittleEndian(source);
        var kind = (EntryKind)source[5];
        if (source[4] != LayoutVersion || bodyBytes > BodyBytesMax || kind is < EntryKind.NoOp or > EntryKind.Membership)
        {
            return false;
        }

        header = new LogRecordHeader(
            (int)bodyBytes,
            kind,
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(source[8..])),
            new Term(BinaryPrimitives.ReadUInt64LittleEndian(source[16..])),
            new EntryTime(
                BinaryPrimitives.ReadInt64LittleEndian(source[24..]),
                BinaryPrimitives.ReadUInt64LittleEndian(source[32..]),
                BinaryPrimitives.ReadUInt16LittleEndian(source[6..])),
            BinaryPrimitives.ReadUInt32LittleEndian(source[40..]),
            BinaryPrimitives.ReadUInt32LittleEndian(source[44..]),
            BinaryPrimitives.ReadUInt32LittleEndian(source[48..]),
            checksum);
        return true;
    }

    /// <summary>
    /// Stamps the disk's own mark on a record; call it only while no other disk's copy depends on these eight bytes.
    /// </summary>
    public static void WriteMark(Span<byte> record, uint mark)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(record[MarkOffset..], mark);
        uint checksum = Crc32C.Compute(record[ReplicatedBytes..MarkChecksumOffset]);
        BinaryPrimitives.WriteUInt32LittleEndian(record[MarkChecksumOffset..], checksum);
    }

    /// <summary>Reads the disk's own mark if it is whole.</summary>
    public static bool TryReadMark(ReadOnlySpan<byte> record, out uint mark)
    {
        mark = BinaryPrimitives.ReadUInt32LittleEndian(record[MarkOffset..]);
        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(record[MarkChecksumOffset..]);
        return checksum == Crc32C.Compute(record[ReplicatedBytes..MarkChecksumOffset]);
    }
}
