using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>Turns a node's health verdict and failing background jobs into findings.</summary>
internal static class HealthFindings
{
    public const string RetiredRemedy =
        "It was removed or replaced. Stop it and uninstall its service, or see docs/reference/health.md#retired-nodes to bring it back.";

    public static bool IsRetired(NodeStatus node) => node.Health == "retired";

    public static bool IsHealthy(NodeStatus node) => VerdictOf(node) == "ok";

    /// <summary>Whether the node can acknowledge writes, at least after it has caught up.</summary>
    public static bool CanWrite(NodeStatus node) => VerdictOf(node) is not ("disk_full" or "disk_stalled");

    public static IEnumerable<ClusterFinding> Of(NodeStatus node, IClusterAdvice advice)
    {
        string verdict = VerdictOf(node);
        string message = $"the node is unhealthy: {verdict.Replace('_', ' ')}";
        if (node.RecoveryWait is { } wait)
        {
            yield return ClusterFinding.Error("Node", node.Node, wait, advice.ShowLog(node.Node));
        }

        if (!CanWrite(node))
        {
            string remedy = verdict == "disk_full"
                ? "Free disk space; the node resumes automatically."
                : "Check or replace the disk; the node resumes when its writes complete.";
            yield return ClusterFinding.Error("Node", node.Node, message, remedy);
        }
        else if (IsRetired(node))
        {
            yield return ClusterFinding.Warning("Node", node.Node, message, RetiredRemedy);
        }
        else if (verdict == "diverged")
        {
            string remedy = $"Its state differs from the majority's. If it does not rebuild by itself: {advice.ShowLog(node.Node)}";
            yield return ClusterFinding.Error("Node", node.Node, message, remedy);
        }
        else if (verdict == "data_missing")
        {
            yield return ClusterFinding.Error(
                "Node",
                node.Node,
                "the node has been a member, but its data folder is empty, so it bootstraps no new cluster",
                "Mount its disk and restart it. If the data is gone, the node rejoins when the others have a leader. If most disks are "
                    + $"lost, follow {RecoveryGuide.LostMajority}. For an empty cluster, run wiber up --new-cluster on each host.");
        }
        else if (verdict == "disk_unreliable")
        {
            const string Remedy = "The disk needed five repairs within 24 hours. Check or replace it, then delete the file "
                + "corrupt/repairs in the node's data folder.";
            yield return ClusterFinding.Warning("Node", node.Node, message, Remedy);
        }
        else if (verdict is not ("ok" or "joining") && node.RecoveryWait is null)
        {
            // The remedy for a joining node depends on the membership, so NodeCheck reports it.
            yield return ClusterFinding.Warning(
                "Node", node.Node, message, $"The node recovers automatically; if it makes no progress: {advice.ShowLog(node.Node)}");
        }

        foreach (string job in node.FailingJobs ?? [])
        {
            string caution = job == "scrub" ? "A file may be corrupt, so restart this node only while all other voters are running. " : "";
            ClusterFinding failure = job == "state_digest" ? Dispute(node, advice) : ClusterFinding.Warning(
                "Node",
                node.Node,
                $"the background job {job} keeps failing",
                $"{caution}Look for JOB in the log: {advice.ShowLog(node.Node)}");
            yield return failure with { Kind = job.Replace('_', '-') };
        }
    }

    private static ClusterFinding Dispute(NodeStatus node, IClusterAdvice advice) => ClusterFinding.Error(
        "Agreement",
        node.Node,
        "no majority agrees with the node's state; retention is paused",
        $"Start all nodes, so that a majority can decide. {advice.KeepEvidence}");

    private static string VerdictOf(NodeStatus node) => node.Health ?? "ok";
}
