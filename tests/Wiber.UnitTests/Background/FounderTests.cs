using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Storage;

namespace Wiber.UnitTests.Background;

public sealed class FounderTests
{
    private static readonly NodeId Self = new("n1", 1);
    private static readonly NodeId Leader = new("n2", 2);

    [Theory]
    [InlineData("n1")]
    [InlineData("n3")]
    public void A_replaced_or_removed_node_learns_that_from_a_member_that_its_file_does_not_list(string successor)
    {
        var cluster = new ClusterConfig("c", "cluster.toml", "data", new(), [new() { Id = "n1", Host = "n1", Port = 1, PeerPort = 2 }]);
        var addresses = new NodeAddresses(cluster);
        var disk = new SimulatedDisk();
        ReplicaStatus current = StatusOf(9, Leader, new NodeId(successor, 3)) with { Role = Role.Leader, Leader = Leader };
        var parts = new FounderParts(cluster, Self, addresses, new Retirement(disk))
        {
            Status = () => StatusOf(5, Leader, Self),
            TryBring = _ => false,
            Connect = _ => Assert.Fail("The node must not bootstrap."),
            IsConnected = _ => false,
            TakeFenced = () => false,
            TakeCallers = () => [],
            Identify = (_, onEnd) => onEnd(IdentityEndpoint.Describe(cluster, Leader, addresses, current, current.Membership, default)),
            Join = (_, _, _) => Assert.Fail("The node must not rejoin."),
        };
        var founder = new Founder(parts, new FoundingRule(cluster, Self), NullLogger.Instance);

        Assert.Empty(founder.Run(0));
        Assert.Empty(founder.Run(5_000));

        disk.RestartMachine(Survival.Nothing);
        Assert.True(new Retirement(disk).IsRetired);
    }

    [Theory]
    [InlineData("127.0.0.1", false, false, 0L)]
    [InlineData("n1", false, false, 2_000L)]
    [InlineData("n1", true, false, 2_000L)]
    [InlineData("n1", true, true, null)]
    public void A_single_node_that_other_hosts_can_call_listens_before_it_bootstraps(string host, bool isRestored, bool isCalled, long? expectedMs)
    {
        var cluster = new ClusterConfig("c", "cluster.toml", "data", new(), [new() { Id = "n1", Host = host, Port = 1, PeerPort = 2 }]);
        long nowMs = 0;
        long? foundedMs = null;
        var parts = new FounderParts(cluster, Self, new NodeAddresses(cluster), new Retirement(new SimulatedDisk()))
        {
            Status = () => StatusOf(0, Self) with { Membership = Membership.Unknown },
            TryBring = _ => true,
            Connect = _ => foundedMs ??= nowMs,
            IsConnected = _ => false,
            TakeFenced = () => false,
            TakeCallers = () => isCalled ? [(Leader, new Uri("http://n2:2/"))] : [],
            Identify = (_, onEnd) => onEnd(null),
            Join = (_, _, _) => Assert.Fail("The node must not rejoin."),
        };
        var founder = new Founder(parts, new FoundingRule(cluster, Self, isRestored), NullLogger.Instance);

        for (; nowMs < 10_000; nowMs += 100)
        {
            Assert.Empty(founder.Run(nowMs));
        }

        Assert.Equal(expectedMs, foundedMs);
    }

    [Fact]
    public void A_second_cluster_serves_again_only_after_its_file_is_deleted()
    {
        var disk = new SimulatedDisk();
        var first = new Retirement(disk);
        first.BeginSecondCluster("two clusters");
        first.Store();
        disk.RestartMachine(Survival.Nothing);

        var retirement = new Retirement(disk);
        retirement.End();
        retirement.Store();
        Assert.Equal((true, "two clusters"), (retirement.IsRetired, retirement.SecondCluster));

        disk.Delete("second-cluster");
        retirement.Store();
        Assert.False(retirement.IsRetired);
    }

    private static ReplicaStatus StatusOf(ulong index, params NodeId[] voters)
    {
        var last = new LogIndex(index);
        var members = new Membership(voters.Select(id => new Member(id, MemberRole.Voter, id.Value, 1, 2)));
        return new ReplicaStatus(Role.Follower, new Term(1), null, last, last, last, 0, [], members, last, false);
    }
}
