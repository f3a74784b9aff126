using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>All nodes lose power during a write, and only a bare majority returns. It must commit again without an operator.</summary>
internal sealed class PowerCutDrill(World world, List<SimulatedNode> members, FaultInjector faults, Action<Func<bool>, string> waitFor)
{
    /// <summary>Enough records to span several sectors.</summary>
    private const int BatchEntries = 24;
    private const int WriteTicksMax = 20;

    /// <summary>Returns whether a returning node had a torn write.</summary>
    public bool Run()
    {
        SimulatedNode leader = AwaitCommit(members);
        IReadOnlyList<NodeId> voters = leader.Core.Membership.Voters;

        // The restart can find a bit that another fault flipped earlier.
        List<SimulatedNode> unrepaired = members.FindAll(node => !node.HasCountedRepair && !node.IsRotten);

        // Some disks finish the write, so that it can be committed although it is torn elsewhere.
        members.ForEach(node => node.TearsNextWrite = world.Random.Next(3) > 0);
        members.ForEach(faults.PreventRestart);
        Propose(leader, BatchEntries);
        world.RunTicks(WriteTicksMax);
        foreach (SimulatedNode node in members)
        {
            faults.Hold(node, losesPower: true);
        }

        List<SimulatedNode> returning =
            [.. members.Where(node => voters.Contains(node.Id)).OrderBy(_ => world.Random.Next()).Take(Quorum.Size(voters.Count))];
        returning.ForEach(faults.Release);
        AwaitCommit(returning);
        bool wasTorn = returning.Exists(node => node.HasCutWrite);
        world.Tally.Add($"power cuts of all nodes, {(wasTorn ? "with" : "without")} a torn write in the returning majority");
        members.ForEach(faults.Release);
        AwaitCommit(members);
        Check.That(!unrepaired.Exists(node => node.HasCountedRepair), $"a power cut was counted as a repair");
        return wasTorn;
    }

    private static void Propose(SimulatedNode leader, int count)
    {
        for (int i = 0; i < count; i++)
        {
            leader.Offer(new Proposed(new PendingProposal(Proposal.Of(EntryKind.NoOp, []), ProposalAcks.None)));
        }
    }

    /// <summary>Returns the leader once these nodes are up, and have committed a new entry. The end of the run checks that all catch up.</summary>
    private SimulatedNode AwaitCommit(List<SimulatedNode> nodes)
    {
        LogIndex last = nodes.Max(node => node.Record.LastIndex);
        SimulatedNode? leader = null;
        waitFor(
            () =>
            {
                leader = nodes.Find(node => node.IsUp && node.Core.Role == Role.Leader);
                if (leader?.Core.LastIndex <= last)
                {
                    Propose(leader, 1);
                }

                return leader?.AppliedIndex > last && nodes.All(node => node.IsUp);
            },
            $"{nodes.Count} of {members.Count} nodes commit in the power cut drill");
        return leader!;
    }
}
