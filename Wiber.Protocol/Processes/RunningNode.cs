using System.Diagnostics;
using System.Text.RegularExpressions;
using Wiber.Client.Configuration;

namespace Wiber.Protocol.Processes;

/// <summary>
/// A node of whichever cluster that runs on this machine, as far as this user may know: found by the daemon's command line and
/// the files in its directory.
/// </summary>
/// <param name="Pid">Its process id.</param>
/// <param name="ConfigPath">Its cluster.toml.</param>
/// <param name="DataDirectory">Its data directory.</param>
internal sealed partial record RunningNode(int Pid, string ConfigPath, string DataDirectory)
{
    private const string Program = "wiber-node";

    /// <summary>All that can be found.</summary>
    public static IEnumerable<RunningNode> FindAll()
    {
        // A portable one is run by dotnet.
        Process[] processes = [.. Process.GetProcessesByName(Program), .. Process.GetProcessesByName("dotnet")];
        try
        {
            return [.. processes.Select(process => Find(process.Id)).OfType<RunningNode>()];
        }
        finally
        {
            Array.ForEach(processes, process => process.Dispose());
        }
    }

    private static RunningNode? Find(int pid)
    {
        string commandLine = ProcessQuery.CommandLineOf(pid) ?? "";
        if (!commandLine.Contains(Program, StringComparison.Ordinal))
        {
            return null;
        }

        Dictionary<string, string> options = Option().Matches(commandLine)
            .DistinctBy(match => match.Groups["name"].Value)
            .ToDictionary(match => match.Groups["name"].Value, match => match.Groups["value"].Value.Trim().Trim('"'));
        if (!options.TryGetValue("id", out string? id))
        {
            return null;
        }

        // What a command line names is seen from where its process is, which only Linux tells.
        string? folder = OperatingSystem.IsLinux() ? new DirectoryInfo($"/proc/{pid}/cwd").LinkTarget : null;
        string config = Path.Combine(folder ?? "", options.GetValueOrDefault("config", ClusterConfig.DefaultFileName));
        try
        {
            string root = options.TryGetValue("data-root", out string? given)
                ? Path.Combine(folder ?? "", given)
                : ClusterConfig.Load(config).DataDirectory;
            return Path.IsPathFullyQualified(root) ? new RunningNode(pid, config, Path.Combine(root, id)) : null;
        }
        catch (ClusterConfigException)
        {
            return null;
        }
    }

    /// <summary>On Windows each word is between quotation marks.</summary>
    [GeneratedRegex("""\s"?--(?<name>id|config|data-root)"?[ =](?<value>.*?)(?=\s"?--|$)""")]
    private static partial Regex Option();
}
