using System.Buffers.Binary;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Peers;

/// <summary>The little-endian bodies of <c>POST /raft/v1/log</c>. Each ends with its CRC-32C; new fields go before that.</summary>
internal static class PeerLogCodec
{
    public const int ResponseBytesMax = (2 * IntactEntries.PageBytes) + LogRecordHeader.BodyBytesMax;

    public static byte[] Encode(PeerLogRequest request) => Encode(writer =>
    {
        writer.Write(request.At.Value);
        writer.Write(request.Checksum ?? -1L);
        writer.Write(request.After.Value);
        writer.Write(request.State?.SnapshotId ?? 0);
        writer.Write(request.State?.Offset ?? -1);
        Write(writer, request.Messages);
    });

    /// <summary>Returns null if the body is invalid.</summary>
    public static PeerLogRequest? DecodeRequest(byte[] body) => Decode<PeerLogRequest?>(body, reader =>
        new PeerLogRequest(ReadIndex(reader), reader.ReadInt64() is >= 0 and var checksum ? (uint)checksum : null, ReadIndex(reader))
        {
            State = (reader.ReadUInt64(), reader.ReadInt64()) is (_, >= 0) state ? state : null,
            Messages = ReadSearch(reader),
        });

    public static byte[] Encode(PeerLog log) => Encode(writer =>
    {
        writer.Write(log.Cluster);
        writer.Write(log.Id.Value);
        writer.Write(log.Id.Disk);
        Write(writer, log.Members);
        writer.Write((int)log.Traits);
        writer.Write(log.Term.Value);
        foreach (LogEnd end in (LogEnd[])[log.End, log.Synced, log.Possible, log.Committed])
        {
            writer.Write(end.Term.Value);
            writer.Write(end.Index.Value);
        }

        Write(writer, log.Start);
        Write(writer, log.Base);
        Write(writer, log.Entries);
        Write(writer, log.Messages);
        Write(writer, log.State);
    });

    /// <summary>Returns null if the body is invalid.</summary>
    public static PeerLog? DecodeResponse(byte[] body) => Decode(body, reader =>
        new PeerLog(reader.ReadString(), new NodeId(reader.ReadString(), reader.ReadUInt64()), ReadMembers(reader))
        {
            Traits = (PeerTraits)reader.ReadInt32(),
            Term = new Term(reader.ReadUInt64()),
            End = ReadEnd(reader),
            Synced = ReadEnd(reader),
            Possible = ReadEnd(reader),
            Committed = ReadEnd(reader),
            Start = ReadBase(reader),
            Base = ReadBase(reader),
            Entries = [.. SplitEntries(ReadBytes(reader))],
            Messages = ReadMessages(reader),
            State = ReadState(reader),
        });

    private static byte[] Encode(Action<BinaryWriter> write)
    {
        var body = new MemoryStream();
        using var writer = new BinaryWriter(body);
        write(writer);
        writer.Write(Crc32C.Compute(body.GetBuffer().AsSpan(0, (int)body.Length)));
        return body.ToArray();
    }

    private static T? Decode<T>(byte[] body, Func<BinaryReader, T> read)
    {
        int end = body.Length - sizeof(uint);
        if (end < 0 || Crc32C.Compute(body.AsSpan(0, end)) != BinaryPrimitives.ReadUInt32LittleEndian(body.AsSpan(end)))
        {
            return default;
        }

        try
        {
            using var reader = new BinaryReader(new MemoryStream(body, 0, end));
            return read(reader);
        }
        catch (Exception exception) when (exception is IOException or FormatException)
        {
            return default;
        }
    }

    private static void Write(BinaryWriter writer, PlacedMembership members)
    {
        byte[] encoded = members.Membership.Encode();
        writer.Write(members.Index.Value);
        writer.Write(encoded.Length);
        writer.Write(encoded);
    }

    private static void Write(BinaryWriter writer, LogReset? start)
    {
        writer.Write(start is not null);
        if (start is not null)
        {
            writer.Write(start.Link.Index.Value);
            writer.Write(start.Link.Term.Value);
            writer.Write(start.Link.Checksum);
            Write(writer, start.Membership);
        }
    }

    private static void Write(BinaryWriter writer, IReadOnlyList<LogEntry> entries)
    {
        writer.Write((int)LogEntry.MeasureBytes(entries));
        foreach (LogEntry entry in entries)
        {
            writer.Write(entry.Record.Span);
        }
    }

    private static void Write(BinaryWriter writer, MessageSearch? search)
    {
        writer.Write(search is not null);
        if (search is not null)
        {
            writer.Write(search.Partition.Topic);
            writer.Write(search.Partition.Partition);
            writer.Write(search.Topic);
            writer.Write(search.First.Value);
            writer.Write(search.Last.Value);
            writer.Write(search.AfterFile);
        }
    }

    private static void Write(BinaryWriter writer, FoundMessages? found)
    {
        writer.Write(found is not null);
        if (found is null)
        {
            return;
        }

        writer.Write(found.Archived.Sum(entry => entry.Bytes));
        foreach (ArchivedEntry entry in found.Archived)
        {
            byte[] encoded = new byte[entry.Bytes];
            entry.Write(encoded);
            writer.Write(encoded);
        }

        Write(writer, found.Logged);
        writer.Write(found.Intact.Count * TermHistory.RangeBytes);
        foreach (TermRange range in found.Intact)
        {
            writer.Write(range.Term.Value);
            writer.Write(range.First.Value);
            writer.Write(range.Last.Value);
        }

        writer.Write(found.File);
    }

    private static void Write(BinaryWriter writer, SnapshotPiece? chunk)
    {
        writer.Write(chunk is not null);
        if (chunk is not null)
        {
            writer.Write(chunk.SnapshotId);
            writer.Write(chunk.StateIndex.Value);
            writer.Write(chunk.TotalBytes);
            writer.Write(chunk.Offset);
            writer.Write(chunk.Data.Length);
            writer.Write(chunk.Data.Span);
        }
    }

    private static MessageSearch? ReadSearch(BinaryReader reader) => reader.ReadBoolean()
        ? new MessageSearch(new ArchivedPartition(reader.ReadInt32(), reader.ReadInt32()), reader.ReadString(), ReadIndex(reader), ReadIndex(reader))
        {
            AfterFile = reader.ReadString(),
        }
        : null;

    private static FoundMessages? ReadMessages(BinaryReader reader) => reader.ReadBoolean()
        ? new FoundMessages(
            ArchivedEntry.ReadAll(ReadBytes(reader)) ?? throw new FormatException(),
            [.. SplitEntries(ReadBytes(reader))],
            TermHistory.Read(ReadBytes(reader)).Ranges)
        {
            File = reader.ReadString(),
        }
        : null;

    private static SnapshotPiece? ReadState(BinaryReader reader) => reader.ReadBoolean()
        ? new SnapshotPiece(reader.ReadUInt64(), ReadIndex(reader), reader.ReadInt64(), reader.ReadInt64(), ReadBytes(reader))
        : null;

    private static LogIndex ReadIndex(BinaryReader reader) => new(reader.ReadUInt64());

    private static LogEnd ReadEnd(BinaryReader reader) => new(new Term(reader.ReadUInt64()), ReadIndex(reader));

    private static byte[] ReadBytes(BinaryReader reader) =>
        reader.ReadUInt32() is var count && count <= reader.BaseStream.Length ? reader.ReadBytes((int)count) : throw new FormatException();

    private static PlacedMembership ReadMembers(BinaryReader reader) =>
        new(ReadIndex(reader), Membership.TryDecode(ReadBytes(reader), out Membership? members) ? members : throw new FormatException());

    private static LogReset? ReadBase(BinaryReader reader) => reader.ReadBoolean()
        ? new LogReset(new LogLink(ReadIndex(reader), new Term(reader.ReadUInt64()), reader.ReadUInt32()), ReadMembers(reader))
        : null;

    private static IEnumerable<LogEntry> SplitEntries(Memory<byte> records)
    {
        for (; LogEntry.Read(records, out LogEntry? entry) is > 0 and var bytes; records = records[bytes..])
        {
            yield return entry!;
        }
    }
}
