using Wiber.Client;
using Wiber.Fixtures.Client.Failover;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Client options whose outcome does not depend on the speed of the machine.</summary>
internal static class FakeTimeouts
{
    /// <summary>For one call at a time: its attempts take no time, and its backoffs are skipped.</summary>
    public static WiberClientOptions Skipping => new() { Time = new ManualClock { SkipsDelays = true } };

    /// <summary>Moves the clock in small steps until a condition holds. The outcome must not depend on how many that takes.</summary>
    public static Task AdvanceUntilAsync(this ManualClock clock, Func<bool> condition) => TestCluster.WaitUntilAsync(
        () =>
        {
            clock.Advance(condition() ? TimeSpan.Zero : TimeSpan.FromMilliseconds(100));
            return Task.FromResult(condition());
        },
        "a condition on the fake clock");
}
