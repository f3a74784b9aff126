using System.Buffers;
using System.Globalization;
using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>The names in a node's folder.</summary>
internal static class StorageLayout
{
    /// <summary>The version of every file's layout that this build reads and writes.</summary>
    public const uint FormatVersion = 2;

    public const string Identity = "identity";
    public const string Vote = "vote";
    public const string Members = "members";
    public const string Restored = "restored";
    public const string Terms = "terms";
    public const string Ages = "ages";
    public const string TimeGaps = "time-gaps";
    public const string LateDelays = "late-delays";
    public const string CommitMark = "committed";
    public const string Retired = "retired";
    public const string Owner = "owner";

    /// <summary>The broker's lookups, an SQLite file.</summary>
    public const string Broker = "broker.db";

    /// <summary>A synced copy of the state store.</summary>
    public const string Checkpoint = "checkpoint";

    public const string Spare = "spare";
    public const string ArchiveSpare = "spare-archive";

    public const string ArchiveFolder = "archive";
    public const string LogFolder = "log";
    public const string SnapshotFolder = "snapshot";
    public const string ReceivedSnapshot = $"{SnapshotFolder}/received";

    /// <summary>
    /// Ends the name of a file that is still being made; one that is found at start was never finished and holds nothing.
    /// </summary>
    public const string TemporarySuffix = ".new";

    private const string SegmentSuffix = ".log";
    private const int IndexDigits = 20;

    public static string SegmentPath(LogIndex first) =>
        $"{LogFolder}/{first.Value.ToString("D20", CultureInfo.InvariantCulture)}{SegmentSuffix}";

    /// <summary>Reads the first index from the name of a segment.</summary>
    public static bool TryReadSegmentName(string name, out LogIndex first)
    {
        first = LogIndex.Zero;
        if (name.Length != IndexDigits + SegmentSuffix.Length
            || !name.EndsWith(SegmentSuffix, StringComparison.Ordinal)
            || !ulong.TryParse(name.AsSpan(0, IndexDigits), NumberStyles.None, CultureInfo.InvariantCulture, out ulong value))
        {
            return false;
        }

        first = new LogIndex(value);
        return true;
    }

    /// <summary>If the file has the checksum of the supported version, only its version number is corrupt.</summary>
    /// <exception cref="StorageException">The file is of another version than this build's.</exception>
    public static void CheckVersion(string file, uint version, bool hasSupportedChecksum = false, uint supported = FormatVersion)
    {
        if (version != supported)
        {
            string problem = $"{file}: format version {version} is not supported (supported: version {supported})";
            throw hasSupportedChecksum
                ? StorageException.Corrupt($"{problem}; the number is corrupt, because the checksum is that of version {supported}")
                : new StorageException($"{problem}; start the node with the version of Wiber that wrote the file, or a newer one");
        }
    }

    public static string FolderOf(string path)
    {
        int slash = path.LastIndexOf('/');
        return slash < 0 ? "" : path[..slash];
    }
}

/// <summary>The files of a node's folder beside the log.</summary>
internal sealed class StoreFiles : IDisposable
{
    private StoreFiles(VoteFile vote, MembersFile members, ReceivedSnapshotFile snapshot)
    {
        Vote = vote;
        Members = members;
        Snapshot = snapshot;
    }

    public VoteFile Vote { get; }

    public MembersFile Members { get; }

    public ReceivedSnapshotFile Snapshot { get; }

    /// <summary>They hold nothing, as those of a new folder.</summary>
    public bool AreEmpty => Vote.State == default && Members.IsEmpty && Snapshot.State is null;

    /// <summary>Opens them, or makes what a new folder must have.</summary>
    /// <exception cref="StorageException">One is missing, damaged, or of another format version.</exception>
    public static StoreFiles Open(IDisk disk, bool isNew)
    {
        VoteFile? vote = null;
        MembersFile? members = null;
        try
        {
            vote = VoteFile.Open(disk, isNew);
            members = MembersFile.Open(disk, isNew);
            return new StoreFiles(vote, members, ReceivedSnapshotFile.Open(disk));
        }
        catch
        {
            vote?.Dispose();
            members?.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        Vote.Dispose();
        Members.Dispose();
        Snapshot.Dispose();
    }
}

/// <summary>Whole files that appear completely or not at all.</summary>
internal static class SmallFile
{
    private const int BytesMax = 64 * 1024;

    /// <summary>Writes under a temporary name, syncs, and renames, so that a crash leaves the old state or the new one.</summary>
    public static void Create(IDisk disk, string path, ReadOnlyMemory<byte> content)
    {
        string temporary = path + StorageLayout.TemporarySuffix;
        using (IDiskFile file = disk.Create(temporary, content.Length))
        {
            file.Write([content], 0);
            file.Sync();
        }

        disk.Rename(temporary, path);
        disk.SyncFolder(StorageLayout.FolderOf(path));
    }

    /// <summary>Whether the file exists, can be read, and has this content.</summary>
    /// <exception cref="FileAccessException">The file is locked.</exception>
    public static bool Matches(IDisk disk, string path, ReadOnlySpan<byte> content)
    {
        try
        {
            using IDiskFile file = disk.Open(path);
            using IMemoryOwner<byte> rented = MemoryPool<byte>.Shared.Rent(content.Length + 1);
            return content.SequenceEqual(rented.Memory.Span[..file.Read(rented.Memory.Span, 0)]);
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            return false;
        }
    }

    /// <exception cref="StorageException">It cannot be read, or is far larger than any file of ours.</exception>
    public static byte[] Read(IDisk disk, string path)
    {
        using IDiskFile file = disk.Open(path);
        long length = file.Length;
        if (length > BytesMax)
        {
            throw StorageException.Corrupt(
                $"{disk.Root}/{path}: the file is {length} bytes long, which exceeds the limit of {BytesMax} bytes; "
                + "it is corrupt, or Wiber did not write it");
        }

        byte[] content = new byte[length];
        int read = file.Read(content, 0);
        return content[..read];
    }
}
