using System.Management.Automation;
using Wiber.Client.Lifecycle;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Cluster;

/// <summary>Removes deleted and expired messages from the files of all nodes now.</summary>
/// <remarks>
/// Nodes free space by themselves when that is cheap. This cmdlet makes them free all of it, waits until every running node has
/// finished, and returns the result of each node. Afterwards, the payload of a message that was removed before is in no file of
/// those nodes. Readable messages are not affected. A node that is down causes a warning, and a running node that does not
/// finish in time causes an error. The cmdlet requires the admin role.
/// </remarks>
/// <example>
/// <code>Optimize-WiberCluster</code>
/// Reclaims the space, and shows how much each node freed.
/// </example>
/// <example>
/// <code>Optimize-WiberCluster -Timeout 1h | Measure-Object FreedBytes -Sum</code>
/// Waits up to an hour, and adds up the bytes that all nodes freed.
/// </example>
[Cmdlet(VerbsCommon.Optimize, "WiberCluster", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(NodeReclaim))]
public sealed class OptimizeWiberClusterCommand : ClusterCommand
{
    /// <summary>
    /// Specifies how long to wait for the nodes, in seconds or as a duration such as 30m. They continue afterwards.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object Timeout { get; set; } = TimeSpan.FromMinutes(10);

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        if (!ShouldProcess($"cluster of {connection.ConfigOrAddresses}", "Reclaim disk space"))
        {
            return;
        }

        var reclaim = new SpaceReclaim(connection.Client, ProgressOf("Reclaiming disk space"));
        IReadOnlyList<NodeReclaim> nodes = Await(token => reclaim.RunAsync((TimeSpan)Timeout, token));
        WriteObject(nodes, enumerateCollection: true);
        foreach (NodeReclaim node in nodes.Where(node => node.Outcome == NodeReclaim.Down))
        {
            WriteWarning($"{node.Node} is down and may still have removed messages. It erases them after it has started.");
        }

        foreach (NodeReclaim node in nodes.Where(node => node.Outcome == NodeReclaim.Unfinished))
        {
            Guard(node.Node, () => throw new TimeoutException(
                $"node {node.Node} did not finish reclaiming disk space: {node.Problem}"));
        }
    }
}
