using Wiber.Client.Api;
using Wiber.Node.Clock;

namespace Wiber.UnitTests.Clock;

/// <summary>
/// What a node decides about its clock, case by case. Peers are what they say: every exchange takes 200 us, both ways alike.
/// </summary>
public sealed class ClockDisciplineTests
{
    private const long HalfDelayUs = 100;
    private static readonly string[] Voters = ["n1", "n2", "n3"];

    private readonly ManualClock _source = new();
    private readonly SynchronizedClock _clock;
    private readonly ClockDiscipline _discipline;

    public ClockDisciplineTests()
    {
        _clock = new SynchronizedClock(_source, new DriftLimit(50));
        _discipline = new ClockDiscipline("n1", _clock, new DisciplineOptions());
        _discipline.SetPeers(["n2", "n3"]);
    }

    private long ClusterOffsetUs => _clock.Setting!.Line.OffsetUs(_source.MonotonicUs);

    private double ClusterSeconds => Math.Round((_clock.Read().TimeUs - _source.WallUs) / 1e6);

    [Fact]
    public void A_leader_that_nobody_tells_cluster_time_takes_the_middle_of_the_walls()
    {
        Hear("n2", wallUs: 3_000_000);
        Assert.Equal(ClockState.Unsynchronized, Lead(term: 1).State);
        Hear("n3", wallUs: 5_500_000);

        Assert.Equal(ClockState.Leading, Lead(term: 1).State);
        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, 2_999_900, 3_000_100);
        Assert.Equal(0, _discipline.Describe(_source.Now).BoundUs);
        Assert.False(_discipline.Describe(_source.Now).IsInBound);
    }

    [Fact]
    public void A_leader_waits_a_second_for_a_voter_that_does_not_answer_and_for_a_majority_as_long_as_it_takes()
    {
        Lead(term: 1);
        _source.Pass(LeaderRule.PatienceUs);
        Assert.Equal(ClockState.Unsynchronized, Lead(term: 1).State);
        Hear("n2", wallUs: 40_000);
        Assert.Equal(ClockState.Leading, Lead(term: 1).State);
        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, 19_900, 20_100);
    }

    [Fact]
    public void A_leader_that_is_not_synchronized_prefers_those_that_are_to_any_wall()
    {
        Hear("n2", wallUs: 9_000_000, clusterUs: 70_000, boundUs: 300, reign: 4);
        Hear("n3", wallUs: 9_000_000);

        Assert.Equal(ClockState.Leading, Lead(term: 5).State);
        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, 69_900, 70_100);
        Assert.InRange(_clock.Read().BoundUs!.Value, 300, 600);
    }

    [Fact]
    public void A_follower_steps_once_to_the_leader_and_says_how_far_it_can_be_off()
    {
        Assert.Equal(ClockState.Unsynchronized, Follow().State);
        Hear("n2", clusterUs: -250_000, reign: 1, isLeading: true);

        ClockVerdict verdict = Follow();

        Assert.Equal((ClockState.Following, "n2"), (verdict.State, verdict.Source));
        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, -250_010, -249_990);
        Assert.InRange(_discipline.Describe(_source.Now).BoundUs!.Value, HalfDelayUs, HalfDelayUs + 20);
    }

    [Fact]
    public void The_bound_grows_while_the_leader_is_not_heard()
    {
        Hear("n2", clusterUs: 0, reign: 1, isLeading: true);
        Follow();
        long boundUs = _discipline.Describe(_source.Now).BoundUs!.Value;
        _source.Pass(30_000_000);
        _discipline.Miss("n2");

        Assert.Equal(ClockState.Holdover, Follow().State);

        // Twice 50 millionths that the clocks may drift, and 20 that the leader may steer.
        Assert.InRange(_discipline.Describe(_source.Now).BoundUs!.Value - boundUs, 3_600, 3_605);
    }

    [Fact]
    public void Who_takes_over_goes_on_with_its_clock_and_says_what_that_was_off_by()
    {
        Hear("n2", clusterUs: 10_000, reign: 1, isLeading: true);
        Follow();
        _source.Pass(1_000_000);
        long beforeUs = _clock.Read().TimeUs;
        long boundUs = _discipline.Describe(_source.Now).BoundUs!.Value;

        Lead(term: 2);

        Assert.Equal(beforeUs, _clock.Read().TimeUs);
        Assert.Equal(boundUs, _clock.Read().BoundUs);
        Assert.Equal(0, _discipline.Describe(_source.Now).BoundUs);
    }

    [Fact]
    public void A_deposed_leader_slews_to_the_next_one()
    {
        Become(term: 1);
        Hear("n2", clusterUs: 50_000, reign: 2, isLeading: true);

        Assert.Equal(ClockState.Following, Follow().State);
        Assert.InRange(_discipline.Describe(_source.Now).BoundUs!.Value, 49_900, 50_500);
        Assert.InRange(_discipline.Describe(_source.Now).SlewRemainingUs, 49_800, 50_200);
        _source.Pass(100_000_000);
        Assert.Equal(0, _discipline.Describe(_source.Now).SlewRemainingUs);
    }

    [Fact]
    public void A_leader_of_an_earlier_reign_is_not_followed()
    {
        Hear("n2", clusterUs: 0, reign: 5, isLeading: true);
        Follow();
        _discipline.Miss("n2");
        Hear("n3", clusterUs: 900_000, reign: 4, isLeading: true);

        Assert.Equal(ClockState.Holdover, Follow().State);
        Assert.Equal(5UL, _clock.Setting!.Reign);
        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, -200, 200);
    }

    [Fact]
    public void A_node_that_lies_is_named_with_its_distance_and_left_out()
    {
        Hear("n2", clusterUs: 0, reign: 1, isLeading: true);
        Hear("n3", clusterUs: 120_400, boundUs: 100, reign: 1);

        Follow();

        PeerClock liar = _discipline.Describe(_source.Now).Peers.Single(peer => peer.Liar);
        Assert.Equal("n3", liar.Node);
        Assert.InRange(liar.OutsideUs, 120_000, 120_400);
        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, -10, 10);
    }

    [Fact]
    public void A_leader_whose_clock_moved_is_not_followed_against_a_majority()
    {
        Hear("n2", clusterUs: 0, reign: 1, isLeading: true);
        Hear("n3", clusterUs: 0, boundUs: 100, reign: 1);
        Follow();
        _source.Pass(1_000_000);
        Hear("n2", clusterUs: -10_000_000, reign: 1, isLeading: true);
        Hear("n3", clusterUs: 0, boundUs: 300, reign: 1);

        Assert.Equal(ClockState.Holdover, Follow().State);
        Assert.Equal("n2", _discipline.Describe(_source.Now).Peers.Single(peer => peer.Liar).Node);
        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, -10, 10);
    }

    [Fact]
    public void A_leader_that_a_majority_contradicts_says_so_of_itself()
    {
        Become(term: 1);
        Hear("n2", clusterUs: 10_000_000, boundUs: 100, reign: 1);
        Hear("n3", clusterUs: 10_000_050, boundUs: 100, reign: 1);

        Lead(term: 1);

        ClockStatus status = _discipline.Describe(_source.Now);
        Assert.False(status.IsInBound);
        Assert.InRange(status.OutsideUs, 9_999_000, 10_000_000);
        Assert.DoesNotContain(status.Peers, peer => peer.Liar);
    }

    [Fact]
    public void A_node_whose_own_clock_moved_goes_back_to_the_leader_and_names_itself()
    {
        Hear("n2", clusterUs: 0, reign: 1, isLeading: true);
        Hear("n3", clusterUs: 0, boundUs: 100, reign: 1);
        Follow();

        // As if this machine had stood still for a second while the others went on.
        Hear("n2", clusterUs: 0, reign: 1, isLeading: true, jumpUs: 1_000_000);
        Hear("n3", clusterUs: 0, boundUs: 100, reign: 1, jumpUs: 1_000_000);

        ClockVerdict verdict = Follow();

        Assert.Equal(ClockState.Following, verdict.State);
        Assert.InRange(verdict.OwnOutsideUs, 999_000, 1_000_000);
        Assert.InRange(_discipline.Describe(_source.Now).SlewRemainingUs, 999_000, 1_001_000);
    }

    [Fact]
    public void A_new_node_without_a_leader_takes_what_a_majority_says()
    {
        Hear("n2", clusterUs: 8_000, boundUs: 50, reign: 3);
        Assert.Equal(ClockState.Unsynchronized, Follow().State);
        Hear("n3", clusterUs: 8_020, boundUs: 50, reign: 3);

        Assert.Equal(ClockState.Holdover, Follow().State);
        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, 7_900, 8_100);
    }

    [Fact]
    public void A_leader_steers_by_20_millionths_to_the_walls_and_stops_there()
    {
        Become(term: 1);
        long beganUs = ClusterOffsetUs;
        Hear("n2", wallUs: 400_000);
        Hear("n3", wallUs: 400_000);
        Lead(term: 1);
        _source.Pass(10_000_000);
        Assert.Equal(200, ClusterOffsetUs - beganUs);

        Hear("n2", wallUs: 0);
        Hear("n3", wallUs: 0);
        Lead(term: 1);
        _source.Pass(10_000_000);
        Assert.Equal(200, ClusterOffsetUs - beganUs);
    }

    [Fact]
    public void External_servers_go_before_the_walls()
    {
        Become(term: 1);
        long nowUs = _source.MonotonicUs;
        _discipline.SetReference(new ClusterTimeRange(ClockInterval.Around(ClusterOffsetUs - 500_000, 2_000), nowUs));
        Lead(term: 1);
        _source.Pass(5_000_000);

        Assert.Equal(-20.0, _discipline.Describe(_source.Now).DriftPpm);
    }

    [Fact]
    public void Another_process_of_a_peer_is_measured_anew()
    {
        Hear("n2", clusterUs: 0, reign: 1, isLeading: true);
        Follow();

        // Its monotonic clock begins 150 us elsewhere: near enough to look like a lopsided exchange.
        Hear("n2", clusterUs: 0, reign: 2, isLeading: true, jumpUs: 150, epoch: 99);
        Hear("n3");
        Follow();

        Assert.InRange(ClusterOffsetUs - _source.Now.DifferenceUs, -5, 5);
        Assert.InRange(_discipline.Describe(_source.Now).SlewRemainingUs, 0, 5);
    }

    [Fact]
    public void Rounds_and_offsets_are_counted()
    {
        _discipline.BeginRound(_source.Now);
        _discipline.EndRound(_source.Now, View(isLeading: false, term: 1));
        Assert.Equal(0, _discipline.Describe(_source.Now).SuccessRate);
        for (int i = 0; i < 150; i++)
        {
            _discipline.BeginRound(_source.Now);
            Hear("n2", clusterUs: 5_000, reign: 1, isLeading: true);
            Follow();
            _discipline.EndRound(_source.Now, View(isLeading: false, term: 1));
            _source.Pass(1_000_000);
        }

        ClockStatus status = _discipline.Describe(_source.Now);
        Assert.Equal((151L, 150L, 100), (status.SyncAttempts, status.SuccessfulSyncs, status.OffsetHistorySize));
        Assert.InRange(status.Skew!.MeanUs, 4_980, 5_020);
    }

    [Fact]
    public void Statistics_are_those_of_the_offsets()
    {
        SkewStatistics statistics = SkewStatistics.Of([2, 4, 4, 4, 5, 5, 7, 9])!;

        Assert.Equal(new SkewStatistics(8, 9, 5, 4.5, 2, 2, 9), statistics);
        Assert.Null(SkewStatistics.Of([]));
    }

    [Theory]
    [InlineData(7_200, 0, 0)]
    [InlineData(7_200, -7_200, 0)]
    [InlineData(7_200, null, 0)]
    [InlineData(7_200, 9_000, 7_200)]
    [InlineData(-7_200, -9_000, -7_200)]
    public void Calendar_time_follows_only_a_majority_of_the_wall_clocks(int second, int? third, int expected)
    {
        Become(term: 1);

        Assert.Equal(expected, MeasureCalendar(second, third));
        Assert.InRange(_clock.Read().TimeUs - _source.WallUs - (expected * 1_000_000L), -1_000, 1_000);
    }

    [Fact]
    public void Calendar_time_stays_while_the_remaining_clocks_disagree()
    {
        Become(term: 1);
        MeasureCalendar(7_200, 7_200);

        Assert.Equal(7_200, MeasureCalendar(7_200, null));
        Assert.Equal(0, MeasureCalendar(0, null));
    }

    [Fact]
    public void Clocks_that_were_wrong_in_different_rounds_are_not_a_majority()
    {
        Become(term: 1);
        MeasureCalendar(0, 7_200);

        Assert.Equal(0, MeasureCalendar(7_200, null));
    }

    [Theory]
    [InlineData(30, 0, 30)]
    [InlineData(7_200, 0, 0)]
    [InlineData(0, 7_200, 7_200)]
    public void NTP_corrects_calendar_time_only_near_the_wall_clocks(long ntp, int walls, int expected)
    {
        Become(term: 1);
        _discipline.SetReference(new ClusterTimeRange(ClockInterval.Around(ClusterOffsetUs + (ntp * 1_000_000), 2_000), _source.MonotonicUs));

        Assert.Equal(expected, MeasureCalendar(walls, walls));
    }

    [Theory]
    [InlineData(31_536_000)]
    [InlineData(-31_536_000)]
    public void Two_clocks_that_disagree_start_at_the_one_that_fits_the_log(int second)
    {
        Lead(term: 1);
        _source.Pass(LeaderRule.PatienceUs);
        Hear("n2", wallUs: second * 1_000_000L);
        _discipline.Decide(_source.Now, View(isLeading: true, term: 1) with { Latest = new Timestamp(_source.WallUs) });

        Assert.Equal(0, MeasureCalendar(second, null));
        Assert.Equal(0, _clock.CalendarStepUs);
    }

    [Theory]
    [InlineData(40_000, true)]
    [InlineData(-7_200_000_000, false)]
    public void A_majority_confirms_the_wall_clock_without_waiting_for_an_absent_voter(long wallUs, bool expected)
    {
        _discipline.BeginRound(_source.Now);
        Hear("n2", wallUs);
        _discipline.EndRound(_source.Now, View(isLeading: true, term: 1));

        Assert.Equal(expected, _clock.IsConfirmed);
    }

    [Fact]
    public void Cluster_time_follows_any_number_of_plausible_steps_and_their_correction()
    {
        Become(term: 1);
        foreach ((int days, int expected) in new[] { (20, 20), (40, 40), (405, 40), (0, 0), (-365, -365), (0, 0) })
        {
            MeasureCalendar(days * 86_400, days * 86_400);
            Assert.Equal(expected, Math.Round(TimeSpan.FromMicroseconds(_discipline.Describe(_source.Now).OffsetUs).TotalDays));
        }
    }

    [Fact]
    public void After_an_implausible_date_cluster_time_moves_forward_only_with_a_majority()
    {
        const int TenDays = 864_000;
        Become(term: 1);
        MeasureCalendar(31_536_000, 31_536_000);

        Assert.Equal(TenDays, MeasureCalendar(TenDays, null));
        Assert.Equal(0, ClusterSeconds);

        _source.WallUs += 7_200_000_000;
        MeasureCalendar(TenDays, null);
        Assert.Equal(0, ClusterSeconds);

        MeasureCalendar(TenDays, TenDays);
        Assert.Equal(TenDays, ClusterSeconds);
    }

    [Fact]
    public void Cluster_time_follows_NTP_while_the_remaining_wall_clocks_disagree()
    {
        Become(term: 1);
        _discipline.SetReference(new ClusterTimeRange(ClockInterval.Around(ClusterOffsetUs + 30_000_000, 2_000), _source.MonotonicUs));

        MeasureCalendar(-5, null);

        Assert.Equal(30, ClusterSeconds);
    }

    [Fact]
    public void A_follower_steps_forward_only_with_its_leader_and_back_without_it()
    {
        FollowRound(walls: 7_200, leaderStep: 0);
        Assert.Equal(0, ClusterSeconds);

        FollowRound(walls: 7_200, leaderStep: 7_200);
        Assert.Equal(7_200, ClusterSeconds);

        FollowRound(walls: 9_000, leaderStep: null);
        Assert.Equal(7_200, ClusterSeconds);

        FollowRound(walls: 0, leaderStep: null);
        Assert.Equal(0, ClusterSeconds);
    }

    [Fact]
    public void A_leader_that_is_deposed_after_its_step_returns_to_the_time_of_the_next_one()
    {
        Become(term: 1);
        MeasureCalendar(7_200, 7_200);

        FollowRound(walls: 7_200, leaderStep: 0);

        Assert.Equal(0, ClusterSeconds);
    }

    [Fact]
    public void A_follower_that_waits_for_the_step_of_its_leader_measures_again_soon_and_keeps_its_dates()
    {
        for (int i = 0; i < SampleWindow.SamplesMax; i++)
        {
            FollowRound(walls: 0, leaderStep: 0);
        }

        Assert.True(_discipline.IsSettled);
        FollowRound(walls: 7_200, leaderStep: 0);
        Assert.False(_discipline.IsSettled);

        var stamped = new Timestamp(_source.WallUs + 7_200_000_000);
        _source.Pass(2_000_000);
        FollowRound(walls: 7_200, leaderStep: 7_200);

        Assert.True(_discipline.IsSettled);
        Assert.Equal(stamped.Us, _clock.FindDate(stamped).Us);
    }

    [Fact]
    public void An_implausible_calendar_time_does_not_block_the_step_that_a_majority_confirms()
    {
        const int Year = 31_536_000;
        Become(term: 1);
        MeasureCalendar(Year, Year);
        MeasureCalendar(Year, null);

        _source.WallUs += 7_200_000_000;
        MeasureCalendar(Year, null);

        Assert.Equal(0, ClusterSeconds);
    }

    [Fact]
    public void A_new_leader_does_not_step_on_the_measurements_of_an_earlier_round()
    {
        FollowRound(walls: 7_200, leaderStep: 0);
        _source.Pass(1_000);
        _discipline.BeginRound(_source.Now);

        Lead(term: 3);

        Assert.Equal(0, ClusterSeconds);
    }

    [Fact]
    public void A_follower_that_slept_alone_steps_to_the_time_of_its_leader()
    {
        FollowRound(walls: 0, leaderStep: 0);

        FollowRound(walls: 7_200, leaderStep: 0, leaderLine: 7_200);

        Assert.Equal(7_200, ClusterSeconds);
    }

    [Fact]
    public void A_restarted_node_takes_the_steps_of_its_leader_and_the_settled_times_of_the_voters()
    {
        _discipline.SetPeers(["n2", "n3", "learner"]);
        long nowUs = _source.MonotonicUs;
        var leader = new ClockAnnouncement { Epoch = 1, WallOffsetUs = 0, ClusterOffsetUs = 0, Reign = 1, IsLeading = true };
        _discipline.Add("n2", new ClockExchange(nowUs, 0, 0, nowUs), leader with { SteppedUs = 2 * StepRule.ForwardUsMax, SettledUs = 7 });
        Follow();

        Assert.Equal(2 * StepRule.ForwardUsMax, _clock.Read().TimeUs);
        Assert.Equal([new SettledTime(7, nowUs), default], _clock.PeersSettled);

        _discipline.Miss("n2");
        Follow();
        Assert.Equal([default, default], _clock.PeersSettled);
    }

    [Fact]
    public void A_step_does_not_apply_to_earlier_events()
    {
        Become(term: 1);
        MeasureCalendar(0, 0);
        var before = new Timestamp(_clock.Read().TimeUs);
        _source.Pass(5_000_000);
        MeasureCalendar(31_536_000, 31_536_000);
        var after = new Timestamp(_clock.Read().TimeUs);

        Assert.Equal(before.Us, _clock.FindDate(before).Us);
        Assert.Equal(_clock.ReadCalendar().Time, _clock.FindDate(after));
    }

    /// <summary>Runs a round. The peers' wall clocks and the result are seconds ahead of this node's wall clock.</summary>
    private int MeasureCalendar(int second, int? third)
    {
        _source.Pass(1_000);
        _discipline.BeginRound(_source.Now);
        Hear("n2", wallUs: second * 1_000_000L);
        if (third is not null)
        {
            Hear("n3", wallUs: third.Value * 1_000_000L);
        }

        _discipline.EndRound(_source.Now, View(isLeading: true, term: 1));
        Assert.True(_clock.ReadCalendar().IsAgreed);
        return (int)Math.Round((_clock.ReadCalendar().Time.Us - _source.WallUs) / 1e6);
    }

    /// <summary>Runs a follower's round, in seconds. Without <paramref name="leaderStep"/>, the leader n2 does not respond.</summary>
    private void FollowRound(long walls, long? leaderStep, long leaderLine = 0)
    {
        _source.Pass(1_000);
        _discipline.BeginRound(_source.Now);
        if (leaderStep is { } step)
        {
            Hear("n2", walls * 1_000_000, clusterUs: leaderLine * 1_000_000, reign: 2, isLeading: true, steppedUs: step * 1_000_000);
        }
        else
        {
            _discipline.Miss("n2");
        }

        Hear("n3", walls * 1_000_000, clusterUs: leaderLine * 1_000_000, boundUs: 100, reign: 2);
        Follow();
        _discipline.EndRound(_source.Now, View(isLeading: false, term: 2));
    }

    private static ClockGroup View(bool isLeading, ulong term) => new(isLeading, term, Voters);

    private ClockVerdict Lead(ulong term) => _discipline.Decide(_source.Now, View(isLeading: true, term));

    private ClockVerdict Follow() => _discipline.Decide(_source.Now, View(isLeading: false, term: 1));

    private void Become(ulong term)
    {
        Hear("n2");
        Hear("n3");
        Assert.Equal(ClockState.Leading, Lead(term).State);
    }

    /// <summary>A peer answers. All its times are told by how far they are ahead of this node's wall clock.</summary>
    private void Hear(
        string peer,
        long wallUs = 0,
        long? clusterUs = null,
        long boundUs = 0,
        ulong reign = 0,
        bool isLeading = false,
        long jumpUs = 0,
        ulong epoch = 1,
        long steppedUs = 0)
    {
        const long PeerBeganUs = 77_000_000_000;
        long sentUs = _source.MonotonicUs;
        _source.Pass(2 * HalfDelayUs);
        long peerUs = sentUs + HalfDelayUs + PeerBeganUs + jumpUs;
        long toPeerUs = _source.Now.DifferenceUs - PeerBeganUs;
        var announcement = new ClockAnnouncement
        {
            Epoch = epoch,
            WallOffsetUs = toPeerUs + wallUs,

            // A node that began anew knows where cluster time is by its new clock.
            ClusterOffsetUs = toPeerUs - (epoch == 1 ? 0 : jumpUs) + clusterUs,
            BoundUs = boundUs,
            Reign = reign,
            IsLeading = isLeading,
            SteppedUs = steppedUs,
        };
        _discipline.Add(peer, new ClockExchange(sentUs, peerUs, peerUs, _source.MonotonicUs), announcement);
    }
}
