using Wiber.Benchmarks.Pauses;

namespace Wiber.Benchmarks.Systems.Etcd;

/// <summary>etcd: three servers, a key for each message.</summary>
internal sealed class EtcdSystem : IPauseSystem
{
    private const string Program = "etcd";

    public string Name => SystemNames.Etcd;

    public string Description => $"etcd {ServerProcess.ReadVersion(ServerProcess.Find(Program)!)}, "
        + "one gRPC put per message, defaults. Acknowledged when synced to disk on a majority";

    public string? FindObstacle() => ServerProcess.Find(Program) is null ? $"{Program} is not installed" : null;

    public async Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken) =>
        await StartAsync(ServerSite.OnLoopback(ServerProcess.Find(Program)!, folder, EtcdCluster.ServerCount), cancellationToken);

    public async Task<IPauseCluster> StartAsync(PauseHosts hosts, CancellationToken cancellationToken)
    {
        EtcdCluster cluster = await StartAsync(hosts.PlaceInSessions(ServerProcess.Find(Program)!), cancellationToken);
        return new OtherPauseCluster(cluster, server => new EtcdTopic(cluster, $"{Guid.NewGuid():N}", server));
    }

    private static async Task<EtcdCluster> StartAsync(ServerSite[] sites, CancellationToken cancellationToken)
    {
        var cluster = new EtcdCluster(sites);
        try
        {
            cluster.StartServers();
            await cluster.WaitForServersAsync(cancellationToken);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }
}
