using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Members;
using Wiber.Simulation.Network;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Grows a cluster under load, may shrink it or replace a node, and then wipes each host in turn. Every host keeps the cluster.toml with
/// which it was installed, so the first one can know of no other node.
/// </summary>
internal sealed class BootstrapDrill(
    World world, IReadOnlyList<SimulatedNode> nodes, ClusterFile file, FaultInjector faults, SimulatedNetwork network,
    Action<Func<bool>, string> waitFor)
{
    public const int Machines = 5;

    /// <summary>Covers a start, the time for which a new node listens, and an election.</summary>
    private const int AloneTicks = 600;

    /// <summary>The marker is saved within a second.</summary>
    private const int MarkerTicks = 150;

    private const int LoadedTicksMax = 2_000;

    private readonly List<SimulatedNode> _hosts = [];

    /// <summary>
    /// Whether the clients wait for a joining node. Some seeds keep less log than the clients write during one snapshot transfer, so like
    /// every other run, this one requires a node to catch up only without load.
    /// </summary>
    public bool PausesClients { get; private set; }

    private SimulatedNode? Leader =>
        nodes.Where(node => node is { IsUp: true, Core.Role: Role.Leader, IsRetired: false }).MaxBy(node => node.Core.CurrentTerm);

    private IEnumerable<SimulatedNode> Members => nodes.Where(node => file.Names.Contains(node.Name));

    public void Run(int seed)
    {
        Members.ToList().ForEach(Install);
        WaitForMembers();
        (bool shrinks, bool replaces) = (seed % 3 == 1, seed % 3 == 2);
        int size = world.Random.Next(shrinks ? 4 : 3, replaces ? Machines : Machines + 1);
        while (file.Names.Count < size + (replaces ? 1 : 0))
        {
            Add(nodes[file.Names.Count]);
        }

        if (shrinks || replaces)
        {
            string name = file.Names[world.Random.Next(size)];
            file.Remove(name);
            Change(new MembershipChange.Remove(name));
        }

        world.Tally.Add($"bootstrap drills of a cluster that {(shrinks ? "shrank" : replaces ? "replaced a node" : "grew")}");
        world.RunTicks(MarkerTicks);
        _hosts.ForEach(Wipe);
    }

    /// <summary>
    /// Rebuilds a host whose cluster.toml lists only itself while it is isolated. Nothing can keep it from bootstrapping, so this ends
    /// the checks of a single history.
    /// </summary>
    public void SplitCluster(SafetyChecker checker)
    {
        if (Members.FirstOrDefault(node => node.InstalledConfig!.Nodes.Count == 1) is not { } first)
        {
            return;
        }

        checker.IsForked = true;
        first.Marker = new SimulatedMarker();
        Restart(first, isWiped: true, isIsolated: true);
        waitFor(() => first is { IsUp: true, Core.Role: Role.Leader, IsHealthy: true }, "the rebuilt host bootstraps");
        NodeId id = first.Id;

        // One survivor must suffice, although it elects no leader.
        List<SimulatedNode> down = world.Random.Next(2) == 0 ? [.. Members.Where(node => node != first).Skip(1)] : [];
        down.ForEach(node => faults.Hold(node));
        network.Heal();
        waitFor(() => first.Runtime.Health.Health.Verdict == HealthVerdict.SecondCluster, "the second cluster stops serving");
        world.Tally.Add("second clusters stopped by one survivor", down.Count > 0 ? 1 : 0);
        world.RunTicks(AloneTicks);
        Check.That(Members.All(node => node == first || node is not { IsUp: true, IsRetired: true }), $"a survivor has retired");
        down.ForEach(node => faults.Release(node));
        waitFor(() => Leader is not null && Members.All(node => node == first || node.IsHealthy), "the first cluster continues");

        Restart(first, isWiped: false, isIsolated: true);
        waitFor(() => first is { IsUp: true, Core.Role: Role.Leader }, "the second cluster restarts");
        var write = new PendingProposal(Proposal.Of(EntryKind.Command, new RaiseVersion(first.Broker.ClusterVersion, LogIndex.Zero).Encode()));
        first.Offer(new Proposed([write]));
        world.RunTicks(AloneTicks);
        Check.That(write.Task is { IsCompleted: true, Result.Status: ProposalStatus.NoLeader }, $"the second cluster accepts a write");
        Check.That(first is { IsUp: true, IsRetired: true } && first.Id == id, $"{first.Name} serves its second cluster again, or lost its data");
        world.Tally.Add("second clusters stopped");
    }

    private void Install(SimulatedNode node)
    {
        (node.InstalledConfig, node.Marker) = (file.Config, new SimulatedMarker());
        _hosts.Add(node);
        Restart(node, isWiped: false, isIsolated: false);
    }

    private void Add(SimulatedNode node)
    {
        file.Add(node.Name);
        Install(node);
        waitFor(() => node.IsUp, $"{node.Name} starts");
        Change(new MembershipChange.Add(ClusterFile.MemberOf(node.Id, MemberRole.Joiner)));
    }

    /// <summary>Repeats the request, because leadership can change.</summary>
    private void Change(MembershipChange change) => WaitUnderLoad(
        () =>
        {
            if (world.Random.Next(20) == 0)
            {
                Leader?.Offer(new ReplicaEvent.MembershipChangeRequested(new PendingMembershipChange(change)));
            }

            return AreMembersReady();
        },
        $"the change to {string.Join(", ", file.Names)}");

    /// <summary>A member that can be called needs no marker. For any other host, only the marker prevents a bootstrap.</summary>
    private void Wipe(SimulatedNode node)
    {
        bool isIsolated = world.Random.Next(2) == 0;
        if (!isIsolated && Members.Contains(node) && world.Random.Next(2) == 0)
        {
            world.Tally.Add("hosts rebuilt without their marker");
            node.Marker = new SimulatedMarker();
        }

        world.Tally.Add("hosts wiped in turn");
        Restart(node, isWiped: true, isIsolated);
        for (int i = 0; i < AloneTicks; i++)
        {
            world.RunTick();
            Check.That(
                !node.IsUp || node.Core.Role != Role.Leader || node.Membership.Voters.Count == file.Names.Count,
                $"{node.Name} has bootstrapped a second cluster");
        }

        network.Heal();
        WaitForMembers();
        world.RunTicks(MarkerTicks);
    }

    private void Restart(SimulatedNode node, bool isWiped, bool isIsolated)
    {
        faults.Hold(node);
        if (isWiped)
        {
            node.Wipe();
        }

        foreach (SimulatedNode other in nodes.Where(other => isIsolated && other != node))
        {
            network.Cut(node.Number, other.Number);
            network.Cut(other.Number, node.Number);
        }

        faults.Release(node);
    }

    private void WaitForMembers() => WaitUnderLoad(AreMembersReady, $"{string.Join(", ", file.Names)} are voters");

    private void WaitUnderLoad(Func<bool> condition, string what)
    {
        int ticks = 0;
        waitFor(() => condition() || ++ticks > LoadedTicksMax, what);
        world.Tally.Add("joins that needed a pause of the clients", ticks > LoadedTicksMax ? 1 : 0);
        PausesClients = true;
        waitFor(condition, what);
        PausesClients = false;
    }

    private bool AreMembersReady() => Leader is not null && Members.All(node => node is { IsUp: true, IsHealthy: true }
        && node.GetStatus() is { IsMembershipCommitted: true, Membership: var known }
        && known.Members.Count == file.Names.Count && Members.All(member => known.IsVoter(member.Id)));
}
