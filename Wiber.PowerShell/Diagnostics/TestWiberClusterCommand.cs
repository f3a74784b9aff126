using System.Management.Automation;
using Wiber.Admin.Diagnostics;
using Wiber.Client.Diagnostics;
using Wiber.Client.Text;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Diagnostics;

/// <summary>Checks the health of a cluster, and suggests fixes for any problems.</summary>
/// <remarks>
/// Checks the leader, nodes, fault tolerance, membership, lag, clocks, versions, certificate expiry and replica consistency. Returns one
/// finding per check, and one for each node that has a problem. With -Quiet, returns only a Boolean value.
///
/// Work that is not done is a warning, such as a dead job, a job that keeps failing, a stuck group or a blocked schedule.
/// </remarks>
/// <example>
/// <code>Test-WiberCluster</code>
/// Shows all findings.
/// </example>
/// <example>
/// <code>if (-not (Test-WiberCluster -Quiet)) { Test-WiberCluster | Where-Object Severity -ne Ok }</code>
/// Shows only warnings and errors.
/// </example>
[Cmdlet(VerbsDiagnostic.Test, "WiberCluster")]
[Alias("twc")]
[OutputType(typeof(WiberFinding), typeof(bool))]
public sealed class TestWiberClusterCommand : ClusterCommand
{
    /// <summary>Returns $true if there are no warnings or errors, and $false otherwise.</summary>
    [Parameter]
    public SwitchParameter Quiet { get; set; }

    /// <summary>
    /// Checks this machine instead of the cluster: the node executable, the open file limit, and the ports, disk, certificate and exit reason of
    /// each local node. The cluster does not have to be running.
    /// </summary>
    [Parameter]
    public SwitchParameter Machine { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        IEnumerable<WiberFinding> findings = Check(connection)
            .Select(finding => WiberFinding.Of(finding, connection.ConfigOrAddresses));
        if (Quiet)
        {
            WriteObject(findings.All(finding => finding.Severity == FindingSeverity.Ok));
        }
        else
        {
            WriteObject(findings, enumerateCollection: true);
        }
    }

    private IEnumerable<ClusterFinding> Check(ClusterConnection connection)
    {
        if (Machine)
        {
            return Await(new HostCheck(connection.RequireConfig(), connection.Client, new ModuleAdvice()).RunAsync);
        }

        return Await(token => ClusterCheckReader.ReadAsync(connection.Client, new ModuleAdvice(), token)).Run();
    }
}

/// <summary>Advice in cmdlets.</summary>
internal sealed class ModuleAdvice : IClusterAdvice
{
    public string StartCluster => "Start-WiberCluster";

    public string AddNode => "Add-WiberNode";

    public string KeepEvidence => "Run Export-WiberDiagnostic to save the information needed to investigate.";

    public string ShowTime => "Get-WiberTime";

    public string RenewCertificates => "Update-WiberCertificate";

    public string Start(string node) => $"Start-WiberNode {node}";

    public string Resume(string node) => $"Resume-WiberNode {node}";

    public string ShowLog(string node) => $"Get-WiberLog {node}";

    public string Restart(string node) => $"Restart-WiberNode {node}";

    public string Heal(string node) => $"Connect-WiberNode {node}";

    public string TakeIn(string node) => $"Add-WiberNode {node}";

    string IClusterAdvice.ClearFaults => "Clear-WiberFault";

    string IClusterAdvice.ListJobs(string queue) => $"Get-WiberJob {ShellQuote.PowerShell(queue)}";

    string IClusterAdvice.HandleDeadJobs(string queue)
    {
        string list = $"Get-WiberJob {ShellQuote.PowerShell(queue)} -State Dead";
        return IClusterAdvice.DescribeDeadJobCommands(list, $"{list} | Restart-WiberJob", $"{list} | Stop-WiberJob");
    }

    string IClusterAdvice.DescribeGroup(string group) => $"(Get-WiberConsumerGroup {ShellQuote.PowerShell(group)}).Partitions";

    string IClusterAdvice.ResetGroup(string topic) =>
        $"Reset-WiberConsumerGroup GROUP -Topic {ShellQuote.PowerShell(topic)} -Partition N -To OFFSET";

    string IClusterAdvice.RewindTimestamps => "Reset-WiberTimestamp";

    string IClusterAdvice.RenewToken(string token) => $"Update-WiberToken {ShellQuote.PowerShell(token)} -ExpiresIn 90d";
}

/// <summary>What a look at a cluster found.</summary>
/// <param name="Severity">How bad it is.</param>
/// <param name="Check">What was looked at.</param>
/// <param name="Target">The node or cluster.</param>
/// <param name="Message">What was found.</param>
/// <param name="RecommendedAction">What to do; null if nothing.</param>
/// <param name="Config">The cluster, as -Config takes it: its file, or the addresses of its nodes.</param>
public sealed record WiberFinding(
    FindingSeverity Severity, string Check, string Target, string Message, string? RecommendedAction, string Config)
{
    /// <summary>Identifies a problem while its message changes, as in the alerts of Register-WiberHandler -Problem.</summary>
    public string Key { get; private init; } = "";

    internal static WiberFinding Of(ClusterFinding finding, string config) =>
        new(finding.Severity, finding.Check, finding.Target, finding.Message, finding.Action, config) { Key = finding.Key };
}
