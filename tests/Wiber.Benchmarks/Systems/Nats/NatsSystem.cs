using Wiber.Benchmarks.Pauses;

namespace Wiber.Benchmarks.Systems.Nats;

/// <summary>NATS JetStream: three servers, a stream with three replicas in files.</summary>
/// <param name="isSynced">Sync every write to disk before it is acknowledged; servers before 2.10 cannot.</param>
internal sealed class NatsSystem(bool isSynced) : IPauseSystem, IHostedSystem
{
    /// <summary>Environment variable that names the server's program.</summary>
    public const string PathVariable = "NATS_SERVER";

    private static readonly Version SyncAlwaysVersion = new(2, 10);

    private readonly string _program = Environment.GetEnvironmentVariable(PathVariable) ?? ServerProcess.Find("nats-server") ?? "";

    public string Name => isSynced ? SystemNames.NatsSync : SystemNames.Nats;

    public string Description => $"NATS JetStream {ServerProcess.ReadVersion(_program)}, three replicas, file storage, " + (isSynced
        ? "synced on every write (`sync_interval: always`)"
        : "defaults. Acknowledged when in memory on a majority; synced every 2 minutes. C: one publish per message. "
            + "D: stored with one replica, which does not affect reads. J: a durable pull consumer that acknowledges each message");

    /// <summary>Syncs make no difference to readers.</summary>
    public bool Measures(string workload) => workload is not ("H" or "I") && (!isSynced || workload != "D");

    public string? FindObstacle() => !File.Exists(_program)
        ? $"nats-server is not installed, and {PathVariable} names none"
        : isSynced && ServerProcess.ReadVersion(_program) is { } version && version < SyncAlwaysVersion
            ? $"nats-server {version} cannot sync on every write; {SyncAlwaysVersion} and later can, and {PathVariable} may name one"
            : null;

    public async Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken) =>
        await StartAsync(ServerSite.OnLoopback(_program, folder, NatsCluster.ServerCount), cancellationToken);

    public async Task<IPauseCluster> StartAsync(PauseHosts hosts, CancellationToken cancellationToken)
    {
        NatsCluster cluster = await StartAsync(hosts.PlaceInSessions(_program), cancellationToken);
        return new OtherPauseCluster(cluster, server => new NatsTopic(cluster, IPauseCluster.Topic, server));
    }

    public async Task<IBenchmarkCluster> StartOnHostsAsync(PauseHosts hosts, CancellationToken cancellationToken) =>
        await StartAsync(hosts.PlaceInSessions(_program), cancellationToken);

    private async Task<NatsCluster> StartAsync(ServerSite[] sites, CancellationToken cancellationToken)
    {
        var cluster = new NatsCluster(sites);
        try
        {
            cluster.Configure(isSynced);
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
