using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Broker;
using Wiber.Node.Peers;
using Wiber.Testing;
using Wiber.UnitTests.Api.OpenApi;

namespace Wiber.UnitTests.Background;

/// <summary>Goal: the cluster's version follows what all members know. Method: a node that is a cluster of its own.</summary>
public sealed class VersionRaiserTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task A_new_cluster_gets_the_newest_version() => await TestCluster.WaitUntilAsync(
        () => Task.FromResult(node.Broker.ClusterVersion == ClusterVersion.Newest), "the version to be raised");

    [Theory]
    [InlineData(MessageVersion.First, ClusterVersion.First)]
    [InlineData(2, ClusterVersion.First)]
    [InlineData(MessageVersion.Kafka, ClusterVersion.Kafka)]
    [InlineData(MessageVersion.Archive, ClusterVersion.Archive)]
    [InlineData(MessageVersion.Conditions, ClusterVersion.Conditions)]
    [InlineData(MessageVersion.Terms, ClusterVersion.Schedules)]
    [InlineData(MessageVersion.Clocks, ClusterVersion.Clocks)]
    [InlineData(MessageVersion.JobRecords, ClusterVersion.JobRecords)]
    [InlineData(MessageVersion.JobRows, ClusterVersion.JobRows)]
    [InlineData(MessageVersion.JobConditions, ClusterVersion.JobConditions)]
    [InlineData(MessageVersion.DeadlineReasons, ClusterVersion.DeadlineReasons)]
    public void A_member_that_does_not_know_more_keeps_it_down(int messageVersion, int allowed) =>
        Assert.Equal(allowed, VersionRaiser.AllowedBy((ushort)messageVersion));
}
