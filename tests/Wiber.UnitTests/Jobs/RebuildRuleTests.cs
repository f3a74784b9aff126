using Wiber.Client.Api;
using Wiber.Node.Jobs;
using Wiber.Node.Peers;

namespace Wiber.UnitTests.Jobs;

/// <summary>The corrupt node n3 gives up its data only if n1 and n2 can do without it.</summary>
public sealed class RebuildRuleTests
{
    private static readonly PeerIdentity Leader = Identify(1) with { IsLeader = true };
    private static readonly PeerIdentity Follower = Identify(2);

    [Fact]
    public void A_leader_with_a_majority_allows_it() => Assert.True(RebuildRule.Allows("n3", 3, [Leader, Follower]));

    [Fact]
    public void Followers_that_still_name_this_node_as_their_leader_do_not() =>
        Assert.False(RebuildRule.Allows("n3", 3, [Identify(1), Follower]));

    [Fact]
    public void A_leader_without_a_majority_does_not()
    {
        Assert.False(RebuildRule.Allows("n3", 3, [Leader]));
        Assert.False(RebuildRule.Allows("n3", 3, [Leader, Follower with { LeaderPeerUrl = null }]));
        Assert.False(RebuildRule.Allows("n3", 3, [Leader, Follower with { Disk = DiskText.Of(9) }]));
        Assert.False(RebuildRule.Allows(
            "n3", 3, [Leader with { Members = [Voter(1), Voter(2) with { Role = "joining" }, Voter(3)] }, Follower]));
        Assert.False(RebuildRule.Allows("n3", 3, [Leader with { IsMembershipCommitted = false }, Follower]));
    }

    [Fact]
    public void Another_cluster_of_the_same_name_does_not() =>
        Assert.False(RebuildRule.Allows("n3", 9, [Leader, Follower]));

    [Fact]
    public void A_node_without_an_identity_is_recognized_by_its_name()
    {
        Assert.True(RebuildRule.Allows("n3", null, [Leader, Follower]));
        Assert.False(RebuildRule.Allows("n4", null, [Leader, Follower]));
    }

    [Fact]
    public void The_wait_ends_only_if_the_others_can_never_allow_it()
    {
        ClusterMember[] twoVoters = [Voter(1), Voter(2) with { Role = "learner" }, Voter(3)];
        Assert.NotNull(RebuildRule.FindObstacle("n3", 3, [Identify(1) with { Members = twoVoters }]));
        Assert.NotNull(RebuildRule.FindObstacle("n3", 9, [Leader, Follower]));
        Assert.Null(RebuildRule.FindObstacle("n3", 3, [Follower with { Members = twoVoters }]));
        Assert.Null(RebuildRule.FindObstacle("n3", 3, [Identify(1), Follower]));
        Assert.Null(RebuildRule.FindObstacle("n3", 3, []));
    }

    private static PeerIdentity Identify(ulong number) => new()
    {
        Cluster = "test",
        Node = $"n{number}",
        Disk = DiskText.Of(number),
        Configured = [],
        Members = [Voter(1), Voter(2), Voter(3)],
        IsMembershipCommitted = true,
        LeaderPeerUrl = new Uri("http://leader"),
    };

    private static ClusterMember Voter(ulong number) => new()
    {
        Id = $"n{number}",
        Disk = DiskText.Of(number),
        Role = "voter",
        Host = "host",
        Port = 1,
        PeerPort = 2,
        Url = new Uri("http://host"),
    };
}
