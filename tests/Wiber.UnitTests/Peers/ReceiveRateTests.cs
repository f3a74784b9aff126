using Wiber.Node.Peers;

namespace Wiber.UnitTests.Peers;

public sealed class ReceiveRateTests
{
    [Fact]
    public void The_rate_ignores_the_idle_time_before_a_transfer_and_falls_to_zero_after_it()
    {
        var rate = new ReceiveRate();
        Assert.Equal(0, rate.Measure(60_000));

        for (long ms = 60_000; ms < 80_000; ms += 100)
        {
            if (ms >= 61_000)
            {
                Assert.Equal(5_000, rate.Measure(ms));
            }

            rate.Add(500, ms);
        }

        Assert.InRange(rate.Measure(82_000), 1, 4_999);
        Assert.Equal(0, rate.Measure(85_000));
    }
}
