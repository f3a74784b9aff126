using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Background;

/// <summary>
/// Goal: no cluster is ever founded twice, and a node without a place always learns what to do. Method: every constellation of
/// what three nodes know of each other.
/// </summary>
public sealed class FoundingRuleTests
{
    private static readonly PlacedMembership Nothing = new(LogIndex.Zero, Membership.Unknown);
    private static readonly Uri Leader = new("http://127.0.0.1:10102/");

    private static readonly ClusterConfig Cluster = new(
        "c",
        "cluster.toml",
        "data",
        new RaftOptions(),
        Enumerable.Range(1, 3).Select(i => new NodeConfig { Id = $"n{i}", Host = "127.0.0.1", Port = 9100 + i }));

    [Fact]
    public void The_first_node_founds_when_all_others_know_nothing()
    {
        FoundingStep step = Rule("n1").Decide(Nothing, Answers(Fresh("n2"), Fresh("n3")));

        Membership membership = Assert.IsType<FoundingStep.Found>(step).Membership;
        Assert.Equal([new NodeId("n1", 1), new NodeId("n2", 2), new NodeId("n3", 3)], membership.Voters);
        Assert.Equal(
            new Member(new NodeId("n2", 2), MemberRole.Voter, "127.0.0.1", 9102, 10102), membership.FindName("n2"));
    }

    [Fact]
    public void A_cluster_of_one_is_founded_at_once()
    {
        var alone = new ClusterConfig("c", "cluster.toml", "data", Cluster.Raft, Cluster.Nodes.Take(1));

        FoundingStep step = new FoundingRule(alone, new NodeId("n1", 1)) { IsRequested = () => true }.Decide(Nothing, Answers());

        Assert.Equal([new NodeId("n1", 1)], Assert.IsType<FoundingStep.Found>(step).Membership.Voters);
    }

    [Fact]
    public void Nobody_founds_while_a_node_has_not_answered()
    {
        Assert.Equal(
            new FoundingStep.Wait("waiting for n3 to start for the first time"),
            Rule("n1").Decide(Nothing, Answers(Fresh("n2"))));
        Assert.Equal(
            new FoundingStep.Wait("waiting for n2, n3 to start for the first time"), Rule("n1").Decide(Nothing, Answers()));
    }

    [Fact]
    public void Only_the_first_node_of_the_file_founds() => Assert.Equal(
        new FoundingStep.Wait("waiting for n1 to bootstrap the cluster"),
        Rule("n2").Decide(Nothing, Answers(Fresh("n1"), Fresh("n3"))));

    [Theory]
    [InlineData("n1")]
    [InlineData("n3")]
    public void Nobody_founds_a_cluster_that_any_node_knows(string wiped)
    {
        // Two of three lost their disks; the third remembers.
        PeerIdentity[] others =
            [Knowing("n2", index: 7, members: [("n1", 91), ("n2", 2), ("n3", 93)]), Fresh(wiped == "n1" ? "n3" : "n1")];

        FoundingStep step = Rule(wiped).Decide(Nothing, Answers(others));

        Assert.Equal(
            new FoundingStep.Wait($"{wiped} lost its data and will rejoin the cluster when the other nodes have elected a leader"), step);
    }

    [Fact]
    public void A_wiped_node_asks_the_leader_that_any_of_the_others_names()
    {
        PeerIdentity[] others =
        [
            Knowing("n2", index: 7, members: [("n1", 91), ("n2", 2), ("n3", 3)]),
            Knowing("n3", index: 5, members: [("n1", 91), ("n2", 2), ("n3", 3)]) with { LeaderPeerUrl = Leader },
        ];

        Assert.Equal(new FoundingStep.Join(Leader), Rule("n1").Decide(Nothing, Answers(others)));
    }

    [Fact]
    public void A_node_that_was_taken_in_has_nothing_to_do_before_its_log_says_so()
    {
        PeerIdentity[] others = [Knowing("n2", index: 7, members: [("n1", 1), ("n2", 2), ("n3", 3)])];

        Assert.IsType<FoundingStep.Settled>(Rule("n1").Decide(Nothing, Answers(others)));
    }

    [Fact]
    public void A_node_that_is_no_member_is_told_how_to_become_one()
    {
        PeerIdentity[] others = [Knowing("n1", index: 7, members: [("n1", 1), ("n2", 2)])];

        Assert.Equal(
            new FoundingStep.Wait("n3 is not a member of the cluster; to add it, run: wiber node add n3"),
            Rule("n3").Decide(Nothing, Answers(others)));
    }

    [Fact]
    public void A_member_goes_by_its_own_log_unless_another_is_ahead()
    {
        var own = new PlacedMembership(new LogIndex(5), MembershipOf(("n1", 1), ("n2", 2), ("n3", 3)));
        PeerIdentity behind = Knowing("n1", index: 3, members: [("n1", 1), ("n2", 2)]);
        PeerIdentity ahead = Knowing("n1", index: 9, members: [("n1", 1), ("n2", 2)]);

        Assert.IsType<FoundingStep.Settled>(Rule("n3").Decide(own, Answers()));
        Assert.IsType<FoundingStep.Settled>(Rule("n3").Decide(own, Answers(behind)));
        Assert.Equal(
            new FoundingStep.Wait("n3 is not a member of the cluster; to add it, run: wiber node add n3"),
            Rule("n3").Decide(own, Answers(ahead)));
    }

    [Fact]
    public void A_member_whose_return_was_never_committed_asks_again()
    {
        // Its log has the change that took it in, but the leader that had written it fell before a majority had it.
        var joiner = new Member(new NodeId("n3", 3), MemberRole.Joiner, "127.0.0.1", 1, 2);
        var own = new PlacedMembership(new LogIndex(45), MembershipOf(("n1", 1), ("n2", 2)).With(joiner));
        PeerIdentity[] others =
        [
            Knowing("n1", index: 9, members: [("n1", 1), ("n2", 2), ("n3", 93)]) with { LeaderPeerUrl = Leader },
            Knowing("n2", index: 45, members: [("n1", 1), ("n2", 2), ("n3", 3)]),
        ];

        Assert.Equal(new FoundingStep.Join(Leader), Rule("n3").Decide(own, Answers(others)));
    }

    [Theory]
    [InlineData("n3")]
    [InlineData("n4")]
    public void A_replaced_or_removed_member_never_asks_to_join_and_retires_only_on_final_evidence(string successor)
    {
        var own = new PlacedMembership(new LogIndex(5), MembershipOf(("n1", 1), ("n2", 2), ("n3", 3)));
        PeerIdentity peer = Knowing("n1", index: 9, members: [("n1", 1), ("n2", 2), (successor, 93)]) with
        {
            LeaderPeerUrl = Leader,
            IsMembershipCommitted = true,
        };
        FoundingStep Decide(PeerIdentity identity) => Rule("n3").Decide(own, Answers(identity));

        Assert.IsType<FoundingStep.Retire>(Decide(peer));
        Assert.IsType<FoundingStep.Retire>(Decide(peer with { MembershipIndex = 3, IsLeader = true }));
        Assert.IsType<FoundingStep.Wait>(Decide(peer with { MembershipIndex = 3 }));
        Assert.IsType<FoundingStep.Wait>(Decide(peer with { IsMembershipCommitted = false }));
        Assert.IsType<FoundingStep.Wait>(Decide(peer with { LeaderPeerUrl = null }));
    }

    [Fact]
    public void Another_node_at_the_address_is_not_the_one_that_is_waited_for()
    {
        var answers = new Dictionary<string, PeerIdentity> { ["n2"] = Fresh("n7"), ["n3"] = Fresh("n3") };
        var elsewhere = new Dictionary<string, PeerIdentity>
        {
            ["n2"] = Knowing("n2", index: 7, members: [("n1", 1), ("n2", 2)]) with { Cluster = "d" },
            ["n3"] = Fresh("n3"),
        };

        Assert.Equal(
            new FoundingStep.Wait("waiting for n2: its address is in use by node n7 of cluster c"),
            Rule("n1").Decide(Nothing, answers));
        Assert.Equal(
            new FoundingStep.Wait("waiting for n2: its address is in use by node n2 of cluster d"),
            Rule("n1").Decide(Nothing, elsewhere));
    }

    [Fact]
    public void Nodes_that_disagree_on_who_belongs_to_the_cluster_do_not_found_it()
    {
        FoundingStep step = Rule("n1").Decide(
            Nothing, Answers(Fresh("n2"), Fresh("n3") with { Configured = ["n1", "n3"] }));

        Assert.Equal(
            new FoundingStep.Wait("the cluster.toml of n3 lists different nodes: n1, n3; this node's file lists n1, n2, n3"), step);
    }

    [Fact]
    public void A_restored_node_founds_when_all_others_know_nothing_and_waits_as_long_as_one_does()
    {
        var rule = new FoundingRule(Cluster, new NodeId("n1", 1), isRestored: true) { IsRequested = () => false };
        PeerIdentity old = Knowing("n3", index: 900, members: [("n1", 91), ("n2", 92), ("n3", 3)]) with
        {
            LeaderPeerUrl = Leader,
        };

        Assert.IsType<FoundingStep.Found>(rule.Decide(Nothing, Answers(Fresh("n2"), Fresh("n3"))));
        Assert.Equal(
            new FoundingStep.Wait(
                "n1 was restored from a backup, but n3 already belongs to a cluster, and may have newer data: "
                + "back it up, stop it, and move its data folder away; see docs/guides/recovery.md#lost-majority"),
            rule.Decide(Nothing, Answers(Fresh("n2"), old)));
    }

    [Fact]
    public void Nobody_founds_an_empty_cluster_beside_a_restored_node()
    {
        FoundingStep step = Rule("n1").Decide(Nothing, Answers(Fresh("n2") with { IsRestored = true }, Fresh("n3")));

        Assert.Equal(
            new FoundingStep.Wait(
                "n2 was restored from a backup, so it must be the first node in cluster.toml: list it first on all nodes"),
            step);
    }

    [Fact]
    public void Empty_nodes_wait_for_a_request_unless_the_first_was_restored()
    {
        FoundingStep Decide(bool isRestored) => new FoundingRule(Cluster, new NodeId("n1", 1), isRestored) { IsRequested = () => false }
            .Decide(Nothing, Answers(Fresh("n2"), Fresh("n3")));

        Assert.Contains("run `wiber up`", Assert.IsType<FoundingStep.Wait>(Decide(isRestored: false)).Reason, StringComparison.Ordinal);
        Assert.IsType<FoundingStep.Found>(Decide(isRestored: true));
    }

    [Fact]
    public void A_survivor_of_another_cluster_is_not_advised_to_join_and_does_not_retire_for_a_rebuilt_host()
    {
        var own = new PlacedMembership(new LogIndex(5), MembershipOf(("n1", 91), ("n2", 2), ("n3", 3)));
        PeerIdentity leader = Knowing("n1", 1, [("n1", 1)]) with { IsLeader = true, LeaderPeerUrl = Leader, IsMembershipCommitted = true };
        const string Reason = "two clusters are named c: that of this node (members n1, n2, n3), and that of n1 (members n1); "
            + "keep the data folder of n3, and see docs/guides/recovery.md#two-clusters";

        Assert.Equal(new FoundingStep.Wait(Reason), Rule("n3").Decide(own, Answers(leader)));
        Assert.Equal(new FoundingStep.Retire(Reason), Rule("n3").Decide(own, Answers(leader with { MembershipIndex = 40 })));
    }

    private static FoundingRule Rule(string self) => new(Cluster, new NodeId(self, DiskOf(self))) { IsRequested = () => true };

    private static ulong DiskOf(string name) => ulong.Parse(name[1..], System.Globalization.CultureInfo.InvariantCulture);

    private static Dictionary<string, PeerIdentity> Answers(params PeerIdentity[] answers) =>
        answers.ToDictionary(answer => answer.Node);

    private static PeerIdentity Fresh(string name) => new()
    {
        Cluster = "c",
        Node = name,
        Disk = DiskText.Of(DiskOf(name)),
        Configured = ["n1", "n2", "n3"],
        Members = [],
    };

    private static PeerIdentity Knowing(string name, ulong index, (string Name, ulong Disk)[] members) => Fresh(name) with
    {
        MembershipIndex = index,
        Members =
        [
            .. members.Select(member => new ClusterMember
            {
                Id = member.Name,
                Disk = DiskText.Of(member.Disk),
                Role = "voter",
                Host = "127.0.0.1",
                Port = 1,
                PeerPort = 2,
            }),
        ],
    };

    private static Membership MembershipOf(params (string Name, ulong Disk)[] members) => new(
        members.Select(member => new Member(new NodeId(member.Name, member.Disk), MemberRole.Voter, "127.0.0.1", 1, 2)));
}
