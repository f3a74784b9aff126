using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>One reading of a cluster's problems, and what limits the conclusions from a problem's absence.</summary>
/// <param name="Cluster">The cluster's name.</param>
/// <param name="Problems">The warnings and errors.</param>
/// <param name="Term">The leader's term, or null if the list is incomplete; see <see cref="ClusterCheck.Term"/>.</param>
internal sealed record ProblemList(string Cluster, IReadOnlyList<ClusterFinding> Problems, long? Term)
{
    public long LeaderUptimeMs { get; init; } = long.MaxValue;

    /// <summary>Details of the dead jobs, the latest first.</summary>
    public IReadOnlyList<FailedSchedule> FailedSchedules { get; init; } = [];

    /// <summary>The nodes that did not respond, and whose own problems are therefore unknown.</summary>
    public IReadOnlyCollection<string> SilentNodes { get; init; } = [];
}

/// <summary>A schedule with a dead run.</summary>
/// <param name="Name">The schedule.</param>
/// <param name="Run">The run, or null if the token may not read it.</param>
/// <param name="Finding">The dead jobs of the queue, described by this run.</param>
internal sealed record FailedSchedule(string Name, string? Run, ClusterFinding Finding);
