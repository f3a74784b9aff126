using Wiber.Client.Configuration;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;
using Wiber.Simulation.Network;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Faults;

/// <summary>
/// A copy of a member's folder leads a later term in a staging cluster. The real rules for addresses and duplicates decide which
/// members receive its AppendEntries. The copy itself is a model, because the simulated network has no streams.
/// </summary>
internal sealed class CopyDrill(World world, List<SimulatedNode> members, FaultInjector faults, SimulatedNetwork network)
{
    private const string Staging = "staging";
    private const int Ticks = 50;

    public void Run()
    {
        SimulatedNode original = members[world.Random.Next(members.Count)];
        (Membership membership, Term term) = (original.Core.Membership, new Term(original.Core.CurrentTerm.Value + 1_000));
        var request = new AppendEntries(term, original.Core.CommitIndex, term, [], original.Core.CommitIndex, 0);

        // A copy that has other addresses for all nodes is harmless even while its original is down.
        bool replacesAll = world.Random.Next(2) == 0;
        NodeConfig[] configured =
        [
            .. members.Where(node => replacesAll || node == original || world.Random.Next(2) == 0)
                .Select(node => new NodeConfig { Id = node.Name, Host = Staging, Port = 1 + node.Number }),
        ];
        var addresses = new NodeAddresses(original.Config!, () => configured);
        if (replacesAll)
        {
            faults.Hold(original);
        }

        world.Tally.Add("copies started beside their cluster");
        foreach (Member peer in membership.Members.Where(member => member.Id != original.Id))
        {
            var open = new PeerHello(NodeProfile.ClusterName, NodeProfile.Group, original.Id, addresses.Own(membership.Find(original.Id)!), peer.Id);
            bool isRejected = original.IsUp && world.Mutant != Mutant.CopyDisplacesMember
                && DuplicateWatch.IsDuplicate(open with { Process = Staging }, open, TimeSpan.Zero, new PeerLiveness());
            if (!isRejected && addresses.Of(peer.Id.Value, peer).Any(address => address.Peers.Host != Staging))
            {
                network.Send(original.Id, peer.Id, request);
            }
        }

        for (int i = 0; i < Ticks; i++)
        {
            world.RunTick();
            Check.That(members.All(node => node.Core.CurrentTerm < term), $"a copy of {original.Name} has disturbed its cluster");
        }

        faults.Release(original);
    }
}
