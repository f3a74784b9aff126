using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>Checks the nodes' disks and archives.</summary>
internal sealed class StorageCheck(ClusterSurvey cluster, IClusterAdvice advice)
{
    // A leader hands over at the same limits.
    private const long SlowWriteMsMin = 100;
    private const int SlowFactor = 5;

    /// <summary>Compares only healthy nodes, because a node that is catching up writes far larger batches.</summary>
    public IEnumerable<ClusterFinding> CheckSpeed()
    {
        NodeStatus[] nodes =
        [
            .. cluster.Responses.Where(node => node.LogWriteMs is not null && HealthFindings.IsHealthy(node))
                .OrderBy(node => node.LogWriteMs),
        ];
        return
            from node in nodes
            let median = nodes[(nodes.Length - 1) / 2]
            where node.LogWriteMs >= SlowWriteMsMin && node.LogWriteMs >= SlowFactor * median.LogWriteMs
            select ClusterFinding.Warning(
                "Disk",
                node.Node,
                $"the disk is far slower than that of {median.Node}: each write to the log takes at least {node.LogWriteMs} ms",
                "Check or replace the disk. If another node fails, producers may have to wait for this one.");
    }

    public IEnumerable<ClusterFinding> CheckReserve()
    {
        const string Remedy = "Delete a topic, lower its retention or free disk space.";
        string? full = cluster.Responses.FirstOrDefault(node => node.Node == cluster.Status.Leader)?.Disk?.FullNode;
        if (full is not null)
        {
            yield return ClusterFinding.Error("Reserve", full, "the disk is full, so the cluster rejects producers", Remedy);
        }

        foreach (NodeStatus node in cluster.Responses.Where(node => node.Disk is { Low: true } && node.Node != full))
        {
            DiskStatus disk = node.Disk!;
            yield return ClusterFinding.Warning(
                "Reserve",
                node.Node,
                $"the disk is almost full: {disk.FreeBytes >> 20} MiB free, of which {disk.ReserveBytes >> 20} MiB are reserved",
                Remedy);
        }
    }

    public IEnumerable<ClusterFinding> CheckArchives()
    {
        if (UnrecoverableRange.FindAll(cluster.Status) is [_, ..] lost)
        {
            yield return ClusterFinding.Error(
                "Archive",
                cluster.Name,
                $"no node has an intact copy of {string.Join(", ", lost.AsEnumerable())}, so reads of these offsets and all backups fail",
                $"Restore a backup, or delete these messages: wiber reclaim --accept-loss {string.Join(' ', lost.AsEnumerable())}");
            yield break;
        }

        bool hasSource = cluster.Responses.Any(node => node.Storage is { IsComplete: true } && node.Role is not ("waiting" or "joining"));
        foreach (NodeStatus node in cluster.Responses.Where(node => node.Storage is { IsComplete: false }))
        {
            string message = cluster.Status.DescribeArchive(node.Node) ?? $"the archive of {node.Node} is incomplete";
            yield return hasSource
                ? ClusterFinding.Warning(
                    "Archive",
                    node.Node,
                    message,
                    $"Keep the other nodes running until it is done. If it makes no progress: {advice.ShowLog(node.Node)}")
                : ClusterFinding.Error(
                    "Archive",
                    node.Node,
                    $"{message}, but no running node has a complete archive",
                    (cluster.Down.Length > 0 ? $"Start all nodes: {advice.StartCluster}. " : "")
                        + "If no node has the messages, restore a backup, delete "
                        + "the topics that cannot be read, or save the rest with wiber backup FILE --salvage.");
        }

        if (cluster.Responses.Any(node => node.Storage is not null)
            && cluster.Responses.All(node => node.Storage is not { IsComplete: false }))
        {
            yield return ClusterFinding.Ok("Archive", cluster.Name, "no archive file is missing or known to be corrupt");
        }
    }
}
