using System.Diagnostics;
using System.Globalization;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Protocol.Files;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Host;

/// <summary>Runs instead of a node, and removes an ephemeral cluster when the process that created it exits.</summary>
internal static class EphemeralWatchdog
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(10);

    /// <param name="processId">The process that created the cluster.</param>
    /// <param name="configPath">The cluster's file.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string processId, string configPath)
    {
        if (!int.TryParse(processId, NumberStyles.None, CultureInfo.InvariantCulture, out int pid))
        {
            Console.Error.WriteLine($"{DetachedNode.EndWithOption} requires a process id, not \"{processId}\"");
            return ExitCode.Usage;
        }

        using IDisposable? files = ProgramHold.TryHold(AppContext.BaseDirectory);
        try
        {
            await WatchAsync(pid, configPath, Detachment.LeaveGroup);
            return ExitCode.Done;
        }
        catch (Exception error) when (error is ArgumentException or ClusterConfigException)
        {
            Console.Error.WriteLine(error.Message);
            return ExitCode.Usage;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or TimeoutException)
        {
            Console.Error.WriteLine(error.Message);
            return ExitCode.Failed;
        }
    }

    /// <summary>Waits until the owner exits, and then kills the nodes and deletes their folder.</summary>
    /// <param name="processId">The owner.</param>
    /// <param name="configPath">The cluster's file.</param>
    /// <param name="onWatching">Called once the exit can no longer be missed.</param>
    /// <exception cref="ArgumentException">The cluster is not ephemeral, so it must not be deleted.</exception>
    /// <exception cref="ClusterConfigException">The file cannot be read.</exception>
    public static async Task WatchAsync(int processId, string configPath, Action onWatching)
    {
        ClusterConfig config = ClusterConfig.Load(configPath);
        string folder = Path.GetDirectoryName(config.FilePath)!;
        if (config.Name != ClusterConfig.EphemeralName || !Path.GetFileName(folder).StartsWith(DetachedNode.EphemeralFolderPrefix, StringComparison.Ordinal))
        {
            throw new ArgumentException($"{configPath} is not an ephemeral cluster, so its data will not be deleted", nameof(configPath));
        }

        string? startToken = ProcessIdentity.StartToken(processId);
        onWatching();
        while (startToken is not null && ProcessIdentity.IsAlive(processId, startToken))
        {
            if (!File.Exists(config.FilePath))
            {
                return;
            }

            await Task.Delay(PollInterval);
        }

        // A node that was just being started can appear after the others are gone.
        do
        {
            await Task.WhenAll(FindNodes(config).Select(KillAsync));
            SharedFile.DeleteFolderIfExists(folder);
            await Task.Delay(PollInterval);
        }
        while (FindNodes(config).Length > 0);
    }

    /// <summary>Includes the nodes that were added later. One that has no pid file yet is found by its command line.</summary>
    private static int[] FindNodes(ClusterConfig config)
    {
        string[] folders = Directory.Exists(config.DataDirectory) ? Directory.GetDirectories(config.DataDirectory) : [];
        IEnumerable<int> started = folders.Select(NodePidFile.TryReadCurrent).OfType<NodePidFile>().Select(node => node.Pid);
        return [.. started.Union(RunningNode.FindAll().Where(node => node.ConfigPath == config.FilePath).Select(node => node.Pid))];
    }

    /// <exception cref="TimeoutException">The process did not exit.</exception>
    private static async Task KillAsync(int processId)
    {
        string? startToken = ProcessIdentity.StartToken(processId);
        try
        {
            using Process process = Process.GetProcessById(processId);
            process.Kill();
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException)
        {
            // It has already exited.
        }

        // Unlike WaitForExit, this treats a zombie process as exited.
        for (long start = Stopwatch.GetTimestamp(); startToken is not null && ProcessIdentity.IsAlive(processId, startToken);)
        {
            if (Stopwatch.GetElapsedTime(start) > KillTimeout)
            {
                throw new TimeoutException($"process {processId} did not exit within {KillTimeout.TotalSeconds} s; delete the cluster's folder by hand");
            }

            await Task.Delay(PollInterval);
        }
    }
}
