using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.Benchmarks.Goals;

/// <summary>Measures the leader's memory before and under the load of the links trial. Both probes read the same run.</summary>
internal sealed class LinkMemory(TimeSpan duration)
{
    private const double Megabyte = 1e6;

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StallMax = TimeSpan.FromMinutes(3);

    private Task<(long Idle, long Peak)>? _run;

    public Probe Idle => CreateProbe("idle", bytes => bytes.Idle);

    public Probe Peak => CreateProbe("peak", bytes => bytes.Peak);

    private Probe CreateProbe(string state, Func<(long Idle, long Peak), long> select) =>
        new(state, "leader's RSS", "MB", async token => select(await (_run ??= RunAsync(token))) / Megabyte)
        {
            RunsOnce = true,
            Obstacle = NodeNetwork.FindShapingObstacle(),
        };

    private async Task<(long Idle, long Peak)> RunAsync(CancellationToken cancellationToken)
    {
        using NodeNetwork network = NodeNetwork.Create(3);
        await using TestCluster cluster = await TestCluster.StartAsync(surroundings: network.Surroundings);
        await cluster.WaitForConnectionsAsync();
        long term = await ReadTermAsync();
        int[] leader = [cluster.Node(await cluster.WaitForLeaderAsync()).GetState().Pid!.Value];
        await Task.Delay(Settling, cancellationToken);
        long idle = ProcessUsage.ResidentBytes(leader);

        VerifiedProducer[] producers = await SaturatingLoad.CreateAsync(cluster);
        network.ShapeNodes(SaturatingLoad.DefaultLink);
        await Task.WhenAll(producers.Select(each => each.ProduceAsync(cluster, duration)))
            .WaitAsync(duration + StallMax, cancellationToken);
        Array.ForEach(producers, producer => Console.WriteLine($"    {producer}"));
        if (await ReadTermAsync() != term)
        {
            Console.WriteLine(string.Join('\n', cluster.NodeIds.SelectMany(node => cluster.LogLines(node, ""))));
            throw new InvalidOperationException("the load caused an election");
        }

        return (idle, ProcessUsage.PeakResidentBytes(leader));

        async Task<long> ReadTermAsync() => (await cluster.GetStatusesAsync()).Max(status => status.Term);
    }
}
