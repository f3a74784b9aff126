using System.Management.Automation;
using Wiber.PowerShell.Cluster;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Diagnostics;

/// <summary>Opens the full-screen monitor for a cluster.</summary>
/// <remarks>
/// Runs `wiber monitor` in the current terminal, and returns when you quit it. Requires a terminal and the wiber CLI.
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

    /// <summary>Kills and stops nodes without confirmation.</summary>
    [Parameter]
    public SwitchParameter Force { get; set; }

    /// <summary>Uses only ASCII characters. This is the default if the locale is not UTF-8.</summary>
    [Parameter]
    public SwitchParameter Ascii { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        var monitor = new CliProcess(connection, "monitor");
        monitor.AddIf(ReadOnly, "--read-only");
        monitor.AddIf(!ReadOnly && (Force || EphemeralClusters.Contains(connection.ConfigOrAddresses)), "--yes");
        monitor.AddIf(Ascii, "--ascii");
        int exitCode = Await(monitor.RunAsync);
        if (exitCode != 0)
        {
            throw new CommandException(
                new Failure(
                    "MonitorFailed", ErrorCategory.InvalidResult, "See the output of wiber monitor above for the cause."),
                $"wiber monitor exited with code {exitCode}");
        }
    }
}
