using Wiber.Node.Replica;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// The inputs and outputs of the health verdict.
internal sealed partial class SimulatedNode
{
    public bool IsHealthy => _replica!.Status is { KnowsCommitIndex: true } status
        && status.JudgeHealth(Id, AppliedIndex, _archiver!.Status.LacksRange) == HealthVerdict.Ok;

    public int HandoverOffers { get; private set; }

    private ReplicaOptions WithFaults(ReplicaOptions options) => options with
    {
        HandoverTicks = _world.Mutant == Mutant.LeaderIgnoresItsDisk ? 1_000_000 : options.HandoverTicks,
        IsDiskFull = () => IsWaitingForSpace
            || _brokerStore.IsFull
            || (_world.Mutant == Mutant.LeaderIgnoresOtherDisks && _world.Events.NowUs < _hungUntilUs),
        IsDiverged = _world.Mutant == Mutant.DivergedLeaderStays ? () => false : options.IsDiverged,
        OnHandover = (target, reason) =>
        {
            HandoverOffers++;
            _world.Tally.Add($"handovers: {reason}");
            _world.Trace.Line(Name, $"offers leadership to {target}: {reason}");
        },
    };
}
