using Wiber.Node.Storage.Archive;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage.Repair;

/// <summary>Reads the blocks of an archive file whose index may be corrupt.</summary>
internal static class IntactBlocks
{
    /// <summary>How much of the start of an index may be corrupt.</summary>
    private const int CorruptIndexBytesMax = 64 * 1024;

    private const int ReadBytes = 64 * ArchiveBlock.Bytes;

    /// <summary>The index has sizes and no positions, so they are added up from both ends, and a block's checksum confirms its position.</summary>
    /// <param name="file">The file.</param>
    /// <param name="bytes">Its original size.</param>
    /// <param name="isWanted">Selects the blocks.</param>
    public static IEnumerable<(ArchiveBlock Block, byte[] Stored)> Read(IDiskFile file, long bytes, Func<ArchiveBlock, bool> isWanted)
    {
        List<ArchiveBlock> blocks = ReadIndex(file, bytes, out long indexStart);
        if (!blocks.Any(isWanted))
        {
            yield break;
        }

        long end = Enumerable.Range(0, CorruptIndexBytesMax / ArchiveBlock.Bytes)
            .Select(corrupt => indexStart - (corrupt * ArchiveBlock.Bytes))
            .FirstOrDefault(each => Read(file, blocks[^1], each - blocks[^1].StoredBytes) is not null, indexStart);
        long unlistedBytes = end - blocks.Sum(block => (long)block.StoredBytes);
        long position = 0;
        foreach (ArchiveBlock block in blocks)
        {
            if (isWanted(block) && (Read(file, block, position) ?? Read(file, block, position + unlistedBytes)) is { } stored)
            {
                yield return (block, stored);
            }

            position += block.StoredBytes;
        }
    }

    private static List<ArchiveBlock> ReadIndex(IDiskFile file, long bytes, out long start)
    {
        var blocks = new List<ArchiveBlock>();
        byte[] buffer = new byte[ReadBytes];
        long storedBytes = 0;
        start = bytes - ArchiveFile.FooterBytes;
        for (long bufferStart = start, position = start - ArchiveBlock.Bytes; position >= storedBytes; position -= ArchiveBlock.Bytes)
        {
            if (position < bufferStart)
            {
                bufferStart = Math.Max(0, bufferStart - ReadBytes);
                buffer.AsSpan(file.Read(buffer, bufferStart)).Clear();
            }

            if (ArchiveBlock.TryRead(buffer.AsSpan((int)(position - bufferStart)), out ArchiveBlock block))
            {
                blocks.Add(block);
                storedBytes += block.StoredBytes;
                start = position;
            }
        }

        blocks.Reverse();
        return blocks;
    }

    private static byte[]? Read(IDiskFile file, ArchiveBlock block, long position)
    {
        byte[] stored = new byte[block.StoredBytes];
        return position >= 0 && file.Read(stored, position) == stored.Length && Crc32C.Compute(stored) == block.Checksum ? stored : null;
    }
}
