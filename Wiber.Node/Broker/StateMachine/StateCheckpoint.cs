using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>
/// A synced copy of the state store, in the format of a snapshot. The log is kept from the checkpoint on, so even a single node can
/// rebuild a corrupt state store after older entries were archived. For one thread.
/// </summary>
internal sealed class StateCheckpoint
{
    public const string TemporaryPath = StorageLayout.Checkpoint + StorageLayout.TemporarySuffix;

    private const int CopyBytes = 256 * 1024;

    private readonly IDisk _disk;
    private readonly StorageException? _headerError;

    /// <summary>Reads the header of the checkpoint. One whose header is corrupt counts as missing.</summary>
    public StateCheckpoint(IDisk disk)
    {
        _disk = disk;
        DeleteFile(TemporaryPath);
        if (!disk.Exists(StorageLayout.Checkpoint))
        {
            return;
        }

        // The process may have been killed between renaming the file and syncing the folder.
        disk.SyncFolder("");
        using var stream = new DiskFileStream(disk.Open(StorageLayout.Checkpoint));
        try
        {
            (Applied, Bytes) = (SnapshotHeader.Read(stream).Applied.Index, stream.Length);
        }
        catch (InvalidSnapshotException)
        {
            Applied = LogIndex.Zero;
        }
        catch (StorageException exception) when (exception.IsUnreadable)
        {
            _headerError = exception;
        }
    }

    /// <summary>The checkpoint is the state after this entry; 0 if there is none.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>The size of the last checkpoint.</summary>
    public long Bytes { get; private set; }

    /// <summary>Reads everything that a rebuild of the state store needs, and returns whether it is intact. For any thread.</summary>
    public static bool CanRebuildState(IDisk disk, LogStore log)
    {
        try
        {
            LogIndex last = log.LastIndex;
            LogIndex read = log.PreviousIndex == LogIndex.Zero ? LogIndex.Zero : ReadAll(disk);
            while (read < last && read >= log.PreviousIndex && log.Read(read.Next, last, CopyBytes) is [.., var entry])
            {
                read = entry.Index;
            }

            return read == last;
        }
        catch (Exception exception) when (exception is InvalidSnapshotException or StorageException)
        {
            return false;
        }
    }

    /// <summary>Replaces the checkpoint with the state that was last written to the store.</summary>
    /// <exception cref="DiskFullException">The disk is full; the previous checkpoint remains.</exception>
    /// <exception cref="BrokerStoreFullException">The disk is full; the previous checkpoint remains.</exception>
    /// <exception cref="FileAccessException">A file is locked; the previous checkpoint remains.</exception>
    public void Save(IBrokerStore store, SpaceLedger space)
    {
        using IBrokerSnapshot state = CreateSnapshot(store, space);
        using IDisposable reservation = space.Reserve(SpacePurpose.Rewrite, SnapshotHeader.Bytes + state.Length);
        try
        {
            Write(state);
            _disk.Rename(TemporaryPath, StorageLayout.Checkpoint);
        }
        catch (Exception exception) when (exception is DiskFullException or FileAccessException or BrokerStoreFullException)
        {
            DeleteFile(TemporaryPath);
            throw;
        }
        catch (BrokerStoreException exception) when (exception.IsFileUnavailable)
        {
            DeleteFile(TemporaryPath);
            throw new FileAccessException(exception.Message, exception);
        }

        _disk.SyncFolder("");
        (Applied, Bytes) = (state.Applied.Index, SnapshotHeader.Bytes + state.Length);
    }

    /// <summary>Makes a new checkpoint due. The file stays until that one replaces it.</summary>
    public void Invalidate() => Applied = LogIndex.Zero;

    public void Delete()
    {
        // A corrupt checkpoint must not count, even if it cannot be deleted.
        Invalidate();
        DeleteFile(StorageLayout.Checkpoint);
    }

    /// <summary>Verifies the whole checkpoint; returns whether it was corrupt, missing or an older copy.</summary>
    /// <exception cref="StorageException">A read failed; the file is kept.</exception>
    public bool DeleteIfCorrupt()
    {
        if (_disk.Exists(StorageLayout.Checkpoint) ? IsIntact() : Applied == LogIndex.Zero)
        {
            return false;
        }

        Delete();
        return true;
    }

    /// <summary>
    /// Installs the checkpoint if the broker's state is older than the start of the log, and the log continues the checkpoint.
    /// </summary>
    /// <returns>Whether it was installed. If it is corrupt, it is deleted, and the state must come from another node.</returns>
    /// <exception cref="StorageException">The checkpoint is needed, but a read failed; the file is kept.</exception>
    public bool TryRestore(MessageBroker broker, LogStore log)
    {
        if (broker.AppliedIndex < log.PreviousIndex && _headerError is not null)
        {
            throw _headerError;
        }

        if (broker.AppliedIndex >= log.PreviousIndex || Applied < log.PreviousIndex || Applied > log.LastIndex)
        {
            return false;
        }

        try
        {
            using var stream = new DiskFileStream(_disk.Open(StorageLayout.Checkpoint));
            return broker.Install(stream);
        }
        catch (InvalidSnapshotException)
        {
            Delete();
            return false;
        }
        catch (BrokerStoreException exception) when (exception.InnerException is StorageException { IsUnreadable: true } cause)
        {
            throw cause;
        }
    }

    private static LogIndex ReadAll(IDisk disk)
    {
        using var stream = new DiskFileStream(disk.Open(StorageLayout.Checkpoint));
        SnapshotHeader header = SnapshotHeader.Read(stream);
        header.CopyContent(stream, Stream.Null);
        return header.Applied.Index;
    }

    private bool IsIntact()
    {
        try
        {
            return ReadAll(_disk) >= Applied;
        }
        catch (Exception exception)
            when (exception is InvalidSnapshotException or StorageException { IsCorruption: true, IsUnreadable: false })
        {
            return false;
        }
    }

    private static IBrokerSnapshot CreateSnapshot(IBrokerStore store, SpaceLedger space)
    {
        // The store must not take the checkpoint's space for a copy of its own.
        using IDisposable? reservation = space.TryReserve(SpacePurpose.Rewrite, SnapshotHeader.Bytes + store.CopyBytes);
        try
        {
            return store.CreateSnapshot();
        }
        catch (BrokerStoreException exception) when (exception.IsFileUnavailable)
        {
            throw new FileAccessException($"cannot copy the state store: {exception.InnerException?.Message}", exception);
        }
    }

    private void Write(IBrokerSnapshot state)
    {
        byte[] buffer = new byte[CopyBytes];
        using IDiskFile file = _disk.Create(TemporaryPath, SnapshotHeader.Bytes + state.Length);
        SnapshotHeader.Of(state).Write(buffer);
        file.Write([buffer.AsMemory(0, SnapshotHeader.Bytes)], 0);
        for (long offset = 0; offset < state.Length;)
        {
            int read = state.Read(offset, buffer);
            Invariant.Require(read > 0);
            file.Write([buffer.AsMemory(0, read)], SnapshotHeader.Bytes + offset);
            offset += read;
            if (offset % IDiskFile.SyncStepBytes < read)
            {
                file.Sync();
            }
        }

        file.Sync();
    }

    private void DeleteFile(string path)
    {
        if (_disk.Exists(path))
        {
            _disk.Delete(path);
        }
    }
}
