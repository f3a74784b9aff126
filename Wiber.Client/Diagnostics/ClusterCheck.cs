using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Text;

namespace Wiber.Client.Diagnostics;

/// <summary>Runs health checks on the status that the nodes of a cluster report.</summary>
/// <param name="status">The cluster status.</param>
/// <param name="answers">The status of each node that responded.</param>
/// <param name="advice">The commands to suggest as remedies.</param>
public sealed class ClusterCheck(ClusterStatus status, IReadOnlyList<NodeStatus> answers, IClusterAdvice advice)
{
    /// <summary>A node that lacks so many entries is told of.</summary>
    private const long LagMax = 1_000;

    /// <summary>A few large entries on a slow link are a lag too.</summary>
    private const long LagMsMax = 10_000;

    /// <summary>A median commit latency above this means that writes queue.</summary>
    private const double CommitMsMax = 3_000;

    private const long UsPerMs = 1_000;

    /// <summary>Nobody wants to read a longer distance in milliseconds.</summary>
    private const long RoughMsMin = 10_000;

    private readonly string _cluster = status.Cluster ?? "?";
    private readonly ClusterLinks _links = new(status, answers);

    /// <summary>Runs all checks.</summary>
    public IEnumerable<ClusterFinding> Run() =>
        ((IEnumerable<ClusterFinding>[])
        [
            CheckLeader(), CheckNodes(), CheckMargin(), CheckMembers(), CheckLag(), CheckAgreement(), CheckClocks(),
            CheckVersions(), CheckReserve(), CheckArchives(), CheckCertificates(),
        ])
        .SelectMany(findings => findings);

    private IEnumerable<ClusterFinding> CheckLeader()
    {
        string[] leaders =
        [
            .. answers.Where(answer => answer.Role == "leader").Select(answer => $"{answer.Node} in term {answer.Term}"),
        ];
        yield return status.Leader is null
            ? ClusterFinding.Error(
                "Leader",
                _cluster,
                "the cluster has no leader, so it cannot accept writes",
                HasLostMajority() ? "Restore the cluster; see the finding Margin."
                : answers.Count > status.Nodes.Count / 2
                    ? "A majority is running. Check again shortly; if this persists, check the network between the nodes."
                    : "Start nodes until a majority is up.")
            : leaders.Length > 1
                ? ClusterFinding.Warning(
                    "Leader",
                    _cluster,
                    $"{string.Join(" and ", leaders)} each claim to be the leader",
                    "Check again shortly: the leader with the lower term will step down.")
                : ClusterFinding.Ok("Leader", _cluster, $"{status.Leader} is the leader in term {status.Term}");
    }

    private IEnumerable<ClusterFinding> CheckNodes()
    {
        bool isAllUp = true;
        foreach (ClusterNodeStatus node in status.Nodes.Where(node => node.Role is null))
        {
            isAllUp = false;
            string name = Name(node);
            yield return node.State switch
            {
                _ when node.Problem is not null => ClusterFinding.Error("Node", name, node.Problem, null),
                "suspended" => ClusterFinding.Warning("Node", name, "the process is suspended", advice.Resume(name)),
                "up" => ClusterFinding.Warning(
                    "Node", name,
                        "the process is running but does not respond", $"{advice.ShowLog(name)}; {advice.Restart(name)}"),
                _ => ClusterFinding.Warning("Node", name, $"the node is down or unreachable at {node.Url}", advice.Start(name)),
            };
        }

        foreach (NodeStatus node in answers.Where(node => node.IsolatedFrom is { Count: > 0 }))
        {
            string peers = string.Join(", ", node.IsolatedFrom!);
            yield return ClusterFinding.Warning("Node", node.Node, $"the node is isolated from {peers}", advice.Heal(node.Node));
        }

        foreach (NodeStatus node in answers.Where(node => node.Slowdown is not null))
        {
            yield return ClusterFinding.Warning("Node", node.Node, $"the node is slowed ({node.Slowdown})", advice.Heal(node.Node));
        }

        foreach (ClusterFinding finding in answers.SelectMany(node => HealthFindings.Of(node, advice)))
        {
            yield return finding;
        }

        HashSet<string> members = [.. Members().Select(member => member.Id)];
        foreach (NodeStatus node in answers.Where(node => node.Role == "waiting" && members.Contains(node.Node)))
        {
            isAllUp = false;
            yield return ClusterFinding.Warning(
                "Node",
                node.Node,
                Joiners().Contains(node.Node)
                    ? "the node is joining, and cannot vote until it has caught up"
                    : "the node is a member but has lost its data, and cannot vote until the cluster readmits it",
                $"Check again shortly; {advice.ShowLog(node.Node)}");
        }

        // Who is cut off on purpose was told of.
        foreach (NodeStatus node in answers.Where(node => !_links.IsInTouch(node) && !IsIsolated(node)))
        {
            isAllUp = false;
            yield return _links.Describe(node, advice);
        }

        NodeStatus[] reached = [.. answers.Where(node => _links.IsInTouch(node) && !IsIsolated(node))];
        foreach (ClusterFinding finding in ClusterLinks.FindBrokenLinks(reached, advice))
        {
            isAllUp = false;
            yield return finding;
        }

        if (isAllUp)
        {
            yield return ClusterFinding.Ok("Node", _cluster, $"all {status.Nodes.Count} nodes respond");
        }
    }

    private IEnumerable<ClusterFinding> CheckReserve()
    {
        const string Remedy = "Delete a topic, lower its retention or free disk space.";
        string? full = answers.FirstOrDefault(node => node.Node == status.Leader)?.Disk?.FullNode;
        if (full is not null)
        {
            yield return ClusterFinding.Error("Reserve", full, "the disk is full, so the cluster rejects producers", Remedy);
        }

        foreach (NodeStatus node in answers.Where(node => node.Disk is { Low: true } && node.Node != full))
        {
            DiskStatus disk = node.Disk!;
            yield return ClusterFinding.Warning(
                "Reserve",
                node.Node,
                $"the disk is almost full: {disk.FreeBytes >> 20} MiB free, of which {disk.ReserveBytes >> 20} MiB are reserved",
                Remedy);
        }
    }

    private IEnumerable<ClusterFinding> CheckArchives()
    {
        bool hasSource = answers.Any(node => node.Storage is { IsComplete: true } && node.Role is not ("waiting" or "joining"));
        foreach (NodeStatus node in answers.Where(node => node.Storage is { IsComplete: false }))
        {
            string message = status.DescribeArchive(node.Node) ?? $"the archive of {node.Node} is incomplete";
            yield return hasSource
                ? ClusterFinding.Warning(
                    "Archive",
                    node.Node,
                    message,
                    $"Keep the other nodes running until it is done. If it makes no progress: {advice.ShowLog(node.Node)}")
                : ClusterFinding.Error(
                    "Archive",
                    node.Node,
                    $"{message}, but no running node has a complete archive",
                    $"Start all nodes: {advice.StartCluster}. If no node has the messages, restore a backup or delete "
                        + "the topics that cannot be read.");
        }

        if (answers.Any(node => node.Storage is not null) && answers.All(node => node.Storage is not { IsComplete: false }))
        {
            yield return ClusterFinding.Ok("Archive", _cluster, "no archive file is missing or known to be corrupt");
        }
    }

    private IEnumerable<ClusterFinding> CheckMargin()
    {
        ClusterMember[] voters = Members().Where(member => member.Role == "voter").ToArray();
        if (voters.Length == 0)
        {
            yield return ClusterFinding.Warning("Margin", _cluster, "no node has reported the cluster membership yet", null);
            yield break;
        }

        if (HasLostMajority())
        {
            string[] lost = LostVoters();
            string survivor = answers.Where(node => !lost.Contains(node.Node)).MaxBy(node => node.LastLogIndex)!.Node;
            yield return ClusterFinding.Error(
                "Margin",
                _cluster,
                $"{string.Join(", ", lost)} lost their data, so the other voters cannot form a majority and readmit them",
                $"Put their data directories back, or back up {survivor} offline and restore the cluster from that backup; "
                    + "see docs/guides/operations.md#backup-and-restore.");
            yield break;
        }

        int majority = (voters.Length / 2) + 1;
        NodeStatus[] up = [.. answers.Where(answer => voters.Any(voter => voter.Id == answer.Node))];
        NodeStatus[] usable = [.. up.Where(node => node.Role != "waiting" && HealthFindings.CanWrite(node) && _links.IsInTouch(node))];
        int copies = usable.Count(node => HealthFindings.IsHealthy(node) && node.Storage is not { IsComplete: false });
        int spare = Math.Min(usable.Length - majority, Math.Max(0, ClusterLinks.CountTolerableFailures(usable, majority)));
        string action = up.Length == voters.Length
            ? "All voters are running; fix the problems reported for them."
            : $"Start the nodes that are down: {advice.StartCluster}";
        if (spare >= 0 && copies < usable.Length && copies <= majority)
        {
            yield return ClusterFinding.Warning(
                "Margin", _cluster, $"only {copies} of {voters.Length} voters are up and have all messages", action);
            yield break;
        }

        int withSpace = usable.Count(node => node.Disk is not { } disk || disk.FreeBytes >= disk.ReserveBytes);
        if (spare > 0 && withSpace == majority)
        {
            yield return ClusterFinding.Warning(
                "Margin", _cluster, $"only {withSpace} of {voters.Length} voters have disk space for new messages", action);
            yield break;
        }

        spare = spare < 0 ? spare : Math.Min(spare, copies - majority);
        yield return spare switch
        {
            < 0 => ClusterFinding.Error(
                "Margin",
                _cluster,
                $"no quorum: {majority} of {voters.Length} voters must be up and connected to each other ({-spare} missing)",
                action),
            0 when voters.Length > 2 => ClusterFinding.Warning(
                "Margin",
                _cluster,
                "one more node failure would stop the cluster",
                action),
            0 => ClusterFinding.Warning(
                "Margin",
                _cluster,
                $"a cluster of {voters.Length} {(voters.Length == 1 ? "voter" : "voters")} cannot tolerate a node failure",
                Joiners() is [var joiner, ..]
                    ? $"Wait until {joiner} has caught up."
                    : $"Three nodes tolerate one failure: {advice.AddNode}"),
            _ => ClusterFinding.Ok("Margin", _cluster,
                $"the cluster can tolerate {spare} more node {(spare == 1 ? "failure" : "failures")}"),
        };
    }

    private string[] Joiners() => [.. Members().Where(member => member.Role == "joining").Select(member => member.Id)];

    /// <summary>The voters that run with an empty data directory.</summary>
    private string[] LostVoters() =>
    [
        .. answers
            .Where(node => node is { Role: "waiting", LastLogIndex: 0 }
                && Members().Any(member => member.Id == node.Node && member.Role == "voter"))
            .Select(node => node.Node),
    ];

    private bool HasLostMajority()
    {
        int voters = Members().Count(member => member.Role == "voter");
        return status.Leader is null && LostVoters().Length is > 0 and var lost && lost < answers.Count && voters - lost <= voters / 2;
    }

    private IEnumerable<ClusterFinding> CheckCertificates() => answers
        .Where(node => node.CertificateExpiresAt is not null)
        .Select(node => CertificateExpiry.Check(node.Node, "the certificate", node.CertificateExpiresAt!.Value, advice.RenewCertificates));

    private IEnumerable<ClusterFinding> CheckMembers()
    {
        bool isAsConfigured = true;
        foreach (ClusterNodeStatus node in status.Nodes.Where(node => node.Member == false))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                "Member",
                Name(node),
                "the node is in the configuration file but is not a cluster member",
                $"{advice.TakeIn(Name(node))}, or remove it from the file.");
        }

        foreach (ClusterNodeStatus node in status.Nodes.Where(node => !node.Configured))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                "Member", Name(node), "the node is a cluster member but is not in the configuration file", "Add it to the file.");
        }

        foreach (ClusterNodeStatus node in status.Nodes.Where(node => node.ConfiguredUrl is not null))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                "Member",
                Name(node),
                $"the node is at {node.Url}, but the local configuration file lists {node.ConfiguredUrl}",
                "Update its address in the file.");
        }

        if (isAsConfigured)
        {
            yield return ClusterFinding.Ok("Member", _cluster, "the membership matches the configuration");
        }
    }

    private IEnumerable<ClusterFinding> CheckLag()
    {
        long end = answers.Count == 0 ? 0 : answers.Max(answer => answer.CommitIndex);
        NodeStatus[] behind = [.. answers.Where(answer =>
            end - answer.AppliedIndex > LagMax || (end > answer.AppliedIndex && CatchUpOf(answer) is { RemainingMs: null or > LagMsMax }))];
        foreach (NodeStatus node in behind)
        {
            yield return ClusterFinding.Warning(
                "Lag",
                node.Node,
                $"{end - node.AppliedIndex} committed entries behind{(CatchUpOf(node) is { } catchUp ? $"; {catchUp}" : "")}",
                $"The node catches up automatically; if it makes no progress: {advice.ShowLog(node.Node)}");
        }

        if (answers.FirstOrDefault(answer => answer.CommitLatency is { P50Ms: > CommitMsMax }) is { CommitLatency: { } latency } leader)
        {
            yield return ClusterFinding.Warning(
                "Lag",
                leader.Node,
                $"writes take {Quantity.RoughTime((long)latency.P50Ms)} to commit, because the links between the nodes or the disks are saturated",
                "Publish less, or provide faster links or disks.");
        }
        else if (behind.Length == 0 && answers.Count > 0)
        {
            yield return ClusterFinding.Ok("Lag", _cluster, "no node is lagging");
        }
    }

    private CatchUpStatus? CatchUpOf(NodeStatus node) => status.Nodes.FirstOrDefault(each => each.Id == node.Node)?.CatchUp;

    /// <summary>Who has applied the same entries has the same hash over them.</summary>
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
                _cluster,
                $"nodes have different content up to log index {split[0].Key}",
                advice.KeepEvidence);
        }
        else if (answers.Count > 0)
        {
            yield return ClusterFinding.Ok("Agreement", _cluster, "nodes at the same log index have the same content");
        }
    }

    /// <summary>
    /// Returns how far cluster time is ahead of the wall clocks, in microseconds, if most clocks are out of bound in the same
    /// direction, which indicates that cluster time itself is wrong. Otherwise, returns null.
    /// </summary>
    /// <param name="clocks">For each node, whether its clock is in bound, and cluster time minus its wall clock.</param>
    public static long? FindClusterTimeError(IReadOnlyCollection<(bool? IsInBound, long OffsetUs)> clocks)
    {
        ArgumentNullException.ThrowIfNull(clocks);
        long[] off = [.. clocks.Where(clock => clock.IsInBound == false).Select(clock => clock.OffsetUs)];
        long[] side = off.Count(us => us > 0) > off.Length / 2 ? [.. off.Where(us => us > 0)] : [.. off.Where(us => us < 0)];
        return side.Length > clocks.Count / 2 ? side.MinBy(Math.Abs) : null;
    }

    /// <summary>Clocks that are off make timestamps wrong, and nothing else.</summary>
    private IEnumerable<ClusterFinding> CheckClocks()
    {
        NodeStatus[] known = answers.Where(answer => answer.Clock is not null).ToArray();
        NodeStatus[] wrong = known.Where(answer => answer.Clock!.InBound == false).ToArray();
        if (FindClusterTimeError([.. known.Select(node => (node.Clock!.InBound, node.Clock.OffsetUs))]) is { } errorUs)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                _cluster,
                $"cluster time is {Distance(errorUs, "ahead of", "behind")} most wall clocks, and so are new timestamps",
                $"If those clocks are correct, stop all nodes and run {advice.StartCluster} to reset cluster time to them.");
            wrong = [];
        }

        foreach (NodeStatus node in wrong)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                node.Node,
                $"the wall clock is {Distance(-node.Clock!.OffsetUs, "ahead of", "behind")} cluster time",
                $"Correct the machine's clock, preferably with NTP; {advice.ShowTime}");
        }

        long aheadMs = known.Select(node => node.Clock!.TimestampsAheadUs).DefaultIfEmpty().Max() / UsPerMs;
        if (aheadMs > 0)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                _cluster,
                $"new messages are stamped {Quantity.RoughTime(aheadMs)} ahead of the clock until "
                    + $"{DateTimeOffset.UtcNow.AddMilliseconds(aheadMs):yyyy-MM-dd HH:mm} UTC, because a clock was ahead earlier",
                "No action is needed; the messages still expire by their true age.");
        }

        foreach (NodeStatus node in known.Where(answer => answer.Clock!.State == "unsynchronized" && status.Leader is not null))
        {
            yield return ClusterFinding.Warning(
                "Clock", node.Node, "the clock is not synchronized yet", $"Check again shortly; {advice.ShowTime}");
        }

        if (known.Length > 0 && known.All(answer => answer.Clock!.InBound == true) && aheadMs == 0)
        {
            yield return ClusterFinding.Ok("Clock", _cluster, "all clocks are within the skew limit");
        }
    }

    private static string Distance(long us, string ahead, string behind)
    {
        double ms = Math.Abs(us) / (double)UsPerMs;
        string text = ms < RoughMsMin
            ? string.Create(CultureInfo.InvariantCulture, $"{ms:0.#} ms")
            : Quantity.RoughTime((long)ms);
        return $"{text} {(us > 0 ? ahead : behind)}";
    }

    private IEnumerable<ClusterFinding> CheckVersions()
    {
        IGrouping<string, NodeStatus>[] versions =
            answers.Where(answer => answer.Version is not null).GroupBy(answer => answer.Version!).ToArray();
        if (versions.Length > 1)
        {
            yield return ClusterFinding.Warning(
                "Version",
                _cluster,
                string.Join("; ", versions.Select(each => $"{string.Join(", ", each.Select(node => node.Node))}: {each.Key}")),
                "Restart the older nodes with the new version, one at a time.");
        }
        else if (versions.Length == 1)
        {
            yield return ClusterFinding.Ok("Version", _cluster, $"all nodes that report a version run {versions[0].Key}");
        }
    }

    private bool IsIsolated(NodeStatus node) =>
        node.IsolatedFrom is { Count: > 0 } || _links.Center?.IsolatedFrom?.Contains(node.Node) == true;

    private IEnumerable<ClusterMember> Members() =>
        answers.Where(answer => answer.Members is { Count: > 0 }).MaxBy(answer => answer.CommitIndex)?.Members ?? [];

    private static string Name(ClusterNodeStatus node) => node.Id ?? node.Url;
}

/// <summary>Queries the status of every node of a cluster.</summary>
public static class NodeAnswers
{
    /// <summary>Returns the status of each node that responds.</summary>
    public static async Task<IReadOnlyList<NodeStatus>> AskAsync(
        WiberClient client, ClusterStatus status, CancellationToken cancellationToken)
    {
        NodeStatus?[] answers = await Task.WhenAll(
            status.Nodes.Select(node => AskAsync(client, new Uri(node.Url), cancellationToken))).ConfigureAwait(false);
        return answers.OfType<NodeStatus>().ToArray();
    }

    private static async Task<NodeStatus?> AskAsync(WiberClient client, Uri node, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetStatusAsync(node, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException)
        {
            // That it does not answer is known from the status of the cluster.
            return null;
        }
    }
}
