using Wiber.Client;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Jobs.Salvaging;

/// <summary>Finds the files of an archive without its manifest, and the blocks of a file whose index is corrupt.</summary>
internal static class ArchiveRecovery
{
    /// <summary>How much of the start of an index may be corrupt.</summary>
    private const int CorruptIndexBytesMax = 64 * 1024;

    /// <summary>The value of <see cref="ArchiveMarks.OmittedAt"/> if it is unknown which messages the files omit.</summary>
    public static readonly LogIndex UnknownMark = new(ulong.MaxValue);

    /// <summary>The manifest can be lost or an older copy, so unlisted files, newest first, fill the ranges without a file.</summary>
    public static ArchiveManifest ReadManifest(IDisk disk)
    {
        ArchiveManifest stored = ReadStoredManifest(disk);
        List<ListedFile> files = [.. stored.Files.Where(file => disk.Exists(file.Path))];
        int listedCount = files.Count;
        foreach (string name in disk.List(StorageLayout.ArchiveFolder).OrderDescending(StringComparer.Ordinal))
        {
            string path = $"{StorageLayout.ArchiveFolder}/{name}";
            if (!files.Exists(listed => listed.Path == path) && ArchiveFile.ReadFooter(disk, path) is { } file && !files.Exists(file.Overlaps))
            {
                files.Add(file);
            }
        }

        return files.Count == listedCount
            ? stored
            : new ArchiveManifest(
                LogIndex.Max(stored.Through, files.Max(file => file.Through)),
                [.. files.OrderBy(file => file.After)],
                stored.Marks with { OmittedAt = UnknownMark });
    }

    /// <summary>
    /// Copies the intact blocks. The index has sizes and no positions, so they are added up from both ends, and a block's checksum
    /// confirms its position.
    /// </summary>
    public static void CopyBlocks(IDisk disk, ListedFile listed, ArchiveWriter writer)
    {
        using IDiskFile file = disk.Open(listed.Path);
        List<ArchiveBlock> blocks = ReadIndex(file, listed, out long indexStart);
        if (blocks.Count == 0)
        {
            return;
        }

        long end = Enumerable.Range(0, CorruptIndexBytesMax / ArchiveBlock.Bytes)
            .Select(corrupt => indexStart - (corrupt * ArchiveBlock.Bytes))
            .FirstOrDefault(each => Read(file, blocks[^1], each - blocks[^1].StoredBytes) is not null, indexStart);
        long unlistedBytes = end - blocks.Sum(block => (long)block.StoredBytes);
        long position = 0;
        foreach (ArchiveBlock block in blocks)
        {
            if ((Read(file, block, position) ?? Read(file, block, position + unlistedBytes)) is { } stored && writer.Accepts(block))
            {
                writer.Add(block, stored);
            }

            position += block.StoredBytes;
        }
    }

    private static List<ArchiveBlock> ReadIndex(IDiskFile file, ListedFile listed, out long start)
    {
        var blocks = new List<ArchiveBlock>();
        Span<byte> row = stackalloc byte[ArchiveBlock.Bytes];
        long storedBytes = 0;
        start = listed.Bytes - ArchiveFile.FooterBytes;
        for (long position = start - row.Length; position >= storedBytes; position -= row.Length)
        {
            if (ArchiveBlock.TryRead(row[..file.Read(row, position)], out ArchiveBlock block))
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

    private static ArchiveManifest ReadStoredManifest(IDisk disk)
    {
        try
        {
            return disk.Exists(ArchiveManifest.Path) ? ArchiveManifest.Read(disk) : ArchiveManifest.Empty;
        }
        catch (StorageException)
        {
            return ArchiveManifest.Empty;
        }
    }
}
