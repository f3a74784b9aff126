using System.Management.Automation;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Cluster;

/// <summary>Stops all nodes of a cluster: the followers first, the leader last.</summary>
/// <remarks>
/// Messages remain on disk, and are available again after Start-WiberCluster. A node that does not stop within 10 seconds is killed, and
/// -Force kills all nodes immediately. No acknowledged message is lost in either case. However, a cluster started with -Ephemeral is
/// deleted with all its messages, after a confirmation prompt unless you specify -Force. Nodes on other hosts are stopped over
/// the API, which requires an admin token. They can be killed or started only on their hosts.
/// </remarks>
/// <example>
/// <code>Stop-WiberCluster -Confirm:$false</code>
/// Stops the current cluster without prompting for confirmation.
/// </example>
/// <example>
/// <code>Get-WiberCluster | Stop-WiberCluster -Force -PassThru</code>
/// Kills all nodes to simulate a power failure, and returns the cluster.
/// </example>
[Cmdlet(VerbsLifecycle.Stop, "WiberCluster", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[Alias("spwc")]
[OutputType(typeof(WiberCluster))]
public sealed class StopWiberClusterCommand : ClusterCommand
{
    /// <summary>Kills the nodes immediately, like a power failure, and deletes an ephemeral cluster without prompting.</summary>
    [Parameter]
    public SwitchParameter Force { get; set; }

    /// <summary>Returns the stopped cluster.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput()
    {
        if (Config is null)
        {
            Session.RequireNotDeleted();
        }

        ClusterTarget target = Target;
        ClusterConnection connection = Connect();
        ClusterConfig config = Force ? connection.RequireConfig() : Await(connection.DiscoverAsync);
        if (!IsWanted(target, EphemeralClusters.Contains(config.FilePath)))
        {
            return;
        }

        if (Force)
        {
            Await(token => Task.WhenAll(
                config.Nodes.Select(node => new NodeControl(config, node, () => connection.Client).KillAsync(token))));
            StaleConfig.DescribeUnlisted(config, status: null).ForEach(WriteWarning);
        }
        else
        {
            connection.Control(() => Stop(connection, config));
        }

        if (PassThru)
        {
            WriteObject(WiberCluster.Of(
                Await(connection.Client.GetClusterStatusAsync), connection.ConfigOrAddresses));
        }

        if (EphemeralClusters.Remove(config.FilePath) && Session.Current == target)
        {
            Session.ForgetDeleted();
        }
    }

    private bool IsWanted(ClusterTarget target, bool isEphemeral)
    {
        string name = isEphemeral ? $"ephemeral cluster of {target} with all its messages" : $"cluster of {target}";
        string action = Force ? "Kill" : "Stop";
        return ShouldProcess(name, isEphemeral ? $"{action} and delete" : action)
            && (Force || !isEphemeral || MayLoseData(
                $"The cluster of {target} will be deleted with all its messages.", "Stop the ephemeral cluster?"));
    }

    private void Stop(ClusterConnection connection, ClusterConfig config)
    {
        ClusterStatus? status = Await(token => ClusterControl.FindStatusToStopAsync(connection.Client, token));
        if (status is not null)
        {
            WarnOfProblems(status);
        }

        var control = new ClusterControl(config);
        foreach (StoppedNode node in Await(token => control.StopEverywhereAsync(connection.Client, status?.Leader, token)))
        {
            if (node.Outcome == NodeStopOutcome.Killed)
            {
                WriteWarning($"{node.Node.Id} did not stop in time and was killed");
            }
            else
            {
                Detail($"{node.Node.Id} {(node.Outcome == NodeStopOutcome.WasDown ? "was down" : "stopped")}");
            }
        }

        StaleConfig.DescribeUnlisted(config, status).ForEach(WriteWarning);
    }
}
