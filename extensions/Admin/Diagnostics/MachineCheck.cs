using System.Diagnostics;
using System.Runtime.InteropServices;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;

namespace Wiber.Admin.Diagnostics;

/// <summary>Judges what nodes find on this machine: runtime, program, limits of the system.</summary>
internal sealed class MachineCheck(ClusterConfig config, IReadOnlyList<NodeConfig> localNodes, IClusterAdvice advice)
{
    /// <summary>Files of a node that are no connections: segments, lookups, libraries.</summary>
    private const int OtherFiles = 1_024;

    private static readonly string Machine = Environment.MachineName;

    public IEnumerable<ClusterFinding> Run()
    {
        yield return ClusterFinding.Ok(
            "Runtime", Machine, $"{RuntimeInformation.FrameworkDescription}, {Environment.ProcessorCount} processors");

        // A client host needs neither the node executable nor many files.
        foreach (ClusterFinding finding in localNodes.Count == 0 ? [] : CheckOpenFiles().Prepend(CheckProgram()))
        {
            yield return finding;
        }

        if (KafkaAddress.BootstrapOf(config.Nodes) is { } addresses)
        {
            yield return CheckKafka(addresses);
        }
    }

    /// <summary>Kafka clients write to the node that leads and to no other.</summary>
    private ClusterFinding CheckKafka(string addresses)
    {
        string[] without = [.. config.Nodes.Where(node => node.KafkaPort is null).Select(node => node.Id)];
        return without.Length == 0
            ? ClusterFinding.Ok("Kafka", config.Name, $"bootstrap servers: {addresses}")
            : ClusterFinding.Warning(
                "Kafka",
                config.Name,
                $"Kafka clients are blocked whenever the leader is a node without kafka_port: {string.Join(", ", without)}",
                $"Set kafka_port for every node in {config.FilePath}.");
    }

    private static ClusterFinding CheckProgram()
    {
        try
        {
            return ClusterFinding.Ok("Program", Machine, $"the node executable is {NodeExecutable.Locate()}");
        }
        catch (FileNotFoundException error)
        {
            return ClusterFinding.Error("Program", Machine, error.Message, "dotnet build -c Release Wiber.Node");
        }
    }

    /// <summary>What this shell gives a node, and what the nodes that run were given, where that is too little.</summary>
    private IEnumerable<ClusterFinding> CheckOpenFiles()
    {
        // Kafka clients have as many connections of their own.
        int kinds = config.Nodes.Any(node => node.KafkaPort is not null) ? 2 : 1;
        long needed = ((long)kinds * config.Limits.ConnectionsMax) + OtherFiles;
        string remedy = $"Run ulimit -n {needed} (LimitNOFILE= in a systemd unit), or lower [limits] connections_max";
        if (OpenFileLimit.Raise() is { } own)
        {
            yield return own >= needed
                ? ClusterFinding.Ok("Open files", Machine, $"the limit is {own} per process")
                : ClusterFinding.Warning(
                    "Open files",
                    Machine,
                        $"the limit is {own} per process, but a node needs {needed} at its maximum number of connections", remedy);
        }

        foreach (NodeConfig node in localNodes)
        {
            if (new NodeProcess(config, node).GetState().Pid is { } pid && OpenFileLimit.Of(pid) is { } max && max < needed)
            {
                yield return ClusterFinding.Warning(
                    "Open files",
                    node.Id,
                    $"the node's limit is {max}, but it needs {needed} at its maximum number of connections; it rejects connections early "
                    + "to keep file handles for its log",
                    $"{remedy}; then run {advice.Restart(node.Id)}");
            }
        }
    }
}

/// <summary>How long a disk takes to make a small write durable.</summary>
/// <param name="Median">Half of them took no longer.</param>
/// <param name="Max">None took longer.</param>
internal sealed record SyncLatency(TimeSpan Median, TimeSpan Max)
{
    private const int Writes = 20;
    private const int WriteBytes = 4 * 1024;

    /// <summary>Writes to a file in a folder, which is gone afterwards.</summary>
    /// <exception cref="IOException">It cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">It may not be written.</exception>
    public static SyncLatency Measure(string folder)
    {
        byte[] block = new byte[WriteBytes];
        var took = new List<TimeSpan>(Writes);
        using var file = new FileStream(
            Path.Combine(folder, $".wiber-doctor-{Environment.ProcessId}"),
            FileMode.CreateNew,
            FileAccess.Write,
            FileShare.None,
            bufferSize: 0,
            FileOptions.DeleteOnClose);
        for (int i = 0; i < Writes; i++)
        {
            long start = Stopwatch.GetTimestamp();
            file.Write(block);
            DurableFile.Sync(file.SafeFileHandle);
            took.Add(Stopwatch.GetElapsedTime(start));
        }

        took.Sort();
        return new SyncLatency((took[(Writes - 1) / 2] + took[Writes / 2]) / 2, took[^1]);
    }
}
