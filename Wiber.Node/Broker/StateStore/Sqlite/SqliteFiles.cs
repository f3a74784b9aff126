using Microsoft.Data.Sqlite;
using Microsoft.Win32.SafeHandles;
using SQLitePCL;
using Wiber.Node.Broker.StateStore.Checksums;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Files;
using Wiber.Protocol.Files;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>The names of the files that belong to a store's file, and what happens to them as a whole.</summary>
/// <param name="path">The store's file.</param>
/// <param name="verifyFolder">See <see cref="OwnedDisk.Verify()"/>.</param>
internal sealed class SqliteFiles(string path, Action? verifyFolder = null)
{
    private const string MadePrefix = "made-";
    private const string MadeSuffix = ".db";

    // What SQLite puts beside a file; the journal only while a copy is being prepared.
    private static readonly string[] Companions = ["-wal", "-shm", "-journal"];

    private readonly PhysicalDisk _folder = new(Path.GetDirectoryName(Path.GetFullPath(path))!);
    private readonly List<string> _obsolete = [];
    private int _made;

    public string Main { get; } = path;

    /// <summary>What is to take the place of the store's file, still being made.</summary>
    public string Next { get; } = path + StorageLayout.TemporarySuffix;

    /// <summary>The last file that was set aside.</summary>
    public string Unusable { get; } = path + ".unusable";

    public DeletedFiles Deleted { private get; set; } = new();

    private string SnapshotFolder => Path.Combine(_folder.Root, "snapshot");

    /// <summary>
    /// Opens a file that SQLite may also have open. The framework would take a flock, which conflicts with SQLite's fcntl lock on
    /// macOS, NFS and SMB, even within one process.
    /// </summary>
    public static SafeFileHandle OpenRead(string file) => OperatingSystem.IsWindows()
        ? File.OpenHandle(file, share: FileShare.ReadWrite | FileShare.Delete)
        : UnixFiles.OpenUnlocked(file);

    /// <inheritdoc cref="OwnedDisk.Verify()"/>
    public void VerifyFolder() => verifyFolder?.Invoke();

    /// <summary>Returns the reason why no file may be changed by name, or null.</summary>
    public StorageException? FindFolderProblem()
    {
        try
        {
            VerifyFolder();
            return null;
        }
        catch (StorageException exception)
        {
            return exception;
        }
    }

    /// <summary>Deletes what an earlier process left unfinished.</summary>
    public void DeleteLeftovers()
    {
        Delete(Next);
        Delete(Next + StorageLayout.TemporarySuffix);
        if (Directory.Exists(SnapshotFolder))
        {
            foreach (string file in Directory.GetFiles(SnapshotFolder, MadePrefix + "*"))
            {
                SharedFile.Delete(file);
            }
        }
    }

    /// <summary>The size of the store's file, its companions, and all copies of it.</summary>
    public long MeasureBytes() =>
        Companions.Select(companion => Main + companion)
            .Concat([Main, Next, Unusable, Path.Combine(_folder.Root, StorageLayout.Checkpoint)])
            .Concat(ListSnapshots())
            .Sum(each => new FileInfo(each) is { Exists: true } file ? file.Length : 0);

    /// <summary>Renames the closed file instead of deleting it, because it may be the only copy of the state.</summary>
    public void SetAside()
    {
        Delete(Unusable);
        foreach (string suffix in Companions.Prepend("").Where(suffix => File.Exists(Main + suffix)))
        {
            SharedFile.Move(Main + suffix, Unusable + suffix, overwrite: true);
        }
    }

    /// <summary>A file that a failed start has left empty must not replace the one that was set aside.</summary>
    public void DeleteIfEmpty()
    {
        if (new FileInfo(Main) is { Exists: true, Length: 0 } && !ChecksumVfs.HasWal(Main))
        {
            Delete(Main);
        }
    }

    public void DeleteNext() => Delete(Next);

    /// <summary>A name for a copy of the store's file, unused so far.</summary>
    public string NextSnapshot()
    {
        Directory.CreateDirectory(SnapshotFolder);
        return Path.Combine(SnapshotFolder, $"{MadePrefix}{++_made}{MadeSuffix}");
    }

    /// <summary>Deletes a copy. One that another program has locked is deleted with a later copy. Thread-safe.</summary>
    public void DeleteSnapshot(string copy)
    {
        lock (_obsolete)
        {
            _obsolete.Add(copy);
            if (FindFolderProblem() is null)
            {
                _obsolete.RemoveAll(TryDelete);
            }
        }
    }

    /// <summary>
    /// Puts <see cref="Next"/>, which is synced, in the place of the store's file, which is closed. Before the rename is on
    /// the disk, it is sure that nothing beside the old file can be taken for a part of the new one.
    /// </summary>
    public void Replace()
    {
        VerifyFolder();
        foreach (string companion in Companions)
        {
            SharedFile.Delete(Main + companion);
        }

        _folder.SyncFolder("");
        Deleted.Unlink(Main, main => SharedFile.Move(Next, main, overwrite: true));
        _folder.SyncFolder("");
    }

    private string[] ListSnapshots()
    {
        try
        {
            return Directory.GetFiles(SnapshotFolder);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A measurement must not stop the node.
            return [];
        }
    }

    private bool TryDelete(string file)
    {
        try
        {
            Deleted.Unlink(file, SharedFile.Delete);
            return true;
        }
        catch (Exception exception) when (PhysicalErrors.IsAccessError(exception))
        {
            return false;
        }
    }

    private void Delete(string file)
    {
        VerifyFolder();
        foreach (string each in (string[])[file, .. Companions.Select(companion => file + companion)])
        {
            SharedFile.Delete(each);
        }
    }
}

/// <summary>Finds out whether a file can be used.</summary>
internal static class SqliteFileCheck
{
    private static readonly string Known = $"versions {SqliteSchema.FormatVersionMin} to {SqliteSchema.FormatVersionMax}";

    /// <summary>Why a node's own file cannot be used any more, or nothing.</summary>
    /// <exception cref="BrokerStoreException">The file is right and the log is wrong, or the file is of a newer
    /// build.</exception>
    public static string? FindProblem(string path, BrokerStoreIdentity identity, LogIndex lastLogIndex)
    {
        using SqliteConnection connection = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite);
        return FindProblem(connection, path, identity, lastLogIndex);
    }

    /// <summary>The last entry that a node's closed file has applied; 0 if the file is missing or unusable.</summary>
    public static LogIndex ReadApplied(string path, BrokerStoreIdentity identity)
    {
        try
        {
            if (!File.Exists(path) || WalBase.FindProblem(path) is not null || FindProblem(path, identity, LogIndex.MaxValue) is not null)
            {
                return LogIndex.Zero;
            }

            using SqliteConnection connection = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite);
            return SqliteStateLoader.LoadApplied(connection).Index;
        }
        catch (Exception exception) when (exception is SqliteException or IOException)
        {
            return LogIndex.Zero;
        }
    }

    /// <summary>Why the copy of another node's file cannot be taken over, or nothing.</summary>
    public static string? FindProblem(string path, string cluster, RollingHash? applied)
    {
        try
        {
            using SqliteConnection copy = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite);
            if (ReadVersion(copy) is not (>= SqliteSchema.FormatVersionMin and <= SqliteSchema.FormatVersionMax) and var version)
            {
                return $"it has format version {version}, but this version of Wiber supports {Known}";
            }

            string found = copy.ReadAll("SELECT cluster FROM meta", row => row.GetString(0))[0];
            if (found != cluster)
            {
                return $"it belongs to cluster {found}";
            }

            return !IsWhole(copy) ? "it is corrupt"
                : applied is not null && SqliteStateLoader.LoadApplied(copy) != applied
                    ? $"its state does not match the expected log position {applied}"
                : null;
        }
        catch (SqliteException exception) when (IsDamage(exception))
        {
            return exception.Message;
        }
    }

    /// <summary>
    /// What the file holds is wrong. Not so when it is in use or must not be opened: then it is not ours to delete.
    /// </summary>
    public static bool IsDamage(SqliteException exception) =>
        exception.SqliteErrorCode is raw.SQLITE_ERROR or raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB;

    /// <summary>To be asked first and alone: another version may have other columns.</summary>
    public static long? ReadVersion(SqliteConnection connection) =>
        connection.ExecuteScalar("SELECT format_version FROM meta") as long?;

    public static bool IsReadError(Exception exception) => exception is SqliteException { SqliteExtendedErrorCode: raw.SQLITE_IOERR_READ };

    public static SqliteException ReadError(string message) => new(message, raw.SQLITE_IOERR, raw.SQLITE_IOERR_READ);

    public static bool IsWhole(SqliteConnection connection)
    {
        long failedReads = ChecksumVfs.FailedReads;
        bool isWhole = connection.ExecuteScalar("PRAGMA quick_check(1)") is "ok";
        return ChecksumVfs.FailedReads == failedReads ? isWhole : throw ReadError("a page cannot be read");
    }

    private static string? FindProblem(
        SqliteConnection connection, string path, BrokerStoreIdentity identity, LogIndex lastLogIndex)
    {
        long? version = ReadVersion(connection);
        if (version > SqliteSchema.FormatVersionMax)
        {
            // What a newer build wrote may be all there is: the log's beginning may be gone.
            throw new BrokerStoreException(
                $"{path}: format version {version} is not supported (supported: {Known}); "
                + "start the node with the version of Wiber that wrote the file, or a newer one");
        }

        if (version is not >= SqliteSchema.FormatVersionMin)
        {
            return "it has an older format version";
        }

        (string cluster, string node, ulong applied, bool clean, string boot) = connection.ReadAll(
            "SELECT cluster, node, applied_index, clean, boot FROM meta",
            row => (
                row.GetString(0), row.GetString(1), unchecked((ulong)row.GetInt64(2)), row.GetBoolean(3), row.GetString(4)))[0];
        if (cluster != identity.Cluster || node != identity.Node)
        {
            throw new ForeignFolderException(
                $"{path} belongs to node {node} of cluster {cluster}, not to node {identity.Node} of cluster {identity.Cluster}; "
                + "move the file away, and the node rebuilds its own at the next start");
        }

        if (applied > lastLogIndex.Value)
        {
            // Only what is on this disk is applied, so the log has lost what this node acknowledged: the file is right and the
            // log is wrong.
            throw new BrokerStoreException(
                $"{path}: this node had applied log index {applied}, but its log ends at {lastLogIndex}: "
                + "acknowledged entries are missing from the log folder",
                StorageException.Corrupt($"the log entries after {lastLogIndex} are missing"));
        }

        // What a killed process wrote is whole, the system has it. Only a failed machine can leave damage, and only then is
        // reading the whole file worth its time.
        bool mayBeDamaged = !clean && !BootIdentity.IsCurrent(boot);
        return mayBeDamaged && !IsWhole(connection) ? "it is corrupt" : null;
    }
}

/// <summary>Makes a copy of another store's file a node's own.</summary>
internal static class SqliteAdoption
{
    /// <summary>Checks the copy and writes into it whose it is; returns when that is on the disk.</summary>
    /// <param name="path">The copy; nobody has it open.</param>
    /// <param name="cluster">Whose state it must be.</param>
    /// <param name="applied">Which state.</param>
    /// <param name="identity">Whose it becomes.</param>
    /// <exception cref="InvalidSnapshotException">It cannot be used.</exception>
    public static void Adopt(string path, string cluster, RollingHash applied, BrokerStoreIdentity identity)
    {
        try
        {
            ChecksumMigration.TryRun(new SqliteFiles(path));
        }
        catch (SqliteException exception) when (SqliteFileCheck.IsDamage(exception))
        {
            throw new InvalidSnapshotException($"the snapshot cannot be used: {exception.Message}");
        }

        if (SqliteFileCheck.FindProblem(path, cluster, applied) is { } problem)
        {
            throw new InvalidSnapshotException($"the snapshot cannot be used: {problem}");
        }

        using StoreConnection connection = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite);
        connection.Execute("PRAGMA synchronous = FULL; PRAGMA journal_mode = DELETE");

        // If the disk fills up here, the node still has its own file.
        SqliteSchema.Complete(connection);
        using var update = new SqliteStatement(connection, "UPDATE meta SET cluster = ?, node = ?, clean = 0, boot = ?");
        update.Bind(identity.Cluster).Bind(identity.Node).Bind(BootIdentity.Read()).Run();
    }
}

/// <summary>A copy of a store's file, which is deleted with it.</summary>
internal sealed class SqliteBrokerSnapshot : ISqliteSnapshot
{
    private readonly SqliteFiles _files;
    private readonly string _path;
    private readonly SafeFileHandle _file;
    private readonly bool _hasFreePages;

    public SqliteBrokerSnapshot(SqliteFiles files, string path, RollingHash applied, bool hasFreePages)
    {
        _hasFreePages = hasFreePages;
        _files = files;
        _path = path;

        // FindProblem opens the file for writing, as a restore does: SQLite checks less of a read-only file.
        _file = SqliteFiles.OpenRead(path);
        Applied = applied;
        Length = RandomAccess.GetLength(_file);
    }

    public RollingHash Applied { get; }

    public long Length { get; }

    public string? FindProblem(string cluster) => SqliteFileCheck.FindProblem(_path, cluster, Applied);

    /// <summary>Verifies whole pages, because a corrupt snapshot would stop the follower that installs it.</summary>
    public int Read(long offset, Span<byte> buffer)
    {
        const int Page = PageChecksum.PageBytes;
        int count = (int)Math.Clamp(Length - offset, 0, buffer.Length);
        int skipped = (int)(offset % Page);
        int bytes = count == 0 ? 0 : (skipped + count + Page - 1) / Page * Page;
        using BufferPool.Lease rented = BufferPool.Shared.Borrow(bytes + Page);
        Span<byte> pages = rented.Span;
        try
        {
            int total = 0;
            for (int read = -1; read != 0 && total < bytes; total += read)
            {
                read = RandomAccess.Read(_file, pages[total..bytes], offset - skipped + total);
            }

            for (int start = 0; start < bytes; start += Page)
            {
                if (total < bytes || !IsIntact(pages.Slice(start, Page), offset - skipped + start))
                {
                    throw new BrokerStoreException($"{_path}: this copy of the state store is corrupt") { IsCorrupt = true };
                }
            }

            pages.Slice(skipped, count).CopyTo(buffer);
            return count;
        }
        catch (IOException exception)
        {
            throw new BrokerStoreException($"{_path}: {exception.Message}", exception) { IsFileUnavailable = true };
        }
    }

    public void Dispose()
    {
        _file.Dispose();
        _files.DeleteSnapshot(_path);
    }

    private bool IsIntact(ReadOnlySpan<byte> page, long position) =>
        PageChecksum.Matches(page, position)
        || ((_hasFreePages || position == PageChecksum.LockPagePosition) && !page.ContainsAnyExcept((byte)0));
}

/// <summary>Tells one start of the machine from the next.</summary>
internal static class BootIdentity
{
    private const string LinuxPath = "/proc/sys/kernel/random/boot_id";

    /// <summary>Every release overwrites the boot id when it opens a file, so this shows whether the last one updated the checksums.</summary>
    private const string Prefix = "crc32c:";

    /// <summary>The value for <c>meta.boot</c>. Only Linux has a boot id.</summary>
    public static string Read() => Prefix + (File.Exists(LinuxPath) ? File.ReadAllText(LinuxPath).Trim() : "");

    public static bool IsCurrent(string boot) => boot != Prefix && boot == Read();

    /// <summary>False for a corrupt prefix.</summary>
    public static bool IsFromEarlierRelease(string boot) => boot.Length == 0 || Guid.TryParse(boot, out _);
}
