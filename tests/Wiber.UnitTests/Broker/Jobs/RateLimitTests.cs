using Wiber.Protocol.Api.Groups;
using Wiber.UnitTests.Broker.Jobs.Model;

namespace Wiber.UnitTests.Broker.Jobs;

public sealed class RateLimitTests : IDisposable
{
    private readonly JobBench _bench = new();

    private long? RateLimitEndUs => _bench.Node.Broker.Jobs.FindRateLimitEnd(ModelWorld.Queue, _bench.Counts, new(_bench.Node.WallUs))?.Us;

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData("30/m", "30/m")]
    [InlineData("5/1s", "5/s")]
    [InlineData("100/15m", "100/15m")]
    [InlineData("10/60m", "10/h")]
    [InlineData("0", "0")]
    [InlineData("30", null)]
    [InlineData("0/s", null)]
    [InlineData("5/", null)]
    [InlineData("5/0", null)]
    [InlineData("1.5/s", null)]
    [InlineData("30/M", null)]
    [InlineData("1/367d", null)]
    [InlineData("1000001/s", null)]
    public void A_rate_is_read_or_rejected(string text, string? expected) =>
        Assert.Equal(expected, JobRate.TryParse(text, out JobRate rate) ? rate.ToString() : null);

    /// <summary>OptimalBits/bull #1148, #1875 and #2777: limited jobs were dropped, reordered, or exceeded the limit.</summary>
    [Theory]
    [InlineData(5, 5)]
    [InlineData(100, 110)]
    public void Limited_jobs_all_start_in_order_and_no_second_exceeds_the_limit(int limit, int startsMax)
    {
        string[] names = Start(new JobRate(limit, 1_000), count: 3 * limit);
        var random = new Random(1);
        var starts = new List<(string Name, long Us)>();
        while (starts.Count < names.Length)
        {
            string[] leased = _bench.LeaseAll().Split(' ', StringSplitOptions.RemoveEmptyEntries);
            Assert.All(leased, name => Assert.Equal(0, _bench.Find(name).State!.Value.Attempts));
            starts.AddRange(leased.Select(name => (name, _bench.Find(name).State!.Value.TimeUs)));
            _bench.Acknowledge(leased);
            _bench.Wait(random.Next(1, 8));
        }

        Assert.Equal(names, starts.Select(start => start.Name));
        Assert.All(starts, first => Assert.InRange(starts.Count(each => each.Us - first.Us is >= 0 and < 1_000_000), 1, startsMax));
        Assert.InRange(starts[^1].Us - starts[0].Us, 2_800_000, 3_050_000);
    }

    [Fact]
    public void A_retry_counts_and_neither_a_restore_nor_a_clock_step_allows_a_burst()
    {
        Start(new JobRate(1, 60_000), count: 3);
        Assert.Equal("0", _bench.LeaseAll());
        _bench.Fail("0");
        _bench.Restore();
        _bench.Wait(59_000);
        Assert.Equal("", _bench.LeaseAll());

        _bench.Wait(TimeSpan.MillisecondsPerDay);

        Assert.Single(_bench.LeaseAll().Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    [Fact]
    public void A_higher_limit_applies_at_once_and_the_queue_shows_when_its_jobs_are_through()
    {
        Start(new JobRate(1, TimeSpan.MillisecondsPerDay), count: 4);
        _bench.LeaseAll();
        long startUs = _bench.Find("0").State!.Value.TimeUs;

        _bench.Alter(policy => policy with { Rate = new JobRate(1, 1_000) });

        Assert.Equal(startUs + 3_000_000, RateLimitEndUs);
        _bench.Wait(2_000);
        Assert.Null(RateLimitEndUs);
        Assert.Equal("1", _bench.LeaseAll());
    }

    [Fact]
    public void A_retry_waits_for_the_limit_once_it_is_due()
    {
        _bench.Alter(policy => policy with { Backoff = new(10_000, 10_000) });
        Start(new JobRate(1, 60_000), count: 1);
        _bench.LeaseAll();
        long startUs = _bench.Find("0").State!.Value.TimeUs;
        _bench.Fail("0");
        Assert.Null(RateLimitEndUs);

        _bench.Wait(20_000);

        Assert.Equal(startUs + 60_000_000, RateLimitEndUs);
    }

    [Fact]
    public void A_lost_lease_is_repeated_only_in_a_free_slot()
    {
        Start(new JobRate(1, 60_000), count: 2);
        _bench.Scan(2);
        Assert.Equal(1, _bench.LoseLease());

        Assert.True(_bench.Foresee() is { HasUnreceived: false, AvailableCount: 0, NextDue: not null });
        Assert.Equal(0, _bench.LoseLease());

        _bench.Wait(60_000);
        Assert.True(_bench.Foresee().HasUnreceived);
        Assert.Equal(1, _bench.LoseLease());
        Assert.Equal(0, _bench.LoseLease());
    }

    [Fact]
    public void A_lost_lease_from_before_the_limit_does_not_stall_the_queue()
    {
        Start(default, count: 101);
        _bench.Scan(101);
        Assert.Equal(100, _bench.LoseLease());
        _bench.Alter(policy => policy with { Rate = new JobRate(1, 60_000) });

        Assert.Equal(100, _bench.LoseLease());

        Assert.InRange(RateLimitEndUs!.Value - _bench.Node.WallUs, 59_000_000, 60_000_000);
    }

    /// <summary>riverqueue/river #1145: a global limit halved the throughput below it.</summary>
    [Theory]
    [InlineData(100_000, false)]
    [InlineData(1_000, true)]
    [InlineData(100, true)]
    public void A_worker_prefetches_only_if_that_cannot_exceed_the_limit(int limit, bool isLimited)
    {
        Start(new JobRate(limit, 1_000), count: 1);

        Assert.Equal(isLimited, _bench.Foresee().IsLimited);
    }

    private string[] Start(JobRate rate, int count)
    {
        _bench.Alter(policy => policy with { Rate = rate });
        string[] names = [.. Enumerable.Range(0, count).Select(number => $"{number}")];
        Array.ForEach(names, name => _bench.Start(name));
        return names;
    }
}
