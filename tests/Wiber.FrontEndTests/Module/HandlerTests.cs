using Wiber.PowerShell.Handlers;

namespace Wiber.FrontEndTests.Module;

/// <summary>How fast a handler is.</summary>
public sealed class HandlerTests
{
    [Fact]
    public void The_rate_is_that_of_the_last_ten_seconds()
    {
        long now = 100_000;
        var rate = new MessageRate(() => now);
        for (int second = 0; second < 30; second++, now += 1_000)
        {
            for (int i = 0; i < 4; i++)
            {
                rate.Count();
            }
        }

        now -= 1_000;
        Assert.Equal((4, 120), (rate.PerSecond, rate.Total));
        now += 5_000;
        Assert.Equal(2, rate.PerSecond);
        now += 10_000;
        Assert.Equal(0, rate.PerSecond);
    }
}
