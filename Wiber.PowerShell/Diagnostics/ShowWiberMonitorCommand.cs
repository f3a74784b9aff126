using System.Diagnostics;
using System.Management.Automation;
using Wiber.Client.Processes;
using Wiber.Client.Security;
using Wiber.PowerShell.Cluster;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Diagnostics;

/// <summary>Opens the full-screen monitor for a cluster.</summary>
/// <remarks>
/// Runs `wiber monitor` in the current terminal, and returns when you quit it. Requires a terminal and the cluster's configuration file.
/// For an ephemeral cluster, the monitor kills and stops nodes without asking for confirmation.
/// </remarks>
/// <example>
/// <code>Show-WiberMonitor</code>
/// Monitors the current cluster.
/// </example>
/// <example>
/// <code>Show-WiberMonitor -Config ./cluster.toml</code>
/// Monitors the cluster defined by the specified file.
/// </example>
[Cmdlet(VerbsCommon.Show, "WiberMonitor")]
public sealed class ShowWiberMonitorCommand : ClusterCommand
{
    /// <summary>Disables every command that changes the cluster, including publishing.</summary>
    [Parameter]
    public SwitchParameter ReadOnly { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        string config = connection.RequireConfig().FilePath;
        ProcessStartInfo start = FindConsole();
        start.ArgumentList.Add("monitor");
        start.ArgumentList.Add("--config");
        start.ArgumentList.Add(config);
        if (ReadOnly)
        {
            start.ArgumentList.Add("--read-only");
        }
        else if (EphemeralClusters.Contains(config))
        {
            start.ArgumentList.Add("--yes");
        }

        if (ClientOptions.Token is { } token)
        {
            start.Environment[ApiToken.Variable] = token;
        }

        using Process monitor = Process.Start(start)!;
        Await(async token =>
        {
            try
            {
                await monitor.WaitForExitAsync(token);
            }
            catch (OperationCanceledException)
            {
                monitor.Kill();
                throw;
            }
        });
        if (monitor.ExitCode != 0)
        {
            throw new CommandException(
                new Failure(
                    "MonitorFailed", ErrorCategory.InvalidResult, "See the output of wiber monitor above for the cause."),
                $"wiber monitor exited with code {monitor.ExitCode}");
        }
    }

    private static ProcessStartInfo FindConsole()
    {
        try
        {
            return ConsoleExecutable.CreateStart();
        }
        catch (FileNotFoundException error)
        {
            throw new CommandException(
                new Failure("ConsoleNotFound", ErrorCategory.NotInstalled,
                    "Install the wiber CLI, or add it to the PATH."), error.Message);
        }
    }
}
