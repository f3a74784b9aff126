using System.Management.Automation;
using Wiber.Client.Configuration;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;

namespace Wiber.PowerShell.Nodes;

/// <summary>Gets the elections, votes, discarded entries and catch-ups that the nodes have recorded, with their reasons.</summary>
/// <remarks>
/// Each node keeps its last 1,024 events since its start. The cmdlet merges them by time, and writes an error for a node that does
/// not respond. The Entries of a discard show a message only to a token that may read its topic.
/// </remarks>
/// <example>
/// <code>Get-WiberRaftEvent -Kind leader</code>
/// Shows why each leader was elected.
/// </example>
/// <example>
/// <code>Get-WiberRaftEvent | Select-Object -Last 3 | Format-List</code>
/// Shows the latest events in full. The Entries of a discard are the uncommitted entries, with their messages.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberRaftEvent")]
[OutputType(typeof(RaftEvent))]
public sealed class GetWiberRaftEventCommand : ClusterCommand
{
    /// <summary>Specifies the node IDs. Wildcards are permitted. Default: all nodes.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Name", "Node")]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Id { get; set; }

    /// <summary>Specifies the kinds of events. Default: all.</summary>
    [Parameter]
    [ValidateSet(
        RaftEventKinds.PreCandidate, RaftEventKinds.Candidate, RaftEventKinds.Leader, RaftEventKinds.Follower, RaftEventKinds.PreVote,
        RaftEventKinds.Vote, RaftEventKinds.Refusal, RaftEventKinds.Discard, RaftEventKinds.CatchUp, RaftEventKinds.Snapshot,
        RaftEventKinds.CaughtUp)]
    [ValidateNotNullOrEmpty]
    public string[]? Kind { get; set; }

    internal override void ProcessInput()
    {
        ClusterConnection connection = Connect();
        var events = new List<RaftEvent>();
        foreach (NodeConfig node in ClusterConnection.FindNodes(Await(connection.DiscoverAsync), new NamePattern(Id)))
        {
            GuardNode(node, () => events.AddRange(Await(token => connection.Client.GetRaftEventsAsync(node.ClientUri, 0, token)).Events));
        }

        WriteObject(
            events.Where(each => Kind?.Contains(each.Kind, StringComparer.OrdinalIgnoreCase) != false).OrderBy(each => each.TimeMs),
            enumerateCollection: true);
    }
}
