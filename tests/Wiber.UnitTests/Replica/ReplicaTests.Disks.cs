using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.UnitTests.Replica;

// A leader compares its disk with those of its followers.
public sealed partial class ReplicaTests
{
    [Fact]
    public void A_leader_with_a_hanging_disk_hands_over_and_releases_its_clients()
    {
        BecomeLeader();
        Propose();
        Lead(199);
        Assert.Empty(_offers);
        PendingProposal waiting = Propose();

        Lead(1);
        Assert.Contains(_output.Sent, sent => sent.Message is TimeoutNow);
        Receive(Second, new RequestVote(new Term(2), _replica.Status.LastIndex, new Term(1), IsPreVote: false, IsLeaderTransfer: true));

        Assert.Equal(HealthVerdict.DiskStalled, Verdict);
        Assert.Equal(ProposalStatus.OutcomeUnknown, Ended(waiting).Status);
        PersistAll();
        Assert.Equal(HealthVerdict.Ok, Verdict);
    }

    [Fact]
    public void A_shared_disk_that_stalls_the_leader_first_and_releases_it_last_causes_no_handover()
    {
        BecomeLeader();
        for (int stall = 0; stall < 3; stall++)
        {
            Propose();
            Lead(1_000, _replica.Status.LastIndex);
            Lead(90);
            PersistAll();
        }

        Assert.Empty(_offers);
    }

    [Theory]
    [InlineData(20, 0, true)]
    [InlineData(150, 10, true)]
    [InlineData(5, 0, false)]
    [InlineData(20, 10, false)]
    [InlineData(300, 150, false)]
    [InlineData(700, 700, false)]
    public void A_leader_hands_over_only_if_its_disk_stays_far_slower(int leaderTicks, int followerTicks, bool handsOver)
    {
        BecomeLeader();
        for (int ticks = 0; ticks < 7_000 && _offers.Count == 0; ticks += leaderTicks)
        {
            LogIndex before = _replica.Status.LastIndex;
            Propose();
            Lead(followerTicks, before);
            Lead(leaderTicks - followerTicks, before.Next);
            PersistAll();
            Lead(1);
        }

        Assert.Equal(handsOver, _offers.Count > 0);
    }

    [Fact]
    public void A_follower_that_ignored_a_transfer_is_not_chosen_for_the_next_one()
    {
        BecomeLeader();
        for (int attempt = 0; attempt < 2; attempt++)
        {
            Assert.True(_replica.TransferLeadership(null));
            Lead(100);
        }

        Assert.Equal([Second, Third], _output.Sent.Where(sent => sent.Message is TimeoutNow).Select(sent => sent.To));
    }

    [Fact]
    public void A_leader_whose_state_store_hangs_hands_over()
    {
        BecomeLeader();
        _output.HangsAt = _output.AppliedIndex;
        PendingProposal waiting = Propose();
        PersistAll();
        Lead(990);
        Assert.Empty(_offers);

        Lead(15);
        Assert.NotEmpty(_offers);
        Assert.Equal(HealthVerdict.DiskStalled, Verdict);

        Receive(Second, new RequestVote(new Term(2), _replica.Status.LastIndex, new Term(1), IsPreVote: false, IsLeaderTransfer: true));
        Assert.Equal(ProposalStatus.OutcomeUnknown, Ended(waiting).Status);

        _output.HangsAt = null;
        Tick();
        Assert.Equal(HealthVerdict.Ok, Verdict);
    }

    [Fact]
    public void A_follower_whose_state_store_also_hangs_ignores_a_transfer()
    {
        _output.HangsAt = LogIndex.Zero;
        ReceiveEntry(leaderCommit: 1);
        PersistAll();
        Follow(600, leaderCommit: 1);

        Receive(Second, new TimeoutNow(new Term(1)));

        Assert.Equal(Role.Follower, _replica.Role);
    }

    [Fact]
    public void The_write_of_a_probe_causes_no_further_probe()
    {
        BecomeLeader();
        Propose();
        ulong write = _output.Writes[^1].Sequence;
        Lead(60);
        _replica.Persisted(write);
        Lead(60);

        Assert.Equal(write + 1, _output.Writes[^1].Sequence);
    }

    [Fact]
    public void Replies_that_wait_for_a_hanging_disk_are_bounded()
    {
        Follow(3 * Node.Replica.Replica.HeldMessagesMax, leaderCommit: 0);
        PersistAll();

        Assert.InRange(_output.Sent.Count, 1, Node.Replica.Replica.HeldMessagesMax);
    }
}
