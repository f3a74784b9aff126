using System.Globalization;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Client.Processes;

namespace Wiber.Node.Host;

/// <summary>
/// Runs no node, but sees to it that an ephemeral cluster ends with the process that made it: <see cref="EphemeralCluster"/>.
/// </summary>
internal static class EphemeralEnd
{
    /// <param name="processId">The process that made the cluster.</param>
    /// <param name="configPath">The cluster's file.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string processId, string configPath)
    {
        if (!int.TryParse(processId, NumberStyles.None, CultureInfo.InvariantCulture, out int pid))
        {
            Console.Error.WriteLine($"{EphemeralCluster.EndWithOption} requires a process id, not \"{processId}\"");
            return ExitCode.Usage;
        }

        using IDisposable? files = NodeExecutable.HoldOwnFiles();
        try
        {
            await EphemeralCluster.EndWithAsync(pid, configPath, Detachment.LeaveGroup);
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
}
