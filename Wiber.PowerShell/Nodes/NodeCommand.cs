using System.Management.Automation;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Nodes;

/// <summary>A cmdlet that does something to nodes.</summary>
public abstract class NodeCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are permitted.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[] Id { get; set; } = [];

    /// <summary>Returns the updated nodes.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    /// <summary>What is asked about in -WhatIf and -Confirm.</summary>
    internal abstract string ActionName { get; }

    /// <summary>Whether the action needs the node's process, so that addresses are not enough.</summary>
    internal virtual bool NeedsHost => false;

    internal abstract Task ActAsync(
        ClusterConnection connection, NodeControl control, CancellationToken cancellationToken);

    /// <summary>Does it to a node of a cluster, where more than its process matters.</summary>
    /// <returns>The cluster as it was then; null if nobody asked it.</returns>
    internal virtual ClusterStatus? Act(ClusterConnection connection, NodeControl control)
    {
        connection.Control(() => Await(token => ActAsync(connection, control, token)));
        return null;
    }

    internal sealed override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        ClusterConfig config = NeedsHost ? connection.RequireConfig() : Await(connection.DiscoverAsync);
        foreach (string name in Id)
        {
            Guard(name, () =>
            {
                foreach (NodeConfig node in ClusterConnection.FindNodes(config, new NamePattern([name])))
                {
                    Guard(node.Id, () => Do(connection, new NodeControl(config, node, () => connection.Client)));
                }
            });
        }
    }

    private protected void WaitUntilReady(NodeControl control)
    {
        // Not a warning: in a pipeline that starts all nodes, the first one never has a majority.
        var reasons = new List<string>();
        Await(token => control.WaitUntilReadyAsync(reasons.Add, token));
        reasons.ForEach(Detail);
    }

    private void Do(ClusterConnection connection, NodeControl control)
    {
        NodeConfig node = control.Node;
        if (!ShouldProcess($"node {node.Id} of {connection.ConfigOrAddresses}", ActionName))
        {
            return;
        }

        ClusterStatus? status = Act(connection, control);
        NodeProcessState state = control.GetLocalState();
        Detail(state.Pid is { } pid
            ? $"{node.Id} is {state.State.ToString().ToLowerInvariant()} (pid {pid})"
            : $"{node.Id}: {ActionName} completed");
        if (PassThru)
        {
            status ??= Await(connection.Client.GetClusterStatusAsync);
            IReadOnlyList<WiberNode> nodes = WiberNode.ListOf(status, connection.ConfigOrAddresses);
            WriteObject(nodes.Where(each => each.Id == node.Id), enumerateCollection: true);
        }
    }
}

/// <summary>Starts nodes on this machine.</summary>
/// <remarks>
/// Returns when each node is ready, or after 15 seconds. It does not wait while a majority is down or the node's disk is full; -Verbose shows
/// the reason. A node that is already running is not affected. The nodes keep running after the session ends.
/// </remarks>
/// <example>
/// <code>Start-WiberNode n1 -PassThru</code>
/// Starts n1 and returns it.
/// </example>
/// <example>
/// <code>Get-WiberNode | Where-Object State -eq Down | Start-WiberNode</code>
/// Starts all nodes that are down.
/// </example>
[Cmdlet(VerbsLifecycle.Start, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[Alias("sawn")]
[OutputType(typeof(WiberNode))]
public sealed class StartWiberNodeCommand : NodeCommand
{
    internal override string ActionName => "Start";

    internal override bool NeedsHost => true;

    internal override Task ActAsync(
        ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        control.StartAsync(cancellationToken);

    internal override ClusterStatus? Act(ClusterConnection connection, NodeControl control)
    {
        bool wasDown = control.GetLocalState().State == NodeRunState.Down;
        _ = base.Act(connection, control);
        if (wasDown)
        {
            WaitUntilReady(control);
        }

        return null;
    }
}

/// <summary>Stops nodes gracefully, or kills them to simulate a crash.</summary>
/// <remarks>
/// A leader transfers leadership before it stops. A node that does not stop within 10 seconds is killed. With -Force, the node is killed
/// immediately (SIGKILL). No acknowledged message is lost in either case. A node on another host is stopped over the API, which
/// requires an admin token. It can be killed or started only on its host.
/// </remarks>
/// <example>
/// <code>Stop-WiberNode n2</code>
/// Stops n2 gracefully.
/// </example>
/// <example>
/// <code>Get-WiberNode | Where-Object Role -eq Leader | Stop-WiberNode -Force</code>
/// Kills the leader. The other nodes elect a new leader in less than a second.
/// </example>
[Cmdlet(VerbsLifecycle.Stop, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[Alias("spwn")]
[OutputType(typeof(WiberNode))]
public sealed class StopWiberNodeCommand : NodeCommand
{
    /// <summary>Kills the process immediately to simulate a crash.</summary>
    [Parameter]
    public SwitchParameter Force { get; set; }

    internal override string ActionName => Force ? "Kill" : "Stop";

    internal override bool NeedsHost => Force;

    internal override Task ActAsync(
        ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        Force ? control.KillAsync(cancellationToken) : control.StopAsync(cancellationToken);
}

/// <summary>Suspends nodes on this machine to simulate a long pause.</summary>
/// <remarks>
/// The process stays alive but stops responding. The other nodes detect this within an election timeout. Use this cmdlet to test a node
/// that hangs instead of crashing, and Resume-WiberNode to resume it.
/// </remarks>
/// <example>
/// <code>Suspend-WiberNode n3; Wait-WiberCluster -PassThru</code>
/// Suspends n3 and waits until the other nodes have a leader.
/// </example>
/// <example>
/// <code>Get-WiberNode | Where-Object Role -eq Leader | Suspend-WiberNode</code>
/// Suspends the leader.
/// </example>
[Cmdlet(VerbsLifecycle.Suspend, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNode))]
public sealed class SuspendWiberNodeCommand : NodeCommand
{
    internal override string ActionName => "Suspend";

    internal override bool NeedsHost => true;

    internal override Task ActAsync(
        ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        control.SuspendAsync(cancellationToken);
}

/// <summary>Resumes suspended nodes on this machine.</summary>
/// <remarks>If the cluster made progress while the node was suspended, the node follows the current leader and catches up.</remarks>
/// <example>
/// <code>Resume-WiberNode n3</code>
/// Resumes n3.
/// </example>
/// <example>
/// <code>Get-WiberNode | Where-Object State -eq Suspended | Resume-WiberNode -PassThru</code>
/// Resumes all suspended nodes and returns them.
/// </example>
[Cmdlet(VerbsLifecycle.Resume, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNode))]
public sealed class ResumeWiberNodeCommand : NodeCommand
{
    internal override string ActionName => "Resume";

    internal override bool NeedsHost => true;

    internal override Task ActAsync(
        ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        control.ResumeAsync(cancellationToken);
}

/// <summary>Restarts nodes, one at a time.</summary>
/// <remarks>
/// Each node is stopped if it is running, and then started. The next node is stopped only after the previous one is back and has applied
/// the entries committed so far, so a cluster of three or more nodes keeps its quorum. While the leader restarts, writes wait for a new
/// leader. If a node does not catch up in time, the cmdlet reports a terminating error and does not restart the remaining nodes. If the
/// cluster has no quorum, nodes cannot catch up, so the cmdlet only waits for each node to start. A node on another host is
/// restarted over the API, which requires an admin token. It then rereads cluster.toml and its certificates, but keeps its
/// process and program.
/// </remarks>
/// <example>
/// <code>Restart-WiberNode n1 -PassThru</code>
/// Restarts n1 and returns it with its new process ID.
/// </example>
/// <example>
/// <code>Get-WiberNode | Restart-WiberNode -Timeout 2m -Verbose</code>
/// Performs a rolling restart of all nodes.
/// </example>
[Cmdlet(VerbsLifecycle.Restart, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNode))]
public sealed class RestartWiberNodeCommand : NodeCommand
{
    /// <summary>Specifies how long to wait for each node to catch up, in seconds or as a duration such as 500ms or 2m.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object Timeout { get; set; } = TimeSpan.FromSeconds(30);

    internal override string ActionName => "Restart";

    internal override Task ActAsync(
        ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        control.RestartAsync(cancellationToken);

    internal override ClusterStatus? Act(ClusterConnection connection, NodeControl control)
    {
        string id = control.Node.Id;
        if (connection.Config is { } config && new ClusterControl(config).IsHostWithoutToken(connection.Client))
        {
            WriteWarning($"without a token, the cmdlet waits at most 15 s for {id} to catch up");
            _ = base.Act(connection, control);
            WaitUntilReady(control);
            return null;
        }

        bool canCatchUp = CanCatchUp(Await(connection.Client.GetClusterStatusAsync), id);
        try
        {
            _ = base.Act(connection, control);
            if (!canCatchUp)
            {
                return null;
            }

            var wait = new ClusterWait(connection.Client, missing => Progress($"Restarting {id}", missing));
            ClusterStatus status = Await(token => wait.WaitAsync((TimeSpan)Timeout, node => node.Id == id, token));
            WaitUntilReady(control);
            return status;
        }
        catch (Exception error)
            when (error is not (NodeControlException or CommandException) && FailureCatalog.Find(error) is { } failure)
        {
            throw new CommandException(
                failure with { EndsPipeline = true }, $"{id} did not recover after the restart: {error.Message}", id, error);
        }
    }

    /// <summary>True for a member whose cluster can have a leader when it is back.</summary>
    private static bool CanCatchUp(ClusterStatus before, string id)
    {
        ClusterNodeStatus[] members = [.. before.Nodes.Where(node => node.Member != false)];
        return members.Any(node => node.Id == id)
            && members.Count(node => node.Id == id || node.Role is not null) > members.Length / 2;
    }
}

/// <summary>Undoes Disconnect-WiberNode, Limit-WiberNode and Set-WiberClock for nodes on this machine.</summary>
/// <remarks>The node catches up automatically. The cmdlet has no effect on a node that is not isolated, slowed or skewed.</remarks>
/// <example>
/// <code>Connect-WiberNode n1; Wait-WiberCluster -AllNodes</code>
/// Reconnects n1 and waits until it has caught up.
/// </example>
/// <example>
/// <code>Get-WiberNode | Where-Object IsolatedFrom | Connect-WiberNode -PassThru</code>
/// Reconnects all isolated nodes.
/// </example>
[Cmdlet(VerbsCommunications.Connect, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNode))]
public sealed class ConnectWiberNodeCommand : NodeCommand
{
    internal override string ActionName => "Heal";

    internal override Task ActAsync(
        ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        connection.Client.HealAsync(control.Node.ClientUri, cancellationToken);
}

/// <summary>Isolates nodes on this machine from the other nodes to simulate a network partition.</summary>
/// <remarks>
/// Blocks all traffic between the node and its peers, in both directions. Clients can still reach the node. A leader that is isolated from
/// the majority steps down, and the other nodes elect a new leader. The cmdlet replaces any previous isolation of the node, which lasts
/// until you run Connect-WiberNode or the node restarts.
/// </remarks>
/// <example>
/// <code>Get-WiberNode | Where-Object Role -eq Leader | Disconnect-WiberNode -PassThru</code>
/// Isolates the leader. Within an election timeout, it steps down and the other nodes elect a new leader.
/// </example>
/// <example>
/// <code>Disconnect-WiberNode n1 -From n2 -PassThru</code>
/// Blocks only the traffic between n1 and n2.
/// </example>
[Cmdlet(VerbsCommunications.Disconnect, "WiberNode", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberNode))]
public sealed class DisconnectWiberNodeCommand : NodeCommand
{
    /// <summary>Specifies the IDs of the nodes to isolate it from. Default: all other nodes.</summary>
    [Parameter(Position = 1)]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string[]? From { get; set; }

    internal override string ActionName => From is null ? "Isolate" : $"Isolate from {string.Join(", ", From)}";

    internal override Task ActAsync(
        ClusterConnection connection, NodeControl control, CancellationToken cancellationToken) =>
        connection.Client.IsolateAsync(control.Node.ClientUri, From, cancellationToken);
}
