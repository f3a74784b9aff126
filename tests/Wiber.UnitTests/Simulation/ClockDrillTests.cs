using Wiber.Fixtures;
using Wiber.Simulation.Runs;

namespace Wiber.UnitTests.Simulation;

/// <summary>The short form of the simulator's clock drill.</summary>
public sealed class ClockDrillTests
{
    private const int Ticks = 6_000;

    [Fact]
    public void Backoffs_delays_and_schedules_stay_on_time() => Assert.All(
        Enumerable.Range(1, SeededSearch.Scale(20)),
        seed => Assert.Null(SimulationRun.Run(new SimulationOptions(seed, Ticks) { IsClockDrill = true }).Failure));

    [Theory]
    [InlineData(Mutant.TimestampsStopWhileAhead, "has not ended")]
    [InlineData(Mutant.CalendarIgnoresSteps, "is late")]
    [InlineData(Mutant.CalendarFollowsOneClock, "delivered early")]
    [InlineData(Mutant.RetentionFollowsSteps, "retention followed")]
    [InlineData(Mutant.TimestampsIgnoreSleep, "is stamped")]
    [InlineData(Mutant.RewindsNotStored, "after a rewind")]
    public void A_use_of_the_wrong_clock_is_found(Mutant mutant, string failure) => Assert.Contains(
        Enumerable.Range(1, 50),
        seed => SimulationRun.Run(new SimulationOptions(seed, Ticks, Mutant: mutant)).Failure?.Contains(failure, StringComparison.Ordinal) == true);
}
