using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Client.Processes;
using Wiber.Platform.Processes;
using Wiber.Protocol.Files;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Diagnostics;

/// <summary>Judges the place of a node on this machine: its ports, its folder, the disk below it.</summary>
internal sealed class PlaceCheck(ClusterConfig config, NodeConfig node, IClusterAdvice advice)
{
    private const string MakeRoom = "Free up disk space, or set [log] retention_bytes.";

    private const long Mebibyte = 1024 * 1024;
    private const long BytesFreeWanted = 1024 * Mebibyte;
    private static readonly TimeSpan SyncWanted = TimeSpan.FromMilliseconds(20);

    public IEnumerable<ClusterFinding> Run() => CheckPorts().Concat(CheckFolder());

    private IEnumerable<ClusterFinding> CheckPorts()
    {
        bool isUp = new NodeProcess(config, node).GetState().State != NodeRunState.Down;
        (string Name, int? Port)[] ports =
        [
            ("port", node.Port), ("peer_port", node.PeerPort), ("line_port", node.LinePort), ("chat_port", node.ChatPort),
            ("kafka_port", node.KafkaPort),
        ];
        var wrong = new List<ClusterFinding>();
        foreach ((string name, int? port) in ports)
        {
            if (port is { } known && PortState.IsTaken(node.Listen ?? node.Host, known) != isUp)
            {
                wrong.Add(isUp
                    ? ClusterFinding.Warning(
                        "Ports",
                        node.Id,
                        $"the node is running but not listening on {name} {known}",
                        $"It may be starting, stopping or recovering. If the warning persists: {advice.ShowLog(node.Id)}")
                    : ClusterFinding.Error(
                        "Ports",
                        node.Id,
                        $"{name} {known} on {node.Host} is in use by another program",
                        $"Choose another {name} in {config.FilePath}, or stop that program. If this folder is a copy, it may be the original node."));
            }
        }

        return wrong.Count > 0
            ? wrong
            : [ClusterFinding.Ok("Ports", node.Id, isUp ? "in use by the node" : "free")];
    }

    private IEnumerable<ClusterFinding> CheckFolder()
    {
        // A node that never ran has no folder yet; what counts is where it will be made.
        string folder = node.DataDirectory;
        while (!Directory.Exists(folder) && Path.GetDirectoryName(folder) is { } parent)
        {
            folder = parent;
        }

        SyncLatency latency;
        long free;
        try
        {
            free = new DriveInfo(folder).AvailableFreeSpace;
            latency = SyncLatency.Measure(folder);
        }
        catch (IOException error) when (DiskErrors.IsFull(error.HResult))
        {
            // Under a quota, the drive reports space that this account cannot use.
            return [CheckSpace(free: 0)];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return
            [
                ClusterFinding.Error(
                    "Folder", node.Id, $"{folder} is not writable: {error.Message}", "Grant this user write access to it."),
            ];
        }

        ClusterFinding content = FindConflict() ?? FindCorruptData() ?? FindForeignData()
            ?? ClusterFinding.Ok("Folder", node.Id, $"{folder} is writable");
        return [content, CheckSpace(free), CheckSync(latency)];
    }

    /// <summary>The node itself names the offsets only while it runs, and only in a cluster without tokens.</summary>
    private ClusterFinding? FindConflict()
    {
        try
        {
            return Directory.EnumerateFiles(node.DataDirectory, $"{NodeFiles.ConflictPrefix}*").FirstOrDefault() is { } path
                ? ClusterFinding.Error(
                    "Folder",
                    node.Id,
                    $"the node has acknowledged messages that the leader lacks: {SharedFile.ReadAllText(path).Trim('\0')}",
                    $"Stop the node, and save them with `wiber backup FILE --offline --node {node.Id}` before you choose a history.")
                : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private ClusterFinding? FindCorruptData()
    {
        string folder = Path.Combine(node.DataDirectory, "corrupt");
        string remedy = $"Check the disk, and delete {folder} once the node is healthy.";

        // The count of repairs is not data, and deleting it would hide a failing disk.
        bool hasData = Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder, "*", new EnumerationOptions())
            .Any(entry => Path.GetFileNameWithoutExtension(entry) != "repairs");
        return hasData ? ClusterFinding.Warning("Folder", node.Id, "the node has set corrupt data aside", remedy) : null;
    }

    private ClusterFinding? FindForeignData()
    {
        string folder = Path.Combine(node.DataDirectory, "foreign");
        string remedy = $"Retention and `wiber reclaim` do not apply to {folder}. Delete it once no cluster lacks messages.";
        return Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder, "*", new EnumerationOptions()).Any()
            ? ClusterFinding.Warning("Folder", node.Id, "the node has kept files that did not fit its data", remedy)
            : null;
    }

    private ClusterFinding CheckSpace(long free)
    {
        // Segments shrink to fit the disk, so only the ballast and the smallest reserve are required.
        const long Needed = 8 * Mebibyte;
        string left = $"{free / Mebibyte} MiB free";
        return free < Needed
            ? ClusterFinding.Error(
                "Space", node.Id, $"{left}; a node needs at least {Needed / Mebibyte} MiB", MakeRoom)
            : free < BytesFreeWanted
                ? ClusterFinding.Warning("Space", node.Id, left, MakeRoom)
                : ClusterFinding.Ok("Space", node.Id, left);
    }

    private ClusterFinding CheckSync(SyncLatency latency)
    {
        string found = $"fsync takes {latency.Median.TotalMilliseconds:0.0} ms (median), {latency.Max.TotalMilliseconds:0.0} ms (maximum)";
        return latency.Median <= SyncWanted
            ? ClusterFinding.Ok("Disk", node.Id, found)
            : ClusterFinding.Warning(
                "Disk", node.Id, $"{found}; every acknowledgement waits for an fsync", "Move the data directory to a faster disk.");
    }
}
