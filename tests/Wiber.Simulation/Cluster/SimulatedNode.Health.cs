using Wiber.Node.Replica;

namespace Wiber.Simulation.Cluster;

// The inputs and outputs of the health verdict.
internal sealed partial class SimulatedNode
{
    public bool IsHealthy => _replica!.Status is { KnowsCommitIndex: true } status
        && status.JudgeHealth(AppliedIndex, lacksArchive: false) == HealthVerdict.Ok;

    private ReplicaOptions WithHealth(ReplicaOptions options) => options with
    {
        IsDiskFull = () => _brokerStore.IsFull,
        OnHandover = (target, reason) =>
        {
            _world.Tally.Add($"handovers: {reason}");
            _world.Trace.Line(Name, $"offers leadership to {target}: {reason}");
        },
    };
}
