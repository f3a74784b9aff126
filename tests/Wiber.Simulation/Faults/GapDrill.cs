using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Removes entries from one node's archive, as an old release could, and deletes messages beside them. The node's reads must fail
/// or be complete, until it has fetched the entries.
/// </summary>
internal sealed class GapDrill(World world, List<SimulatedNode> members, FaultInjector faults, Action<Func<bool>, string> waitFor)
{
    public void Run()
    {
        SimulatedNode node = members[world.Random.Next(members.Count)];
        if (members.Count < 3 || node.OmitArchivedEntries() is not { } gap)
        {
            return;
        }

        world.Tally.Add("gaps in archives");
        faults.Hold(node);
        node.IsFetchBlocked = true;
        faults.Release(node);
        for (int step = 1; step <= 10; step++)
        {
            Delete(gap.Partition, step % 2 == 0 ? gap.FirstOffset - (step / 2) : gap.EndOffset + (step / 2));
            world.RunTicks(world.Random.Next(40));
            node.TryReadEverything();
        }

        node.IsFetchBlocked = false;
        waitFor(() => node.IsUp && node.IsArchiveAtRest && node.TryReadEverything(), "the gap is fetched");
        node.GapClosedAt = node.AppliedIndex;
    }

    private void Delete(ArchivedPartition key, long offset)
    {
        if (offset >= 0 && members.Find(each => each.IsUp && each.Core.Role == Role.Leader) is { } leader)
        {
            byte[] command = new DeleteMessage(key.Topic, key.Partition, offset).Encode();
            leader.Propose(new PendingProposal(Proposal.Of(EntryKind.Command, command)));
        }
    }
}
