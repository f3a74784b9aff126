using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>Warns about each limit and quota that is 80 % used, once for all nodes that report it.</summary>
internal static class LimitCheck
{
    public static IEnumerable<ClusterFinding> Run(IReadOnlyList<NodeStatus> nodes) => nodes
        .SelectMany(node => node.NearLimits ?? [], (node, usage) => (node.Node, Usage: usage))
        .GroupBy(each => (each.Usage.Owner, each.Usage.Resource))
        .Select(same => Warn(string.Join(",", same.Select(each => each.Node)), same.MaxBy(each => each.Usage.Used).Usage));

    private static ClusterFinding Warn(string nodes, LimitUsage usage)
    {
        string amount = $"{usage.Resource} is at {usage.Format(usage.Used)} of {usage.Format(usage.Max ?? 0)}";
        return usage.Owner is { } owner
            ? ClusterFinding.Warning(
                "Quota", owner, $"the quota {amount}", $"Reduce the usage, or raise the quota: wiber quotas set {owner}")
                with { KeyTarget = $"{owner}/{usage.Resource}" }
            : ClusterFinding.Warning(
                "Limit",
                nodes,
                $"the limit {amount}",
                "With tokens, wiber quotas shows the usage of each. For the remedy, see docs/reference/limits.md.")
                with { KeyTarget = usage.Resource };
    }
}
