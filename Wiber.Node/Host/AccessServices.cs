using Wiber.Node.Api;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Peers;
using Wiber.Node.Replica;

namespace Wiber.Node.Host;

/// <summary>Decides whether this node can serve a client: it authenticates tokens, and detects that the node's state is stale.</summary>
internal sealed class AccessServices : IAsyncDisposable
{
    private readonly VersionGate _version;
    private readonly Leadership _leadership;
    private readonly ReadGate _gate;
    private readonly ReplicaStallWatch _stall;
    private readonly TokenPeers _peers;

    public AccessServices(DaemonParts parts, NodeData data, ReplicaHost replica, NodeAddresses addresses, PeerClient client)
    {
        int electionMs = parts.Settings.Cluster.Raft.ElectionTimeoutMsMax;
        _version = new VersionGate(() => VersionGate.IsRaising(data.Broker, replica.Loop));
        _leadership = new Leadership(replica.Loop, addresses, _version, electionMs);
        _gate = new ReadGate(replica.Loop, _leadership, replica.Applier, data.Broker, parts.Stopping);
        _stall = new ReplicaStallWatch(replica.GetStatus, () => replica.AppliedIndex, electionMs);
        _peers = new TokenPeers(data.Self, replica.Loop, addresses, client);
        if (parts.Security.Tokens is { } store)
        {
            var loader = new TokenLoader(data.Broker, replica.Loop, _gate, _peers, parts.Settings);
            Tokens = new Authenticator(store, loader, _stall, new AuditLog(parts.Logger), electionMs);
        }
    }

    /// <summary>Null if the cluster has no tokens. Endpoints therefore take it as an optional parameter.</summary>
    public Authenticator? Tokens { get; }

    public void Export(IServiceCollection services)
    {
        services.AddSingleton(_version).AddSingleton(_leadership).AddSingleton(_gate).AddSingleton(_stall).AddSingleton(_peers);
        if (Tokens is not null)
        {
            services.AddSingleton(Tokens);
        }
    }

    public void Start(Func<CancellationToken, Task> onTokensLoaded, Action<Exception> onFatal)
    {
        _stall.Start();
        Tokens?.Start(onTokensLoaded, onFatal);
    }

    public async ValueTask DisposeAsync()
    {
        await (Tokens?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _stall.DisposeAsync();
    }
}
