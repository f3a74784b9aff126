using System.Buffers.Binary;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Peers;

/// <summary>
/// Versions of what nodes say to each other: of frames, and of the commands in the log, which all must apply. Two nodes use the newest
/// that both know, and a command is used once every member knows it, so that nodes of different builds work together while one after
/// the other is replaced.
/// </summary>
internal static class MessageVersion
{
    /// <summary>That of release 0.1.0. Release 0.8.0 labels its frames with it until the receiver's own stream has arrived.</summary>
    public const ushort First = 1;

    /// <summary>
    /// That of release 0.8.0, which supports <see cref="Broker.ClusterVersion.Baseline"/>. The hello of an older peer is rejected. No frame
    /// is sent with an older version, so that peer accepts no entry either.
    /// </summary>
    public const ushort Baseline = 11;

    /// <summary>A node with this version supports <see cref="Broker.ClusterVersion.DeadlineReasons"/>.</summary>
    public const ushort DeadlineReasons = 12;

    /// <summary>The newest that this build knows.</summary>
    public const ushort Newest = DeadlineReasons;

    /// <summary>The problem of a peer below <see cref="Baseline"/>. It names no node, so that the log has it once for all of them.</summary>
    public const string OutdatedProblem =
        "a node runs a release older than 0.8.0, which cannot be upgraded node by node; stop all nodes, then start the new build on each";

    /// <summary>What two nodes use of which one knows this.</summary>
    public static ushort With(ushort other) => Math.Min(other, Newest);
}

/// <summary>
/// A Raft message on the wire: a header of 64 bytes, then for AppendEntries the records exactly as they lie in the log file.
/// Little-endian:
/// <code>
///  0 u32 payload bytes   4 u32 group     8 u8 type   9 u8 flags   10 u16 protocol version
/// 12 u32 entries        16 u64 term     24 u64 a    32 u64 b     40 u64 c    48 u64 d
/// 56 u32 CRC-32C of bytes 0 to 55       60 u32 zero
/// </code>
/// What a to d hold depends on the type, see <see cref="WriteHeader"/>.
/// </summary>
internal static class PeerFrame
{
    public const int HeaderBytes = 64;

    /// <summary>The largest record there can be, alone in a frame.</summary>
    public const int PayloadBytesMax = LogRecordHeader.Bytes + LogRecordHeader.BodyBytesMax + 8;

    private const int ChecksumOffset = 56;
    private const int ReservedOffset = 60;

    private enum FrameType : byte
    {
        RequestVote = 1,
        RequestVoteReply = 2,
        AppendEntries = 3,
        AppendEntriesReply = 4,
        TimeoutNow = 5,
        ReadIndex = 6,
        ReadIndexReply = 7,
        InstallSnapshot = 8,
        InstallSnapshotReply = 9,

        // Only on a control stream.
        Heartbeat = 10,
        HeartbeatReply = 11,
    }

    [Flags]
    private enum FrameFlags : byte
    {
        None = 0,
        PreVote = 1,
        LeaderTransfer = 2,
        Granted = 4,
        Success = 8,
        NeedsState = 16,
        Receipt = 32,
    }

    public static int PayloadBytes(RaftMessage message)
    {
        int bytes = message is InstallSnapshot snapshot ? SnapshotPayload.Bytes(snapshot) : 0;
        if (message is AppendEntries append)
        {
            foreach (LogEntry entry in append.Entries)
            {
                bytes = checked(bytes + entry.Record.Length);
            }
        }

        return bytes;
    }

    /// <summary>What follows the header, in parts that are not copied.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> PayloadParts(RaftMessage message)
    {
        switch (message)
        {
            case AppendEntries append:
                return append.Entries.Select(entry => (ReadOnlyMemory<byte>)entry.Record);
            case InstallSnapshot snapshot:
                (ReadOnlyMemory<byte> front, ReadOnlyMemory<byte> data) = SnapshotPayload.Write(snapshot);
                return [front, data];
            default:
                return [];
        }
    }

    public static void WriteHeader(
        Span<byte> target, RaftMessage message, uint group, int payloadBytes, ushort version = MessageVersion.Baseline)
    {
        target[..HeaderBytes].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(target, (uint)payloadBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(target[4..], group);
        BinaryPrimitives.WriteUInt16LittleEndian(target[10..], version);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], message.Term.Value);
        switch (message)
        {
            case RequestVote vote:
                WriteFields(
                    target,
                    FrameType.RequestVote,
                    If(vote.IsPreVote, FrameFlags.PreVote) | If(vote.IsLeaderTransfer, FrameFlags.LeaderTransfer),
                    vote.LastLogIndex.Value,
                    vote.LastLogTerm.Value);
                break;
            case RequestVoteReply reply:
                WriteFields(
                    target,
                    FrameType.RequestVoteReply,
                    If(reply.IsPreVote, FrameFlags.PreVote) | If(reply.IsGranted, FrameFlags.Granted));
                break;
            case AppendEntries append:
                BinaryPrimitives.WriteUInt32LittleEndian(target[12..], (uint)append.Entries.Count);
                WriteFields(
                    target,
                    FrameType.AppendEntries,
                    FrameFlags.None,
                    append.PreviousIndex.Value,
                    append.PreviousTerm.Value,
                    append.CommitIndex.Value,
                    append.ReadRound);
                break;
            case AppendEntriesReply reply:
                WriteFields(
                    target,
                    FrameType.AppendEntriesReply,
                    If(reply.IsSuccess, FrameFlags.Success) | If(reply.NeedsState, FrameFlags.NeedsState),
                    reply.Index.Value,
                    reply.HintIndex.Value,
                    reply.HintTerm.Value,
                    reply.ReadRound);
                break;
            case Receipt receipt:
                WriteFields(target, FrameType.AppendEntriesReply, FrameFlags.Receipt | If(receipt.NeedsState, FrameFlags.NeedsState));
                break;
            case Heartbeat heartbeat:
                WriteFields(target, FrameType.Heartbeat, FrameFlags.None, heartbeat.CommitIndex.Value, heartbeat.ReadRound);
                break;
            case HeartbeatReply reply:
                WriteFields(target, FrameType.HeartbeatReply, FrameFlags.None, reply.ReadRound);
                break;
            case TimeoutNow:
                WriteFields(target, FrameType.TimeoutNow, FrameFlags.None);
                break;
            case ReadIndex read:
                WriteFields(target, FrameType.ReadIndex, FrameFlags.None, read.RequestId);
                break;
            case ReadIndexReply reply:
                WriteFields(target, FrameType.ReadIndexReply, FrameFlags.None, reply.RequestId, reply.Index.Value);
                break;
            case InstallSnapshot snapshot:
                BinaryPrimitives.WriteUInt32LittleEndian(target[12..], (uint)snapshot.Base.Terms.Ranges.Count);
                WriteFields(
                    target,
                    FrameType.InstallSnapshot,
                    FrameFlags.None,
                    snapshot.Chunk.SnapshotId,
                    snapshot.Chunk.StateIndex.Value,
                    snapshot.Chunk.StateTerm.Value,
                    (ulong)snapshot.Chunk.TotalBytes);
                break;
            case InstallSnapshotReply reply:
                WriteFields(
                    target,
                    FrameType.InstallSnapshotReply,
                    FrameFlags.None,
                    reply.SnapshotId,
                    (ulong)reply.NextOffset,
                    reply.StateIndexMin.Value);
                break;
            default:
                Invariant.Fail($"internal error: no frame type for {message.GetType().Name}");
                break;
        }

        BinaryPrimitives.WriteUInt32LittleEndian(target[ChecksumOffset..], Crc32C.Compute(target[..ChecksumOffset]));
    }

    /// <summary>Checks a header and tells how many payload bytes follow.</summary>
    /// <exception cref="PeerFrameException">The header is damaged, of another version or group, or asks for too much.</exception>
    public static int ReadPayloadBytes(ReadOnlySpan<byte> header, uint group)
    {
        if (BinaryPrimitives.ReadUInt32LittleEndian(header[ChecksumOffset..]) != Crc32C.Compute(header[..ChecksumOffset]))
        {
            throw new PeerFrameException("checksum mismatch in a frame header from a peer; "
                + "if this recurs, check the network between the nodes");
        }

        if (header[ReservedOffset..HeaderBytes].ContainsAnyExcept((byte)0))
        {
            throw new PeerFrameException("the reserved bytes of a frame header are not zero; "
                + "check that the peer runs a compatible version of Wiber");
        }

        ushort version = BinaryPrimitives.ReadUInt16LittleEndian(header[10..]);
        if (version is < MessageVersion.First or > MessageVersion.Newest)
        {
            throw new PeerFrameException(
                $"the peer uses message version {version}, "
                + $"but this node supports only versions {MessageVersion.First} to {MessageVersion.Newest}; "
                + "upgrade the older node");
        }

        uint frameGroup = BinaryPrimitives.ReadUInt32LittleEndian(header[4..]);
        if (frameGroup != group)
        {
            throw new PeerFrameException($"received a frame for Raft group {frameGroup}, but this node serves group {group}; "
                + "check the peer addresses in cluster.toml");
        }

        uint payloadBytes = BinaryPrimitives.ReadUInt32LittleEndian(header);
        if (payloadBytes > PayloadBytesMax)
        {
            throw new PeerFrameException($"a frame of {payloadBytes} bytes exceeds the limit of {PayloadBytesMax} bytes; "
                + "check that the peer runs a compatible version of Wiber");
        }

        return (int)payloadBytes;
    }

    /// <summary>
    /// Reads a message whose header <see cref="ReadPayloadBytes"/> accepted. Entries keep the payload's memory.
    /// </summary>
    /// <exception cref="PeerFrameException">The type is unknown, a number cannot be, or the payload is not the records that the
    /// header announces.</exception>
    public static RaftMessage Read(ReadOnlySpan<byte> header, Memory<byte> payload, uint group)
    {
        var type = (FrameType)header[8];
        var flags = (FrameFlags)header[9];
        Term term = TermOf(BinaryPrimitives.ReadUInt64LittleEndian(header[16..]));
        ulong a = BinaryPrimitives.ReadUInt64LittleEndian(header[24..]);
        ulong b = BinaryPrimitives.ReadUInt64LittleEndian(header[32..]);
        ulong c = BinaryPrimitives.ReadUInt64LittleEndian(header[40..]);
        ulong d = BinaryPrimitives.ReadUInt64LittleEndian(header[48..]);
        if (type is not (FrameType.AppendEntries or FrameType.InstallSnapshot) && payload.Length > 0)
        {
            throw new PeerFrameException($"a {type} frame carries {payload.Length} unexpected bytes; "
                + "check that the peer runs a compatible version of Wiber");
        }

        return type switch
        {
            FrameType.RequestVote => new RequestVote(
                term, IndexOf(a), TermOf(b), flags.HasFlag(FrameFlags.PreVote), flags.HasFlag(FrameFlags.LeaderTransfer)),
            FrameType.RequestVoteReply => new RequestVoteReply(
                term, flags.HasFlag(FrameFlags.Granted), flags.HasFlag(FrameFlags.PreVote)),
            FrameType.AppendEntries => new AppendEntries(
                term, IndexOf(a), TermOf(b), ReadEntries(payload, header, IndexOf(a), term, group), IndexOf(c), d),
            FrameType.AppendEntriesReply when flags.HasFlag(FrameFlags.Receipt) => new Receipt(
                term, flags.HasFlag(FrameFlags.NeedsState)),
            FrameType.AppendEntriesReply => new AppendEntriesReply(
                term, flags.HasFlag(FrameFlags.Success), IndexOf(a), IndexOf(b), TermOf(c), d, flags.HasFlag(FrameFlags.NeedsState)),
            FrameType.Heartbeat => new Heartbeat(term, IndexOf(a), b),
            FrameType.HeartbeatReply => new HeartbeatReply(term, a),
            FrameType.TimeoutNow => new TimeoutNow(term),
            FrameType.ReadIndex => new ReadIndex(term, a),
            FrameType.ReadIndexReply => new ReadIndexReply(term, a, IndexOf(b)),
            FrameType.InstallSnapshot => SnapshotPayload.Read(
                payload, term, a, IndexOf(b), TermOf(c), d, BinaryPrimitives.ReadUInt32LittleEndian(header[12..])),
            FrameType.InstallSnapshotReply => new InstallSnapshotReply(term, a, (long)InRange(b), IndexOf(c)),
            _ => throw new PeerFrameException($"unknown frame type {(byte)type}; "
                + "check that the peer runs a compatible version of Wiber"),
        };
    }

    /// <summary>Describes a frame whose header <see cref="ReadPayloadBytes"/> accepted; null unless only a leader sends it.</summary>
    /// <exception cref="PeerFrameException">The term is out of range.</exception>
    public static Arriving? ReadIncomplete(ReadOnlySpan<byte> header) =>
        (FrameType)header[8] is FrameType.AppendEntries or FrameType.InstallSnapshot
            ? new Arriving(TermOf(BinaryPrimitives.ReadUInt64LittleEndian(header[16..])))
            : null;

    private static LogIndex IndexOf(ulong value) => new(InRange(value));

    private static Term TermOf(ulong value) => new(InRange(value));

    /// <summary>No cluster counts this far; what comes next after a number must be a number too.</summary>
    private static ulong InRange(ulong value) => value <= long.MaxValue
        ? value
        : throw new PeerFrameException($"{value} is out of range for a term, an index or a length "
            + "in a Raft message; check that the peer runs a compatible version of Wiber");

    private static LogEntry[] ReadEntries(
        Memory<byte> payload, ReadOnlySpan<byte> header, LogIndex previous, Term leaderTerm, uint group)
    {
        uint count = BinaryPrimitives.ReadUInt32LittleEndian(header[12..]);
        if (count > payload.Length / LogRecordHeader.Bytes)
        {
            throw new PeerFrameException($"a frame specifies {count} entries, but has only {payload.Length} bytes; "
                + "check that the peer runs a compatible version of Wiber");
        }

        var entries = new LogEntry[count];
        for (int i = 0; i < entries.Length; i++)
        {
            int bytes = LogEntry.Read(payload, out LogEntry? entry);
            previous = previous.Next;
            bool isChained = i == 0
                || (entry?.Header.Chain == entries[i - 1].Header.Checksum && entry.Term >= entries[i - 1].Term);
            if (bytes == 0 || entry!.Index != previous || entry.Header.Group != group || entry.Term > leaderTerm || !isChained)
            {
                throw new PeerFrameException($"entry {previous} is corrupt or out of order "
                    + "in an AppendEntries request; if this recurs, check the network between the nodes");
            }

            entries[i] = entry;
            payload = payload[bytes..];
        }

        if (payload.Length > 0)
        {
            throw new PeerFrameException($"a frame has {payload.Length} unexpected bytes after its last entry; "
                + "check that the peer runs a compatible version of Wiber");
        }

        return entries;
    }

    private static void WriteFields(
        Span<byte> target, FrameType type, FrameFlags flags, ulong a = 0, ulong b = 0, ulong c = 0, ulong d = 0)
    {
        target[8] = (byte)type;
        target[9] = (byte)flags;
        BinaryPrimitives.WriteUInt64LittleEndian(target[24..], a);
        BinaryPrimitives.WriteUInt64LittleEndian(target[32..], b);
        BinaryPrimitives.WriteUInt64LittleEndian(target[40..], c);
        BinaryPrimitives.WriteUInt64LittleEndian(target[48..], d);
    }

    private static FrameFlags If(bool condition, FrameFlags flag) => condition ? flag : FrameFlags.None;
}

/// <summary>A peer sent something that is not a frame of this protocol; its connection is closed.</summary>
internal sealed class PeerFrameException(string message) : Exception(message);
