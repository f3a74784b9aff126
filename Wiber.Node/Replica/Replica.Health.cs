using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

// The replica's part of the health verdict. It counts ticks, so a paused or starved process does not blame its disk.
internal sealed partial class Replica
{
    private readonly CatchUpTarget _catchUp;
    private readonly Handover _handover;

    /// <summary>The ticks for which a write has been pending without any write completing.</summary>
    private long _stalledTicks;

    private HealthVerdict Health => _options.IsDiskFull() ? HealthVerdict.DiskFull
        : _stalledTicks >= _options.UnhealthyTicks ? HealthVerdict.DiskStalled
        : IsBehindSnapshot ? HealthVerdict.AwaitsSnapshot
        : HealthVerdict.Ok;

    private void TickHealth()
    {
        _stalledTicks += _handedToDisk > _persistedSequence ? 1 : 0;
        _catchUp.Tick(_nowTick);
        if (LeadsBehindSnapshot && !_core.IsTransferring)
        {
            // Its log may have been needed to win the election, but it cannot serve any client.
            _core.TransferLeadership(null);
        }

        _handover.Tick(_nowTick, Health == HealthVerdict.DiskFull ? Health.Describe() : null);
    }

    private void LoadSnapshot(SnapshotLoad load)
    {
        if (Health.ServesCopies())
        {
            _output.LoadSnapshot(load);
        }
        else
        {
            _core.SnapshotLoaded(load.Peer, null);
        }
    }
}
