using System.Diagnostics;
using Wiber.Client.Lifecycle;
using Wiber.Testing;
using Wiber.Testing.Clocks;

namespace Wiber.Trials;

/// <summary>The time limits of operations whose results the cluster tests check. They hold only on an otherwise idle machine.</summary>
internal static class LatenciesTrial
{
    public static async Task<int> RunAsync()
    {
        var failures = new List<string>();
        await using TestCluster cluster = await TestCluster.StartAsync(security: TestSecurity.OfNetwork(), profile: TestProfile.Local);
        await ClusterClocks.WaitForOneReignAsync(cluster);
        await Task.WhenAll(cluster.Config.Nodes.Select(node => cluster.Client.SyncTimeAsync(node.ClientUri)));
        long boundUs = (await ClusterClocks.MeasureAsync(cluster)).Max(clock => clock.BoundUs);
        Check("error bound of the clocks", TimeSpan.FromMicroseconds(boundUs), limitMs: 5);

        await using PublishLoad load = PublishLoad.Start(cluster, "latencies", publishers: 4, messagesPerSecond: 400);
        await load.WaitForMoreAsync(100);
        long start = Stopwatch.GetTimestamp();
        await new RollingRestart(cluster.Config, cluster.Client, _ => { }).RunAsync();
        await load.WaitForMoreAsync(100);
        long[] times = [start, .. load.Acknowledged.Select(record => record.Ended).Where(ended => ended > start).Order()];
        Check("longest pause in a rolling restart", times.Zip(times.Skip(1), Stopwatch.GetElapsedTime).Max(), limitMs: 5_000);

        string leader = await cluster.WaitForLeaderAsync();
        var watch = Stopwatch.StartNew();
        await cluster.Node(leader).StopAsync();
        Check("exit of a stopped leader", watch.Elapsed, limitMs: 2_000);
        await cluster.Node(leader).StartAsync();
        await cluster.WaitForCatchUpAsync();

        Uri isolated = cluster.Address(await cluster.WaitForLeaderAsync()).ClientUri;
        watch.Restart();
        await cluster.Client.IsolateAsync(isolated);
        await TestCluster.WaitUntilAsync(async () => (await cluster.Client.GetStatusAsync(isolated)).Role != "leader", "the step-down");
        Check("step-down of an isolated leader", watch.Elapsed, limitMs: 5_000);
        await cluster.Client.HealAsync(isolated);
        await load.StopAsync();
        return await TrialReport.EndAsync(cluster, load, failures);

        void Check(string name, TimeSpan time, int limitMs)
        {
            string result = $"{name}: {time.TotalMilliseconds:F1} ms, limit {limitMs} ms";
            Console.WriteLine(result);
            if (time.TotalMilliseconds > limitMs)
            {
                failures.Add(result);
            }
        }
    }
}
