using Wiber.Benchmarks.Pauses;
using Wiber.Testing.Networks;

namespace Wiber.Benchmarks.Systems;

/// <summary>Runs a system on three hosts that are 2 ms apart, as in different availability zones.</summary>
internal sealed class DistantSystem(string name, IHostedSystem system) : IBenchmarkSystem
{
    private static readonly LinkShape Link = new(Megabits: 0, RoundTripMs: 2);

    public string Name => name;

    public string Description => $"the same as {system.Name}, in network namespaces with a round trip of {Link.RoundTripMs} ms between "
        + $"servers. Clients have no delay, and the link emulator shares the CPUs. `wiber is` refers to {SystemNames.WiberDistant}";

    public bool Measures(string workload) => workload is "A" or "B" or "J";

    public string? FindObstacle() => system.FindObstacle() ?? NodeNetwork.FindShapingObstacle();

    public async Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken)
    {
        // A loop device would make each sync slower than in the other rows.
        var hosts = new PauseHosts(hasOwnDisks: false);
        try
        {
            hosts.Network.ShapeNodes(Link);
            return new Cluster(hosts, await system.StartOnHostsAsync(hosts, cancellationToken));
        }
        catch
        {
            hosts.Dispose();
            throw;
        }
    }

    private sealed class Cluster(PauseHosts hosts, IBenchmarkCluster servers) : IBenchmarkCluster
    {
        public IReadOnlyList<int> ServerPids => servers.ServerPids;

        public Task<IBenchmarkTopic> CreateTopicAsync(string name, CancellationToken cancellationToken) =>
            servers.CreateTopicAsync(name, cancellationToken);

        /// <summary>None of this system's workloads kills a server.</summary>
        public Task ReviveAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async ValueTask DisposeAsync()
        {
            using (hosts)
            {
                await servers.DisposeAsync();
            }
        }
    }
}

/// <summary>A system that can run the workloads with each server on its own host.</summary>
internal interface IHostedSystem : IBenchmarkSystem
{
    public Task<IBenchmarkCluster> StartOnHostsAsync(PauseHosts hosts, CancellationToken cancellationToken);
}
