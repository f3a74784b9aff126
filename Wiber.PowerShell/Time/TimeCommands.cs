using System.Management.Automation;
using Wiber.Client;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Time;

/// <summary>A cmdlet that asks nodes for their clocks.</summary>
public abstract class TimeCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are permitted. Default: all nodes.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    internal abstract Task<NodeTime> AskAsync(WiberClient client, Uri node, CancellationToken cancellationToken);

    /// <summary>Whether a node is to be asked, which may change something.</summary>
    internal virtual bool IsWanted(string node) => true;

    internal sealed override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        var pattern = new NamePattern(Id);
        ClusterStatus status = AskStatus(connection);
        ClusterNodeStatus[] chosen =
            [.. status.Nodes.Where(node => pattern.IsMatch(node.Id ?? "")).Where(node => IsWanted(node.Id ?? node.Url))];

        // All at once: one that does not answer keeps nobody waiting for the others, and is not waited for if that is known.
        (ClusterNodeStatus Node, Task<NodeTime> Time)[] asked = [.. chosen.Where(node => node.Role is not null).Select(
            node => (node, AskAsync(connection.Client, new Uri(node.Url), StopToken)))];
        foreach ((ClusterNodeStatus node, Task<NodeTime> time) in asked)
        {
            Guard(node.Id ?? node.Url, () => WriteObject(new WiberTime(AwaitAnswer(node, time), connection.ConfigOrAddresses)));
        }

        foreach (ClusterNodeStatus node in chosen.Where(node => node.Role is null))
        {
            Guard(node.Id ?? node.Url, () => throw Silent(node, endsPipeline: asked.Length == 0));
        }

        if (pattern.FindMissing(status.Nodes.Select(node => node.Id ?? "")) is { } missing)
        {
            Guard(missing, () => throw CommandException.UnknownNode(
                missing, status.Nodes.Select(node => node.Id ?? node.Url)));
        }
    }

    private NodeTime AwaitAnswer(ClusterNodeStatus node, Task<NodeTime> time)
    {
        try
        {
            return Await(_ => time);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Unreachable)
        {
            throw Silent(node, endsPipeline: false, error);
        }
    }

    /// <summary>A node does not answer. That ends the pipeline only if none does.</summary>
    private static CommandException Silent(ClusterNodeStatus node, bool endsPipeline, Exception? error = null) => new(
        new Failure(
            "Unreachable",
            ErrorCategory.ConnectionError,
            node.State == "suspended"
                ? $"Run Resume-WiberNode {node.Id} to resume it."
                : $"If it is down, run Start-WiberNode {node.Id}.",
            endsPipeline),
        $"cannot read the clock of {node.Id ?? node.Url}, because the node does not respond",
        node.Id ?? node.Url,
        error);
}

/// <summary>Gets the clock offset and error bound of each node, relative to cluster time.</summary>
/// <remarks>
/// The leader's clock defines cluster time. Every node synchronizes its own clock with it, and tracks the maximum error, called the bound.
/// Offsets, bounds and delays are TimeSpan values. A node that does not respond causes a non-terminating error, and the other nodes are
/// still returned.
/// </remarks>
/// <example>
/// <code>Get-WiberTime</code>
/// Gets the clocks of all nodes.
/// </example>
/// <example>
/// <code>(Get-WiberTime n1).Peers</code>
/// Shows the clocks of the other nodes as measured by n1.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberTime")]
[OutputType(typeof(WiberTime))]
public sealed class GetWiberTimeCommand : TimeCommand
{
    internal override Task<NodeTime> AskAsync(WiberClient client, Uri node, CancellationToken cancellationToken) =>
        client.GetTimeAsync(node, cancellationToken);
}

/// <summary>Runs a clock synchronization round on nodes immediately, and returns the result.</summary>
/// <remarks>
/// Nodes synchronize automatically, every 30 seconds unless the configuration file specifies another interval. Use this cmdlet if you do
/// not want to wait, for example after setting a clock.
/// </remarks>
/// <example>
/// <code>Sync-WiberTime</code>
/// Synchronizes the clocks of all nodes.
/// </example>
/// <example>
/// <code>Sync-WiberTime n2 | Select-Object Id, State, Offset, Bound</code>
/// Synchronizes the clock of one node.
/// </example>
[Cmdlet(VerbsData.Sync, "WiberTime", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(WiberTime))]
public sealed class SyncWiberTimeCommand : TimeCommand
{
    internal override Task<NodeTime> AskAsync(WiberClient client, Uri node, CancellationToken cancellationToken) =>
        client.SyncTimeAsync(node, cancellationToken);

    internal override bool IsWanted(string node) => ShouldProcess($"clock of {node}", "Synchronize");
}
