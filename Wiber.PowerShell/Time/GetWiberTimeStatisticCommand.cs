using System.Management.Automation;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Time;

/// <summary>Gets the statistics of each node's clock synchronization.</summary>
/// <remarks>Returns what each node has measured since it started, as `wiber time stats` does.</remarks>
/// <example>
/// <code>Get-WiberTimeStatistic</code>
/// Gets the statistics of all nodes.
/// </example>
/// <example>
/// <code>Get-WiberTimeStatistic n1 | ConvertTo-Json -Depth 5</code>
/// Shows all statistics of n1.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberTimeStatistic")]
[OutputType(typeof(NodeTimeStatistics))]
public sealed class GetWiberTimeStatisticCommand : ClusterCommand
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
            GuardNode(node, () => WriteObject(Await(token => connection.Client.GetTimeStatisticsAsync(node.ClientUri, token))));
        }
    }
}
