using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Members;
using Wiber.Simulation.Network;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Grows a cluster under load, may shrink it or replace a node, and then rebuilds each host in turn. Every host is rebuilt from the
/// cluster.toml with which it was installed, so the first one can know of no other node.
/// </summary>
internal sealed class BootstrapDrill(
    World world, IReadOnlyList<SimulatedNode> nodes, ClusterFile file, FaultInjector faults, SimulatedNetwork network,
    Action<Func<bool>, string> waitFor)
{
    public const int Machines = 5;

    /// <summary>Covers a start, several polls of the other nodes, and an election.</summary>
    private const int AloneTicks = 400;

    private const int TicksPerWrite = 20;

    /// <summary>The marker is saved within a second.</summary>
    private const int MarkerTicks = 150;

    private const int LoadedTicksMax = 2_000;

    /// <summary>Load takes most of a run's time, so the other seeds have clients only after the drill.</summary>
    private const int SeedsPerLoadedRun = 7;

    private readonly List<SimulatedNode> _hosts = [];
    private bool _isLoaded;

    /// <summary>What the other members do while a rebuilt host starts.</summary>
    private enum Survivors
    {
        Up,
        Down,
        Isolated,
        FallingSilent,
    }

    /// <summary>
    /// Whether the clients wait for a joining node. Some seeds keep less log than the clients write during one snapshot transfer, so like
    /// every other run, this one requires a node to catch up only without load.
    /// </summary>
    public bool PausesClients { get; private set; }

    private SimulatedNode? Leader =>
        nodes.Where(node => node is { IsUp: true, Core.Role: Role.Leader, IsRetired: false }).MaxBy(node => node.Core.CurrentTerm);

    private IEnumerable<SimulatedNode> Members => nodes.Where(node => file.Names.Contains(node.Name));

    public void Run(int seed, SafetyChecker checker)
    {
        _isLoaded = seed % SeedsPerLoadedRun == 0;
        PausesClients = !_isLoaded;
        Members.ToList().ForEach(Install);
        waitFor(() => nodes[0].IsUp, "the first node starts");
        nodes[0].Runtime.Replication.Request.Submit();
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

        // The checks of a single history would find this bug first, and leave the drill's own check unproven.
        checker.IsForked = world.Mutant == Mutant.SilenceMeansFirst;
        foreach ((int index, SimulatedNode host) in _hosts.Index())
        {
            Rebuild(host, (Survivors)((seed + index) % 4));
        }

        PausesClients = false;
    }

    private void Install(SimulatedNode node)
    {
        (node.InstalledConfig, node.Marker) = (file.Config, new SimulatedMarker());
        _hosts.Add(node);
        faults.Hold(node);
        faults.Release(node);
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

    /// <summary>A host that has lost only its data folder keeps its marker, which must outweigh even a request for a new cluster.</summary>
    private void Rebuild(SimulatedNode node, Survivors mode)
    {
        bool keepsMarker = world.Random.Next(4) == 0;
        world.Tally.Add(keepsMarker ? "data folders lost" : $"hosts rebuilt with survivors {mode}");
        List<SimulatedNode> survivors = [.. Members.Where(other => other != node)];
        faults.Hold(node);
        node.Wipe();
        node.Marker = keepsMarker ? node.Marker : new SimulatedMarker();
        if (mode == Survivors.Down)
        {
            survivors.ForEach(other => faults.Hold(other));
        }

        int silentFrom = mode switch
        {
            Survivors.Isolated => 0,
            Survivors.FallingSilent => world.Random.Next(1, 40),
            _ => AloneTicks,
        };
        faults.Release(node);
        List<PendingProposal> writes = [];
        for (int tick = 0; tick < AloneTicks; tick++)
        {
            if (tick == silentFrom)
            {
                Isolate(node);
            }

            world.RunTick();
            if (tick % TicksPerWrite == 0 && node.IsUp && survivors.All(other => node.Membership.Find(other.Id) is null))
            {
                writes.Add(OfferWrite(node, requestsCluster: keepsMarker));
            }

            Check.That(
                !writes.Exists(write => write.Task is { IsCompletedSuccessfully: true, Result.Status: ProposalStatus.Applied }),
                $"{node.Name} has acknowledged a write into a second cluster");
        }

        world.Tally.Add("writes offered to a rebuilt host", writes.Count);
        network.Heal();
        survivors.ForEach(faults.Release);
        WaitForMembers();
        world.RunTicks(MarkerTicks);
    }

    private static PendingProposal OfferWrite(SimulatedNode node, bool requestsCluster)
    {
        if (requestsCluster)
        {
            node.Runtime.Replication.Request.Submit();
        }

        var write = new PendingProposal(Proposal.Of(EntryKind.Command, new RaiseVersion(ClusterVersion.Baseline, LogIndex.Zero).Encode()));
        node.Offer(new Proposed([write]));
        return write;
    }

    private void Isolate(SimulatedNode node)
    {
        foreach (SimulatedNode other in nodes.Where(other => other != node))
        {
            network.Cut(node.Number, other.Number);
            network.Cut(other.Number, node.Number);
        }
    }

    private void WaitForMembers() => WaitUnderLoad(AreMembersReady, $"{string.Join(", ", file.Names)} are voters");

    private void WaitUnderLoad(Func<bool> condition, string what)
    {
        int ticks = 0;
        waitFor(() => condition() || ++ticks > LoadedTicksMax, what);
        world.Tally.Add("joins that needed a pause of the clients", ticks > LoadedTicksMax ? 1 : 0);
        PausesClients = true;
        waitFor(condition, what);
        PausesClients = !_isLoaded;
    }

    private bool AreMembersReady() => Leader is not null && Members.All(node => node is { IsUp: true, IsHealthy: true }
        && node.GetStatus() is { IsMembershipCommitted: true, Membership: var known }
        && known.Members.Count == file.Names.Count && Members.All(member => known.IsVoter(member.Id)));
}
