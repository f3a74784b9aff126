using Wiber.Fixtures;
using Wiber.Simulation.Runs;

namespace Wiber.UnitTests.Simulation;

/// <summary>The short form of the simulator's quota drill.</summary>
public sealed class QuotaDrillTests
{
    private const int Ticks = 6_000;

    [Fact]
    public void Quotas_are_exact_and_shares_are_fair() => Assert.All(
        Enumerable.Range(1, SeededSearch.Scale(30)),
        seed => Assert.Null(SimulationRun.Run(new SimulationOptions(seed, Ticks) { IsQuotaDrill = true }).Failure));

    [Theory]
    [InlineData(Mutant.AddedPartitionsCountAsOne, "AlterTopic")]
    [InlineData(Mutant.ReservationsForgotten, "CreateTopic")]
    [InlineData(Mutant.ProducersShareOneDebt, "for other producers")]
    [InlineData(Mutant.MemoryIgnoresOwners, "slow readers")]
    public void A_wrong_rule_is_found(Mutant mutant, string failure) => Assert.Contains(
        Enumerable.Range(1, 10),
        seed => SimulationRun.Run(new SimulationOptions(seed, Ticks, Mutant: mutant)).Failure?.Contains(failure, StringComparison.Ordinal) == true);
}
