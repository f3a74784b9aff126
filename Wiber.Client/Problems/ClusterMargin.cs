namespace Wiber.Client.Problems;

/// <summary>Counts the voters that a cluster can rely on. Learners never count.</summary>
internal sealed class ClusterMargin
{
    private readonly ClusterSurvey _cluster;

    public ClusterMargin(ClusterSurvey cluster)
    {
        _cluster = cluster;
        string[] voters = [.. cluster.Members.Where(member => member.Role == "voter").Select(member => member.Id)];
        Voters = voters.Length;
        Up = [.. cluster.Responses.Where(node => voters.Contains(node.Node))];
        Usable = [.. Up.Where(node => node.Role != "waiting" && HealthFindings.CanWrite(node) && cluster.Links.IsInTouch(node))];
        Copies = [.. Usable.Where(node => HealthFindings.IsHealthy(node) && node.Storage is not { IsComplete: false } && !AwaitsLeader(node))];
    }

    /// <summary>The number of voters, or 0 if no node reports the membership.</summary>
    public int Voters { get; }

    public int Majority => (Voters / 2) + 1;

    public bool HasMajority => Usable.Length >= Majority;

    /// <summary>The voters that respond.</summary>
    public NodeStatus[] Up { get; }

    /// <summary>The voters that can acknowledge writes.</summary>
    public NodeStatus[] Usable { get; }

    /// <summary>The usable voters that are healthy and have all messages.</summary>
    public NodeStatus[] Copies { get; }

    /// <summary>The number of usable voters that count themselves.</summary>
    public int WithSpace => Usable.Count(node => !AwaitsLeader(node) && node.CountsAsMargin != false);

    /// <summary>How many voters may fail before the quorum is lost; negative if that many are missing.</summary>
    public int QuorumSpare => Math.Min(Usable.Length - Majority, Math.Max(0, _cluster.Links.CountTolerableFailures(Usable, Majority)));

    /// <summary>Like <see cref="QuorumSpare"/>, but the remaining majority must be healthy and have disk space.</summary>
    public int Spare => Math.Min(QuorumSpare, Math.Max(0, WithSpace - Majority));

    /// <summary>Returns the margin for a caller that polls the nodes itself.</summary>
    public static ClusterMargin Of(IReadOnlyList<NodeStatus> responses) => new(new ClusterSurvey(new ClusterStatus { Nodes = [] }, responses));

    /// <summary>Whether no voter could lead if this node were stopped, suspended or isolated.</summary>
    public bool LacksMajorityWithout(string? node) =>
        Voters > 0 && _cluster.Links.CountTolerableFailures(Usable.Where(each => each.Node != node), Majority) < 0;

    /// <summary>
    /// Whether a node knows neither a leader nor the cluster time, as after a restart, so it cannot know what its log lacks.
    /// In an election, a node also knows no leader, but its clock is in holdover.
    /// </summary>
    private bool AwaitsLeader(NodeStatus node) =>
        _cluster.Status.Leader is not null && node is { Leader: null, Clock.State: "unsynchronized" };
}
