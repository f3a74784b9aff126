using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Text;

namespace Wiber.Client.Diagnostics;

/// <summary>Judges what the nodes of a cluster say.</summary>
/// <param name="status">The cluster.</param>
/// <param name="answers">What each node says of itself that answers.</param>
/// <param name="advice">What to do about what is wrong.</param>
public sealed class ClusterCheck(ClusterStatus status, IReadOnlyList<NodeStatus> answers, IClusterAdvice advice)
{
    /// <summary>A node that lacks so many entries is told of.</summary>
    private const long LagMax = 1_000;

    private const long UsPerMs = 1_000;

    /// <summary>Nobody wants to read a longer distance in milliseconds.</summary>
    private const long RoughMsMin = 10_000;

    private readonly string _cluster = status.Cluster ?? "?";
    private readonly ClusterLinks _links = new(status, answers);

    /// <summary>Goes through all checks; each gives at least one finding.</summary>
    public IEnumerable<ClusterFinding> Run() =>
        ((IEnumerable<ClusterFinding>[])
        [
            CheckLeader(), CheckNodes(), CheckMargin(), CheckMembers(), CheckLag(), CheckAgreement(), CheckClocks(),
            CheckVersions(),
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
                "no node leads, so nothing can be stored",
                answers.Count > status.Nodes.Count / 2
                    ? "A majority is up: look again in a moment, and at what keeps the nodes apart."
                    : "Start nodes until a majority is up.")
            : leaders.Length > 1
                ? ClusterFinding.Warning(
                    "Leader",
                    _cluster,
                    $"{string.Join(" and ", leaders)} say that they lead",
                    "Look again in a moment: the older one steps down.")
                : ClusterFinding.Ok("Leader", _cluster, $"{status.Leader} leads in term {status.Term}");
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
                "suspended" => ClusterFinding.Warning("Node", name, "it is suspended", advice.Resume(name)),
                "up" => ClusterFinding.Warning(
                    "Node", name, "its process runs and does not answer", $"{advice.ShowLog(name)}; {advice.Restart(name)}"),
                _ => ClusterFinding.Warning("Node", name, $"it is down, or cannot be reached at {node.Url}", advice.Start(name)),
            };
        }

        foreach (NodeStatus node in answers.Where(node => node.IsolatedFrom is { Count: > 0 }))
        {
            string peers = string.Join(", ", node.IsolatedFrom!);
            yield return ClusterFinding.Warning("Node", node.Node, $"it is cut off from {peers}", advice.Heal(node.Node));
        }

        foreach (NodeStatus node in answers.Where(node => node.DiskFull is true))
        {
            yield return ClusterFinding.Error(
                "Node", node.Node, "it stores nothing, for its disk is full", "Make room; it goes on by itself.");
        }

        HashSet<string> members = [.. Members().Select(member => member.Id)];
        foreach (NodeStatus node in answers.Where(node => node.Role == "waiting" && members.Contains(node.Node)))
        {
            isAllUp = false;
            yield return ClusterFinding.Warning(
                "Node",
                node.Node,
                "it is a member without its files, and does not vote before the others have taken it in again",
                $"Look again in a moment; {advice.ShowLog(node.Node)}");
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
            yield return ClusterFinding.Ok("Node", _cluster, $"all {status.Nodes.Count} nodes answer");
        }
    }

    private IEnumerable<ClusterFinding> CheckMargin()
    {
        ClusterMember[] voters = Members().Where(member => member.Role == "voter").ToArray();
        if (voters.Length == 0)
        {
            yield return ClusterFinding.Warning("Margin", _cluster, "no node knows the members yet", null);
            yield break;
        }

        int majority = (voters.Length / 2) + 1;
        NodeStatus[] up = [.. answers.Where(answer => voters.Any(voter => voter.Id == answer.Node))];
        NodeStatus[] usable = [.. up.Where(node => node.Role != "waiting" && node.DiskFull is not true && _links.IsInTouch(node))];
        int spare = Math.Min(usable.Length - majority, Math.Max(0, ClusterLinks.CountTolerableFailures(usable, majority)));
        string action = up.Length == voters.Length
            ? "All are up: mend what is wrong with them."
            : $"Start the nodes that are down: {advice.StartCluster}";
        yield return spare switch
        {
            < 0 => ClusterFinding.Error(
                "Margin",
                _cluster,
                $"{majority} of {voters.Length} voters must be up and reach each other, {-spare} more than do",
                action),
            0 when voters.Length > 2 => ClusterFinding.Warning(
                "Margin",
                _cluster,
                "one more node that fails stops the cluster",
                action),
            0 => ClusterFinding.Warning(
                "Margin",
                _cluster,
                $"with {voters.Length} voters none may fail",
                $"Three nodes bear the loss of one: {advice.AddNode}"),
            _ => ClusterFinding.Ok("Margin", _cluster, $"{spare} more {(spare == 1 ? "node" : "nodes")} may fail"),
        };
    }

    private IEnumerable<ClusterFinding> CheckMembers()
    {
        bool isAsConfigured = true;
        foreach (ClusterNodeStatus node in status.Nodes.Where(node => node.Member == false))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                "Member",
                Name(node),
                "the cluster's file names it, and it is not a member",
                $"{advice.TakeIn(Name(node))}, or take it out of the file.");
        }

        foreach (ClusterNodeStatus node in status.Nodes.Where(node => !node.Configured))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                "Member", Name(node), "it is a member, and the cluster's file does not name it", "Write it into the file.");
        }

        foreach (ClusterNodeStatus node in status.Nodes.Where(node => node.ConfiguredUrl is not null))
        {
            isAsConfigured = false;
            yield return ClusterFinding.Warning(
                "Member",
                Name(node),
                $"it is at {node.Url}, and the cluster's file here has it at {node.ConfiguredUrl}",
                "Write its new address into the file.");
        }

        if (isAsConfigured)
        {
            yield return ClusterFinding.Ok("Member", _cluster, "the members are those that were to be expected");
        }
    }

    private IEnumerable<ClusterFinding> CheckLag()
    {
        long end = answers.Count == 0 ? 0 : answers.Max(answer => answer.CommitIndex);
        NodeStatus[] behind = answers.Where(answer => end - answer.AppliedIndex > LagMax).ToArray();
        foreach (NodeStatus node in behind)
        {
            yield return ClusterFinding.Warning(
                "Lag",
                node.Node,
                $"{end - node.AppliedIndex} committed entries behind",
                $"It catches up by itself; if it gets no further: {advice.ShowLog(node.Node)}");
        }

        if (behind.Length == 0 && answers.Count > 0)
        {
            yield return ClusterFinding.Ok("Lag", _cluster, "nobody is far behind");
        }
    }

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
            yield return ClusterFinding.Ok("Agreement", _cluster, "nodes that are equally far have the same content");
        }
    }

    /// <summary>
    /// How far cluster time is ahead of the wall clocks, in microseconds, where it is that which is off: most of the clocks then
    /// are on the same side of it. Null if it is right, as far as they know.
    /// </summary>
    /// <param name="clocks">Of each node whether its clock is in bound, and cluster time minus its wall clock.</param>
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
                $"If those clocks are right, stop all nodes, then {advice.StartCluster}: cluster time begins anew with them.");
            wrong = [];
        }

        foreach (NodeStatus node in wrong)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                node.Node,
                $"its wall clock is {Distance(-node.Clock!.OffsetUs, "ahead of", "behind")} cluster time",
                $"Set the machine's clock, with NTP if it can be; {advice.ShowTime}");
        }

        long aheadMs = known.Select(node => node.Clock!.TimestampsAheadUs).DefaultIfEmpty().Max() / UsPerMs;
        if (aheadMs > 0)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                _cluster,
                $"new messages are stamped {Quantity.RoughTime(aheadMs)} ahead of the clock, until "
                + $"{DateTimeOffset.UtcNow.AddMilliseconds(aheadMs):yyyy-MM-dd HH:mm} UTC, for a clock was ahead before",
                "It ends by itself; they expire by their true age.");
        }

        foreach (NodeStatus node in known.Where(answer => answer.Clock!.State == "unsynchronized" && status.Leader is not null))
        {
            yield return ClusterFinding.Warning(
                "Clock", node.Node, "its clock is not synchronized yet", $"Look again in a moment; {advice.ShowTime}");
        }

        if (known.Length > 0 && known.All(answer => answer.Clock!.InBound == true) && aheadMs == 0)
        {
            yield return ClusterFinding.Ok("Clock", _cluster, "all clocks are in bound");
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
                "Restart the older ones one by one with the new version.");
        }
        else if (versions.Length == 1)
        {
            yield return ClusterFinding.Ok("Version", _cluster, $"all nodes that say so run {versions[0].Key}");
        }
    }

    private bool IsIsolated(NodeStatus node) =>
        node.IsolatedFrom is { Count: > 0 } || _links.Center?.IsolatedFrom?.Contains(node.Node) == true;

    private IEnumerable<ClusterMember> Members() =>
        answers.Where(answer => answer.Members is { Count: > 0 }).MaxBy(answer => answer.CommitIndex)?.Members ?? [];

    private static string Name(ClusterNodeStatus node) => node.Id ?? node.Url;
}

/// <summary>Asks all nodes of a cluster what they say of themselves.</summary>
public static class NodeAnswers
{
    /// <summary>The answers of those that answer.</summary>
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
