using System.Globalization;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using Wiber.Node.Broker.StateStore.Checksums;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// An open file: a connection that writes, by one thread at a time, and others that look up ids and blocks meanwhile.
/// </summary>
internal sealed class SqliteSession : IDisposable
{
    // The size at which the write-ahead log is checkpointed, so that syncs are seconds apart under full load.
    private const long WalBytesMax = 16 * 1024 * 1024;

    // The same on a disk that is almost full, so that the file is reused and does not grow into the reserve.
    private const long TightWalBytesMax = 128 * 1024;

    // While a copy prevents checkpoints, the log may grow to the size of the database, or to this size if that is more.
    private const long BlockedWalBytesMin = 2 * WalBytesMax;

    private const int CacheKiB = 16 * 1024;

    // Enough for the interior pages of ten million keys. SQLite frees this cache at every commit, and the threads that refill it
    // each keep that much memory in their allocator arenas.
    private const int LookupCacheKiB = 4 * 1024;

    // Copies and checks read each page once, so a larger cache would only raise the peak memory.
    private const int ScanCacheKiB = 1024;

    private readonly StoreConnection _connection;
    private readonly SqliteDeltaWriter _writer;
    private readonly string _path;
    private long _walBytesMax;
    private long _largestWritePages;

    // The ADO.NET layer looks for SQLite by the names of types, which native code does not have.
    static SqliteSession()
    {
        Batteries_V2.Init();
        ChecksumVfs.Register();
    }

    /// <summary>Opens a file, or makes an empty one if there is none, and marks it as in use.</summary>
    public SqliteSession(string path, BrokerStoreIdentity identity)
    {
        bool isNew = !File.Exists(path);
        _path = path;
        _connection = Connect(path, SqliteOpenMode.ReadWriteCreate, CacheKiB);
        try
        {
            if (isNew)
            {
                // A journal on the disk would cost two syncs, to bring back an empty file.
                _connection.Execute("PRAGMA journal_mode = MEMORY; PRAGMA auto_vacuum = INCREMENTAL");
            }

            _connection.Execute("PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0");
            bool hasWal = ChecksumVfs.HasWal(path);
            Verifier = new StateVerifier(_connection);
            if (_connection.ExecuteScalar("SELECT count(*) FROM sqlite_master") is 0L)
            {
                SqliteSchema.Create(_connection, identity.Cluster, identity.Node);
            }
            else
            {
                SqliteSchema.Complete(_connection);
            }

            using (var update = new SqliteStatement(_connection, "UPDATE meta SET clean = 0, boot = ?"))
            {
                update.Bind(BootIdentity.Read()).Run();
            }

            if (!hasWal && !isNew)
            {
                WalBase.Record(_connection);
            }

            Views = new SqliteViews(_connection, path);
            _writer = new SqliteDeltaWriter(_connection);
            Lookup = new SqliteApplierLookup(Connect(path, SqliteOpenMode.ReadOnly, LookupCacheKiB));
            Blocks = new SqliteBlockLookup(Connect(path, SqliteOpenMode.ReadOnly, CacheKiB));
        }
        catch
        {
            Lookup?.Dispose();
            _connection.Dispose();
            Verifier?.Dispose();
            throw;
        }
    }

    /// <summary>Whether a reader prevented the last checkpoint, and the write-ahead log must not grow any further.</summary>
    public bool IsWalFull { get; private set; }

    public SqliteViews Views { get; }

    public StateVerifier Verifier { get; }

    /// <summary>The size of the database without its free pages.</summary>
    public long UsedBytes => (_connection.ReadPragma("page_count") * _connection.ReadPragma("page_size")) - FreeBytes;

    public SqliteApplierLookup Lookup { get; }

    public SqliteBlockLookup Blocks { get; }

    public long FreeBytes => _connection.ReadPragma("freelist_count") * _connection.ReadPragma("page_size");

    /// <summary>Whether the file can shrink in steps. A file of an older release cannot until it was rebuilt.</summary>
    public bool IsIncremental => _connection.ReadPragma("auto_vacuum") != 0;

    /// <inheritdoc cref="SqliteDeltaWriter.IsSweeping"/>
    public bool IsSweeping => _writer.IsSweeping;

    public static StoreConnection Connect(string path, SqliteOpenMode mode, int cacheKiB = ScanCacheKiB, string? vfs = ChecksumVfs.Name)
    {
        var settings = new SqliteConnectionStringBuilder { DataSource = path, Mode = mode, Pooling = false, Vfs = vfs };
        var connection = new StoreConnection(settings.ToString());
        try
        {
            connection.Open();
            if (vfs is not null)
            {
                StateVerifier.Attach(connection);
            }

            if (mode != SqliteOpenMode.ReadOnly && new FileInfo(path) is { Exists: true, Length: 0 })
            {
                ChecksumVfs.Reserve(connection);
            }

            // On macOS a sync without fullfsync ends in the memory of the drive; elsewhere it changes nothing.
            connection.Execute($"PRAGMA synchronous = NORMAL; PRAGMA fullfsync = ON; PRAGMA cache_size = -{cacheKiB}");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    public BrokerState Load() => SqliteStateLoader.Load(_connection);

    /// <summary>
    /// Checkpoints the write-ahead log if it is over its limit, so that the next write starts it from the beginning. SQLite's
    /// automatic checkpoint runs inside the commit, while a lookup may hold an older snapshot, and then never completes.
    /// </summary>
    /// <param name="tightFreeBytes">The free space of the disk if it is almost full; otherwise null.</param>
    public void LimitWal(long? tightFreeBytes)
    {
        long bytesMax = tightFreeBytes is null ? WalBytesMax : TightWalBytesMax;
        if (bytesMax != _walBytesMax)
        {
            _connection.Execute(string.Create(CultureInfo.InvariantCulture, $"PRAGMA journal_size_limit = {bytesMax}"));
            _walBytesMax = bytesMax;
        }

        IsWalFull = false;

        // A checkpoint that does not fit would take the last free bytes and gain nothing.
        if (new FileInfo(_path + "-wal") is { Exists: true } wal && wal.Length > bytesMax
            && (tightFreeBytes is null || CheckpointGrowthBytes() <= tightFreeBytes))
        {
            Verifier.CheckFiles();
            Views.Preserve();
            Lookup.Refresh();
            bool isComplete = _connection.ReadAll("PRAGMA wal_checkpoint(PASSIVE)", row => row.GetInt64(1) == row.GetInt64(2))[0];
            IsWalFull = !isComplete && wal.Length > Math.Max(BlockedWalBytesMin, new FileInfo(_path).Length);

            // A lookup that begins after a complete checkpoint does not use the log, so it does not prevent the restart.
            Lookup.Refresh();
            if (isComplete)
            {
                WalBase.Record(_connection);
            }
        }
    }

    /// <summary>
    /// Evicts the writer's least recently used pages, down to twice the largest write since the previous call. SQLite itself
    /// keeps every page until the cache is full.
    /// </summary>
    /// <returns>The number of bytes freed.</returns>
    public int ExpireCache()
    {
        int before = MeasureCache();
        _connection.Execute(string.Create(
            CultureInfo.InvariantCulture, $"PRAGMA cache_size = {2 * _largestWritePages}; PRAGMA cache_size = -{CacheKiB}"));
        _largestWritePages = 0;
        return before - MeasureCache();
    }

    /// <summary>Returns free pages to the file system.</summary>
    /// <param name="bytesMax">Limits the step, if the file <see cref="IsIncremental"/>.</param>
    public void Vacuum(long bytesMax)
    {
        if (IsIncremental)
        {
            long pages = bytesMax / _connection.ReadPragma("page_size");
            _connection.ReadAll(string.Create(CultureInfo.InvariantCulture, $"PRAGMA incremental_vacuum({pages})"), _ => 0);
        }
        else
        {
            _connection.Execute("PRAGMA temp_store = MEMORY; PRAGMA auto_vacuum = INCREMENTAL; VACUUM; PRAGMA temp_store = DEFAULT");
        }

        Verifier.CheckFiles();
        Views.Preserve();
        Lookup.Refresh();
        if (_connection.ExecuteScalar("PRAGMA wal_checkpoint(TRUNCATE)") is 0L)
        {
            WalBase.Record(_connection);
        }
    }

    /// <inheritdoc cref="SqliteDeltaWriter.Write"/>
    public void Write(BrokerDelta? delta)
    {
        Lookup.Pin();
        _writer.Write(delta);
        Lookup.Refresh(_writer.WrittenKeys, _writer.WrittenIds);
        raw.sqlite3_db_status(_connection.Handle, raw.SQLITE_DBSTATUS_CACHE_WRITE, out int pages, out _, resetFlg: 1);
        _largestWritePages = Math.Max(_largestWritePages, pages);
    }

    /// <summary>
    /// A transaction with synchronous=FULL syncs the write-ahead log, and with it every transaction before. Moving the log
    /// into the file would do it too, but not while somebody reads. The transaction must change something: one that writes
    /// what is there already writes, and syncs, nothing.
    /// </summary>
    public LogIndex Flush()
    {
        _connection.Execute("PRAGMA synchronous = FULL");
        try
        {
            _connection.Execute("UPDATE meta SET flush_count = flush_count + 1");
        }
        finally
        {
            _connection.Execute("PRAGMA synchronous = NORMAL");
        }

        return SqliteStateLoader.LoadApplied(_connection).Index;
    }

    public void LimitPages(long pagesMax) =>
        _connection.Execute(string.Create(CultureInfo.InvariantCulture, $"PRAGMA max_page_count = {pagesMax}"));

    /// <summary>Marks the file as closed properly, if there is room, and lets go of it.</summary>
    public void Dispose()
    {
        CloseParts();
        using (Verifier)
        using (_connection)
        {
            try
            {
                Verifier.CheckFiles();
                _connection.Execute("UPDATE meta SET clean = 1");
            }
            catch (SqliteException exception)
                when (exception.SqliteErrorCode is raw.SQLITE_FULL or raw.SQLITE_CORRUPT || SqliteFileCheck.IsReadError(exception))
            {
                // The flag only saves a check of the whole file after the next reboot.
            }
        }
    }

    /// <summary>
    /// Lets go of the file such that nothing that belongs to it lies beside it any more: a write-ahead log that stayed would be
    /// taken for one of the file that comes next.
    /// </summary>
    public void CloseAlone()
    {
        CloseParts();
        using (Verifier)
        using (_connection)
        {
            Invariant.Require(_connection.ExecuteScalar("PRAGMA journal_mode = DELETE") is "delete");
        }
    }

    /// <summary>Closes the file without using its name, which may belong to another folder's file by now.</summary>
    public void Abandon()
    {
        CloseParts();
        using (Verifier)
        using (_connection)
        {
            WalBase.KeepOnClose(_connection);
        }
    }

    private void CloseParts()
    {
        Views.Dispose();
        Blocks.Dispose();
        Lookup.Dispose();
        _connection.FinalizeStatements();
    }

    private int MeasureCache()
    {
        raw.sqlite3_db_status(_connection.Handle, raw.SQLITE_DBSTATUS_CACHE_USED, out int bytes, out _, resetFlg: 0);
        return bytes;
    }

    private long CheckpointGrowthBytes() => UsedBytes + FreeBytes - new FileInfo(_path).Length;
}
