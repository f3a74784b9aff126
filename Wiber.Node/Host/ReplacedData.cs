using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Background.Salvaging;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Platform.Backups;
using Wiber.Platform.Files;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Host;

/// <summary>
/// Compares a backup with the data that it replaces: the logs of the nodes that still run, and the data folders that were
/// moved aside on this machine.
/// </summary>
internal sealed class ReplacedData(ClusterConfig cluster, NodeConfig node, bool isCopy, ILogger logger)
{
    /// <exception cref="BackupException">There is newer data, or data that cannot be compared.</exception>
    public async Task RequireNoNewerAsync(BackupManifest backup, CancellationToken cancellationToken)
    {
        const string Remedy = $"To keep that data, follow {RecoveryGuide.LostMajority}; "
            + "to restore without it, add --accept-loss (PowerShell: -AcceptLoss)";

        var saved = new LogEnd(new Term(backup.LastTerm), new LogIndex(backup.LastIndex));
        IMemberMarker? marker = MemberMarker.Find(cluster, node);
        Member[] others = ListOthers(marker);
        IReadOnlyList<PeerLog> running = await AskAsync(others, cancellationToken);
        string[] newer =
        [
            .. running.Select(log => (Place: log.Id.Value, log.End)).Concat(ReadMovedFolders())
                .Where(each => each.End > saved)
                .Select(each => each.End == LogEnd.Unknown
                    ? $"{each.Place} (presumably, because its end is unreadable)"
                    : $"{each.Place} (entry {each.End.Index} of term {each.End.Term})"),
        ];
        string failure = $"cannot restore: the backup ends at entry {saved.Index} of term {saved.Term}";
        if (newer.Length > 0)
        {
            throw new BackupException($"{failure}, and newer data is in {string.Join(", ", newer)}. {Remedy}");
        }

        // The nodes of a copy are new, and those of this host or of a cluster without markers have their folders here.
        string[] silent = [.. others.Where(each => each.Host != node.PeerUri.IdnHost).Select(each => each.Id.Value)
            .Except(running.Select(log => log.Id.Value))];
        if (silent.Length > 0 && marker is not null && !isCopy)
        {
            throw new BackupException(
                $"{failure}, and these nodes do not respond: {string.Join(", ", silent)}. Start them first, with empty data folders if "
                + $"their disks are lost, because a surviving disk can have newer data. {Remedy}");
        }
    }

    private static IEnumerable<string> ListFolders(string? parent, string pattern = "*") =>
        Directory.Exists(parent) ? Directory.EnumerateDirectories(parent, pattern, new EnumerationOptions { AttributesToSkip = 0 }) : [];

    /// <summary>The cluster.toml of a host can predate the growth of its cluster.</summary>
    private Member[] ListOthers(IMemberMarker? marker) =>
    [
        .. cluster.Nodes.Where(each => each.Id != node.Id).Select(each => (Name: each.Id, Address: each.PeerUri))
            .Concat(marker?.ReadPeers(node) ?? [])
            .DistinctBy(each => each.Name)
            .Select(each => new Member(new NodeId(each.Name), MemberRole.Voter, each.Address.IdnHost, each.Address.Port, each.Address.Port)),
    ];

    /// <summary>The peer port needs no token, and also responds without a leader.</summary>
    private async Task<IReadOnlyList<PeerLog>> AskAsync(Member[] others, CancellationToken cancellationToken)
    {
        try
        {
            await using NodeSecurity security = NodeSecurity.Load(cluster, node, logger);
            var addresses = new NodeAddresses(cluster);
            NodeEndpoints own = addresses.At(node.Host, node.Port, node.PeerPort);
            using var client = new PeerClient(new NodeId(node.Id), own, new PeerIsolation(), new PeerConnector(security.Tls), security.PeerSecret);
            return new LogPeers(addresses, client, cancellationToken).Ask(others, default);
        }
        catch (SecurityFileException)
        {
            // Without the node's certificate, the others count as silent.
            return [];
        }
    }

    /// <summary>
    /// Finds folders such as data/n1.old and data.old/n1. A directory of the system can also contain other clusters, and that of a copy
    /// its original.
    /// </summary>
    private IEnumerable<(string Place, LogEnd End)> ReadMovedFolders()
    {
        string root = Path.TrimEndingDirectorySeparator(cluster.DataDirectory);
        string? parent = Path.GetDirectoryName(root);
        string pattern = !isCopy && parent == Path.GetDirectoryName(cluster.FilePath) ? "*" : $"{Path.GetFileName(root)}*";
        return ListFolders(parent, pattern).SelectMany(folder => ListFolders(folder).Prepend(folder))
            .Where(folder => folder != node.DataDirectory && File.Exists(NodeFiles.Identity(folder)))
            .Order(StringComparer.Ordinal)
            .Select(folder => (folder, ReadEnd(folder)));
    }

    /// <summary>A node that has never been a member has no commit mark.</summary>
    private LogEnd ReadEnd(string folder)
    {
        try
        {
            var disk = new ReadOnlyDisk(folder);
            if (!disk.Exists(StorageLayout.CommitMark) || (NodeIdentity.ReadAny(disk) is { } identity && identity.ClusterName != cluster.Name))
            {
                return default;
            }

            return CommitMark.ReadLink(disk, diskNumber: null) is { } link ? LogEnd.Of(link) : LogEnd.Unknown;
        }
        catch (Exception exception) when (exception is StorageException or IOException or UnauthorizedAccessException)
        {
            return LogEnd.Unknown;
        }
    }
}
