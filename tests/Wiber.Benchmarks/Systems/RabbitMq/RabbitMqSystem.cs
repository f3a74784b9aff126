using Wiber.Admin.Processes;

namespace Wiber.Benchmarks.Systems.RabbitMq;

/// <summary>RabbitMQ: three nodes, a quorum queue.</summary>
internal sealed class RabbitMqSystem : IBenchmarkSystem
{
    public string Name => SystemNames.RabbitMq;

    public string Description => $"RabbitMQ {ServerProcess.ReadVersion(RabbitMqPrograms.Control, "version")}, "
        + "a quorum queue with three members, persistent messages, publisher confirms, defaults. Confirmed when synced to disk on a "
        + "majority (group commit). H and J: one consumer that acknowledges each message, "
        + $"with a prefetch of {RabbitMqWorker.Prefetch:N0}";

    public bool Measures(string workload) => workload != "I";

    public string? FindObstacle() =>
        RabbitMqPrograms.FindMissing() is { } missing ? $"{missing} is not installed" : null;

    public async Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken)
    {
        int[] ports = FreePorts.Pick((RabbitMqCluster.NodeCount * 2) + 1);
        var cluster = new RabbitMqCluster(folder, ports);
        try
        {
            cluster.StartNodes();
            await cluster.WaitForNodesAsync(cancellationToken);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }
}
