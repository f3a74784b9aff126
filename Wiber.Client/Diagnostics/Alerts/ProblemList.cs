namespace Wiber.Client.Diagnostics.Alerts;

/// <summary>One reading of a cluster's problems, and what limits the conclusions from a problem's absence.</summary>
/// <param name="Cluster">The cluster's name.</param>
/// <param name="Problems">The warnings and errors.</param>
/// <param name="Term">The leader's term, or null without a leader. The list is then incomplete.</param>
internal sealed record ProblemList(string Cluster, IReadOnlyList<ClusterFinding> Problems, long? Term)
{
    public long LeaderUptimeMs { get; init; } = long.MaxValue;

    /// <summary>The nodes that did not respond, and whose own problems are therefore unknown.</summary>
    public IReadOnlyCollection<string> SilentNodes { get; init; } = [];
}
