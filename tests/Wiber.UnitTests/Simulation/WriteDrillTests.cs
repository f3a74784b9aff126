using Wiber.Fixtures;
using Wiber.Simulation.Runs;

namespace Wiber.UnitTests.Simulation;

/// <summary>The short form of the simulator's write drill.</summary>
public sealed class WriteDrillTests
{
    private const int Ticks = 2_000;

    [Fact]
    public void An_id_keeps_its_payload_and_a_key_one_value() => Assert.All(
        Enumerable.Range(1, SeededSearch.Scale(10)),
        seed => Assert.Null(SimulationRun.Run(new SimulationOptions(seed, Ticks) { IsWriteDrill = true }).Failure));

    [Theory]
    [InlineData(Mutant.WriteBeforeTermApplied, "as stored")]
    [InlineData(Mutant.WriteCleanUpSkipped, "has an older value")]
    public void A_planted_bug_is_found(Mutant mutant, string failure) => Assert.Contains(
        Enumerable.Range(1, 30),
        seed => SimulationRun.Run(new SimulationOptions(seed, Ticks, Mutant: mutant)).Failure?.Contains(failure, StringComparison.Ordinal) == true);
}
