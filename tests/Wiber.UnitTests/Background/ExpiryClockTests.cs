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
    public void A_node_without_the_file_waits_unless_a_peer_kept_running()
    {
        _disk = new SimulatedDisk();
        _clock = Start();
        Assert.Equal(0, _clock.Read(WeekMs).TimeUs);

        _synchronized.PeersSettledUs = _source.WallUs + 5;
        Assert.Equal(_source.WallUs, _clock.Read(WeekMs).TimeUs);
    }

    private ExpiryClock Start() =>
        new(_disk, _synchronized, () => new ClockReading(_source.WallUs, 0), () => ElapsedTime.Of(_source), () => _latestUs)
        {
            HasLeader = () => _hasLeader,
        };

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
