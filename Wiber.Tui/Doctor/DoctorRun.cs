using System.Globalization;
using System.Text.RegularExpressions;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Client.Logs;
using Wiber.Client.Processes;

namespace Wiber.Tui.Doctor;

/// <summary>All checks of a cluster and of this machine, one after the other.</summary>
internal sealed class DoctorRun(ClusterConfig config, WiberClient client)
{
    /// <summary>This machine, and the places of the nodes that are on it.</summary>
    public IEnumerable<ClusterFinding> CheckMachine()
    {
        yield return ClusterFinding.Ok("Config", config.Name, $"{config.FilePath} defines {config.Nodes.Count} nodes");
        foreach (ClusterFinding finding in new MachineCheck(config).Run())
        {
            yield return finding;
        }

        foreach (NodeConfig node in config.Nodes.Where(MachineCheck.IsLocal))
        {
            foreach (ClusterFinding finding in new PlaceCheck(config, node).Run().Concat(new LogCheck(node).Run()))
            {
                yield return finding;
            }
        }
    }

    /// <summary>The nodes, as far as they answer, and whether they are those that are meant.</summary>
    public async Task<IReadOnlyList<ClusterFinding>> CheckClusterAsync(CancellationToken cancellationToken)
    {
        ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken);
        IReadOnlyList<NodeStatus> answers = await NodeAnswers.AskAsync(client, status, cancellationToken);
        return
        [
            .. answers
                .Where(answer => answer.Cluster is { } cluster && cluster != config.Name)
                .Select(answer => ClusterFinding.Error(
                    "Identity",
                    answer.Node,
                    $"the node at this address belongs to cluster {answer.Cluster}, not to {config.Name}",
                    $"Check the node's port in {config.FilePath}.")),
            .. new ClusterCheck(status, answers, new ConsoleAdvice()).Run(),
        ];
    }
}

/// <summary>Advice in commands of <c>wiber</c>.</summary>
internal sealed class ConsoleAdvice : IClusterAdvice
{
    public string StartCluster => "wiber up";

    public string AddNode => "wiber node add";

    public string KeepEvidence => "Keep the data directories and logs of all nodes, and report the problem.";

    public string ShowTime => "wiber time";

    public string Start(string node) => $"wiber start {node}";

    public string Resume(string node) => $"Resume the process of {node} with kill -CONT; wiber status shows its pid.";

    public string ShowLog(string node) => $"wiber logs {node}";

    public string Restart(string node) => $"wiber restart {node}";

    public string Heal(string node) => $"wiber heal {node}";

    public string TakeIn(string node) => $"wiber node add {node}";
}

/// <summary>Judges what a node wrote into its own log since it was last started: damage, a full disk, a torn end.</summary>
internal sealed partial class LogCheck(NodeConfig node)
{
    private const int LinesMax = 5_000;

    public IEnumerable<ClusterFinding> Run()
    {
        string[] lines;
        try
        {
            lines = [.. new LogFollower(NodeFiles.ConsoleLog(node.DataDirectory)).ReadTail(LinesMax)];
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            return [ClusterFinding.Ok("Log", node.Id, "the node has never been started")];
        }

        return Judge(lines);
    }

    /// <summary>Judges lines of a log, oldest first.</summary>
    internal IEnumerable<ClusterFinding> Judge(IReadOnlyList<string> lines)
    {
        int start = lines.Count - 1;
        while (start > 0 && !Recovered().IsMatch(lines[start]))
        {
            start--;
        }

        string[] since = [.. lines.Skip(Math.Max(start, 0))];
        if (since.LastOrDefault(line => line.Contains(" CRT ", StringComparison.Ordinal)) is { } critical)
        {
            return
            [
                ClusterFinding.Error(
                    "Log", node.Id, critical, $"Run wiber logs {node.Id}. For corrupt files, see docs/internals/storage-format.md."),
            ];
        }

        int full = Array.FindLastIndex(since, line => line.Contains("DISK FULL", StringComparison.Ordinal));
        if (full >= 0 && !since.Skip(full).Any(line => line.Contains("DISK has room again", StringComparison.Ordinal)))
        {
            return [ClusterFinding.Error("Log", node.Id, "the node is waiting for free disk space", PlaceCheck.MakeRoom)];
        }

        Match recovered = since.Length > 0 ? Recovered().Match(since[0]) : Match.Empty;
        long torn = recovered.Success ? long.Parse(recovered.Groups["torn"].Value, CultureInfo.InvariantCulture) : 0;
        return
        [
            ClusterFinding.Ok(
                "Log",
                node.Id,
                torn > 0
                    ? $"{torn} bytes of an incomplete, unacknowledged write were truncated at the last start"
                    : "no corruption, and no incomplete write at the last start"),
        ];
    }

    [GeneratedRegex(@"log recovered: .*, (?<torn>\d{1,18}) torn bytes cut")]
    private static partial Regex Recovered();
}
