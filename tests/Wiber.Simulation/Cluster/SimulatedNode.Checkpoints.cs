using Wiber.Node.Broker.StateStore;

namespace Wiber.Simulation.Cluster;

// The thread that writes the broker's changes to the state store.
internal sealed partial class SimulatedNode
{
    private BrokerDelta? _delta;

    public bool IsCheckpointed => StateOf(Broker).Changes.Count == 0;

    private void Freeze()
    {
        _delta = Broker.TryFreeze();
        if (_delta is not null)
        {
            After(DiskDelayUs(), Checkpoint);
        }
        else
        {
            After(_profile.CheckpointUs, Freeze);
        }
    }

    private void Checkpoint()
    {
        BrokerDelta delta = _delta!;
        try
        {
            _brokerStore.Write(CheckpointMutants.Change(_world.Mutant, delta, _world.Random));
        }
        catch (BrokerStoreFullException)
        {
            After(FullRetryUs, Checkpoint);
            return;
        }

        Broker.Written();
        _delta = null;
        if (_world.Random.Next(3) == 0)
        {
            _brokerStore.Flush();
        }

        After(_profile.CheckpointUs, Freeze);
    }

    /// <summary>Writes what is left, at the end.</summary>
    private void FinishCheckpoint()
    {
        if (_delta is not null)
        {
            Checkpoint();
        }

        Freeze();
        if (_delta is not null)
        {
            Checkpoint();
        }
    }
}
