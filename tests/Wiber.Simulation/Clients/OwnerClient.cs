using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Clients;

/// <summary>Claims the topics, groups and transactional ids of the other clients, sets quotas, and releases transactions.</summary>
internal sealed class OwnerClient(World world, IReadOnlyList<SimulatedNode> nodes)
{
    private static readonly string[] Groups = ["group0", "group1", "kafka", "transactions"];

    /// <summary>The quotas that every cluster with owners supports.</summary>
    private static readonly OwnedResource[] Resources = [.. OwnedResources.All.Where(each => each != OwnedResource.GroupMembers)];

    private readonly LeaderCall _call = new(world, new Random(world.Random.Next()), nodes, nodes[0]);

    /// <summary>Does not wait for responses: <see cref="OwnerModel"/> checks the commands that reach the log.</summary>
    public void Step()
    {
        if (!world.Chance(50))
        {
            return;
        }

        _call.FollowLeader();
        if (_call.Leader.IsUp && _call.Leader.Broker.IsWritable)
        {
            world.Tally.Add("owner commands");
            _call.Begin(Proposal.Of(EntryKind.Command, Choose().Encode()));
        }
    }

    private OwnerCommand Choose()
    {
        string owner = Pick(OwnerModel.Owners);
        ClaimKind kind = Pick(Enum.GetValues<ClaimKind>());
        long? max = world.Chance(300) ? null : world.Random.Next(1, 100);
        return world.Random.Next(8) switch
        {
            0 => new ReleaseTransactions(owner),
            1 => new SetQuotas(owner, [(Pick(Resources), max)]),
            2 or 3 => new ClaimResource(owner, OwnedResource.Topics, Pick(world.Oracle.Topics), kind),
            4 or 5 => new ClaimResource(owner, OwnedResource.Groups, Pick(Groups), kind),
            _ => new ClaimResource(owner, OwnedResource.TransactionalIds, $"id{world.Random.Next(4)}", kind),
        };
    }

    private T Pick<T>(IReadOnlyList<T> items) => items[world.Random.Next(items.Count)];
}
