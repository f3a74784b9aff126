using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Background.Retention;

/// <summary>Deletes the snapshot that this node created for its followers once they have stopped reading it.</summary>
internal sealed class SnapshotExpiryJob(SnapshotSource snapshots, long idleMs) : IBackgroundTask
{
    private long? _dueMs;

    public string Name => "snapshot_expiry";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _dueMs ??= nowMs + idleMs;
        if (nowMs >= _dueMs)
        {
            _dueMs = nowMs + idleMs;
            snapshots.CloseUnused();
        }

        return [];
    }
}
