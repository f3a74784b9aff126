using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Api;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Faults;

/// <summary>
/// Alters a topic's retention in the memory of some voters. It needs a cluster without clients, because a node serves its altered state
/// until the next comparison.
/// </summary>
internal sealed class DigestDrill(World world, List<SimulatedNode> members, Action<Func<bool>, string> waitFor)
{
    private readonly bool _isBusy = world.Random.Next(2) == 0;

    private SimulatedNode? Leader => members.Where(node => node.IsUp && node.Core.Role == Role.Leader).MaxBy(node => node.Core.CurrentTerm);

    public void Run()
    {
        SimulatedNode[] voters = [.. members.Where(node => node.Core.Membership.IsVoter(node.Id))];
        TopicMetadata? topic = Leader!.Broker.ListTopics()
            .Where(each => each.Name != PlannedDelivery.WaitingTopic)
            .MaxBy(each => each.Partitions.Max(partition => partition.MessageCount));
        if (voters.Length < 3 || topic is null)
        {
            return;
        }

        world.Random.Shuffle(voters);
        int tolerated = voters.Length - Quorum.Size(voters.Length);
        bool hasMajority = world.Random.Next(3) > 0;
        SimulatedNode[] victims = voters[..(hasMajority ? world.Random.Next(tolerated) + 1 : tolerated + 1)];
        NodeId[] disks = [.. victims.Select(node => node.Id)];
        long limit = 0;
        foreach (SimulatedNode victim in victims)
        {
            limit += limit + 1 == topic.Config.RetentionMessages ? 2 : 1;
            victim.AlterRetention(topic.Name, limit);
        }

        Leader.Offer(new ReplicaEvent.TransferRequested(victims[0].Id));
        if (hasMajority)
        {
            world.Tally.Add("drills: a minority has an altered state");
            WaitFor(() => !victims.Any(node => disks.Contains(node.Id)), "the altered nodes rebuild");
            return;
        }

        world.Tally.Add("drills: no state has a majority");
        WaitFor(() => voters.All(node => node.ReportsDispute), "all voters report the dispute");
        Check.That(victims.All(node => disks.Contains(node.Id)), $"a node discarded its data without an agreeing majority");
        Array.ForEach(victims, node => node.Kill());
    }

    private void WaitFor(Func<bool> condition, string what) => waitFor(
        () =>
        {
            if (_isBusy && world.Random.Next(10) == 0)
            {
                Leader?.Offer(new Proposed(new PendingProposal(Proposal.Of(EntryKind.NoOp, []), ProposalAcks.None)));
            }

            return condition();
        },
        what);
}
