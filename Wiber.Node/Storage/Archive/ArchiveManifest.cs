using System.Buffers.Binary;
using System.Globalization;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage.Archive;

/// <summary>
/// Lists the files of the archive. Replacing it is the atomic step of every change. The file contains the following twice, so that
/// one corrupt sector does not lose it.
/// <code>
/// 0 magic "WBRARCM1"   8 u32 version   12 i32 files   16 u64 through   24 u64 omitted at   32 u64 fetched at
/// 40 u64 reclaimed at   48 per file: u64 id, u64 after, u64 through, i64 bytes; then u32 checksum of the rest
/// </code>
/// </summary>
/// <param name="Through">The archive holds every live message up to this entry.</param>
/// <param name="Files">The files in log order. A range without live messages has no file.</param>
/// <param name="Marks">Which states the files are complete for.</param>
internal sealed record ArchiveManifest(LogIndex Through, IReadOnlyList<ListedFile> Files, ArchiveMarks Marks)
{
    public const string Path = $"{StorageLayout.ArchiveFolder}/manifest";

    public const string TemporaryPath = Path + StorageLayout.TemporarySuffix;

    public static readonly ArchiveManifest Empty = new(LogIndex.Zero, [], default);

    private const uint FormatVersion = 1;
    private const int HeaderBytes = 48;
    private const int FileBytes = 32;
    private const int BytesMax = 64 * 1024 * 1024;

    private static ReadOnlySpan<byte> Magic => "WBRARCM1"u8;

    /// <exception cref="StorageException">Both copies are corrupt or unreadable, or the format version is not supported.</exception>
    public static ArchiveManifest Read(IDisk disk)
    {
        using IDiskFile file = disk.Open(Path);
        byte[] copy = new byte[Math.Min(file.Length, BytesMax) / 2];
        StorageException? readError = null;
        return ReadCopy(0) ?? ReadCopy(copy.Length) ?? throw readError ?? Unusable(disk, "is corrupt");

        ArchiveManifest? ReadCopy(long position)
        {
            try
            {
                return Parse($"{disk.Root}/{Path}", copy.AsSpan(0, file.Read(copy, position)));
            }
            catch (StorageException exception) when (exception.IsUnreadable)
            {
                readError = exception;
                return null;
            }
        }
    }

    /// <summary>Returns <see cref="Empty"/> if the manifest is missing or cannot be used.</summary>
    public static ArchiveManifest ReadOrEmpty(IDisk disk)
    {
        try
        {
            return disk.Exists(Path) ? Read(disk) : Empty;
        }
        catch (StorageException)
        {
            return Empty;
        }
    }

    /// <summary>The size of a manifest that lists a number of files.</summary>
    public static long MeasureBytes(int fileCount) => 2 * (HeaderBytes + ((long)fileCount * FileBytes) + sizeof(uint));

    /// <summary>The error for a manifest without which the files cannot be used.</summary>
    public static StorageException Unusable(IDisk disk, string problem) => StorageException.Corrupt($"{disk.Root}/{Path} {problem}");

    /// <summary>Replaces the manifest atomically and durably.</summary>
    /// <exception cref="DiskFullException">The disk is full; the previous manifest remains.</exception>
    /// <exception cref="FileAccessException">A file is locked; the previous manifest remains.</exception>
    public void Save(IDisk disk)
    {
        try
        {
            SmallFile.Create(disk, Path, Encode());
        }
        catch (StorageException exception) when (exception is DiskFullException or FileAccessException && disk.Exists(TemporaryPath))
        {
            disk.Delete(TemporaryPath);
            throw;
        }
    }

    /// <summary>The content of the manifest file.</summary>
    public byte[] Encode()
    {
        byte[] content = new byte[MeasureBytes(Files.Count)];
        int copyBytes = content.Length / 2;
        Span<byte> copy = content.AsSpan(0, copyBytes);
        Magic.CopyTo(copy);
        BinaryPrimitives.WriteUInt32LittleEndian(copy[8..], FormatVersion);
        BinaryPrimitives.WriteInt32LittleEndian(copy[12..], Files.Count);
        BinaryPrimitives.WriteUInt64LittleEndian(copy[16..], Through.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(copy[24..], Marks.OmittedAt.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(copy[32..], Marks.FetchedAt.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(copy[40..], Marks.ReclaimedAt.Value);
        for (int i = 0; i < Files.Count; i++)
        {
            Span<byte> row = copy[(HeaderBytes + (i * FileBytes))..];
            BinaryPrimitives.WriteUInt64LittleEndian(row, Files[i].Id);
            BinaryPrimitives.WriteUInt64LittleEndian(row[8..], Files[i].After.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(row[16..], Files[i].Through.Value);
            BinaryPrimitives.WriteInt64LittleEndian(row[24..], Files[i].Bytes);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(copy[^sizeof(uint)..], Crc32C.Compute(copy[..^sizeof(uint)]));
        copy.CopyTo(content.AsSpan(copyBytes));
        return content;
    }

    private static ArchiveManifest? Parse(string name, ReadOnlySpan<byte> copy)
    {
        if (copy.Length < HeaderBytes + sizeof(uint)
            || !copy.StartsWith(Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(copy[^sizeof(uint)..]) != Crc32C.Compute(copy[..^sizeof(uint)]))
        {
            return null;
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(copy[8..]);
        if (version != FormatVersion)
        {
            throw new StorageException(
                $"{name} has format version {version}, but this build supports version {FormatVersion}; "
                + "start the node with the version of Wiber that wrote the file, or a newer one");
        }

        var files = new ListedFile[(copy.Length - HeaderBytes) / FileBytes];
        for (int i = 0; i < files.Length; i++)
        {
            ReadOnlySpan<byte> row = copy[(HeaderBytes + (i * FileBytes))..];
            files[i] = new ListedFile(
                BinaryPrimitives.ReadUInt64LittleEndian(row),
                IndexAt(row[8..]),
                IndexAt(row[16..]),
                BinaryPrimitives.ReadInt64LittleEndian(row[24..]));
        }

        var marks = new ArchiveMarks(IndexAt(copy[24..]), IndexAt(copy[32..]), IndexAt(copy[40..]));
        return files.Length == BinaryPrimitives.ReadInt32LittleEndian(copy[12..])
            ? new ArchiveManifest(IndexAt(copy[16..]), files, marks)
            : null;
    }

    private static LogIndex IndexAt(ReadOnlySpan<byte> source) => new(BinaryPrimitives.ReadUInt64LittleEndian(source));
}

/// <summary>Log indexes that describe what an archive omits. They never decrease.</summary>
/// <param name="OmittedAt">The archive omits only messages that are dead at this entry. An earlier state can miss some.</param>
/// <param name="FetchedAt">The same for the messages that other nodes omitted. This node's log may lack that entry.</param>
/// <param name="ReclaimedAt">The last completed reclaim: no file contains a message that is dead at this entry.</param>
internal readonly record struct ArchiveMarks(LogIndex OmittedAt, LogIndex FetchedAt = default, LogIndex ReclaimedAt = default)
{
    public ArchiveMarks Raise(ArchiveMarks other) => new(
        LogIndex.Max(OmittedAt, other.OmittedAt),
        LogIndex.Max(FetchedAt, other.FetchedAt),
        LogIndex.Max(ReclaimedAt, other.ReclaimedAt));
}

/// <summary>A file in the <see cref="ArchiveManifest"/>.</summary>
/// <param name="Id">The number in its name.</param>
/// <param name="After">It covers the entries after this one.</param>
/// <param name="Through">The last entry that it covers.</param>
/// <param name="Bytes">Its size.</param>
internal readonly record struct ListedFile(ulong Id, LogIndex After, LogIndex Through, long Bytes)
{
    public const string Suffix = ".archive";

    public string Path => string.Create(CultureInfo.InvariantCulture, $"{StorageLayout.ArchiveFolder}/{Id:D12}{Suffix}");

    public bool Overlaps(ListedFile other) => other.After < Through && After < other.Through;

    /// <summary>The archive files in a folder, whether a manifest lists them or not.</summary>
    public static IEnumerable<string> ListPaths(IDisk disk, string folder = StorageLayout.ArchiveFolder) =>
        disk.ListIfPresent(folder).Where(name => name.EndsWith(Suffix, StringComparison.Ordinal)).Select(name => $"{folder}/{name}");

    /// <summary>The number in a file's name; 0 if it has none.</summary>
    public static ulong IdOf(string path) =>
        ulong.TryParse(System.IO.Path.GetFileNameWithoutExtension(path), CultureInfo.InvariantCulture, out ulong id) ? id : 0;
}
