using Microsoft.Data.Sqlite;
using SQLitePCL;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Files;
using Wiber.Protocol.Files;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// The broker's lookups in an SQLite file. Everything in it can be made again, from the log or from another node's, so a file
/// that cannot be trusted is set aside, and writing waits for the disk only when SQLite moves its write-ahead log into the file
/// (synchronous=NORMAL), which keeps the file whole even if the machine fails; the newest transactions may then be gone, unless
/// they were flushed, and the log has them.
/// </summary>
internal sealed partial class SqliteBrokerStore : IBrokerStore
{
    /// <summary>With less headroom, the write-ahead log must stay small. It is twice the log's usual limit.</summary>
    private const long TightHeadroomBytes = 32 * 1024 * 1024;

    private readonly SqliteFiles _files;
    private readonly BrokerStoreIdentity _identity;
    private readonly Func<bool> _canRebuild;
    private readonly ReadRetries _scrubReads = new();

    // Whoever copies the file must not have it replaced under him. Taken before the other one.
    private readonly Lock _copyGate = new();

    // For whoever writes. Looking up does not wait for it, but is never done while a snapshot is installed.
    private readonly Lock _writeGate = new();
    private volatile SqliteSession? _session;
    private volatile bool _isCorrupt;
    private volatile bool _isUnreadable;

    // Open loads the state to verify its pages. It is kept for the first Load, unless the file changes before that.
    private BrokerState? _initialState;

    private SqliteBrokerStore(SqliteFiles files, BrokerStoreIdentity identity, Func<bool> canRebuild)
    {
        _canRebuild = canRebuild;
        _files = files;
        _identity = identity;
        _session = new SqliteSession(files.Main, identity);
    }

    /// <summary>Whether <see cref="Open"/> found no usable file, and created an empty one.</summary>
    public bool IsNew { get; private init; }

    public SpaceLedger Space { private get; set; } = SpaceLedger.Unlimited;

    /// <summary>Receives the store's snapshots after their use.</summary>
    public DeletedFiles Deleted { set => _files.Deleted = value; }

    /// <summary>The memory limit of each snapshot in <see cref="SqliteViews"/>.</summary>
    public long ViewMemoryBytesMax { private get; set; } = 128 * 1024 * 1024;

    /// <summary>Notified of a corrupt page, even if the caller that read it tolerates failures.</summary>
    public Action<Exception>? OnCorruption { private get; set; }

    private SqliteSession Session =>
        _session ?? throw new BrokerStoreException($"{_files.Main}: the state store was closed after an earlier failure; restart the node");

    public BrokerState Load()
    {
        lock (_writeGate)
        {
            return Interlocked.Exchange(ref _initialState, null) ?? Guard(() => Session.Load());
        }
    }

    public bool TryFindMessageId(int topic, ReadOnlySpan<byte> id, out MessagePlace place)
    {
        try
        {
            MessagePlace? found = Session.Lookup.FindId(topic, id);
            place = found.GetValueOrDefault();
            return found is not null;
        }
        catch (SqliteException exception)
        {
            throw Failure(exception);
        }
    }

    public void ExcludeMessageIds(int topic, MessageBatchReader batch, Span<bool> excluded)
    {
        try
        {
            Session.Lookup.ExcludeIds(topic, batch, excluded);
        }
        catch (SqliteException exception)
        {
            throw Failure(exception);
        }
    }

    public KeyPlace? FindKey(KeyHash key)
    {
        try
        {
            return Session.Lookup.FindKey(key);
        }
        catch (SqliteException exception)
        {
            throw Failure(exception);
        }
    }

    public IReadOnlyList<ProducedBatch> FindBatches(ProducerKey producer, ulong through) =>
        Guard(() => Session.Lookup.FindBatches(producer, through));

    public JobRowEntry? SeekJobRow(JobRowKey from) => Guard(() => Session.Lookup.SeekJobRow(from));

    public OpenBlockRow? FindOpenBlock(int topic, int partition) => Guard(() => Session.Lookup.FindOpenBlock(topic, partition));

    public void ExcludeBlocks(int topic, int partition, long firstBlock, BlockProbe probe, Span<bool> excluded)
    {
        try
        {
            // While the file is being replaced there is none to ask.
            _session?.Blocks.Exclude(topic, partition, firstBlock, probe, excluded);
        }
        catch (SqliteException exception)
        {
            throw Failure(exception);
        }
    }

    public void Write(BrokerDelta delta)
    {
        if (_session is { IsWalFull: true })
        {
            // Waits for the copy whose read transaction prevents the checkpoint.
            lock (_copyGate)
            {
                lock (_writeGate)
                {
                    LimitWal();
                }
            }
        }

        lock (_writeGate)
        {
            _isIdle = false;
            _initialState = null;
            Commit(() =>
            {
                Session.Write(delta);
                return true;
            });
        }
    }

    public LogIndex Flush()
    {
        lock (_writeGate)
        {
            return Commit(() => Session.Flush());
        }
    }

    /// <summary>Verifies the next part of the files.</summary>
    /// <exception cref="BrokerStoreException">The store is corrupt.</exception>
    /// <exception cref="FileAccessException">A page cannot be read; the next call retries.</exception>
    public void Scrub(int bytes)
    {
        _scrubReads.Record(Use(session => session.Verifier.Scrub(bytes)));
        if (_scrubReads.IsFailing)
        {
            throw _scrubReads.AreExhausted && _canRebuild()
                ? Failure(SqliteFileCheck.ReadError("a page stays unreadable"))
                : new FileAccessException($"cannot read a page of {_files.Main}; check the disk");
        }
    }

    /// <inheritdoc cref="SqliteSession.ExpireCache"/>
    public int ExpireCache() => Use(session => session.ExpireCache());

    public long CopyBytes => Use(session => session.UsedBytes);

    /// <summary>Prefers a copy on disk, which is compact and stays valid under any load.</summary>
    public IBrokerSnapshot CreateSnapshot()
    {
        lock (_copyGate)
        {
            // A copy opens the files by name.
            Guard(_files.VerifyFolder);
            Use(session => session.Verifier.Scrub(bytes: 0));
            try
            {
                using IDisposable? reservation = Space.TryReserve(SpacePurpose.Rewrite, CopyBytes);
                if (reservation is not null)
                {
                    return Guard(Copy);
                }
            }
            catch (BrokerStoreFullException)
            {
                // The disk had less space than the measurement showed.
            }

            return Use(session => session.Views.Create(ViewMemoryBytesMax, () => Guard(VerifyForView)));
        }
    }

    public void Install(SnapshotHeader header, Stream content)
    {
        lock (_copyGate)
        {
            Guard(() => Prepare(header, content));
            lock (_writeGate)
            {
                Guard(ReplaceFile);
            }
        }
    }

    /// <summary>
    /// Closes the file. A corrupt one is set aside, so that the next start rebuilds it. An unreadable one may be intact, so it is
    /// set aside only if its replacement is certain.
    /// </summary>
    public void Dispose()
    {
        lock (_copyGate)
        {
            lock (_writeGate)
            {
                SqliteSession? session = _session;
                _session = null;
                if (_files.FindFolderProblem() is not null)
                {
                    Guard(() => session?.Abandon());
                    return;
                }

                Guard(() => session?.Dispose());
                if (session is not null && (_isCorrupt || session.Verifier.IsCorrupt || (_isUnreadable && _canRebuild())))
                {
                    Guard(_files.SetAside);
                }
            }
        }
    }

    /// <summary>For tests: makes the file as full as if the disk had no room for more than so many pages.</summary>
    internal void LimitPages(long pagesMax)
    {
        lock (_writeGate)
        {
            Session.LimitPages(pagesMax);
        }
    }

    private T Use<T>(Func<SqliteSession, T> action)
    {
        lock (_writeGate)
        {
            return Guard(() => action(Session));
        }
    }

    private void VerifyForView()
    {
        lock (_copyGate)
        {
            if (SqliteFileCheck.FindProblem(_files.Main, _identity.Cluster, applied: null) is { } problem)
            {
                throw new SqliteException(problem, raw.SQLITE_CORRUPT);
            }
        }
    }

    private SqliteBrokerSnapshot Copy()
    {
        string copy = _files.NextSnapshot();
        try
        {
            return Copy(copy);
        }
        catch
        {
            _files.DeleteSnapshot(copy);
            throw;
        }
    }

    private SqliteBrokerSnapshot Copy(string copy)
    {
        // On a connection of its own, so that the store is written and read meanwhile; the copy is of one moment all the same.
        using (SqliteConnection source = SqliteSession.Connect(_files.Main, SqliteOpenMode.ReadOnly))
        {
            source.CopyTo(copy);
        }

        using SqliteConnection made = SqliteSession.Connect(copy, SqliteOpenMode.ReadOnly);
        return new SqliteBrokerSnapshot(_files, copy, SqliteStateLoader.LoadApplied(made), made.ReadPragma("freelist_count") > 0);
    }

    /// <summary>Puts what came beside the file, makes it this node's, and makes sure that it is on the disk.</summary>
    private void Prepare(SnapshotHeader header, Stream content)
    {
        _files.DeleteNext();
        try
        {
            using (var file = new FileStream(
                _files.Next, FileMode.CreateNew, FileAccess.Write, FileShare.Read, IDiskFile.SyncStepBytes, FileOptions.WriteThrough))
            {
                header.CopyContent(content, file);
                file.Flush();
                DurableFile.Sync(file.SafeFileHandle);
            }

            _files.VerifyFolder();
            SqliteAdoption.Adopt(_files.Next, _identity.Cluster, header.Applied, _identity);
        }
        catch
        {
            _files.DeleteNext();
            throw;
        }
    }

    private void ReplaceFile()
    {
        _files.VerifyFolder();
        SqliteSession old = Session;
        _initialState = null;
        _session = null;
        try
        {
            old.CloseAlone();
            _files.Replace();
        }
        finally
        {
            _files.VerifyFolder();
            _session = new SqliteSession(_files.Main, _identity);
        }
    }

    private static bool IsFailure(Exception exception) =>
        exception is SqliteException or IOException or UnauthorizedAccessException or StorageException;

    private T Commit<T>(Func<T> write)
    {
        T result = Space.WriteMetadata(write, Guard);
        LimitWal();
        return result;
    }

    private void LimitWal()
    {
        try
        {
            long? freeBytes = Space.Measure() is { ReserveBytes: > 0, HeadroomBytes: < TightHeadroomBytes } usage ? usage.FreeBytes : null;
            Guard(() => Session.LimitWal(freeBytes));
        }
        catch (BrokerStoreFullException)
        {
            // The transaction is committed. The checkpoint is retried after the next one.
        }
    }

    private void Guard(Action action) => Guard(() =>
    {
        action();
        return true;
    });

    private T Guard<T>(Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            throw Failure(exception);
        }
    }

    private BrokerStoreException Failure(Exception exception)
    {
        // In another folder, the files look corrupt or missing.
        if (_files.FindFolderProblem() is ForeignFolderException foreign)
        {
            return new BrokerStoreException(foreign.Message, foreign);
        }

        if (exception is SqliteException { SqliteErrorCode: raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB })
        {
            var corruption = new BrokerStoreException($"the state store {_files.Main} is corrupt, and is moved to {_files.Unusable}", exception)
            {
                IsCorrupt = true,
            };
            _isCorrupt = true;
            OnCorruption?.Invoke(corruption);
            return corruption;
        }

        if (SqliteFileCheck.IsReadError(exception))
        {
            var failure = new BrokerStoreException($"cannot read the state store {_files.Main}: {exception.Message}", exception)
            {
                IsCorrupt = true,
            };
            _isUnreadable = true;
            OnCorruption?.Invoke(failure);
            return failure;
        }

        return IsFull(exception)
            ? new BrokerStoreFullException($"{_files.Main}: no space left on the disk", exception)
            : new BrokerStoreException(
                $"{_files.Main}: {exception.Message}. If the error persists, stop the node and delete this file; "
                + "the node rebuilds it at the next start.",
                exception)
            {
                IsFileUnavailable = exception is IOException or UnauthorizedAccessException or FileAccessException
                    or SqliteException { SqliteErrorCode: raw.SQLITE_CANTOPEN },
            };
    }

    /// <summary>SQLite has another word for it where it makes the index of its write-ahead log.</summary>
    private static bool IsFull(Exception exception) => exception switch
    {
        DiskFullException => true,
        SqliteException sqlite =>
            sqlite.SqliteErrorCode == raw.SQLITE_FULL || sqlite.SqliteExtendedErrorCode == raw.SQLITE_IOERR_SHMSIZE,
        _ => exception is IOException && DiskErrors.IsFull(exception.HResult),
    };
}
