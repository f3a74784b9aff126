using System.Net;
using Wiber.Client.Configuration;
using Wiber.Node.Api;
using Wiber.Node.Jobs;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Host;

/// <summary>Sets the data of a corrupt node aside once <see cref="RebuildRule"/> allows it. The node's files must be closed.</summary>
internal sealed class Rebuild(ClusterConfig cluster, NodeConfig node, IPAddress[] listenAddresses, ILogger logger)
{
    /// <summary>Of fewer nodes, the others are not a majority.</summary>
    private const int NodesMin = 3;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static bool CanRepair(ClusterConfig cluster, Exception? failure) =>
        cluster.Nodes.Count >= NodesMin
        && failure is not null
        && (failure is StorageException { IsCorruption: true } || CanRepair(cluster, failure.InnerException));

    public async Task RunAsync(Exception corruption, CancellationToken stop)
    {
        var disk = new PhysicalDisk(node.DataDirectory);
        NodeIdentity identity = NodeIdentity.Read(disk, Recovery.LogOptionsOf(cluster, node, newDisk: 0))
            ?? throw new StorageException(corruption.Message, corruption);
        logger.LogError("[{Node}] CORRUPT: {Reason}", node.Id, corruption.Message);
        await WaitForMajorityAsync(new NodeId(node.Id, identity.Disk), corruption, stop);
        CorruptFolder.SetAside(disk);
        logger.LogWarning(
            "[{Node}] CORRUPT: moved the data to {Folder} to rebuild it from the other nodes; check the disk, and delete that "
            + "folder when this node has caught up",
            node.Id,
            Path.Combine(disk.Root, CorruptFolder.Name));
    }

    /// <summary>Returns null if the node does not respond, or lacks archived messages.</summary>
    private static async Task<PeerIdentity?> AskAsync(PeerClient peers, NodeConfig other, CancellationToken stop)
    {
        try
        {
            PeerIdentity identity = await peers.GetIdentityAsync(other.PeerUri, stop);
            return await peers.GetDiskAsync(other.PeerUri, stop) is { IsArchiveIncomplete: true } ? null : identity;
        }
        catch (PeerAnswerException)
        {
            return null;
        }
    }

    private async Task WaitForMajorityAsync(NodeId self, Exception corruption, CancellationToken stop)
    {
        await using NodeSecurity security = NodeSecurity.Load(cluster, node, logger);
        const string Reason = "the node's data is corrupt; it will rebuild when a majority without it has a leader";
        await using IAsyncDisposable server = await UnavailableServer.StartAsync(listenAddresses, node.Port, security.Tls, Reason, logger);
        NodeAddress address = new NodeAddresses(cluster).At(node.Host, node.Port, node.PeerPort);
        using var peers = new PeerClient(self, address, new PeerIsolation(), new PeerConnector(security.Tls), security.PeerSecret);
        for (bool isFirst = true; ; isFirst = false)
        {
            PeerIdentity?[] responses = await Task.WhenAll(
                cluster.Nodes.Where(other => other.Id != node.Id).Select(other => AskAsync(peers, other, stop)));
            if (RebuildRule.Allows(self, [.. responses.OfType<PeerIdentity>()]))
            {
                return;
            }

            if (isFirst)
            {
                string waiting = $"node {node.Id} will rebuild its data when a majority without it has a leader";
                logger.LogWarning("[{Node}] CORRUPT: {Waiting}", node.Id, waiting);

                // A command that waits for the node to start shows this after its timeout.
                await Console.Error.WriteOrDropAsync($"{corruption.Message}; {waiting}{Environment.NewLine}");
            }

            await Task.Delay(PollInterval, stop);
        }
    }
}
