using System.Net.Sockets;
using Wiber.Client.Configuration;
using Wiber.Node.Api;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Platform.Measuring;
using Wiber.Platform.Security.Accounts;

namespace Wiber.Node.Host;

/// <summary>Runs <see cref="NodePhase.Recovering"/>. The node supplies its intact entries to its peers, and tells clients why it waits.</summary>
/// <param name="session">The claimed folder.</param>
/// <param name="current">The current cluster.toml, for the addresses of the other nodes.</param>
/// <param name="lifecycle">Receives each step.</param>
internal sealed class RecoveringPhase(NodeSession session, ClusterConfig current, NodeLifecycle lifecycle)
{
    private const int PeerConnectionsMax = 256;

    private NodeConfig Node => session.Node;

    private ClusterConfig Cluster => session.Setup.Cluster;

    /// <exception cref="StorageException">The node must stop.</exception>
    public async Task RunAsync(Action onWaiting, CancellationToken stop)
    {
        await using NodeSecurity security = NodeSecurity.Load(Cluster, Node, session.Logger);
        var addresses = new NodeAddresses(Cluster, () => current.Nodes);
        NodeEndpoints own = addresses.At(Node.Host, Node.Port, Node.PeerPort);
        using var client = new PeerClient(new NodeId(Node.Id), own, new PeerIsolation(), new PeerConnector(security.Tls), security.PeerSecret);
        RecoveryParts parts = CreateParts(new LogPeers(addresses, client, stop));
        session.Disk.Verify();
        var recovery = new FolderRecovery(parts, parts.LogOptions.ReadApplied(), lifecycle.Unusable);
        await using PeerServer peers = StartPeerServer(security, recovery);

        // Most repairs end before Kestrel would have started.
        await RunUntilAsync(recovery, () => recovery.Wait is not null, stop);
        if (lifecycle.Phase == NodePhase.Recovering)
        {
            await using IAsyncDisposable clients = await UnavailableServer.StartAsync(
                session.Addresses, Node.Port, security.Tls, () => Describe(recovery, security), session.Logger);
            onWaiting();
            await RunUntilAsync(recovery, () => false, stop);
        }
    }

    /// <summary>The server cannot check tokens, so a cluster that has them reveals no topic names.</summary>
    private static string Describe(FolderRecovery recovery, NodeSecurity security) =>
        (recovery.Wait?.Reason ?? "it is repairing its files")
        + (recovery.Fault is not DataFault.Conflict conflict ? ""
            : security.Tokens is null ? $". At stake: {conflict.Mark.Offsets}"
            : ". The node's log lists the offsets, and so does `wiber doctor` on its host");

    private async Task RunUntilAsync(FolderRecovery recovery, Func<bool> condition, CancellationToken stop)
    {
        while (lifecycle.Phase == NodePhase.Recovering && !condition())
        {
            await Task.Delay(recovery.IntervalMs, stop);
            RecoveryAction action = await Task.Factory.StartNew(
                () => recovery.Step(Environment.TickCount64), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            lifecycle.Recovered(action, Environment.TickCount64);
        }
    }

    private RecoveryParts CreateParts(LogPeers peers)
    {
        var ports = new RecoveryPorts(session.Disk, peers.Ask, () => current.Nodes, () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), session.Logger)
        {
            LastMembers = session.LastMembers,
        };
        return ports.CreateParts(
            Recovery.LogOptionsOf(Cluster, Node, newDisk: 0) with { Space = DaemonNode.CreateLedger(session.Settings, session.Disk) });
    }

    private PeerServer StartPeerServer(NodeSecurity security, FolderRecovery recovery)
    {
        RequestDelegate routes = PeerRoutes.WhileRecovering(PeerGate.Of(security, session.Logger), recovery.Report);
        var server = new PeerServer(
            new PeerServerOptions(
                session.Addresses, Node.PeerPort, security.Tls, new ResourceLimit(PeerConnectionsMax), _ => true, routes, null,
                AccountRule.ForPeers(Cluster, Node)),
            session.Logger);
        try
        {
            server.Start();
        }
        catch (SocketException exception)
        {
            session.Logger.LogWarning("cannot serve other nodes on port {Port}: {Reason}", Node.PeerPort, exception.Message);
        }

        return server;
    }
}
