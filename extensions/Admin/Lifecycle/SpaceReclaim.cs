using System.Diagnostics;
using Wiber.Protocol.Text;

namespace Wiber.Client.Lifecycle;

/// <summary>
/// Makes every node remove deleted and expired messages from its files now, and waits until the running nodes confirm it. This
/// requires the admin role.
/// </summary>
/// <param name="client">A client of the cluster.</param>
/// <param name="report">A callback that receives the progress. It can run on any thread.</param>
internal sealed class SpaceReclaim(WiberClient client, Action<ProgressReport> report)
{
    private const int BaselineAttempts = 3;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Reclaims the space.</summary>
    /// <param name="timeout">How long to wait for the nodes. They continue after it has expired.</param>
    /// <param name="cancellationToken">The token to cancel the wait.</param>
    /// <returns>The result for each member.</returns>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public async Task<IReadOnlyList<NodeReclaim>> RunAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        long start = Stopwatch.GetTimestamp();
        ClusterStatus before = await GetBaselineAsync(cancellationToken).ConfigureAwait(false);
        var watch = new ReclaimWatch(before, await client.RequestReclaimAsync(cancellationToken).ConfigureAwait(false));
        while (true)
        {
            ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
            string[] active = await FindActiveAsync(status, cancellationToken).ConfigureAwait(false);
            watch.Update(status, active, Stopwatch.GetElapsedTime(start));
            if (!watch.IsWaiting || Stopwatch.GetElapsedTime(start) >= timeout)
            {
                return watch.Results;
            }

            report(watch.Progress);
            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>The bytes that a node frees are unknown unless it reports its size before the request.</summary>
    private async Task<ClusterStatus> GetBaselineAsync(CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
            if (attempt == BaselineAttempts || status.Nodes.All(node => node.Role is not null))
            {
                return status;
            }
        }
    }

    /// <summary>A remote node that is slow or firewalled looks down to this client, but the leader hears from it.</summary>
    private async Task<string[]> FindActiveAsync(ClusterStatus status, CancellationToken cancellationToken)
    {
        if (status.Nodes.All(ReclaimWatch.IsRunning))
        {
            return [];
        }

        try
        {
            await client.PreferLeaderAsync(cancellationToken).ConfigureAwait(false);
            MemberList members = await client.GetMembersAsync(cancellationToken).ConfigureAwait(false);
            return [.. members.Nodes.Where(member => member.Active == true).Select(member => member.Id)];
        }
        catch (WiberApiException error) when (error.IsTransient)
        {
            return [];
        }
    }
}

/// <summary>Represents the result of reclaiming disk space on one node.</summary>
/// <param name="Node">The node ID.</param>
/// <param name="Outcome"><c>reclaimed</c>, <c>down</c> if the node was not running, or <c>unfinished</c>.</param>
/// <param name="FreedBytes">How much the node's log and archive shrank, or null if that is unknown.</param>
/// <param name="DiskBytes">Their size afterwards, or null if the node did not respond.</param>
/// <param name="Problem">Why the space is not reclaimed, or null if it is.</param>
public sealed record NodeReclaim(string Node, string Outcome, long? FreedBytes, long? DiskBytes, string? Problem)
{
    /// <summary>The outcome of a node that confirmed the reclaim.</summary>
    public const string Reclaimed = "reclaimed";

    /// <summary>The outcome of a node that was down from start to end.</summary>
    public const string Down = "down";

    /// <summary>The outcome of a node that was running but did not confirm the reclaim.</summary>
    public const string Unfinished = "unfinished";
}

/// <summary>Derives the state of a reclaim from successive cluster statuses.</summary>
/// <param name="before">The cluster before the request.</param>
/// <param name="index">The log index of the request.</param>
internal sealed class ReclaimWatch(ClusterStatus before, long index)
{
    /// <summary>A node that stops during the reclaim is given this long to restart.</summary>
    private static readonly TimeSpan RestartTime = TimeSpan.FromSeconds(15);

    /// <summary>A node counts as down when neither this client nor the leader has heard from it for this long.</summary>
    private static readonly TimeSpan SilenceTime = TimeSpan.FromSeconds(3);

    private readonly ClusterStatus _before = before;
    private readonly long _index = index;
    private readonly Dictionary<string, NodeReclaim> _finished = [];
    private readonly Dictionary<string, TimeSpan> _activeAt = [];
    private readonly Dictionary<string, TimeSpan> _runningAt =
        before.Nodes.Where(IsRunning).Select(Name).Distinct().ToDictionary(name => name, _ => TimeSpan.Zero);

    private ClusterStatus _status = before;
    private TimeSpan _elapsed;

    public bool IsWaiting => Awaited.Any();

    public ProgressReport Progress => new(
        $"waiting for {string.Join(", ", Awaited.Select(node => $"{Name(node)} ({Describe(node)})"))}",
        100 * _finished.Count / Math.Max(1, _finished.Count + Awaited.Count()));

    public IReadOnlyList<NodeReclaim> Results =>
        [.. Members.Select(node => _finished.GetValueOrDefault(Name(node)) ?? Fail(node))];

    private IEnumerable<ClusterNodeStatus> Members => _status.Nodes.Where(node => node.Member != false);

    private IEnumerable<ClusterNodeStatus> Awaited => Members.Where(node =>
        !_finished.ContainsKey(Name(node))
        && (IsActive(node) || (_runningAt.TryGetValue(Name(node), out TimeSpan seen) && _elapsed - seen < RestartTime)));

    public static bool IsRunning(ClusterNodeStatus node) => node.State != "down";

    /// <param name="status">The cluster now.</param>
    /// <param name="active">The nodes that the leader hears from.</param>
    /// <param name="elapsed">The time since the start.</param>
    public void Update(ClusterStatus status, string[] active, TimeSpan elapsed)
    {
        (_status, _elapsed) = (status, elapsed);
        Array.ForEach(active, node => _activeAt[node] = elapsed);
        foreach (ClusterNodeStatus node in Members.Where(IsRunning))
        {
            _runningAt[Name(node)] = elapsed;
            if (node.Storage?.ReclaimedIndex >= _index)
            {
                _finished.TryAdd(Name(node), ResultOf(node, NodeReclaim.Reclaimed, null));
            }
        }
    }

    private static string Name(ClusterNodeStatus node) => node.Id ?? node.Url;

    private bool IsActive(ClusterNodeStatus node) => _elapsed - _activeAt.GetValueOrDefault(Name(node)) < SilenceTime;

    private NodeReclaim Fail(ClusterNodeStatus node) => ResultOf(
        node,
        _runningAt.ContainsKey(Name(node)) || IsActive(node) || node.Problem is not null
            ? NodeReclaim.Unfinished
            : NodeReclaim.Down,
        Describe(node));

    private NodeReclaim ResultOf(ClusterNodeStatus node, string outcome, string? problem)
    {
        long? now = node.Storage?.DiskBytes;
        long? freed = _before.Nodes.FirstOrDefault(each => each.Url == node.Url)?.Storage?.DiskBytes - now;
        return new NodeReclaim(Name(node), outcome, freed < 0 ? 0 : freed, now, problem);
    }

    private string Describe(ClusterNodeStatus node) => node switch
    {
        { Problem: { } problem } => problem,
        { State: "down" } => "down or unreachable",
        { Storage: null } => "not responding",
        { Storage.IsComplete: false } => _status.DescribeArchive(node.Id)!,
        _ when node.AppliedIndex < _index => $"{_index - node.AppliedIndex} log entries behind",
        _ => $"{Quantity.RoughBytes(node.Storage.ReclaimableBytes)} left"
            + (node.Disk is { Low: true } ? ", and little free space" : ""),
    };
}
