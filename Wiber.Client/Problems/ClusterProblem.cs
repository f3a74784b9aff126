using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>A warning or an error, and what its <see cref="ClusterFinding.Target"/> names, so that a view can link to it.</summary>
internal sealed record ClusterProblem(ClusterFinding Finding, ProblemSubject Subject)
{
    public override string ToString() => $"{Finding.Check} {Finding.Target}: {Finding.Message}";
}

/// <summary>The place where a user finds the cause of a problem.</summary>
internal enum ProblemSubject
{
    Cluster,
    Node,
    Clock,
    Topic,
    Group,
    Queue,
    Schedule,
    Quota,
}
