namespace Wiber.Client.Problems;

/// <summary>The statuses that the checks of a cluster judge, and the facts that several checks derive from them.</summary>
internal sealed class ClusterSurvey
{
    /// <summary>The name of a cluster that is known by addresses, while no node responds.</summary>
    public const string UnknownName = "?";

    public ClusterSurvey(ClusterStatus status, IReadOnlyList<NodeStatus> responses)
    {
        NodeStatus? leader = responses.Where(node => node.Role == "leader").MaxBy(node => node.Term);
        Status = leader is null && status.Leader is null ? status : status with { Leader = leader?.Node, Term = leader?.Term };
        Responses = responses;
        Members = responses.Where(node => node.Members is { Count: > 0 }).MaxBy(node => node.CommitIndex)?.Members ?? [];
        Links = new ClusterLinks(status, responses, Members);
    }

    public ClusterStatus Status { get; }

    /// <summary>The status of each node that responded. These may be newer than <see cref="Status"/>.</summary>
    public IReadOnlyList<NodeStatus> Responses { get; }

    /// <summary>The membership, as the node with the highest commit index knows it.</summary>
    public IReadOnlyList<ClusterMember> Members { get; }

    public ClusterLinks Links { get; }

    public string Name => Status.Cluster ?? UnknownName;

    /// <summary>The nodes that a start could bring back. One that returns a reason instead of its status is running.</summary>
    public ClusterNodeStatus[] Down =>
        [.. Status.Nodes.Where(node => node is { State: "down", Problem: null } && Responses.All(each => each.Node != node.Id))];

    /// <summary>Whether a node may be waiting in recovery. Any data folder can then hold the last copy of a message.</summary>
    public bool MayBeRecovering => Status.Nodes.Any(node => node.Problem is not null) || Responses.Any(node => node.RecoveryWait is not null);

    public string[] Joiners => [.. Members.Where(member => member.Role == "joining").Select(member => member.Id)];
}
