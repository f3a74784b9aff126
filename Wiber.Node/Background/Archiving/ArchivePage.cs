using System.Buffers.Binary;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Archiving;

/// <summary>
/// One node's response to another node's <see cref="CopyRequest"/>.
/// <code>
/// request   0 u64 after   8 u64 through   16 from: i32 topic, i32 partition, u64 after   32 last: i32 topic, i32 partition
///          40 u64 minimum applied index
/// response  per block: its 64-byte description and its stored bytes; then
///           0 u64 end of the file   8 rest: i32 topic, i32 partition, u64 after   24 u32 1 if there is a rest
///          28 u64 omitted at   36 u32 checksum
/// </code>
/// </summary>
/// <param name="Blocks">The blocks with their stored bytes.</param>
/// <param name="Rest">Where the next request continues; null if the copy is complete.</param>
/// <param name="FileEnd">The end of the sender's first file in the range, which is a good end for the receiver's file.</param>
internal sealed record ArchivePage(
    IReadOnlyList<(ArchiveBlock Block, ReadOnlyMemory<byte> Stored)> Blocks, CopyPosition? Rest, LogIndex FileEnd)
{
    public const int RequestBytes = 48;

    /// <summary>The size after which a page ends, before compression.</summary>
    public const int TargetBytes = 2 * 1024 * 1024;

    /// <summary>A page exceeds its target by at most one entry, and by the descriptions of its blocks.</summary>
    public const int BytesMax = (2 * TargetBytes) + ArchiveBlock.RawBytesMax;

    private const int TrailerBytes = 40;
    private const int ChecksumOffset = 36;

    /// <summary>The page omits only messages that are dead at this entry.</summary>
    public LogIndex OmittedAt { get; init; }

    public static byte[] EncodeRequest(CopyRequest request)
    {
        byte[] body = new byte[RequestBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(body, request.After.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(8), request.Through.Value);
        Write(body.AsSpan(16), request.From);
        request.Last.Write(body.AsSpan(32));
        BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(40), request.AppliedMin.Value);
        return body;
    }

    /// <summary>Returns null if the body is not a valid request.</summary>
    public static CopyRequest? DecodeRequest(ReadOnlySpan<byte> body) => body.Length == RequestBytes && IndexAt(body) < IndexAt(body[8..])
        ? new CopyRequest(IndexAt(body), IndexAt(body[8..]))
        {
            From = PositionAt(body[16..]),
            Last = ArchivedPartition.Read(body[32..]),
            AppliedMin = IndexAt(body[40..]),
        }
        : null;

    /// <summary>Writes the response to a request. Returns false, and writes nothing, if this node can serve none of it.</summary>
    public static bool TryServe(MessageBroker broker, ArchiveView archive, CopyRequest request, int targetBytes, Stream body)
    {
        if (broker.AppliedIndex < request.AppliedMin)
        {
            return false;
        }

        int blockBytes = 0;
        CopyResult result = broker.Copy(
            request,
            (block, stored) =>
            {
                byte[] description = new byte[ArchiveBlock.Bytes];
                block.Write(description);
                body.Write(description);
                body.Write(stored);
                blockBytes += description.Length + stored.Length;
            },
            targetBytes);
        if (result.Failure is not null && blockBytes == 0)
        {
            return false;
        }

        int file = archive.CountBefore(request.After.Next);
        LogIndex fileEnd = file < archive.Files.Length ? archive.Files[file].Listed.Through : request.Through;
        Span<byte> trailer = stackalloc byte[TrailerBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(trailer, LogIndex.Min(fileEnd, request.Through).Value);
        Write(trailer[8..], result.Rest ?? default);
        BinaryPrimitives.WriteUInt32LittleEndian(trailer[24..], result.Rest is null ? 0u : 1u);
        BinaryPrimitives.WriteUInt64LittleEndian(trailer[28..], broker.FindOmittedAt().Value);
        BinaryPrimitives.WriteUInt32LittleEndian(trailer[ChecksumOffset..], ChecksumOf(blockBytes, trailer));
        body.Write(trailer);
        return true;
    }

    /// <summary>Decodes a response and verifies its checksums; null if it is corrupt or truncated.</summary>
    public static ArchivePage? Decode(ReadOnlyMemory<byte> body)
    {
        if (body.Length < TrailerBytes)
        {
            return null;
        }

        ReadOnlySpan<byte> trailer = body.Span[^TrailerBytes..];
        ReadOnlyMemory<byte> rest = body[..^TrailerBytes];
        if (BinaryPrimitives.ReadUInt32LittleEndian(trailer[ChecksumOffset..]) != ChecksumOf(rest.Length, trailer))
        {
            return null;
        }

        var blocks = new List<(ArchiveBlock, ReadOnlyMemory<byte>)>();
        while (!rest.IsEmpty)
        {
            if (!ArchiveBlock.TryRead(rest.Span, out ArchiveBlock block)
                || block.StoredBytes > rest.Length - ArchiveBlock.Bytes
                || Crc32C.Compute(rest.Span.Slice(ArchiveBlock.Bytes, block.StoredBytes)) != block.Checksum)
            {
                return null;
            }

            blocks.Add((block, rest.Slice(ArchiveBlock.Bytes, block.StoredBytes)));
            rest = rest[(ArchiveBlock.Bytes + block.StoredBytes)..];
        }

        return new ArchivePage(blocks, trailer[24] == 0 ? null : PositionAt(trailer[8..]), IndexAt(trailer))
        {
            OmittedAt = IndexAt(trailer[28..]),
        };
    }

    /// <summary>Covers the size of the blocks too, so that a missing block is noticed.</summary>
    private static uint ChecksumOf(int blockBytes, ReadOnlySpan<byte> trailer) =>
        Crc32C.Update((uint)blockBytes ^ uint.MaxValue, trailer[..ChecksumOffset]);

    private static LogIndex IndexAt(ReadOnlySpan<byte> source) => new(BinaryPrimitives.ReadUInt64LittleEndian(source));

    private static CopyPosition PositionAt(ReadOnlySpan<byte> source) =>
        new(ArchivedPartition.Read(source), IndexAt(source[ArchivedPartition.Bytes..]));

    private static void Write(Span<byte> target, CopyPosition position)
    {
        position.Partition.Write(target);
        BinaryPrimitives.WriteUInt64LittleEndian(target[ArchivedPartition.Bytes..], position.After.Value);
    }
}
