using Wiber.Client.Processes;
using Wiber.Testing;
using Wiber.Testing.Faults;
using Wiber.Testing.Histories;

namespace Wiber.Trials;

/// <summary>Records what clients see while nodes are killed and suspended, and checks whether it is linearizable.</summary>
/// <remarks>
/// <para>The program exits with 1 if a history is not linearizable or the checkers disagree. It saves the history as NDJSON, one
/// operation per line. The seed determines the order of faults and the clients' requests, but thread scheduling makes each run
/// different.</para>
/// <para>Stale reads: to provoke them, the test suspends the leader until another is elected. Eight readers query the old leader
/// from 50 ms before it resumes until 300 ms after. The old leader thus resumes with requests waiting, while it still believes
/// that it leads.</para>
/// <para>The read consistency levels <c>leader</c> and <c>local</c> are not linearizable by design, so the checkers must reject
/// their histories (<c>--reads leader</c>, <c>--reads local</c>). A <c>local</c> read is stale at any node that lags
/// briefly.</para>
/// <para>A read with <c>consistency=leader</c> can be stale in two ways. A suspended leader can resume and respond before it
/// learns of its successor. Or a new leader can respond before it has applied its whole log.</para>
/// </remarks>
internal static class HistoriesTrial
{
    private const int LogLinesShown = 12;

    public static async Task<int> RunAsync(HistoriesOptions options)
    {
        if (options.File is { } recorded)
        {
            return HistoryReport.Print(HistoryFile.Read(recorded)) ? 0 : 1;
        }

        await using TestCluster cluster = await TestCluster.StartAsync(options.Nodes, profile: TestProfile.Local);
        await using HistoryLoad load = HistoryLoad.Start(
            cluster, new HistoryLoadOptions { Consistency = options.Reads, Seed = options.Seed });
        var faults = new FaultInjector(cluster, options.Seed, load.ReadBurstAsync);
        bool isAlive = await TryRunAsync(cluster, load, faults, TimeSpan.FromSeconds(options.Seconds));
        Console.WriteLine(
            $"{options.Nodes} nodes, {options.Reads.ToString().ToLowerInvariant()} reads, seed {options.Seed}");
        Console.WriteLine(
            "faults: "
            + string.Join(", ", faults.Counts.OrderBy(pair => pair.Key).Select(pair => $"{pair.Value} {pair.Key}")));
        Console.WriteLine(
            $"leaders seen between faults: {string.Join(" ", faults.Leaders.Select(seen => $"{seen.Term}:{seen.Leader}"))}");
        Console.WriteLine($"reads without an answer: {load.Recorder.FailedReadCount}");
        if (HistoryReport.Print(load.Recorder.Operations) && isAlive)
        {
            return 0;
        }

        string file = Path.Combine(Path.GetTempPath(), $"wiber-history-{DateTime.UtcNow:yyyyMMdd-HHmmss}.ndjson");
        HistoryFile.Write(file, load.Recorder.Operations);
        Console.WriteLine($"the history is in {file}; histories --check FILE checks it again");
        return 1;
    }

    /// <summary>Whether all nodes came back from every fault, and answered in the end.</summary>
    private static async Task<bool> TryRunAsync(
        TestCluster cluster, HistoryLoad load, FaultInjector faults, TimeSpan duration)
    {
        try
        {
            await faults.RunAsync(duration, FaultInjector.ProcessFaults);
            await load.FinishAsync();
            return true;
        }
        catch (Exception error) when (error is NodeStartException or TimeoutException)
        {
            Console.WriteLine($"NOT ALIVE: {error.Message}");
            foreach (string node in cluster.NodeIds)
            {
                Console.WriteLine($"the last of {node}'s log:");
                foreach (string line in cluster.LogLines(node, "").TakeLast(LogLinesShown))
                {
                    Console.WriteLine("  " + line);
                }
            }

            // What is recorded until here is checked all the same.
            await load.StopAsync();
            return false;
        }
    }
}
