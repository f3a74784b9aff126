using System.Net;
using Wiber.Admin.Processes;

namespace Wiber.Benchmarks.Systems.Kafka;

/// <summary>What Confluent's client takes by itself: it talks to a server that does next to nothing.</summary>
internal sealed class KafkaMockSystem : IBenchmarkSystem
{
    public string Name => SystemNames.KafkaMock;

    public string Description =>
        "a baseline for the client of `wiber-kafka`: one process that keeps batches in memory and responds immediately";

    public bool Measures(string workload) => workload is "A" or "B" or "C" or "D";

    public string? FindObstacle() => null;

    public async Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken)
    {
        int port = FreePorts.Pick(1)[0];
        string program = Path.Combine(AppContext.BaseDirectory, typeof(KafkaMockSystem).Assembly.GetName().Name!);
        var cluster = new Cluster(
            ServerProcess.Start(program, KafkaMockServer.Arguments(port), Path.Combine(folder, "mock.log")),
            new IPEndPoint(IPAddress.Loopback, port).ToString());
        try
        {
            await Deadline.WaitForPortAsync(port, "the mock of Kafka", cancellationToken);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    private sealed class Cluster(ServerProcess server, string address) : IBenchmarkCluster
    {
        public IReadOnlyList<int> ServerPids => [server.Pid];

        /// <summary>The server has every topic that it is asked for.</summary>
        public Task<IBenchmarkTopic> CreateTopicAsync(string name, CancellationToken cancellationToken) =>
            Task.FromResult<IBenchmarkTopic>(new KafkaTopic(address, name, _ => Task.FromResult(server.Pid)));

        public Task ReviveAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public ValueTask DisposeAsync()
        {
            server.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
