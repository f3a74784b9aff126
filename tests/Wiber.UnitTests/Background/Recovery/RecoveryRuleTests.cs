using Wiber.Node.Background.Recovery;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;

namespace Wiber.UnitTests.Background.Recovery;

/// <summary>The decisions of n3, whose peers are n1 and n2.</summary>
public sealed class RecoveryRuleTests
{
    private const PeerTraits Good = PeerTraits.Electable | PeerTraits.Complete | PeerTraits.Healthy;

    private static readonly Membership Three = new([Voter(1), Voter(2), Voter(3)]);
    private static readonly PeerLog Self = Log(3);
    private static readonly PeerLog Leader = Log(1) with { Traits = Good | PeerTraits.Leader };
    private static readonly PeerLog Follower = Log(2);
    private static readonly DataFault LostVote = new DataFault.Unusable("vote");
    private static readonly LogEnd Open = LogEnd.OfTerm(new Term(2));

    [Fact]
    public void A_rebuild_needs_a_leader_with_a_majority_that_is_complete_and_writable()
    {
        Assert.IsType<RecoveryAction.Rebuild>(Decide(LostVote, Self, Leader, Follower));
        PeerLog[][] insufficient =
        [
            [],
            [Leader],
            [Log(1), Follower],
            [Leader, Follower with { Traits = Good & ~PeerTraits.Healthy }],
            [Leader, Follower with { Traits = Good & ~PeerTraits.Complete }],
            [Leader with { Traits = Leader.Traits & ~PeerTraits.Complete }, Follower],
            [Leader, Follower with { Id = new NodeId("n2", 9) }],
            [Leader with { Committed = default }, Follower],
        ];
        Assert.All(insufficient, peers => Assert.IsType<RecoveryAction.Wait>(Decide(LostVote, Self, peers)));
    }

    [Fact]
    public void A_vote_is_restored_above_all_terms_if_every_member_responds_and_the_others_need_the_node()
    {
        var fault = new DataFault.Vote("vote");
        PeerLog voteless = Follower with { Traits = PeerTraits.Recovering, Term = new Term(7) };
        PeerLog With(params Member[] members) => Log(1) with { Members = new PlacedMembership(new LogIndex(9), new Membership(members)) };

        Assert.Equal(new RecoveryAction.RestoreVote(new HardState(new Term(107), Self.Id)), Decide(fault, Self, Log(1), voteless));
        Assert.IsType<RecoveryAction.Rebuild>(Decide(fault, Self, Leader, Follower));
        Assert.IsType<RecoveryAction.Wait>(Decide(fault, Self, Log(1), Follower));
        Assert.IsType<RecoveryAction.Wait>(Decide(fault, Self, voteless));
        Assert.IsType<RecoveryAction.Wait>(Decide(fault, Self, With([.. Three.Members, Voter(4)]), voteless));
        Assert.IsType<RecoveryAction.Wait>(Decide(fault, Self, With(Voter(1), Voter(2)), voteless));
    }

    [Fact]
    public void An_identity_is_restored_only_with_the_disk_number_that_the_members_list()
    {
        var fault = new DataFault.Identity("identity");
        PeerLog[] peers = [Log(1), Follower with { Traits = PeerTraits.Recovering }];

        Assert.IsType<RecoveryAction.RestoreIdentity>(Decide(fault, Self, peers));
        Assert.IsType<RecoveryAction.Wait>(Decide(fault, Self with { Id = new NodeId("n3") }, peers));
        Assert.IsType<RecoveryAction.Wait>(Decide(fault, Self with { Id = new NodeId("n3", 9) }, peers));
    }

    [Fact]
    public void A_node_without_an_identity_is_recognized_by_its_name() =>
        Assert.IsType<RecoveryAction.Rebuild>(Decide(LostVote, Self with { Id = new NodeId("n3") }, Leader, Follower));

    [Fact]
    public void A_node_stops_only_if_waiting_cannot_help()
    {
        var two = new PlacedMembership(new LogIndex(2), Three.Without(Follower.Id));

        Assert.IsType<RecoveryAction.Stop>(Decide(LostVote, Self with { Id = new NodeId("n3", 9) }, Leader, Follower));
        Assert.IsType<RecoveryAction.Stop>(Decide(LostVote, Self, Log(1) with { Members = two }));
        Assert.IsType<RecoveryAction.Stop>(RecoveryRule.Decide(new RecoveryFacts(LostVote, new Survey(Self, [], []))));
        Assert.IsType<RecoveryAction.Wait>(Decide(LostVote, Self, Follower with { Members = two }));
    }

    [Fact]
    public void A_peer_supplies_the_start_of_the_log_if_any_node_knows_that_it_is_committed()
    {
        var start = new LogReset(new LogLink(new LogIndex(8), new Term(2), 77), Self.Members);
        var fault = new DataFault.LogStart(start.Link.Index, start.Link, "");
        PeerLog peer = Follower with { Base = start };

        Assert.IsType<RecoveryAction.Wait>(Decide(fault, Self, peer));
        Assert.Equal(new RecoveryAction.Rebase(start), Decide(fault, Self with { Committed = End(8) }, peer));
    }

    [Fact]
    public void A_rebuild_leaves_the_space_of_producers_alone()
    {
        var facts = new RecoveryFacts(LostVote, SurveyOf(Self, Leader, Follower)) { MissingBytes = 1 };

        LogIndex? loss = Assert.IsType<RecoveryAction.Wait>(RecoveryRule.Decide(facts)).Loss;
        Assert.IsType<RecoveryAction.Rebuild>(RecoveryRule.Decide(facts with { AcceptedLoss = loss }));
    }

    [Fact]
    public void A_conflicting_history_is_set_aside_only_by_an_operator()
    {
        var facts = new RecoveryFacts(new DataFault.Conflict(new ConflictMark(new LogIndex(7), ""), ""), SurveyOf(Self, Leader, Follower));

        Assert.Contains("accept-loss n3 --after 7", Assert.IsType<RecoveryAction.Wait>(RecoveryRule.Decide(facts)).Reason);
        Assert.IsType<RecoveryAction.Wait>(RecoveryRule.Decide(facts with { AcceptedLoss = new LogIndex(6) }));
        Assert.IsType<RecoveryAction.Rebuild>(RecoveryRule.Decide(facts with { AcceptedLoss = new LogIndex(7) }));
    }

    [Fact]
    public void An_uncertain_end_lasts_until_a_leader_or_all_members_bound_it()
    {
        PeerLog torn = Self with { Possible = Open };
        LogEnd Limit(params PeerLog[] peers) => RecoveryRule.LimitVotes(Open, SurveyOf(torn, peers));

        Assert.Equal(End(12), Limit(Leader with { End = End(12) }));
        Assert.Equal(End(11), Limit(Log(1), Follower with { End = End(11) }));
        Assert.Equal(End(10), Limit(Log(1) with { Possible = Open }, Follower with { Possible = Open }));
        Assert.Equal(Open, Limit(Follower));
        Assert.Equal(Open, Limit(Leader with { Term = new Term(1) }));
        Assert.Equal(Open, Limit(Log(1) with { Id = new NodeId("n1", 9) }, Follower));
        Assert.Equal(Open, Limit(Log(1) with { Possible = End(11), Synced = End(11) }, Follower));
        Assert.Equal(Open, Limit(Log(1) with { Committed = End(11) }, Follower));
    }

    [Fact]
    public void An_accepted_loss_covers_no_entry_that_a_reachable_node_still_has()
    {
        var after = new LogLink(Self.End.Index, Self.Term, 0);
        var fault = new DataFault.Entries(new LogGap(default, 0, after, 0, new GapEnd(new LogIndex(14), null), ""), default);
        var facts = new RecoveryFacts(fault, SurveyOf(Self with { Possible = Open }, Follower with { End = End(12) }));

        Assert.Equal(End(12), Assert.IsType<RecoveryAction.Cut>(RecoveryRule.Decide(facts with { AcceptedLoss = after.Index })).Required);
    }

    [Fact]
    public void A_majority_that_lacks_a_committed_entry_does_not_prove_that_later_entries_were_uncommitted()
    {
        PeerLog corrupt = Self with { Synced = End(14), Possible = End(14) };
        PeerLog Reverted(ulong number) => Log(number) with { End = End(4), Committed = default };

        Assert.NotNull(SurveyOf(corrupt, Reverted(1), Follower).FindWitness());
        Assert.Null(SurveyOf(corrupt, Reverted(1), Reverted(2)).FindWitness());
    }

    [Fact]
    public void A_restarted_node_votes_only_after_it_has_asked_and_prefers_the_longest_reachable_log()
    {
        var state = new PersistentState { HardState = new HardState(new Term(2), null), Memberships = [Self.Members] };
        var guard = new VoteGuard(state, default, electionMs: 100);
        PeerLog ahead = Log(1) with { Term = new Term(5), End = End(40), Committed = End(30) };
        Assert.Equal(LogEnd.Unknown, guard.GetLimit(hasCaughtUp: false).End);

        guard.Update(SurveyOf(Self, ahead, Follower), nowMs: 0);
        Assert.Equal(new VoteLimit(End(40), new Term(5)), guard.GetLimit(hasCaughtUp: false));

        guard.Update(SurveyOf(Self, Follower with { Term = new Term(6) }), nowMs: 10);
        Assert.Equal(new VoteLimit(End(30), new Term(5)), guard.GetLimit(hasCaughtUp: false));

        guard.Update(SurveyOf(Self, ahead, Follower), nowMs: VoteGuard.PreferenceTimeouts * 100);
        Assert.Equal(End(30), guard.GetLimit(hasCaughtUp: false).End);
    }

    private static RecoveryAction Decide(DataFault fault, PeerLog self, params PeerLog[] peers) =>
        RecoveryRule.Decide(new RecoveryFacts(fault, SurveyOf(self, peers)));

    private static Survey SurveyOf(PeerLog self, params PeerLog[] peers) => new(self, [Voter(1), Voter(2)], peers);

    private static LogEnd End(ulong index) => new(new Term(2), new LogIndex(index));

    private static Member Voter(ulong number) => new(new NodeId($"n{number}", number), MemberRole.Voter, "host", 1, 2);

    private static PeerLog Log(ulong number) => new("test", Voter(number).Id, new PlacedMembership(new LogIndex(1), Three))
    {
        Traits = Good,
        Term = new Term(2),
        End = End(10),
        Committed = End(5),
    };
}
