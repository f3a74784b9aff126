using System.Net;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Node.Api;
using Wiber.Node.Jobs;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Host;

/// <summary>Sets the data of a corrupt node aside once <see cref="RebuildRule"/> allows it. The node's files must be closed.</summary>
internal sealed class Rebuild(ClusterConfig cluster, NodeConfig node, IPAddress[] listenAddresses, ILogger logger)
{
    private const string Remedy = "if no node is intact, stop them and run wiber backup FILE --salvage --offline";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static bool IsNeededAfter(Exception? failure) =>
        failure is not null && (failure is StorageException { IsCorruption: true } || IsNeededAfter(failure.InnerException));

    /// <exception cref="StorageException">The other nodes cannot replace the data, which stays in place.</exception>
    public async Task RunAsync(Exception corruption, CancellationToken stop)
    {
        if (cluster.Nodes.Count == 1)
        {
            throw CannotRebuild(corruption, "it is the only node");
        }

        logger.LogError("[{Node}] CORRUPT: {Reason}", node.Id, corruption.Message);
        await WaitForMajorityAsync(ReadDiskNumber(OpenFolder(corruption)), corruption, stop);
        PhysicalDisk disk = OpenFolder(corruption);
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

    /// <summary>A rebuild would revive a folder that is being deleted, or fill the file system below a mount point.</summary>
    private PhysicalDisk OpenFolder(Exception corruption) => File.Exists(NodeFiles.PidFile(node.DataDirectory))
        ? new PhysicalDisk(node.DataDirectory)
        : throw CannotRebuild(corruption, "its data folder was deleted, moved or unmounted");

    private ulong? ReadDiskNumber(PhysicalDisk disk)
    {
        try
        {
            return NodeIdentity.Read(disk, Recovery.LogOptionsOf(cluster, node, newDisk: 0))?.Disk;
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            return null;
        }
    }

    private StorageException CannotRebuild(Exception corruption, string obstacle) => new(
        $"{corruption.Message.TrimEnd('.')}. Node {node.Id} cannot rebuild itself, because {obstacle}. If no other node has the data, "
        + $"restore a backup, or save the readable messages with: wiber backup FILE --salvage --offline --node {node.Id}",
        corruption);

    private async Task WaitForMajorityAsync(ulong? disk, Exception corruption, CancellationToken stop)
    {
        var self = new NodeId(node.Id, disk ?? 0);
        await using NodeSecurity security = NodeSecurity.Load(cluster, node, logger);
        const string Reason = "the node's data is corrupt; it will rebuild when a majority without it has a leader; " + Remedy;
        await using IAsyncDisposable server = await UnavailableServer.StartAsync(listenAddresses, node.Port, security.Tls, Reason, logger);
        NodeAddress address = new NodeAddresses(cluster).At(node.Host, node.Port, node.PeerPort);
        using var peers = new PeerClient(self, address, new PeerIsolation(), new PeerConnector(security.Tls), security.PeerSecret);
        for (bool isFirst = true; ; isFirst = false)
        {
            PeerIdentity?[] responses = await Task.WhenAll(
                cluster.Nodes.Where(other => other.Id != node.Id).Select(other => AskAsync(peers, other, stop)));
            PeerIdentity[] others = [.. responses.OfType<PeerIdentity>().Where(other => other.Cluster == cluster.Name)];
            if (RebuildRule.Allows(node.Id, disk, others))
            {
                return;
            }

            if (RebuildRule.FindObstacle(node.Id, disk, others) is { } obstacle)
            {
                throw CannotRebuild(corruption, obstacle);
            }

            if (isFirst)
            {
                string waiting = $"node {node.Id} will rebuild its data when a majority without it has a leader";
                logger.LogWarning("[{Node}] CORRUPT: {Waiting}", node.Id, waiting);

                // A command that waits for the node to start shows this after its timeout.
                await Console.Error.WriteOrDropAsync(
                    $"{corruption.Message}; {waiting}, if it is running then; {Remedy}{Environment.NewLine}");
            }

            await Task.Delay(PollInterval, stop);
        }
    }
}
