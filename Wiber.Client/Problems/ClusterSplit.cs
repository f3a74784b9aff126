using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>
/// Nodes of one configuration that belong to different clusters. The other checks would compare them as one, and advise adding the
/// nodes of one cluster to the other.
/// </summary>
/// <param name="Finding">Names the clusters.</param>
/// <param name="Serving">The nodes that serve clients, if they all belong to one cluster; otherwise null.</param>
internal sealed record ClusterSplit(ClusterFinding Finding, ClusterSurvey? Serving)
{
    private const string Remedy = $"Keep all data folders, and back up each cluster before you choose one: {RecoveryGuide.TwoClusters}";

    /// <summary>Returns null if there is one cluster.</summary>
    public static ClusterSplit? Find(ClusterStatus status, IReadOnlyList<NodeStatus> responses)
    {
        List<NodeStatus[]> clusters = Group(responses.Where(node => status.Cluster is null || node.Cluster == status.Cluster));
        if (clusters.Count < 2)
        {
            return null;
        }

        string name = status.Cluster ?? ClusterSurvey.UnknownName;
        string message = $"{clusters.Count} clusters have this name: {string.Join("; ", clusters.Select(Describe))}";

        // Retired nodes that predate a restore accept no writes.
        ClusterFinding finding = clusters.Count(nodes => !nodes.All(HealthFindings.IsRetired)) < 2
            ? ClusterFinding.Warning("Identity", name, message, Remedy)
            : ClusterFinding.Error("Identity", name, message, Remedy);
        return new ClusterSplit(
            finding,
            clusters.FindAll(nodes => nodes.Any(Serves)) is [var serving]
                ? Survey(status, responses, serving, [.. clusters.SelectMany(nodes => nodes).Where(node => !Serves(node))])
                : null);
    }

    /// <summary>Nodes belong to one cluster if their memberships share a disk. A waiting node may be replaying an old membership.</summary>
    private static List<NodeStatus[]> Group(IEnumerable<NodeStatus> responses)
    {
        List<NodeStatus[]> clusters = [];
        foreach (NodeStatus node in responses.Where(node => IsRestored(node) || (node.Role != "waiting" && DisksOf(node).Any())))
        {
            List<NodeStatus[]> same = clusters.FindAll(nodes => nodes.SelectMany(DisksOf).Intersect(DisksOf(node)).Any());
            clusters = [.. clusters.Except(same), [.. same.SelectMany(nodes => nodes), node]];
        }

        return clusters;
    }

    /// <summary>A restored node has a log but no members, until it bootstraps its cluster. It never joins another one.</summary>
    private static bool IsRestored(NodeStatus node) =>
        node is { Role: "waiting", Leader: null, RecoveryWait: null, LastLogIndex: > 0, Members.Count: 0 };

    private static IEnumerable<string> DisksOf(NodeStatus node) => (node.Members ?? []).Select(member => member.Disk).OfType<string>();

    private static bool Serves(NodeStatus node) => !HealthFindings.IsRetired(node);

    private static string Describe(NodeStatus[] nodes)
    {
        NodeStatus newest = nodes.MaxBy(node => node.CommitIndex)!;
        string state = nodes.Any(Serves) ? "" : ", retired";
        string origin = IsRestored(newest)
            ? "restored from a backup"
            : $"members {string.Join(", ", newest.Members!.Select(member => member.Id))}";
        return $"one on {string.Join(", ", nodes.Select(node => node.Node))} ({origin}, log index {newest.LastLogIndex}{state})";
    }

    private static ClusterSurvey Survey(ClusterStatus status, IReadOnlyList<NodeStatus> responses, NodeStatus[] serving, NodeStatus[] others)
    {
        IReadOnlyList<ClusterMember> members = serving.MaxBy(node => node.CommitIndex)!.Members!;
        NodeStatus[] rest = [.. responses.Except(others)];
        ClusterNodeStatus[] nodes =
        [
            .. from node in status.Nodes
               where rest.Any(each => each.Node == node.Id) || others.All(each => each.Node != node.Id)
               select node with { Member = members.Any(member => member.Id == node.Id) },
        ];
        return new ClusterSurvey(status with { Nodes = nodes, Leader = null }, [.. rest.Select(node => node with { RetiredMembers = null })]);
    }
}
