using System.Management.Automation;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Nodes;

/// <summary>Reloads cluster.toml on running nodes.</summary>
/// <remarks>
/// Each node rereads the file that it was started with, on its own machine. The result lists the settings that were applied, and
/// those that require Restart-WiberCluster. If the file is invalid, nothing changes on that node.
/// </remarks>
/// <example>
/// <code>Update-WiberConfiguration</code>
/// Reloads the file on all nodes.
/// </example>
/// <example>
/// <code>Update-WiberConfiguration n2 | Where-Object NeedsRestart</code>
/// Reloads the file on n2, and shows whether the node needs a restart.
/// </example>
[Cmdlet(VerbsData.Update, "WiberConfiguration", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(ReloadAnswer))]
public sealed class UpdateWiberConfigurationCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are permitted. Default: all nodes.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        foreach (NodeConfig node in ClusterConnection.FindNodes(Await(connection.DiscoverAsync), new NamePattern(Id)))
        {
            if (ShouldProcess($"node {node.Id} of {connection.ConfigOrAddresses}", "Reload cluster.toml"))
            {
                GuardNode(node, () => WriteObject(Await(token => connection.Client.ReloadAsync(node.ClientUri, token))));
            }
        }
    }
}
