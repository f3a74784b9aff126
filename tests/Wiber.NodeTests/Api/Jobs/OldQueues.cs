using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Jobs;

/// <summary>Appends the entries with which earlier releases created queues, and which admission rejects.</summary>
internal static class OldQueues
{
    /// <summary>Stores a queue without a policy, as a worker did by joining. The topics must exist.</summary>
    public static async Task StoreOldQueueAsync(this SingleNode node, string queue, params string[] topics)
    {
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.ClusterVersion == Node.Broker.ClusterVersion.Newest), "the newest cluster version");
        Assert.Equal(GroupStatus.Joined, await node.AppendAsync(new JoinGroup(queue, "old", "", 300_000, topics) { IsQueue = true }));
        Assert.Equal(GroupStatus.Left, await node.AppendAsync(new LeaveGroup(queue, "old", LogIndex.Zero, LeaveReason.Left)));
    }

    public static async Task<GroupStatus> AppendAsync(this SingleNode node, GroupCommand command)
    {
        var pending = new PendingProposal(Proposal.Of(EntryKind.Command, command.Encode()));
        Assert.True(node.Get<ReplicaLoop>().TryPropose([pending]));
        return (await pending.Task).Outcome!.Group!.Status;
    }
}
