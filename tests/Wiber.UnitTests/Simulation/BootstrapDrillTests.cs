using Wiber.Fixtures;
using Wiber.Simulation.Runs;

namespace Wiber.UnitTests.Simulation;

/// <summary>The short form of the simulator's bootstrap drill.</summary>
public sealed class BootstrapDrillTests
{
    [Fact]
    public void A_cluster_that_grew_shrank_or_replaced_a_node_is_created_once() =>
        Assert.All(Enumerable.Range(1, 3 * SeededSearch.Scale(10)), seed => Assert.Null(Run(seed, omittedJob: null)));

    [Fact]
    public void A_host_that_saves_no_marker_is_found() => Assert.Contains(Enumerable.Range(1, 30), seed => Run(seed, "marker") is not null);

    [Fact]
    public void A_host_that_takes_silence_for_being_first_is_found() => Assert.Contains(
        Enumerable.Range(1, 30),
        seed => Run(seed, omittedJob: null, Mutant.SilenceMeansFirst)?.Contains("into a second cluster", StringComparison.Ordinal) == true);

    private static string? Run(int seed, string? omittedJob, Mutant mutant = Mutant.None) =>
        SimulationRun.Run(new SimulationOptions(seed, Ticks: 0, Mutant: mutant) { IsBootstrapDrill = true, OmittedJob = omittedJob }).Failure;
}
