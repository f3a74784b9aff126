using System.Management.Automation;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Cluster;

/// <summary>Performs a rolling restart while the cluster stays available.</summary>
/// <remarks>
/// Each restart waits until all members are up and have caught up. The leader is restarted last, after it transfers leadership.
/// If a node does not come back, the cmdlet reports a terminating error and does not restart the remaining nodes. Nodes on other
/// hosts are restarted over the API, which requires an admin token.
/// </remarks>
/// <example>
/// <code>Restart-WiberCluster -PassThru</code>
/// Restarts all nodes, and returns how long each took to catch up.
/// </example>
/// <example>
/// <code>Restart-WiberCluster -Command 'ssh {host} sudo systemctl restart wiber@{id}' -WhatIf</code>
/// Shows what would be restarted through the service manager of each host.
/// </example>
[Cmdlet(VerbsLifecycle.Restart, "WiberCluster", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(RestartedNode))]
public sealed class RestartWiberClusterCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are permitted. Default: all nodes.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    /// <summary>
    /// Specifies a shell command that restarts a node. {id} and {host} are replaced with the node's ID and host.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Command { get; set; }

    /// <summary>
    /// Specifies how long the cluster may take to recover after each node, in seconds or as a duration such as 2m.
    /// The default is extended while a node is catching up.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1_000, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object NodeTimeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>Specifies the timeout for each node. It overrides -NodeTimeout.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1_000, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object? Timeout { get; set; }

    /// <summary>Returns the restarted nodes.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        ClusterConfig config = Await(connection.DiscoverAsync);
        string[] ids = [.. ClusterConnection.FindNodes(config, new NamePattern(Id)).Select(node => node.Id)];
        if (!ShouldProcess($"nodes {string.Join(", ", ids)} of {connection.ConfigOrAddresses}", "Restart one at a time"))
        {
            return;
        }

        var options = new RollingRestartOptions { Nodes = ids, Command = Command };
        if (Timeout is not null || MyInvocation.BoundParameters.ContainsKey(nameof(NodeTimeout)))
        {
            options = options with { NodeTimeout = (TimeSpan)(Timeout ?? NodeTimeout) };
        }

        var restart = new RollingRestart(config, connection.Client, text => Progress("Rolling restart", text), options);
        IReadOnlyList<RestartedNode> nodes = Await(restart.RunAsync);
        if (PassThru)
        {
            WriteObject(nodes, enumerateCollection: true);
        }
    }
}
