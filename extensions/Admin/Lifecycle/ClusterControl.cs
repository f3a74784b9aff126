using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Lifecycle;

/// <summary>Starts and stops all nodes of a cluster on this machine.</summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="options">The process options, or null to use the defaults.</param>
internal sealed class ClusterControl(ClusterConfig config, NodeProcessOptions? options = null)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>Whether a start requests a new cluster even if cluster.toml or a marker records one.</summary>
    internal bool AllowsNewCluster { get; init; }

    /// <summary>Starts the stopped nodes of this machine concurrently, and completes when each is running or has failed.</summary>
    /// <remarks>
    /// Unlike a start by a service manager, this creates the cluster if the configuration has no <c>id</c> and no node has data.
    /// Services whose data folders were emptied create one only if the configuration lists all members of their last cluster.
    /// </remarks>
    /// <returns>The local nodes. See <see cref="LocalCluster.IsLocal"/>.</returns>
    /// <exception cref="FileNotFoundException">The node executable was not found.</exception>
    /// <exception cref="NodeControlException">No node belongs to this machine.</exception>
    public async Task<IReadOnlyList<StartedNode>> StartAsync(CancellationToken cancellationToken)
    {
        NodeConfig[] local = config.Addresses is null ? [.. config.Nodes.Where(LocalCluster.IsLocal)] : [];
        if (local.Length == 0)
        {
            throw new NodeControlException(
                $"no node of cluster {config.Name} can be started from this machine; start each node on its host: "
                + string.Join(", ", config.Nodes.Select(node => $"{node.Id} on {node.Host}")));
        }

        // One machine can have the addresses of several nodes, each installed in its own folder.
        NodeConfig[] installed = Array.FindAll(local, node => node.ClientUri.IsLoopback || !LocalCluster.IsInstalledElsewhere(node));
        local = installed.Length > 0 ? installed : local;

        // Each start is awaited even if another one throws: nobody else knows of the process it is about to make.
        return await Task.WhenAll(local.Select(node => StartAsync(node, cancellationToken))).ConfigureAwait(false);
    }

    /// <summary>
    /// Gets the status after starting only some nodes. It waits for a leader only if all nodes respond, because the other hosts may
    /// start much later. A host usually has no token; the status then lists only the local processes.
    /// </summary>
    public async Task<ClusterStatus> WaitOnHostAsync(WiberClient client, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
            return status.Nodes.All(node => node.Role is not null)
                ? await WaitForLeaderAsync(client, timeout, cancellationToken).ConfigureAwait(false)
                : status;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Unauthorized)
        {
            IEnumerable<ClusterNodeStatus> local =
                from node in config.Nodes.Where(LocalCluster.IsLocal)
                let process = new NodeProcess(config, node, options).GetVisibleState()
                select new ClusterNodeStatus
                {
                    Id = node.Id,
                    Url = node.ClientUri.GetLeftPart(UriPartial.Authority),
                    Pid = process.Pid,
                    State = process.State.ToString().ToLowerInvariant(),
                };
            return new ClusterStatus { Cluster = config.Name, Nodes = [.. local] };
        }
    }

    /// <summary>Whether this machine is a host of a cluster that requires tokens, and the client has none.</summary>
    internal bool IsHostWithoutToken(WiberClient client) => config.Security.Tokens is not null && !client.HasToken
        && config.Nodes.Any(node =>
            new NodeProcess(config, node, options).FindServices() is not null
            || (MemberMarker.FindFolder(config, node) is not null && StaleConfig.HasData(node)));

    /// <summary>Rechecks started nodes, and sets the error of any that has since exited.</summary>
    /// <param name="nodes">The result of <see cref="StartAsync(CancellationToken)"/>.</param>
    public IReadOnlyList<StartedNode> LookAgain(IReadOnlyList<StartedNode> nodes) =>
        [.. nodes.Select(started => started.Error is null
            && new NodeProcess(config, started.Node, options).GetState().State == NodeRunState.Down
                ? started with
                {
                    Error = new NodeStartException(
                        started.Node.Id, null, ExitReason.Describe(started.Node.DataDirectory), "exited after starting"),
                }
                : started)];

    /// <summary>Throws a single exception if every node failed to start because another cluster is using its ports.</summary>
    /// <exception cref="WiberApiException">Another cluster is using the ports.</exception>
    public static void ThrowIfOtherCluster(IReadOnlyList<StartedNode> nodes)
    {
        if (nodes.All(node => node.Error?.InnerException is WiberApiException { Code: WiberErrorCodes.OtherCluster }))
        {
            throw (WiberApiException)nodes[0].Error!.InnerException!;
        }
    }

    /// <summary>
    /// Gets the status of a cluster before stopping it. Returns null if the nodes reject the client's token or certificate,
    /// which are not needed to stop their processes.
    /// </summary>
    /// <exception cref="WiberApiException">Another cluster responds at these addresses.</exception>
    public static async Task<ClusterStatus?> FindStatusToStopAsync(WiberClient client, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException exception) when (exception.Code != WiberErrorCodes.OtherCluster)
        {
            return null;
        }
    }

    /// <summary>
    /// Stops all nodes wherever they run, as <see cref="NodeControl"/> does: the followers concurrently, and the leader last.
    /// If the client reaches nodes through another one, they stop one at a time, and that node last.
    /// </summary>
    /// <param name="client">A client of the cluster.</param>
    /// <param name="leader">The ID of the leader, or null.</param>
    /// <param name="cancellationToken">The token to cancel the operation. Nodes that have not been signaled keep running.</param>
    /// <exception cref="NodeControlException">Some nodes did not stop. The message also names those that did.</exception>
    public async Task<IReadOnlyList<StoppedNode>> StopEverywhereAsync(
        WiberClient client, string? leader, CancellationToken cancellationToken)
    {
        if (config.Addresses is null && !config.Nodes.All(StaleConfig.HasData)
            && await FindStatusToStopAsync(client, cancellationToken).ConfigureAwait(false) is { } status)
        {
            StaleConfig.RequireCurrentToStop(config, status);
        }

        var results = new List<(StoppedNode? Stopped, NodeControlException? Error)>();
        foreach (IEnumerable<NodeConfig> group in OrderToStop(client, leader))
        {
            results.AddRange(await Task.WhenAll(group.Select(TryStopAsync)).ConfigureAwait(false));
        }

        StoppedNode[] stopped = [.. results.Select(result => result.Stopped).OfType<StoppedNode>()];
        NodeControlException[] errors = [.. results.Select(result => result.Error).OfType<NodeControlException>()];
        string down =
            stopped.Length == 0 ? "no node was stopped" : $"down: {string.Join(", ", stopped.Select(each => each.Node.Id))}";
        return errors.Length == 0
            ? stopped
            : throw new NodeControlException(
                string.Join(Environment.NewLine, errors.Select(error => error.Message).Append(down)), errors[0].InnerException);

        async Task<(StoppedNode?, NodeControlException?)> TryStopAsync(NodeConfig node)
        {
            try
            {
                var control = new NodeControl(config, node, () => client, options) { IsAddressChecked = true };
                return (new StoppedNode(node, await control.StopAsync(cancellationToken).ConfigureAwait(false)), null);
            }
            catch (NodeControlException error)
            {
                return (null, error);
            }
        }
    }

    /// <summary>
    /// Polls until a leader has committed an entry and applied all committed entries, and the running members know the
    /// membership.
    /// </summary>
    /// <returns>The last status, with a null leader if none was ready in time.</returns>
    public static async Task<ClusterStatus> WaitForLeaderAsync(
        WiberClient client, TimeSpan timeout, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
            if (IsReady(status))
            {
                return status;
            }

            if (Stopwatch.GetElapsedTime(start) >= timeout)
            {
                return status with { Leader = null };
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// The followers stop concurrently and the leader last, so that no election starts. A load balancer may pick any node for each
    /// request, so through one, concurrent stops would break each other's route.
    /// </summary>
    private IEnumerable<IEnumerable<NodeConfig>> OrderToStop(WiberClient client, string? leader)
    {
        HashSet<string> entries = [.. config.Nodes.Select(client.FindEntryMember).OfType<string>()];
        return entries.Count == 0
            ? config.Nodes.GroupBy(node => node.Id == leader).OrderBy(group => group.Key)
            : config.Nodes.OrderBy(node => (entries.Contains(node.Id), node.Id == leader)).Chunk(1);
    }

    private static bool IsReady(ClusterStatus status) =>
        status.Nodes.Any(
            node => node.Id == status.Leader && node.CommitIndex > 0 && node.AppliedIndex >= node.CommitIndex)
        && !status.Nodes.Any(node => node is { Member: true, Role: "waiting" });

    private async Task<StartedNode> StartAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        var process = new NodeProcess(config, node, options);
        NodeRunState before = process.GetVisibleState().State;
        try
        {
            await process.StartAsync(cancellationToken).ConfigureAwait(false);
            RequestCluster(node, process.FindServices());
            return new StartedNode(node, before, null);
        }
        catch (NodeStartException error)
        {
            return new StartedNode(node, before, error);
        }
    }

    /// <summary>
    /// The start is the operator's request, unless a cluster is recorded. The marker of a service yields if the bootstrap asks every
    /// former member, because the others may still form the cluster. A node that has its data stays protected.
    /// </summary>
    private void RequestCluster(NodeConfig node, ServiceManager? services)
    {
        MemberMarker? marker = services?.MarkerOf(node) ?? MemberMarker.Find(config, node);
        bool isRecorded = config.Id is not null
            || (marker is { Exists: true } && (services is null || marker.ReadMembers().Keys.Any(name => config.FindNode(name) is null)));
        bool isRequested = AllowsNewCluster || (!isRecorded && services?.MissingPrivileges is null);
        if (!isRequested || marker is { MatchesData: true })
        {
            return;
        }

        marker?.Delete();
        string request = Path.Combine(node.DataDirectory, NodeFiles.NewCluster);
        if (node.Id == config.Nodes[0].Id && (AllowsNewCluster || !config.BootstrapsOnStart) && !File.Exists(request))
        {
            // Does not follow a link, because root may write to the folder of a service's account.
            File.Open(request, FileMode.CreateNew).Dispose();
        }
    }
}

/// <summary>Waits until a cluster is ready.</summary>
/// <param name="client">The client.</param>
/// <param name="tell">A callback that receives what is still missing.</param>
internal sealed class ClusterWait(WiberClient client, Action<string> tell)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether the selected nodes must also have a complete archive.</summary>
    internal bool RequiresArchives { get; init; }

    /// <summary>Whether the timeout restarts whenever a selected node gets closer to the goal than it has been.</summary>
    internal bool RestartsOnProgress { get; init; }

    /// <summary>Waits until a leader is ready.</summary>
    /// <param name="timeout">The maximum time to wait.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="TimeoutException">The timeout expired. The message states what is missing.</exception>
    public Task<ClusterStatus> ForLeaderAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        WaitAsync(timeout, _ => false, cancellationToken);

    /// <summary>
    /// Waits until a leader is ready and the selected nodes have applied everything that was committed when the leader was
    /// first seen. The target is fixed because, under load, the commit index keeps advancing.
    /// </summary>
    /// <param name="timeout">The maximum time to wait.</param>
    /// <param name="isWanted">A function that selects the nodes to wait for.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="TimeoutException">The timeout expired. The message states what is missing.</exception>
    public async Task<ClusterStatus> WaitAsync(
        TimeSpan timeout, Func<ClusterNodeStatus, bool> isWanted, CancellationToken cancellationToken)
    {
        long? goal = null;
        Dictionary<string, (long Entries, long Bytes)> closest = [];
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            TimeSpan left = timeout - Stopwatch.GetElapsedTime(start);
            ClusterStatus status = await ClusterControl.WaitForLeaderAsync(
                client, left < Patience ? left : Patience, cancellationToken).ConfigureAwait(false);
            goal ??= status.Leader is null ? null : status.Nodes.Max(node => node.CommitIndex);
            if ((FindMissing(status, isWanted, goal) ?? FindIncomplete(status, isWanted)) is not { } missing)
            {
                return status;
            }

            tell(missing);
            long? committed = status.Nodes.Max(node => node.CommitIndex);
            if (RestartsOnProgress && status.Nodes.Where(isWanted).Count(node => HasAdvanced(node, goal ?? committed, closest)) > 0)
            {
                start = Stopwatch.GetTimestamp();
            }

            if (Stopwatch.GetElapsedTime(start) >= timeout)
            {
                throw new TimeoutException($"the cluster is not ready after {timeout.TotalSeconds:0.#} s: {missing}");
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>What a cluster lacks; null if nothing.</summary>
    /// <param name="status">The cluster.</param>
    /// <param name="isWanted">Which nodes must be up and have applied the log up to the goal.</param>
    /// <param name="goal">A log index; null as long as there was no leader.</param>
    internal static string? FindMissing(ClusterStatus status, Func<ClusterNodeStatus, bool> isWanted, long? goal)
    {
        if (status.Nodes.Any(node => node.Role == "leader")
            && status.Nodes.FirstOrDefault(node => node is { Member: true, Role: "waiting", CatchUp: not null }) is { } rejoining)
        {
            return $"{Name(rejoining)} is catching up: {rejoining.CatchUp}";
        }

        if (status.Leader is null)
        {
            string down = string.Join(", ", status.Nodes.Where(node => node.Role is null).Select(Name));
            IEnumerable<string> missing = down.Length == 0 ? ["no leader yet"] : ["no leader yet", $"{down} not responding"];
            return string.Join("; ", missing.Concat(status.FindProblems()));
        }

        string[] behind = status.Nodes
            .Where(isWanted)
            .Where(node => node.Role is null or "waiting" or "joining" or "candidate" || node.AppliedIndex < goal)
            .Select(node => node.Role switch
            {
                null => $"{Name(node)} does not respond",
                "waiting" or "joining" => $"{Name(node)} is {node.Role}",
                "candidate" => $"{Name(node)} is a candidate",
                _ => $"{Name(node)} has applied {node.AppliedIndex} of {goal} log entries",
            })
            .ToArray();
        return behind.Length == 0 ? null : string.Join(", ", behind);
    }

    /// <summary>Records the least distance of a node from the goal, so that a transfer that keeps starting over is not progress.</summary>
    private static bool HasAdvanced(ClusterNodeStatus node, long? goal, Dictionary<string, (long Entries, long Bytes)> closest)
    {
        if (goal - node.AppliedIndex is not { } entries || (entries <= 0 && node.Storage is not { IsComplete: false }))
        {
            return false;
        }

        (long Entries, long Bytes) before = closest.GetValueOrDefault(node.Url, (long.MaxValue, long.MaxValue));
        closest[node.Url] = (Math.Clamp(entries, 0, before.Entries), Math.Min(node.CatchUp?.RemainingBytes ?? long.MaxValue, before.Bytes));
        return closest[node.Url] != before;
    }

    private string? FindIncomplete(ClusterStatus status, Func<ClusterNodeStatus, bool> isWanted) => RequiresArchives
        ? status.Nodes.Where(isWanted).Select(node => status.DescribeArchive(node.Id)).FirstOrDefault(text => text is not null)
        : null;

    private static string Name(ClusterNodeStatus node) => node.Id ?? node.Url;
}

/// <summary>Represents the result of starting a node.</summary>
/// <param name="Node">The node.</param>
/// <param name="Before">The state of its process before the call.</param>
/// <param name="Error">The reason why it is not running, or null if it is.</param>
internal sealed record StartedNode(NodeConfig Node, NodeRunState Before, NodeStartException? Error);

/// <summary>Represents the result of stopping a node.</summary>
internal sealed record StoppedNode(NodeConfig Node, NodeStopOutcome Outcome);
