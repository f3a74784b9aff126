using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Space;

namespace Wiber.UnitTests.Background;

/// <summary>Goal: producers stop before the voters that must store their messages reach the reserve.</summary>
public sealed class DiskBudgetTests
{
    private const long Reserve = 1_000;
    private const long Position = 1_000_000;

    private readonly DiskBudget _budget = new();

    [Fact]
    public void Concurrent_producers_cannot_exceed_the_headroom_between_two_measurements()
    {
        Update(Voter("n1", 50_000), Voter("n2", 50_000), Voter("n3", 50_000));

        int admitted = Enumerable.Range(0, 10_000).AsParallel().Count(_ => _budget.Take(100) is null);

        Assert.Equal(500, admitted);
    }

    [Fact]
    public void Producers_stop_at_the_next_segment_after_another_program_has_taken_the_headroom()
    {
        var space = new SpaceLedger(() => new Volume(Reserve - 1, 100_000), () => Reserve);
        var budget = new DiskBudget(space) { Local = Voter("n1", 50_000) };
        Assert.Null(budget.Take(10));

        space.NextSegmentBytes(100);

        Assert.Equal(Reserve - 1, budget.Take(10)?.Disk?.FreeBytes);
        Assert.Null(budget.Take(10, mayUseReserve: true));
    }

    [Fact]
    public void Only_the_majority_with_the_most_space_limits_the_cluster()
    {
        Update(Yielding("n1", -100), Yielding("n2", 300), Yielding("n3", 50_000));

        Assert.Null(_budget.Take(300));
        Assert.Equal("n2", _budget.Take(1)?.Id.Value);
    }

    [Fact]
    public void A_voter_that_is_far_behind_does_not_replace_a_full_one()
    {
        Update(Yielding("n1", 50_000), Yielding("n2", -100), Yielding("n3", 50_000, lag: Position));

        Assert.Equal("n2", _budget.Take(1)?.Id.Value);
    }

    [Theory]
    [InlineData(100, 0, true, false)]
    [InlineData(-100, 0, true, true)]
    [InlineData(-600, 0, true, true)]
    [InlineData(-Reserve, 0, false, true)]
    [InlineData(-Reserve, 300, true, true)]
    public void A_node_uses_up_its_reserve_only_if_that_lets_the_cluster_commit(long otherHeadroom, long lag, bool waits, bool limits)
    {
        VoterDisk other = otherHeadroom == -Reserve ? Exhausted("n3") : Yielding("n3", otherHeadroom);
        var quorum = new DiskQuorum(Yielding("n1", -500, lag).Disk!, [Yielding("n2", 50_000), other], majority: 2);

        Assert.Equal((waits, limits), (quorum.MayFallBehind(isLeader: false, unreachable: 0), quorum.LimitsProducers));
    }

    [Theory]
    [InlineData(1, -500, 250, true)]
    [InlineData(1, -500, 251, false)]
    [InlineData(1, -1_000, 3, true)]
    [InlineData(0, -500, 0, false)]
    [InlineData(2, -500, 0, false)]
    public void A_full_voter_replaces_a_lost_one_if_its_backlog_fits(int reachable, long headroom, long lag, bool replaces)
    {
        VoterDisk[] others = [Yielding("n2", 50_000), Yielding("n3", 50_000)];

        Assert.Equal(replaces, new DiskQuorum(Yielding("n1", headroom, lag).Disk!, others[..reachable], majority: 2).CompletesMajority);
    }

    [Fact]
    public void A_full_voter_keeps_its_reserve_while_its_backlog_is_unknown() =>
        Assert.False(new DiskQuorum(Yielding("n1", -500).Disk!, [new VoterDisk(new NodeId("n2"), null)], majority: 2).CompletesMajority);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_full_follower_holds_the_log_only_until_the_disk_of_the_leader_is_low(bool isLow)
    {
        var quorum = new DiskQuorum(Yielding("n1", 900).Disk! with { IsLow = isLow }, [Yielding("n2", 900), Exhausted("n3")], majority: 2);

        Assert.Equal((true, !isLow), (quorum.MayHoldLog(new NodeId("n2")), quorum.MayHoldLog(new NodeId("n3"))));
    }

    [Fact]
    public void An_empty_follower_does_not_stop_producers()
    {
        VoterDisk empty = Voter("n3", 3_000);
        Update(Yielding("n1", 3_000), Yielding("n2", 3_000), empty with { Disk = empty.Disk! with { LogBytes = 0 } });

        Assert.Null(_budget.Take(3_000));
    }

    [Fact]
    public void After_a_rejection_small_batches_are_rejected_too_until_a_quarter_of_the_reserve_is_free()
    {
        Update(Voter("n1", 200));
        Assert.NotNull(_budget.Take(201));
        Assert.NotNull(_budget.Take(1));

        Update(Voter("n1", 249));
        Assert.NotNull(_budget.Take(1));

        Update(Voter("n1", 250));
        Assert.Null(_budget.Take(1));
        Assert.Null(_budget.FullDisk);
    }

    [Theory]
    [InlineData(400, 9_600)]
    [InlineData(Position, 6_000)]
    public void Entries_that_a_follower_lacks_count_against_its_headroom_up_to_a_bound(long lag, long expected)
    {
        VoterDisk follower = Voter("n2", 10_000);
        Update(Voter("n1", 50_000), follower with { Disk = follower.Disk! with { LogBytes = Position - lag } });

        Assert.Null(_budget.Take(expected));
        Assert.NotNull(_budget.Take(1));
    }

    [Fact]
    public void Measurements_do_not_renew_the_budget_of_a_follower_that_falls_behind()
    {
        long appended = 0;
        for (int measurement = 0; measurement < 10; measurement++)
        {
            UpdateAt(Position + appended, Voter("n1", 50_000), Voter("n2", 10_000));
            appended += _budget.Take(5_000) is null ? 5_000 : 0;
        }

        Assert.Equal(10_000, appended);
    }

    [Fact]
    public void Entries_from_a_time_when_a_follower_was_down_count_only_up_to_four_reserves()
    {
        VoterDisk leader = Voter("n1", 2 * Position), follower = Voter("n2", 10_000);
        Update(leader, follower);
        UpdateAt(2 * Position, leader);
        UpdateAt(2 * Position, leader, follower);

        Assert.Null(_budget.Take(6_000));
        Assert.NotNull(_budget.Take(1));
    }

    [Fact]
    public void Entries_from_before_this_node_became_the_leader_count_only_up_to_four_reserves()
    {
        VoterDisk[] voters = [Voter("n1", 50_000), Voter("n2", 10_000)];
        _budget.Update(voters, majority: 2, Position, isBallastLow: false, isLeader: false);
        _budget.Update(voters, majority: 2, 2 * Position, isBallastLow: false, isLeader: false);
        UpdateAt(2 * Position, voters);

        Assert.Null(_budget.Take(6_000));
        Assert.NotNull(_budget.Take(1));
    }

    [Fact]
    public void Lag_counts_only_up_to_one_gibibyte_and_is_named_in_the_error()
    {
        VoterDisk[] voters = [Voter("n1", 3L << 30), Voter("n2", 2L << 30)];
        Update(voters);
        UpdateAt(1L << 40, voters);

        Assert.Null(_budget.Take(1L << 30));
        Assert.EndsWith(", 1024 MiB needed to catch up)", DiskWatch.Describe(_budget.Take(1)!), StringComparison.Ordinal);
    }

    [Fact]
    public void A_voter_whose_reserve_is_gone_is_ignored_only_while_the_others_are_a_majority()
    {
        Update(Voter("n1", 50_000), Voter("n2", 50_000), Exhausted("n3"));
        Assert.Null(_budget.Take(1));

        Update(Voter("n1", 50_000), Exhausted("n3"));
        Assert.Equal("n3", _budget.Take(1)?.Id.Value);
    }

    [Fact]
    public void Voters_without_a_report_or_a_reserve_set_no_limit()
    {
        var off = new VoterDisk(new NodeId("n1"), new PeerDisk { Node = "n1" });
        Update(off, new VoterDisk(new NodeId("n2"), null), Exhausted("n3"));

        Assert.Null(_budget.Take(1L << 40));
    }

    [Fact]
    public void Dead_letters_may_use_half_of_the_reserve()
    {
        Update(Voter("n1", -100));

        Assert.NotNull(_budget.Take(1));
        Assert.True(_budget.HasReserve);
        Assert.Null(_budget.Take(400, mayUseReserve: true));
        Assert.NotNull(_budget.Take(1, mayUseReserve: true));
        Assert.False(_budget.HasReserve);
    }

    [Fact]
    public void The_last_ballast_is_kept_for_deletes_only_if_no_majority_has_space()
    {
        _budget.Update([Exhausted("n1"), Voter("n2", -100), Voter("n3", -100)], majority: 2, Position, isBallastLow: true, isLeader: true);
        Assert.False(_budget.IsDepleted);

        _budget.Update([Exhausted("n1"), Exhausted("n2")], majority: 2, Position, isBallastLow: false, isLeader: true);
        Assert.False(_budget.IsDepleted);

        _budget.Update([Exhausted("n1"), Exhausted("n2")], majority: 2, Position, isBallastLow: true, isLeader: true);
        Assert.True(_budget.IsDepleted);
    }

    private static VoterDisk Voter(string id, long headroom, bool isExhausted = false) => new(new NodeId(id), new PeerDisk
    {
        Node = id,
        LogBytes = Position,
        HeadroomBytes = headroom,
        ReserveBytes = Reserve,
        ReserveBytesPerNode = Reserve,
        IsExhausted = isExhausted,
    });

    private static VoterDisk Yielding(string id, long headroom, long lag = 0) =>
        new(new NodeId(id), Voter(id, headroom).Disk! with { CanFallBehind = true, LogBytes = Position - lag });

    private static VoterDisk Exhausted(string id) => Voter(id, -Reserve, isExhausted: true);

    private void Update(params VoterDisk[] voters) => UpdateAt(Position, voters);

    private void UpdateAt(long logBytes, params VoterDisk[] voters) =>
        _budget.Update(voters, majority: 2, logBytes, isBallastLow: false, isLeader: true);
}
