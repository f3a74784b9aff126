using Wiber.Simulation.Runs;

namespace Wiber.UnitTests.Simulation;

/// <summary>The simulator has no operator in these runs, and reads every acknowledged message back from every node.</summary>
public sealed class PowerCutTests(ITestOutputHelper output)
{
    [Fact]
    public void Any_two_of_three_nodes_serve_all_acknowledged_messages_after_100_torn_writes()
    {
        var tally = new Tally();
        for (int seed = 1; seed <= 5; seed++)
        {
            SimulationResult result = SimulationRun.Run(new SimulationOptions(seed, Ticks: 0, Nodes: 3) { PowerCuts = 20 });
            Assert.True(result is { Failure: null, EarlyEnd: null }, $"seed {seed}: {result.Failure ?? result.EarlyEnd}");
            tally.Add(result.Counts);
        }

        output.WriteLine(string.Join('\n', tally.Counts));
    }
}
