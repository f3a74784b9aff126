using Microsoft.Data.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Broker.StateStore.Sqlite;

// Decides at startup whether the file is used or rebuilt.
internal sealed partial class SqliteBrokerStore
{
    /// <summary>
    /// Opens the file. Creates an empty one if it is missing, corrupt or too old. The caller must
    /// then replay the log, or install a snapshot if the log no longer has the entries.
    /// </summary>
    /// <param name="path">The file, whose folder must exist. Its copies are created in the folder <c>snapshot</c> beside it.</param>
    /// <param name="identity">The owner of the state.</param>
    /// <param name="lastLogIndex">The end of this node's log.</param>
    /// <param name="logger">Receives a warning if the file is rebuilt.</param>
    /// <param name="verifyFolder">Called before files are changed by name. See <see cref="OwnedDisk.Verify()"/>.</param>
    /// <param name="canRebuild">Whether the state can be rebuilt from this node's other files, so that an unreadable file may go.</param>
    /// <exception cref="StorageException">The file is unreadable, and stays in place.</exception>
    /// <exception cref="ForeignFolderException">The file belongs to another cluster or node.</exception>
    /// <exception cref="BrokerStoreException">The file can be neither used nor replaced, or it is ahead of the log.</exception>
    public static SqliteBrokerStore Open(
        string path,
        BrokerStoreIdentity identity,
        LogIndex lastLogIndex,
        ILogger logger,
        Action? verifyFolder = null,
        Func<bool>? canRebuild = null)
    {
        canRebuild ??= () => false;
        try
        {
            var files = new SqliteFiles(path, verifyFolder);
            files.DeleteLeftovers();
            files.DeleteIfEmpty();
            if (File.Exists(path))
            {
                if (TryOpenExisting(files, identity, lastLogIndex, logger, canRebuild) is { } existing)
                {
                    return existing;
                }

                // Closing a corrupt store has already moved it.
                if (File.Exists(path))
                {
                    files.SetAside();
                }
            }

            return new SqliteBrokerStore(files, identity, canRebuild) { IsNew = true };
        }
        catch (SqliteException exception) when (SqliteFileCheck.IsReadError(exception))
        {
            throw StorageException.Unreadable($"cannot read {path}: {exception.Message}", exception);
        }
        catch (Exception exception) when (IsFailure(exception) && exception is not (ForeignFolderException or FileAccessException))
        {
            throw IsFull(exception)
                ? new BrokerStoreFullException($"{path}: no space left on the disk", exception)
                : new BrokerStoreException($"cannot open {path}: {exception.Message}", exception);
        }
    }

    private static SqliteBrokerStore? TryOpenExisting(
        SqliteFiles files, BrokerStoreIdentity identity, LogIndex lastLogIndex, ILogger logger, Func<bool> canRebuild)
    {
        SqliteBrokerStore? store = null;
        try
        {
            string? mismatch = WalBase.FindProblem(files.Main);
            if (mismatch is null && !ChecksumMigration.TryRun(files))
            {
                LogNoChecksums(logger, files.Main);
            }

            if ((mismatch ?? SqliteFileCheck.FindProblem(files.Main, identity, lastLogIndex)) is { } problem)
            {
                LogRebuild(logger, files.Main, problem, files.Unusable);
                return null;
            }

            store = new SqliteBrokerStore(files, identity, canRebuild);
            store._initialState = store.Session.Load();
            return store;
        }
        catch (SqliteException exception) when (SqliteFileCheck.IsDamage(exception) || SqliteFileCheck.IsReadError(exception))
        {
            store?.Dispose();
            if (SqliteFileCheck.IsReadError(exception) && !canRebuild())
            {
                throw;
            }

            LogRebuild(logger, files.Main, exception.Message, files.Unusable);
            return null;
        }
    }

    [LoggerMessage(
        EventId = 1, Level = LogLevel.Warning, Message = "rebuilding the state store {Path}: {Problem} (the old file is now {Old})")]
    private static partial void LogRebuild(ILogger logger, string path, string problem, string old);

    [LoggerMessage(
        EventId = 2,
        Level = LogLevel.Warning,
        Message = "the state store {Path} has no checksums; to add them, restart the node with twice the file's size free on its disk")]
    private static partial void LogNoChecksums(ILogger logger, string path);
}
