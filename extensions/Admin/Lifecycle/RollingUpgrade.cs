namespace Wiber.Admin.Lifecycle;

/// <summary>Decides whether nodes can be upgraded one at a time. A node of this build rejects the peers of releases before 0.8.0.</summary>
internal static class RollingUpgrade
{
    private const int ClusterVersionMin = 9;

    private const string Remedy = "stop all nodes (`wiber down`, or `sudo wiber stop` on each host), then start the new build "
        + "(`wiber up`, or `sudo wiber service install` on each host)";

    /// <summary>The version that the programs of release 0.8.0 report, because they were built before the release was named.</summary>
    private static readonly Version ProgramMin = new(0, 7, 158);

    /// <summary>Returns why the cluster of these running nodes cannot be upgraded node by node, with the remedy; or null.</summary>
    public static string? FindObstacle(IEnumerable<NodeStatus> nodes)
    {
        // A node that is catching up still reports an earlier version.
        int? version = nodes.Max(node => (int?)(node.ClusterVersion ?? 1));
        return version < ClusterVersionMin
            ? $"the cluster has version {version}, but a rolling upgrade requires version {ClusterVersionMin} (release 0.8); {Remedy}"
            : null;
    }

    /// <summary>Decides by the program of one running node, for a caller that cannot read the cluster version.</summary>
    /// <param name="node">The node ID.</param>
    /// <param name="program">The version in its pid file, which releases up to 0.3.0 omit.</param>
    public static string? FindObstacle(string node, string? program) => Version.TryParse(program, out Version? version) && version >= ProgramMin
        ? null
        : $"{node} runs {program ?? "an early release"}, but a rolling upgrade requires release 0.8; {Remedy}";
}
