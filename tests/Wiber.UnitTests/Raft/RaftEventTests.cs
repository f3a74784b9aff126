using Wiber.Client.Api;
using Wiber.Fixtures.Raft.Harness;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Raft;

/// <summary>Goal: the core gives the true reason for each vote, election, discarded entry and catch-up.</summary>
public sealed class RaftEventTests
{
    private readonly RaftGroup _group = RaftGroup.Of(3).Elect(1);
    private readonly List<RaftEvent> _events = [];

    public RaftEventTests()
    {
        foreach (RaftMember member in _group.Members)
        {
            member.RoundEnded += (_, ready) => _events.AddRange(ready.Events);
        }
    }

    [Fact]
    public void A_group_that_replicates_reports_nothing()
    {
        _group.Propose(1);
        _group.Tick(5 * RaftGroup.ElectionTimeoutTicksMax);

        Assert.Empty(_events);
    }

    [Fact]
    public void An_election_names_its_cause_and_its_voters()
    {
        Failover();

        RaftEvent won = Assert.Single(_events, each => each.Kind == "leader");
        RaftEvent vote = Assert.Single(_events, each => each.Kind == "vote");
        Assert.Equal((2, "n1", "no heartbeat from n1; elected by n2, n3"), (won.Term, won.Peer, won.Reason));
        Assert.Equal((2, won.Node), (vote.Term, vote.Peer));
        Assert.Contains("n1 steps down: no majority responds", _events.Select(each => each.ToString()));
    }

    [Fact]
    public void A_node_that_hears_its_leader_says_so_to_a_candidate()
    {
        _group.Forge(3, 2, new RequestVote(new Term(2), new LogIndex(9), new Term(1), true, false));

        Assert.Equal("n2 refuses n3 a pre-vote: n2 still hears n1", Assert.Single(_events).ToString());
    }

    [Fact]
    public void A_refusal_names_the_outdated_log_or_the_earlier_vote()
    {
        _group.Forge(3, 2, new RequestVote(new Term(2), LogIndex.Zero, Term.Zero, false, true));
        _group.Forge(1, 2, new RequestVote(new Term(2), new LogIndex(9), new Term(1), false, true));
        _group.Forge(3, 2, new RequestVote(new Term(2), new LogIndex(9), new Term(1), false, true));

        Assert.Equal(
            ["the log of n3 is behind", "n2 voted for n1 in term 2"],
            _events.Where(each => each.Kind == "refusal").Select(each => each.Reason));
    }

    [Fact]
    public void A_stale_leader_discards_its_entries_and_catches_up()
    {
        _group.Isolate(1);
        _group.Propose(1);
        _group.Propose(1);
        Failover();

        _group.Heal().Tick(RaftGroup.ElectionTimeoutTicksMax);

        RaftEvent discard = Assert.Single(_events, each => each.Kind == "discard");
        Assert.Equal(("n1", "discards entries 2-3 of term 1", _group.Leader!.Id.Value), (discard.Node, discard.Text, discard.Peer));
        Assert.Equal([(2, 1), (3, 1)], discard.Entries!.Select(entry => (entry.Index, entry.Term)));
        Assert.Equal(["catch_up", "caught_up"], _events.SkipWhile(each => each != discard).Skip(1).Select(each => each.Kind));
    }

    [Fact]
    public void A_snapshot_that_replaces_a_divergent_log_discards_it_once()
    {
        _group.Isolate(1);
        _group.Propose(1);
        Failover();
        RaftMember leader = _group.Leader!;
        leader.Do(core => core.Propose(Proposal.Of(EntryKind.NoOp, []), out _));
        _group.Tick(RaftGroup.HeartbeatTicks);
        leader.Compact(leader.Applied);
        _events.Clear();

        _group.Heal().Tick(3 * RaftGroup.ElectionTimeoutTicksMax);

        Assert.Equal(["snapshot", "discard", "caught_up"], _events.Where(each => each.LastIndex is not null).Select(each => each.Kind));
        Assert.Null(_group[1].Core.CatchUpSource);
    }

    [Fact]
    public void A_long_quorum_check_delays_the_resignation_but_not_the_loss_of_followers()
    {
        const int Ticks = 10 * RaftGroup.ElectionTimeoutTicksMin;
        RaftGroup group = RaftGroup.Of(3, options => options with { QuorumCheckTicks = Ticks }).Elect(1).Isolate(1).Tick(Ticks / 2);

        Assert.Equal([false, false], group[1].Core.Followers.Select(follower => follower.IsActive));
        Assert.Equal(Role.Leader, group[1].Role);
        Assert.NotEqual(Role.Leader, group.Tick(Ticks)[1].Role);
    }

    private void Failover() => _group.Isolate(1).Tick(5 * RaftGroup.ElectionTimeoutTicksMax);
}
