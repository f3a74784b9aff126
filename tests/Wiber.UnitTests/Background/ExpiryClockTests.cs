using Wiber.Node.Background.Retention;
using Wiber.Node.Clock;
using Wiber.Simulation.Storage;
using Wiber.UnitTests.Clock;

namespace Wiber.UnitTests.Background;

/// <summary>How long a gap in time is left out of ages.</summary>
public sealed class ExpiryClockTests
{
    private const long GapUs = 10 * TimeSpan.MicrosecondsPerDay;
    private const long WeekMs = 7 * TimeSpan.MillisecondsPerDay;

    private readonly ManualClock _source = new();
    private readonly SynchronizedClock _synchronized;
    private SimulatedDisk _disk = new();
    private ExpiryClock _clock;
    private bool _hasLeader = true;
    private long _latestUs = ManualClock.StartUs;

    public ExpiryClockTests()
    {
        _synchronized = new SynchronizedClock(_source, new DriftLimit(50));
        _clock = Start();
        Run(3_600);
        _clock.Save();
    }

    private long GapsUs => _clock.Read(WeekMs).GapsUs;

    [Theory]
    [InlineData(false, WeekMs, 3_600)]
    [InlineData(true, WeekMs, 3_600)]
    [InlineData(false, 5_000, 5)]
    [InlineData(true, 5_000, 5)]
    public void A_gap_counts_after_an_hour_or_the_age(bool isDowntime, long ageMs, int waitSeconds)
    {
        _source.WallUs += GapUs;
        _clock = isDowntime ? Start() : _clock;

        Run(waitSeconds - 1);
        Assert.Equal(GapUs, _clock.Read(ageMs).GapsUs);
        Run(1);
        Assert.Equal(_source.WallUs, _clock.Read(ageMs).TimeUs);
    }

    [Fact]
    public void Sleep_is_a_gap_even_if_the_monotonic_clock_includes_it()
    {
        _source.Pass(GapUs);

        Assert.InRange(GapsUs, GapUs - 1_000_000, GapUs);
    }

    [Fact]
    public void A_crash_neither_ends_nor_restarts_the_wait()
    {
        _latestUs = _source.WallUs += GapUs;
        Run(1_800);
        _clock = Start();

        Run(1_799);
        Assert.Equal(GapUs, GapsUs);
        Run(1);
        Assert.Equal(0, GapsUs);
    }

    [Fact]
    public void A_wrong_date_that_returns_waits_again()
    {
        _source.WallUs += GapUs;
        Run(3_000);
        _source.WallUs -= GapUs;
        Assert.Equal(_source.WallUs, _clock.Read(WeekMs).TimeUs);

        _source.WallUs += GapUs;
        Run(3_000);
        Assert.Equal(GapUs, GapsUs);
    }

    [Fact]
    public void Frequent_gaps_do_not_postpone_a_deletion_indefinitely()
    {
        for (int minute = 0; minute < 600; minute++)
        {
            _source.WallUs += GapUs;
            Run(60);
        }

        Assert.InRange(GapsUs / GapUs, 59, 70);
    }

    [Fact]
    public void Time_without_a_leader_is_a_gap()
    {
        _hasLeader = false;
        Run(7_200);
        _hasLeader = true;

        Assert.Equal(2 * TimeSpan.MicrosecondsPerHour, GapsUs);
    }

    [Fact]
    public void A_node_without_the_file_waits_unless_a_majority_kept_running()
    {
        _disk = new SimulatedDisk();
        _clock = Start();
        Assert.Equal(0, _clock.Read(WeekMs).TimeUs);

        Hear(_source.WallUs + 5, _source.WallUs + 9);
        Assert.Equal(_source.WallUs, _clock.Read(WeekMs).TimeUs);
    }

    [Fact]
    public void One_peer_cannot_end_the_wait()
    {
        long beforeUs = _source.WallUs;
        _source.WallUs += GapUs;
        Hear(beforeUs, _source.WallUs);

        Assert.Equal(GapUs, GapsUs);
    }

    [Theory]
    [InlineData(true, 100, WeekMs, 3_600)]
    [InlineData(true, 0, WeekMs, 3_600)]
    [InlineData(false, 100, WeekMs, 3_600)]
    [InlineData(false, -100, WeekMs, 3_600)]
    [InlineData(false, 100, 5_000, 5)]
    public void A_node_that_missed_a_correction_waits_with_the_majority(bool isDowntime, int absentSeconds, long ageMs, int waitSeconds)
    {
        _source.WallUs += GapUs;
        Run(3_700);
        _clock.Save();

        // Without this node, the others corrected the date, stored messages, and then had a gap.
        long correctedUs = _source.WallUs - GapUs;
        _source.WallUs += absentSeconds * TimeSpan.MicrosecondsPerSecond;
        _clock = isDowntime ? Start() : _clock;
        Hear(correctedUs, correctedUs);

        Run(waitSeconds - 1);
        Assert.Equal(correctedUs + ((waitSeconds - 1) * TimeSpan.MicrosecondsPerSecond), _clock.Read(ageMs).TimeUs);
        Run(1);
        Assert.Equal(_source.WallUs, _clock.Read(ageMs).TimeUs);
    }

    [Theory]
    [InlineData(7, new long[] { 7 })]
    [InlineData(7, new long[] { 0, 7 })]
    [InlineData(8, new long[] { 9, 7, 8 })]
    [InlineData(8, new long[] { 0, 9, 7, 8 })]
    public void The_settled_time_is_the_highest_that_a_majority_has_reached(long expectedUs, long[] peersUs)
    {
        _source.WallUs += GapUs;
        Hear(peersUs);

        Assert.Equal(expectedUs, _clock.Read(WeekMs).TimeUs);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Removing_the_voters_that_know_a_gap_does_not_end_the_wait(bool crashes)
    {
        _source.WallUs += 100_000_000;
        Hear(_source.WallUs - GapUs, _source.WallUs - GapUs);
        Run(610);

        Hear();
        Run(0);
        _clock = crashes ? Start() : _clock;

        Run(2_989);
        Assert.Equal(GapUs, GapsUs);
        Run(1);
        Assert.Equal(0, GapsUs);
    }

    [Fact]
    public void A_peer_confirms_nothing_with_a_value_from_before_a_jump()
    {
        Hear(_source.WallUs, _source.WallUs);
        _source.Pass(600_000_000);

        Assert.Equal(0, _clock.Read(WeekMs).TimeUs);
    }

    [Fact]
    public void A_corrected_date_leaves_no_gap_between_two_measurements()
    {
        _source.WallUs += GapUs;
        Run(10);
        _source.WallUs -= GapUs;
        Hear(_source.WallUs, _source.WallUs);
        Run(29);

        Assert.Equal(0, GapsUs);
    }

    private ExpiryClock Start() =>
        new(_disk, _synchronized, () => new ClockReading(_source.WallUs, 0), () => ElapsedTime.Of(_source), () => _latestUs)
        {
            HasLeader = () => _hasLeader,
        };

    private void Hear(params long[] peersUs)
    {
        Run(0);
        _synchronized.PeersSettled = [.. peersUs.Select(us => new SettledTime(us, _source.MonotonicUs))];
    }

    private void Run(int seconds)
    {
        Assert.Empty(_clock.Run(0));
        for (int second = 0; second < seconds; second++)
        {
            _source.Pass(1_000_000);
            Assert.Empty(_clock.Run(0));
        }
    }
}
