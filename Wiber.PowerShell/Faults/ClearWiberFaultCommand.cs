using System.Management.Automation;
using Wiber.Admin.Faults;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Faults;

/// <summary>Undoes every fault, and waits until the cluster is healthy.</summary>
/// <remarks>
/// Removes the faults of Add-WiberFault, and starts, resumes and reconnects the nodes of this machine. A later Assert-WiberDelivery
/// ignores the earlier messages, so tests can share a cluster.
/// </remarks>
/// <example>
/// <code>Suspend-WiberNode n3; Clear-WiberFault</code>
/// Resumes n3, and returns when it has caught up.
/// </example>
/// <example>
/// <code>Add-WiberFault LoseDisk -Node n2; Clear-WiberFault -Timeout 2m</code>
/// Waits until n2 has a copy of all messages again.
/// </example>
[Cmdlet(VerbsCommon.Clear, "WiberFault", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
public sealed class ClearWiberFaultCommand : ClusterCommand
{
    /// <summary>Specifies how long to wait for the nodes, in seconds or as a duration such as 2m.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object Timeout { get; set; } = TimeSpan.FromSeconds(30);

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        if (ShouldProcess(connection.ConfigOrAddresses, "Undo all faults"))
        {
            var recovery = new NodeRecovery(new FaultControl(Await(connection.DiscoverAsync), connection.Client));
            Await(token => recovery.ClearAsync((TimeSpan)Timeout, token));
        }
    }

    internal override bool EndsScript(Errors.Failure failure) => true;
}
