using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Recovery;

/// <summary>Copies the state without a leader. The snapshot becomes the receiver's checkpoint, which its next start verifies and installs.</summary>
internal sealed class StateTransfer(RecoveryParts parts, ServingParts node)
{
    /// <summary>Returns the requested chunk, if any. For any thread.</summary>
    public SnapshotPiece? Supply(PeerLogRequest request)
    {
        try
        {
            return request.State is var (id, offset) && !node.Digests.IsInDoubt
                ? node.Snapshots.Read(id, offset, IntactEntries.PageBytes, request.After)
                : null;
        }
        catch (Exception exception) when (exception is BrokerStoreException or IOException or ObjectDisposedException)
        {
            parts.Logger.LogError("cannot create a snapshot for another node: {Reason}", exception.Message);
            return null;
        }
    }

    /// <summary>Returns false if the transfer fails, or if this node's log does not continue the state. It blocks.</summary>
    public bool TryFetch(Func<PeerLogRequest, PeerLog?> ask)
    {
        var request = new PeerLogRequest { After = node.Log.PreviousIndex, State = (0, 0) };
        if (node.Broker.AppliedIndex >= request.After
            || ask(request)?.State is not { } first
            || node.Log.FindBase(first.StateIndex) is not { } own
            || ask(new PeerLogRequest(first.StateIndex))?.Base?.Link != own.Link)
        {
            return false;
        }

        using IDisposable? reservation = parts.Space.TryReserve(SpacePurpose.Replicate, first.TotalBytes);
        try
        {
            if (reservation is null || !TryWrite(first, offset => ask(request with { State = (first.SnapshotId, offset) })?.State))
            {
                return false;
            }

            parts.Disk.Rename(StateCheckpoint.TemporaryPath, StorageLayout.Checkpoint);
            parts.Disk.SyncFolder("");
            return true;
        }
        finally
        {
            if (parts.Disk.Exists(StateCheckpoint.TemporaryPath))
            {
                parts.Disk.Delete(StateCheckpoint.TemporaryPath);
            }
        }
    }

    /// <summary>The archiver does not use the temporary file while the state is older than the log.</summary>
    private bool TryWrite(SnapshotPiece first, Func<long, SnapshotPiece?> fetch)
    {
        using IDiskFile file = parts.Disk.Create(StateCheckpoint.TemporaryPath, first.TotalBytes);
        for (SnapshotPiece? chunk = first; chunk?.SnapshotId == first.SnapshotId; chunk = fetch(chunk.Offset + chunk.Data.Length))
        {
            file.Write([chunk.Data], chunk.Offset);
            if (chunk.Offset + chunk.Data.Length == first.TotalBytes)
            {
                file.Sync();
                return true;
            }
        }

        return false;
    }
}

/// <summary>The node must open its files again to install the result of a <see cref="StateTransfer"/>.</summary>
internal sealed class StateFetchedException(string message) : StorageException(message);
