using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>Checks that each node responds, is healthy, reaches its peers and is a member.</summary>
internal sealed class NodeCheck(ClusterSurvey cluster, IClusterAdvice advice)
{
    public const string MemberCheck = "Member";

    public IEnumerable<ClusterFinding> CheckNodes()
    {
        bool isAllUp = true;
        foreach (ClusterNodeStatus node in cluster.Status.Nodes.Where(node => !Responds(node)))
        {
            isAllUp = false;
            string name = Name(node);
            ClusterFinding silence = node.State switch
            {
                _ when node.Problem is not null => ClusterFinding.Error("Node", name, node.Problem, advice.ShowLog(name)),
                "suspended" => ClusterFinding.Warning("Node", name, "the process is suspended", advice.Resume(name)),
                "up" => ClusterFinding.Warning(
                    "Node", name,
                        "the process is running but does not respond", $"{advice.ShowLog(name)}; {advice.Restart(name)}"),
                _ => ClusterFinding.Warning("Node", name, $"the node is down or unreachable at {node.Url}", advice.Start(name)),
            };
            yield return silence with { Rank = 1 };
        }

        foreach (NodeStatus node in cluster.Responses.Where(node => node.IsolatedFrom is { Count: > 0 }))
        {
            string peers = string.Join(", ", node.IsolatedFrom!);
            yield return ClusterFinding.Warning("Node", node.Node, $"the node is isolated from {peers}", advice.Heal(node.Node));
        }

        foreach (NodeStatus node in cluster.Responses.Where(node => node.Slowdown is not null))
        {
            yield return ClusterFinding.Warning("Node", node.Node, $"the node is slowed ({node.Slowdown})", advice.Heal(node.Node));
        }

        foreach (NodeStatus node in cluster.Responses.Where(node => node.ClockSkewMs != 0))
        {
            yield return ClusterFinding.Warning(
                "Node", node.Node, $"the node's clock is skewed ({ClockSkew.Describe(node.ClockSkewMs)})", advice.Heal(node.Node));
        }

        if (cluster.Responses.SelectMany(node => node.Faults ?? []).Distinct().ToArray() is [_, ..] faults)
        {
            yield return ClusterFinding.Warning("Fault", cluster.Name, $"injected faults are active: {string.Join(", ", faults)}", advice.ClearFaults);
        }

        foreach (ClusterFinding finding in cluster.Responses.SelectMany(node => HealthFindings.Of(node, advice)))
        {
            yield return finding;
        }

        HashSet<string> members = [.. cluster.Members.Select(member => member.Id)];
        foreach (NodeStatus node in cluster.Responses.Where(node => IsJoining(node) && members.Contains(node.Node)))
        {
            isAllUp = false;
            yield return ClusterFinding.Warning(
                "Node",
                node.Node,
                node.Role != "waiting" || cluster.Joiners.Contains(node.Node)
                    ? "the node is joining, and cannot vote until it has caught up"
                    : "the node is a member but has lost its data or was restored, and cannot vote yet",
                node.Role == "waiting" && !cluster.MayBeRecovering
                    ? "After a restore, a node that predates it can have newer data than the backup: back it up before you move its data "
                        + $"folder away, and see {RecoveryGuide.LostMajority}. Otherwise, wait; {advice.ShowLog(node.Node)}"
                    : $"Check again shortly; {advice.ShowLog(node.Node)}");
        }

        // A requested isolation or a retirement was reported above.
        foreach (NodeStatus node in cluster.Responses
            .Where(node => !cluster.Links.IsInTouch(node) && !IsIsolated(node) && !HealthFindings.IsRetired(node)))
        {
            isAllUp = false;
            yield return cluster.Links.Describe(node, advice);
        }

        NodeStatus[] reached = [.. cluster.Responses.Where(node => cluster.Links.IsInTouch(node) && !IsIsolated(node))];
        foreach (ClusterFinding finding in cluster.Links.FindBrokenLinks(reached, advice))
        {
            isAllUp = false;
            yield return finding;
        }

        if (isAllUp)
        {
            yield return ClusterFinding.Ok("Node", cluster.Name, $"all {cluster.Status.Nodes.Count} nodes respond");
        }
    }

    public IEnumerable<ClusterFinding> CheckMembership()
    {
        bool isAsConfigured = true;
        foreach (ClusterNodeStatus node in cluster.Status.Nodes.Where(node => node.Member == false))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                MemberCheck,
                Name(node),
                "the node is in the configuration file but is not a cluster member",
                cluster.Status.WasRemoved(node)
                    ? "It was removed. Stop it, then remove it from the file."
                    : $"{advice.TakeIn(Name(node))}, or remove it from the file. If it was a member before the first host was rebuilt, "
                        + $"this is a second cluster: start the node instead, and see {RecoveryGuide.TwoClusters}.");
        }

        foreach (ClusterNodeStatus node in cluster.Status.Nodes.Where(node => !node.Configured))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                MemberCheck, Name(node), "the node is a cluster member but is not in the configuration file",
                "Add it to the file.");
        }

        foreach (ClusterNodeStatus node in cluster.Status.Nodes.Where(node => node.ConfiguredUrl is not null))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                MemberCheck,
                Name(node),
                $"the node is at {node.Url}, but the local configuration file lists {node.ConfiguredUrl}",
                "If the node has moved, update its address in the file.");
        }

        foreach (ClusterMember retired in FindRetired())
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                MemberCheck, retired.Id, $"a retired {retired.Id} still runs at {retired.Host}:{retired.Port}",
                HealthFindings.RetiredRemedy);
        }

        if (isAsConfigured)
        {
            yield return ClusterFinding.Ok(MemberCheck, cluster.Name, "the membership matches the configuration");
        }
    }

    /// <summary>A node with an old membership can mistake a new member for a retired one.</summary>
    private IEnumerable<ClusterMember> FindRetired() => cluster.Responses.SelectMany(node => node.RetiredMembers ?? [])
        .Where(retired => !cluster.Responses.Any(node => node.Node == retired.Id && HealthFindings.IsRetired(node)))
        .ExceptBy(cluster.Members.Select(member => (member.Id, member.Disk)), retired => (retired.Id, retired.Disk));

    /// <summary>Each node is queried twice. The margin depends on the second response, so that one decides.</summary>
    private bool Responds(ClusterNodeStatus node) => cluster.Responses.Any(response => response.Node == node.Id);

    /// <summary>A demoted follower learns its role only when it has caught up, so the membership counts too.</summary>
    private bool IsJoining(NodeStatus node) => node is { Role: "waiting" } or { Health: "joining" } || cluster.Joiners.Contains(node.Node);

    private bool IsIsolated(NodeStatus node) =>
        node.IsolatedFrom is { Count: > 0 } || cluster.Links.Center?.IsolatedFrom?.Contains(node.Node) == true;

    private static string Name(ClusterNodeStatus node) => node.Id ?? node.Url;
}
