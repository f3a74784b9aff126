using Wiber.Client.Diagnostics;

namespace Wiber.Client.Problems;

/// <summary>Computes the list of problems, for Hosting's health check and every front end, from the nodes' statuses. It does no I/O.</summary>
/// <param name="status">The cluster status.</param>
/// <param name="answers">The status of each node that responded.</param>
/// <param name="advice">The commands to suggest as remedies.</param>
internal sealed class ClusterCheck(ClusterStatus status, IReadOnlyList<NodeStatus> answers, IClusterAdvice advice)
{
    private readonly ClusterSurvey _survey = new(status, answers);

    internal ClusterStatus Status => _survey.Status;

    internal IReadOnlyList<NodeStatus> Responses => _survey.Responses;

    internal ClusterMargin Margin => new(_survey);

    /// <summary>The leader's term, or null if <see cref="Run"/> is incomplete: without a leader, or without a single serving cluster.</summary>
    internal long? Term => Status.Leader is null || ClusterSplit.Find(Status, answers) is { Serving: null } ? null : Status.Term ?? 0;

    /// <summary>
    /// Returns how far cluster time is ahead of the wall clocks, in microseconds, if most clocks are out of bound by a similar
    /// offset, which indicates that cluster time itself is wrong. Otherwise, returns null.
    /// </summary>
    /// <param name="clocks">For each node, whether its clock is in bound, and cluster time minus its wall clock.</param>
    public static long? FindClusterTimeError(IReadOnlyCollection<(bool? IsInBound, long OffsetUs)> clocks)
    {
        ArgumentNullException.ThrowIfNull(clocks);
        long[] off = [.. clocks.Where(clock => clock.IsInBound == false).Select(clock => clock.OffsetUs).OrderBy(Math.Abs)];
        return off.Where(us => off.Count(other => ClockCheck.Agrees(other, us)) > clocks.Count / 2).Cast<long?>().FirstOrDefault();
    }

    /// <summary>Runs all checks.</summary>
    public IEnumerable<ClusterFinding> Run() => ClusterSplit.Find(Status, answers) switch
    {
        null => CheckCluster(),
        { Serving: { } serving } split =>
            [split.Finding, .. new ClusterCheck(serving.Status, serving.Responses, advice).CheckCluster().Where(KeepsMembership)],
        var split => [split.Finding],
    };

    /// <summary>Returns the errors of <see cref="Run"/>, and then its warnings.</summary>
    internal ClusterProblem[] FindProblems() =>
    [
        .. Run().Where(finding => finding.Severity != FindingSeverity.Ok).OrderByDescending(finding => finding.Severity)
            .Select(finding => new ClusterProblem(finding, SubjectOf(finding))),
    ];

    private ClusterFinding[] CheckCluster()
    {
        var quorum = new QuorumCheck(_survey, advice);
        var nodes = new NodeCheck(_survey, advice);
        var storage = new StorageCheck(_survey, advice);
        return
        [
            .. CheckIdentity(), .. quorum.CheckLeader(), .. nodes.CheckNodes(), .. quorum.CheckMargin(), .. nodes.CheckMembership(),
            .. new WorkCheck(_survey, advice).Run(),
            .. new LagCheck(_survey, advice).Run(), .. CheckAgreement(), .. new ClockCheck(_survey, advice).Run(), .. CheckVersions(),
            .. storage.CheckSpeed(), .. storage.CheckReserve(), .. storage.CheckArchives(), .. CheckCertificates(), .. LimitCheck.Run(answers),
        ];
    }

    /// <summary>While there are two clusters, a node that is down may belong to either, so no remedy may add or remove one.</summary>
    private bool KeepsMembership(ClusterFinding finding) =>
        finding.Check != NodeCheck.MemberCheck && finding.Action?.Contains(advice.AddNode, StringComparison.Ordinal) != true;

    private ProblemSubject SubjectOf(ClusterFinding finding) => finding.Check switch
    {
        "Queue" or WorkFindings.DeadJobsCheck or WorkFindings.WorkerCheck => ProblemSubject.Queue,
        "Retention" when answers.Any(node => node.UnclaimedTopics?.Contains(finding.Target) == true) => ProblemSubject.Topic,
        "Retention" or "Group" => ProblemSubject.Group,
        "Schedule" => ProblemSubject.Schedule,
        "Token" => ProblemSubject.Cluster,
        "Clock" => ProblemSubject.Clock,
        "Quota" => ProblemSubject.Quota,
        _ => Status.Nodes.Any(node => node.Id == finding.Target) ? ProblemSubject.Node : ProblemSubject.Cluster,
    };

    private IEnumerable<ClusterFinding> CheckIdentity() => answers
        .Where(node => node.Cluster is not null && Status.Cluster is not null && node.Cluster != Status.Cluster)
        .Select(node => ClusterFinding.Error(
            "Identity",
            node.Node,
            $"the node at this address belongs to cluster {node.Cluster}, not to {Status.Cluster}",
            "Check the node's port in cluster.toml."));

    private IEnumerable<ClusterFinding> CheckCertificates() => answers
        .Where(node => node.CertificateExpiresAt is not null)
        .Select(node => CertificateExpiry.Check(node.Node, "the certificate", node.CertificateExpiresAt!.Value, advice.RenewCertificates));

    /// <summary>Nodes that have applied the same entries have the same hash.</summary>
    private IEnumerable<ClusterFinding> CheckAgreement()
    {
        IGrouping<long, LogHash>[] split = answers.Select(answer => answer.LogHash).OfType<LogHash>()
            .GroupBy(hash => hash.Index)
            .Where(same => same.Select(hash => hash.Hash).Distinct().Count() > 1)
            .ToArray();
        if (split.Length > 0)
        {
            yield return ClusterFinding.Error(
                "Agreement",
                _survey.Name,
                $"nodes have different content up to log index {split[0].Key}",
                advice.KeepEvidence);
        }
        else if (answers.Count > 0)
        {
            yield return ClusterFinding.Ok("Agreement", _survey.Name, "nodes at the same log index have the same content");
        }
    }

    private IEnumerable<ClusterFinding> CheckVersions()
    {
        IGrouping<string, NodeStatus>[] versions =
            answers.Where(answer => answer.Version is not null).GroupBy(answer => answer.Version!).ToArray();
        if (versions.Length > 1)
        {
            yield return ClusterFinding.Warning(
                "Version",
                _survey.Name,
                string.Join("; ", versions.Select(each => $"{string.Join(", ", each.Select(node => node.Node))}: {each.Key}")),
                "Restart the older nodes with the new version, one at a time. If they run a release before 0.8.0, stop all nodes first.");
        }
        else if (versions.Length == 1)
        {
            yield return ClusterFinding.Ok("Version", _survey.Name, $"all nodes that report a version run {versions[0].Key}");
        }
    }
}
