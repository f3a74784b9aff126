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

    private static string? Run(int seed, string? omittedJob) =>
        SimulationRun.Run(new SimulationOptions(seed, Ticks: 0) { IsBootstrapDrill = true, OmittedJob = omittedJob }).Failure;
}
