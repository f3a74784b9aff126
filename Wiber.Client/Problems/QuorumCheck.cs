using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>Checks that the cluster has a leader, and how many more voters may fail.</summary>
internal sealed class QuorumCheck(ClusterSurvey cluster, IClusterAdvice advice)
{
    private const string IfDisksAreLost = $"If most disks are lost, back up the surviving nodes before you restore: {RecoveryGuide.LostMajority}";

    public IEnumerable<ClusterFinding> CheckLeader()
    {
        if (cluster.Responses.Count == 0 && cluster.Status.Nodes.Any(node => node.RejectsClusterId))
        {
            yield return ClusterFinding.Error(
                "Leader",
                cluster.Name,
                "the nodes that respond belong to another cluster",
                "If you have restored or recreated it, run wiber up --accept-cluster or Start-WiberCluster -AcceptCluster, and restart "
                + $"its clients and watchers. Otherwise, see {RecoveryGuide.TwoClusters}");
            yield break;
        }

        if (cluster.Links.Leader is { } stale && stale.Node != cluster.Links.Center?.Node)
        {
            yield return ClusterFinding.Error(
                "Leader",
                cluster.Name,
                $"the leader {stale.Node} is isolated; an election is due",
                "It cannot commit, but the other nodes have a majority. Check again after the election timeout.");
            yield break;
        }

        string[] leaders =
        [
            .. cluster.Responses.Where(node => node.Role == "leader").Select(node => $"{node.Node} in term {node.Term}"),
        ];
        yield return cluster.Status.Leader is null
            ? ClusterFinding.Error(
                "Leader",
                cluster.Name,
                "the cluster has no leader, so it cannot accept writes",
                HasLostMajority() ? $"Recover the cluster from the surviving nodes: {RecoveryGuide.LostMajority}"
                : cluster.Responses.Any(node => node.Health == "data_missing") ? "Check the nodes whose data folder is empty."
                : cluster.MayBeRecovering ? "Fix the problems reported for the nodes."
                : cluster.Down.Length == 0 && cluster.Responses.All(node => node is { Role: "waiting", LastLogIndex: 0 })
                    ? "No node belongs to a cluster. To create one, run wiber up or Start-WiberCluster in the admin directory."
                : cluster.Status.Nodes.Count - cluster.Down.Length > cluster.Status.Nodes.Count / 2
                    ? "A majority is running. Check again shortly; if this persists, check the network between the nodes."
                    : $"Start nodes until a majority is up. {IfDisksAreLost}")
            : leaders.Length > 1
                ? ClusterFinding.Warning(
                    "Leader",
                    cluster.Name,
                    $"{string.Join(" and ", leaders)} each claim to be the leader",
                    "Check again shortly: the leader with the lower term will step down.")
                : ClusterFinding.Ok("Leader", cluster.Name, $"{cluster.Status.Leader} is the leader in term {cluster.Status.Term}");
    }

    public IEnumerable<ClusterFinding> CheckMargin()
    {
        var margin = new ClusterMargin(cluster);
        int voters = margin.Voters;
        if (voters == 0)
        {
            yield return ClusterFinding.Warning("Margin", cluster.Name, "no node has reported the cluster membership yet", null);
            yield break;
        }

        if (HasLostMajority())
        {
            string[] lost = LostVoters();
            string survivor = cluster.Responses.Where(node => !lost.Contains(node.Node)).MaxBy(node => node.LastLogIndex)!.Node;
            yield return ClusterFinding.Error(
                "Margin",
                cluster.Name,
                $"{string.Join(", ", lost)} lost their data, so the other voters cannot form a majority and readmit them",
                $"Put their data directories back, or back up {survivor} and restore the cluster from that backup: {RecoveryGuide.LostMajority}");
            yield break;
        }

        (int majority, int spare, int withSpace) = (margin.Majority, margin.QuorumSpare, margin.WithSpace);
        (NodeStatus[] up, NodeStatus[] usable, NodeStatus[] copies) = (margin.Up, margin.Usable, margin.Copies);
        string action = up.Length == voters ? "All voters are running; fix the problems reported for them."
            : cluster.Down.Length == 0 ? "Fix the problems reported for the nodes."
            : $"Start the nodes that are down: {advice.StartCluster}";
        if (spare >= 0 && copies.Length < usable.Length && copies.Length <= majority)
        {
            string quality = usable.Any(node => node.Health == "disk_unreliable") ? "healthy" : "have all messages";
            yield return ClusterFinding.Warning(
                "Margin", cluster.Name, $"only {copies.Length} of {voters} voters are up and {quality}", action);
            yield break;
        }

        if (spare > 0 && withSpace <= majority)
        {
            yield return ClusterFinding.Warning(
                "Margin", cluster.Name, $"only {withSpace} of {voters} voters have disk space for new messages", action);
            yield break;
        }

        spare = margin.Spare;
        yield return spare switch
        {
            < 0 when up.Length >= majority && up.Count(HealthFindings.CanWrite) < majority => ClusterFinding.Error(
                "Margin", cluster.Name, $"no quorum: fewer than {majority} of {voters} voters can write to their disks", action),
            < 0 => ClusterFinding.Error(
                "Margin",
                cluster.Name,
                $"no quorum: {majority} of {voters} voters must be up and connected to each other ({-spare} missing)",
                action),
            0 when voters > 2 => ClusterFinding.Warning(
                "Margin",
                cluster.Name,
                "one more node failure would stop the cluster",
                action),
            0 => ClusterFinding.Warning(
                "Margin",
                cluster.Name,
                $"a cluster of {voters} {(voters == 1 ? "voter" : "voters")} cannot tolerate a node failure",
                cluster.Joiners is [var joiner, ..]
                    ? $"Wait until {joiner} has caught up."
                    : $"Three nodes tolerate one failure: {advice.AddNode}"),
            _ when cluster.Status.Leader is null =>
                ClusterFinding.Warning("Margin", cluster.Name, "the margin is unknown until a leader is elected", null),
            _ => ClusterFinding.Ok("Margin", cluster.Name,
                $"the cluster can tolerate {spare} more node {(spare == 1 ? "failure" : "failures")}"),
        };
    }

    /// <summary>The voters that run with an empty data directory.</summary>
    private string[] LostVoters() =>
    [
        .. cluster.Responses
            .Where(node => node is { Role: "waiting", LastLogIndex: 0 }
                && cluster.Members.Any(member => member.Id == node.Node && member.Role == "voter"))
            .Select(node => node.Node),
    ];

    private bool HasLostMajority()
    {
        int voters = cluster.Members.Count(member => member.Role == "voter");
        return cluster.Status.Leader is null && !cluster.MayBeRecovering && LostVoters().Length is > 0 and var lost
            && lost < cluster.Responses.Count && voters - lost <= voters / 2;
    }
}
