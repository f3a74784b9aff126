using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.UnitTests.Replica;

// The health verdict and its consequences.
public sealed partial class ReplicaTests
{
    private const int UnhealthyTicks = 500;

    private readonly List<NodeId> _offers = [];
    private bool _isDiskFull;
    private bool _isStoreSlow;
    private bool _isDiverged;
    private bool _isDisputed;
    private LogEntry? _lastReceived;

    private HealthVerdict Verdict => _replica.Status.JudgeHealth(Self, _output.AppliedIndex, lacksArchive: false);

    [Theory]
    [InlineData(MemberRole.Joiner, 0, "joining")]
    [InlineData(MemberRole.Voter, 7, "joining")]
    [InlineData(null, 0, "joining")]
    [InlineData(MemberRole.Learner, 0, "ok")]
    public void A_demoted_wiped_or_new_node_is_joining(MemberRole? role, ulong disk, string verdict)
    {
        Membership members = role is null
            ? Membership.Unknown
            : _replica.Status.Membership.Without(Self).With(new Member(Self with { Disk = disk }, role.Value, "host", 1, 2));

        Assert.Equal(verdict, (_replica.Status with { Membership = members }).JudgeHealth(Self, LogIndex.Zero, lacksArchive: false).Code());
    }

    [Fact]
    public void A_new_follower_is_catching_up_even_if_it_lacks_only_one_entry()
    {
        ReceiveEntry(leaderCommit: 2);
        PersistAll();
        Assert.Equal(HealthVerdict.CatchingUp, Verdict);

        ReceiveEntry(leaderCommit: 2);
        PersistAll();
        Assert.Equal(HealthVerdict.Ok, Verdict);
    }

    [Fact]
    public void A_follower_may_lag_briefly()
    {
        ReceiveEntry(leaderCommit: 1);
        PersistAll();

        Follow(UnhealthyTicks, leaderCommit: 1_000_000);
        Assert.Equal(HealthVerdict.Ok, Verdict);
        Follow(1, leaderCommit: 1_000_000);
        Assert.Equal(HealthVerdict.CatchingUp, Verdict);
    }

    [Fact]
    public void A_follower_whose_lag_swings_around_the_limit_stays_unready_until_it_has_caught_up()
    {
        ReceiveEntry(leaderCommit: 1);
        PersistAll();
        var verdicts = new List<HealthVerdict>();

        // The leader commits an entry at every tick. The follower receives 200 at a time, 400 to 600 ticks later.
        for (ulong tick = 1; tick <= 6 * UnhealthyTicks; tick++)
        {
            while (tick % 200 == 0 && _replica.Status.LastIndex.Value + 400 < tick)
            {
                ReceiveEntry(leaderCommit: tick);
            }

            PersistAll();
            Follow(1, leaderCommit: tick);
            verdicts.AddRange(verdicts.Count > 0 && verdicts[^1] == Verdict ? [] : [Verdict]);
        }

        Assert.Equal([HealthVerdict.Ok, HealthVerdict.CatchingUp], verdicts);
        while (_replica.Status.LastIndex.Value < 6 * UnhealthyTicks)
        {
            ReceiveEntry(leaderCommit: 6 * UnhealthyTicks);
        }

        PersistAll();
        Assert.Equal(HealthVerdict.Ok, Verdict);
    }

    [Fact]
    public void A_leader_with_a_slow_state_store_is_stalled_and_hands_over()
    {
        BecomeLeader();
        _isStoreSlow = true;

        Lead(1);

        Assert.Equal((HealthVerdict.DiskStalled, 1), (Verdict, _offers.Count));
    }

    [Fact]
    public void A_follower_that_returns_from_a_partition_is_catching_up_at_once()
    {
        ReceiveEntry(leaderCommit: 1);
        PersistAll();
        for (int tick = 0; tick < 2 * UnhealthyTicks; tick++)
        {
            Tick();
        }

        Follow(1, leaderCommit: 2);

        Assert.Equal(HealthVerdict.CatchingUp, Verdict);
    }

    [Fact]
    public void A_follower_with_a_stalled_disk_ignores_a_transfer_until_the_write_completes()
    {
        ReceiveEntry(leaderCommit: 0);
        Follow(UnhealthyTicks - 1, leaderCommit: 0);
        Assert.Equal(HealthVerdict.Ok, Verdict);

        Follow(1, leaderCommit: 0);
        Receive(Second, new TimeoutNow(new Term(1)));
        Assert.Equal((HealthVerdict.DiskStalled, Role.Follower), (Verdict, _replica.Role));

        PersistAll();
        Receive(Second, new TimeoutNow(new Term(1)));
        Assert.Equal((HealthVerdict.Ok, Role.Candidate), (Verdict, _replica.Role));
    }

    [Fact]
    public void A_leader_with_a_full_disk_asks_each_follower_and_then_backs_off()
    {
        BecomeLeader();
        _isDiskFull = true;

        Lead(200, _replica.Status.LastIndex);
        Assert.Equal([Second, Third], _offers);
        Assert.False(_replica.Status.IsTransferring);

        Lead(400, _replica.Status.LastIndex);
        Assert.Equal([Second, Third, Second, Third], _offers);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_in_doubt_serves_no_snapshot_and_hands_over_if_it_has_diverged(bool isDiverged)
    {
        BecomeLeader();
        LogIndex match = _replica.Status.LastIndex;
        (_isDiverged, _isDisputed) = (isDiverged, !isDiverged);

        Lead(200, match);
        Receive(Third, new AppendEntriesReply(new Term(1), true, match, LogIndex.Zero, Term.Zero, 0, NeedsState: true));

        Assert.Equal(isDiverged, _offers.Count > 0);
        Assert.Empty(_output.SnapshotLoads);
        Assert.Equal(!isDiverged, Verdict.AcceptsLeadership());
    }

    [Fact]
    public void A_leader_with_a_full_disk_releases_its_producers_and_readers_at_the_handover()
    {
        BecomeLeader();
        PendingProposal waiting = Propose();
        _isDiskFull = true;
        Lead(1);

        Receive(Second, new RequestVote(new Term(2), _replica.Status.LastIndex, new Term(1), IsPreVote: false, IsLeaderTransfer: true));

        Assert.Equal(ProposalStatus.OutcomeUnknown, Ended(waiting).Status);
        Assert.True(_replica.Status.IsBlockedByDisk);
    }

    [Fact]
    public void A_leader_with_a_stalled_disk_serves_no_snapshot()
    {
        BecomeLeader();
        LogIndex match = _replica.Status.LastIndex;
        var needsState = new AppendEntriesReply(new Term(1), true, match, LogIndex.Zero, Term.Zero, 0, NeedsState: true);
        Propose();
        Lead(UnhealthyTicks, match);

        Receive(Third, needsState);
        Assert.Empty(_output.SnapshotLoads);

        PersistAll();
        Lead(1, match);
        Receive(Third, needsState);
        Assert.NotEmpty(_output.SnapshotLoads);
    }

    private void ReceiveEntry(ulong leaderCommit)
    {
        LogEntry entry = Entry(_replica.Status.LastIndex.Value + 1, 1, _lastReceived?.Header.Checksum ?? 0);
        ReceiveAppend([entry], leaderCommit);
        _lastReceived = entry;
    }

    private void ReceiveAppend(LogEntry[] entries, ulong leaderCommit) => Receive(
        Second,
        new AppendEntries(new Term(1), _replica.Status.LastIndex, _lastReceived?.Term ?? Term.Zero, entries, new LogIndex(leaderCommit), 0));

    private void Follow(int ticks, ulong leaderCommit)
    {
        for (int tick = 0; tick < ticks; tick++)
        {
            ReceiveAppend([], leaderCommit);
            Tick();
        }
    }

    /// <summary>Both followers reply at every tick. Without <paramref name="match"/>, they have the whole log.</summary>
    private void Lead(int ticks, LogIndex? match = null)
    {
        for (int tick = 0; tick < ticks; tick++)
        {
            Acknowledge(Second, match ?? _replica.Status.LastIndex);
            Acknowledge(Third, match ?? _replica.Status.LastIndex);
            Tick();
        }
    }
}
