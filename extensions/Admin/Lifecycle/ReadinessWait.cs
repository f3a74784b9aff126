using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;

namespace Wiber.Admin.Lifecycle;

/// <summary>
/// Waits until started nodes return 200 on <c>/readyz</c>. A node that does not keeps running, because starting it can be the first
/// step of the remedy, for example without a majority or on a full disk.
/// </summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="client">A client of the cluster. It needs no token.</param>
/// <param name="warn">Receives the reason for each node that is not ready.</param>
internal sealed class ReadinessWait(ClusterConfig config, WiberClient client, Action<string> warn)
{
    private const string NotReady = "not_ready";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25);

    private bool _isStatusDenied = config.Security.Tokens is not null && !client.HasToken;

    public Task RunAsync(IEnumerable<StartedNode> nodes, CancellationToken cancellationToken) => RunAsync(
        nodes.Where(node => node is { Error: null, Before: not NodeRunState.Suspended }).Select(node => node.Node), cancellationToken);

    public async Task RunAsync(IEnumerable<NodeConfig> nodes, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        foreach (NodeConfig node in nodes)
        {
            while (await client.CheckReadyAsync(node, cancellationToken).ConfigureAwait(false) is { } error)
            {
                if (error.Code != NotReady || Stopwatch.GetElapsedTime(start) >= Timeout
                    || !await CanBecomeReadyAsync(node, cancellationToken).ConfigureAwait(false))
                {
                    warn($"{node.Id} has started, but is not ready: {error.Detail}");
                    break;
                }

                await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Returns the local members that are still not ready at a deadline, including those that were already running. It returns none if
    /// the cluster is usable without them, or if the caller's next step is the remedy: starting another host, or freeing disk space.
    /// </summary>
    public async Task<string[]> FindUnreadyAsync(
        IReadOnlyList<StartedNode> local, ClusterStatus status, StartDeadline deadline, CancellationToken cancellationToken)
    {
        NodeConfig[] remote = [.. config.Nodes.ExceptBy(local.Select(each => each.Node.Id), node => node.Id)];

        // Without a token, both the membership and the progress are unknown.
        string?[] members = [.. status.Nodes.Where(each => each.Member == true).Select(each => each.Id)];
        NodeConfig[] required = [.. config.Nodes.Except(remote).Where(node => members.Contains(node.Id))];
        while (true)
        {
            WiberApiException?[] errors = await CheckAsync(required, cancellationToken).ConfigureAwait(false);
            string[] unready = [.. required.Zip(errors, (node, error) => error is null ? null : $"{node.Id}: {error.Detail}").OfType<string>()];
            if (unready.Length == 0 || (unready.Length == required.Length && await AwaitsHostAsync(remote, cancellationToken).ConfigureAwait(false)))
            {
                return [];
            }

            deadline.Extend(status);
            string?[] full = [.. status.Nodes.Where(node => node.Health == "disk_full").Select(node => node.Id)];
            bool isFull = full.Length > 0;
            if (required.Where((_, i) => errors[i] is not null).All(node => full.Contains(node.Id)) || deadline.Remaining <= TimeSpan.Zero)
            {
                errors = await CheckAsync(config.Nodes, cancellationToken).ConfigureAwait(false);
                if (!isFull && errors.Count(error => error is null) <= Math.Max(members.Length, errors.Length) / 2)
                {
                    return unready;
                }

                Array.ForEach(unready, reason => warn($"continuing without {reason}"));
                return [];
            }

            status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Confirms a request for a new cluster. Without a token, the status has no leader, but a ready node proves one.</summary>
    /// <exception cref="TimeoutException">No local node belongs to a cluster that has a leader.</exception>
    public async Task RequireClusterAsync(IReadOnlyList<StartedNode> local, ClusterStatus status, CancellationToken cancellationToken)
    {
        if (status.Leader is not null)
        {
            return;
        }

        WiberApiException?[] errors = await CheckAsync(local.Select(each => each.Node), cancellationToken).ConfigureAwait(false);
        if (errors.Length > 0 && !errors.Contains(null))
        {
            throw new TimeoutException(
                "no new cluster exists yet; the nodes keep running, and create one when every node responds and none has data. "
                + "Run `wiber up --new-cluster` on the remaining hosts, or `wiber doctor` for the cause");
        }
    }

    /// <summary>Whether the node can become ready without an operator.</summary>
    private static bool CanBecomeReady(ClusterStatus status, string id)
    {
        ClusterNodeStatus[] members = [.. status.Nodes.Where(node => node.Member != false)];
        int running = members.Count(node => (node.Role is not null || node.State == "up") && node.Health != "disk_full");

        // A bootstrap needs all nodes.
        bool canElect = members.All(node => node.Member is null) ? running == members.Length : running > members.Length / 2;
        return (status.Leader is not null || canElect) && Array.Find(members, node => node.Id == id) is { } own && own.Health switch
        {
            "retired" or "disk_full" => false,
            "data_missing" => own.Member is true,
            "rebuilding" => members.Any(node => node.Storage is { IsComplete: true }),
            _ => true,
        };
    }

    private async Task<bool> CanBecomeReadyAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            if (!_isStatusDenied)
            {
                return CanBecomeReady(await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false), node.Id);
            }
        }
        catch (WiberApiException)
        {
            // Every further attempt with a rejected token would be logged by the nodes.
            _isStatusDenied = true;
        }

        WiberApiException?[] errors = await CheckAsync(config.Nodes, cancellationToken).ConfigureAwait(false);
        return errors.Count(error => error is null or { Code: NotReady }) > errors.Length / 2;
    }

    private async Task<bool> AwaitsHostAsync(NodeConfig[] remote, CancellationToken cancellationToken)
    {
        WiberApiException?[] errors = await CheckAsync(remote, cancellationToken).ConfigureAwait(false);
        return errors.All(error => error is not null) && errors.Any(error => error is { Code: not NotReady });
    }

    private Task<WiberApiException?[]> CheckAsync(IEnumerable<NodeConfig> nodes, CancellationToken cancellationToken) =>
        Task.WhenAll(nodes.Select(node => client.CheckReadyAsync(node, cancellationToken)));
}
