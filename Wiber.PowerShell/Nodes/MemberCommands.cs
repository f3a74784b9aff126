using System.Management.Automation;
using Wiber.Admin.Members;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Nodes;

/// <summary>Adds a node to a running cluster.</summary>
/// <remarks>
/// Appends the node to the configuration file, starts it, asks the leader to add it, and waits until it has caught up and become a voter.
/// If the file already defines the node, that definition is used. If the cluster rejects the change, the file is restored and the node is
/// stopped. Only one node can be added or removed at a time.
///
/// In the directory of New-WiberCluster, the cmdlet writes the node's bundle, and waits until you install it on its host.
/// </remarks>
/// <example>
/// <code>Add-WiberNode n4 -PassThru</code>
/// Adds a fourth node on this machine, on the next free ports.
/// </example>
/// <example>
/// <code>Add-WiberNode n5 -Learner -Verbose</code>
/// Adds a learner, which replicates all messages and serves reads but never votes.
/// </example>
[Cmdlet(VerbsCommon.Add, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNode))]
public sealed class AddWiberNodeCommand : ClusterCommand
{
    /// <summary>
    /// Specifies the ID of the new node: 1 to 64 letters, digits, underscores and hyphens, starting with a letter or digit.
    /// </summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string Id { get; set; } = "";

    /// <summary>Specifies the host name or IP address of the node. Default: the host of the last node.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string? HostName { get; set; }

    /// <summary>Specifies the client port. Default: the next free port after those of the other nodes.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateRange(1, 65535)]
    public int? Port { get; set; }

    /// <summary>Specifies the port for traffic between nodes. Default: the client port plus 1000.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateRange(1, 65535)]
    public int? PeerPort { get; set; }

    /// <summary>Specifies the port for Kafka clients. Default: chosen if other nodes have one, except with -NoStart.</summary>
    [Parameter(ValueFromPipelineByPropertyName = true)]
    [ValidateRange(1, 65535)]
    public int? KafkaPort { get; set; }

    /// <summary>Adds the node as a learner, which replicates all messages and serves reads but never votes.</summary>
    [Parameter]
    public SwitchParameter Learner { get; set; }

    /// <summary>Does not start the node. Use this if it is already running, on this or another machine.</summary>
    [Parameter]
    public SwitchParameter NoStart { get; set; }

    /// <summary>Returns the new node.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput() => Guard(Id, () =>
    {
        ClusterConnection connection = Connect();
        var request = new NewNodeRequest(Id, HostName, Port, PeerPort, Learner, NoStart) { KafkaPort = KafkaPort };
        var addition = new NodeAddition(connection.RequireConfig(), connection.Options, request, Tell) { Instruct = Warn };
        if (!ShouldProcess($"node {Id} to {connection.ConfigOrAddresses}", "Add"))
        {
            return;
        }

        Await(addition.RunAsync);
        if (PassThru)
        {
            // The file names one node more than it did when the connection was opened.
            using ClusterConnection now = ClusterConnection.Open(Target, ClientOptions);
            IReadOnlyList<WiberNode> nodes = Await(
                async token => WiberNode.ListOf(await now.Client.GetClusterStatusAsync(token), now.ConfigOrAddresses));
            WriteObject(nodes.First(node => node.Id == Id));
        }
    });

    private void Tell(string step)
    {
        Detail(step);
        Progress($"Adding {Id}", step);
    }
}

/// <summary>Removes nodes from a running cluster.</summary>
/// <remarks>
/// Asks the leader to remove the node, stops its process if it runs on this machine, and removes it from the configuration file. If the
/// node is the leader, it transfers leadership first. Its files are not deleted. The cmdlet fails unless a majority of the remaining nodes
/// is up and has a complete archive. If it is interrupted, run it again to complete the remaining steps.
/// </remarks>
/// <example>
/// <code>Remove-WiberNode n4 -Confirm:$false</code>
/// Removes n4 without prompting for confirmation.
/// </example>
/// <example>
/// <code>Get-WiberNode | Where-Object Role -eq Learner | Remove-WiberNode -WhatIf</code>
/// Shows which nodes would be removed.
/// </example>
[Cmdlet(VerbsCommon.Remove, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.High)]
public sealed class RemoveWiberNodeCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Id { get; set; } = [];

    internal override void ProcessInput()
    {
        foreach (string id in Id)
        {
            Guard(id, () => Remove(id));
        }
    }

    private void Remove(string id)
    {
        // Each removal changes the file, so each begins with what stands in it now.
        using ClusterConnection connection = ClusterConnection.Open(Target, ClientOptions);
        var removal = new NodeRemoval(connection.RequireConfig(), connection.Options, id, Detail);
        if (ShouldProcess($"node {id} from {connection.ConfigOrAddresses}", "Remove"))
        {
            Await(removal.RunAsync);
        }
    }
}

/// <summary>Transfers leadership to another node.</summary>
/// <remarks>
/// The leader brings the target node up to date and tells it to start an election, which it wins. Writes pause briefly, and none are lost.
/// The cmdlet returns when another node is the leader.
/// </remarks>
/// <example>
/// <code>Move-WiberLeader -PassThru</code>
/// Transfers leadership to the most up-to-date follower, and returns that node.
/// </example>
/// <example>
/// <code>Move-WiberLeader n2 -Verbose</code>
/// Transfers leadership to n2.
/// </example>
[Cmdlet(VerbsCommon.Move, "WiberLeader", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNode))]
public sealed class MoveWiberLeaderCommand : ClusterCommand
{
    /// <summary>Specifies the node that becomes the leader. Default: the most up-to-date follower.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node", "To")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string? Id { get; set; }

    /// <summary>Returns the new leader.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override void ProcessInput() => Guard(Id, () =>
    {
        ClusterConnection connection = Connect();
        if (!ShouldProcess($"leadership of {connection.ConfigOrAddresses} to {Id ?? "another node"}", "Move"))
        {
            return;
        }

        string leader = Await(token => connection.Client.MoveLeaderAsync(Id, token));
        Detail($"{leader} is the leader");
        if (PassThru)
        {
            IReadOnlyList<WiberNode> nodes = Await(
                async token => WiberNode.ListOf(
                    await connection.Client.GetClusterStatusAsync(token), connection.ConfigOrAddresses));
            WriteObject(nodes.Where(node => node.Id == leader), enumerateCollection: true);
        }
    });
}
