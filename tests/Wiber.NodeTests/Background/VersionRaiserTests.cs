using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Simulation.StateStore;
using Wiber.Testing;

namespace Wiber.NodeTests.Background;

/// <summary>Goal: the cluster's version follows what all members know. Method: a node that is a cluster of its own.</summary>
public sealed class VersionRaiserTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task A_new_cluster_gets_the_newest_version() => await TestCluster.WaitUntilAsync(
        () => Task.FromResult(node.Broker.ClusterVersion == ClusterVersion.Newest), "the version to be raised");

    [Theory]
    [InlineData(MessageVersion.Baseline, ClusterVersion.Baseline)]
    [InlineData(MessageVersion.DeadlineReasons, ClusterVersion.DeadlineReasons)]
    public void A_member_that_does_not_know_more_keeps_it_down(int messageVersion, int allowed) =>
        Assert.Equal(allowed, VersionRaiser.AllowedBy((ushort)messageVersion));

    [Theory]
    [InlineData(ClusterVersion.First, false)]
    [InlineData(ClusterVersion.JobRows, false)]
    [InlineData(ClusterVersion.Baseline, true)]
    [InlineData(ClusterVersion.Newest, true)]
    public void An_old_or_restored_cluster_becomes_writable_while_a_member_is_down(int stored, bool isRestored)
    {
        var log = new TestLog();
        LogIndex last = log.AppendCommand(new RaiseVersion(stored, LogIndex.Zero)).Index;
        var broker = new MessageBroker(new MemoryBrokerStore(), log) { RestoredTo = isRestored ? last : LogIndex.Zero };
        broker.ApplyAll(log);
        var raiser = new VersionRaiser(
            broker, () => node.Get<ReplicaLoop>().Status, () => VersionRaiser.AllowedBy(MessageVersion.Baseline), NullLogger.Instance);
        Assert.False(broker.IsWritable);

        broker.Apply(log.Append(Assert.Single(raiser.Run(0).First().Proposals)));

        Assert.Equal((true, Math.Max(stored, ClusterVersion.Baseline)), (broker.IsWritable, broker.ClusterVersion));
        Assert.Empty(raiser.Run(0));
    }
}
