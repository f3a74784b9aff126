using System.Diagnostics;
using Wiber.Admin.Configuration;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Problems;
using Wiber.Platform.Processes;
using Wiber.Platform.Security;

namespace Wiber.Admin.Lifecycle;

/// <summary>
/// Creates a cluster whose nodes run on other hosts, and records its id in cluster.toml. It acts only while every node responds,
/// because a silent one may have the cluster.
/// </summary>
/// <param name="config">The configuration in the admin directory.</param>
/// <param name="options">The options of the client.</param>
/// <param name="timeout">How long to wait without progress.</param>
internal sealed class ClusterCreation(ClusterConfig config, WiberClientOptions options, TimeSpan timeout)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Whether to create a cluster even if cluster.toml records one.</summary>
    public bool AllowsNewCluster { get; init; }

    /// <summary>Whether to record the cluster that the nodes have, such as a restored one, instead of creating one.</summary>
    public bool AcceptsCluster { get; init; }

    /// <summary>
    /// Whether to call <see cref="RunAsync"/> instead of starting nodes. Only the admin directory has the CA key, and a client's copy
    /// of cluster.toml can lack nodes. After <c>wiber cert</c>, that directory also has the certificates of other hosts.
    /// </summary>
    public bool Applies => AcceptsCluster
        || (AuthorityFiles.HasKey(config)
            && config.Nodes.All(node => LocalCluster.IsInstalledElsewhere(node) || !LocalCluster.IsLocal(node)));

    /// <summary>Returns the status of the recorded cluster.</summary>
    /// <exception cref="NodeControlException">The nodes have another cluster than the recorded one, or have lost it.</exception>
    /// <exception cref="TimeoutException">A node does not respond, or the cluster is not ready.</exception>
    public async Task<ClusterStatus> RunAsync(Action<string> tell, CancellationToken cancellationToken)
    {
        using var client = new WiberClient(config.WithoutId(), options);
        ClusterStatus status = await PollAsync(client, DescribeSilence, cancellationToken).ConfigureAwait(false);
        bool creates = status.Nodes.All(node => node.Member is null) && (AllowsNewCluster || !AcceptsCluster);
        if (creates)
        {
            RequireNoLoss(status);
            await client.RequestBootstrapAsync(config.Nodes, cancellationToken).ConfigureAwait(false);
        }

        await WaitUntilReadyAsync(client, cancellationToken).ConfigureAwait(false);
        status = await PollAsync(client, _ => client.View is null ? "the nodes report no cluster id" : null, cancellationToken).ConfigureAwait(false);
        string id = client.View!.Id.Split('/')[^1];
        if (id == config.Id)
        {
            return status;
        }

        if (config.Id is not null && !creates && !AcceptsCluster)
        {
            throw new NodeControlException(
                $"the nodes belong to cluster {id}, but {config.FilePath} records {config.Id}; if you have restored or recreated the "
                + "cluster, run `wiber up --accept-cluster`");
        }

        ClusterConfigEditor.SetId(config.FilePath, id);
        tell($"recorded the cluster id {id} in {config.FilePath}; give that file to your clients");
        return status;
    }

    private static string? DescribeSilence(ClusterStatus status)
    {
        string[] silent =
        [
            .. from node in status.Nodes
               where node.Role is null
               select $"{node.Id}: {node.Problem ?? $"no response from {node.Url}; install or start the node on its host"}",
        ];
        return silent.Length == 0 ? null : string.Join(Environment.NewLine, silent.Prepend("every node must respond, and belong to one cluster"));
    }

    private async Task WaitUntilReadyAsync(WiberClient client, CancellationToken cancellationToken)
    {
        try
        {
            await new ClusterWait(client, _ => { }) { RestartsOnProgress = true }
                .WaitAsync(timeout, _ => true, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            (ClusterStatus status, NodeStatus[] responses) =
                await client.SurveyAsync(skipsDisconnected: false, cancellationToken).ConfigureAwait(false);
            if (ClusterSplit.Find(status, responses) is { Finding: var finding })
            {
                throw new NodeControlException($"{finding.Message}. {finding.Action}");
            }

            throw;
        }
    }

    private void RequireNoLoss(ClusterStatus status)
    {
        bool hasMarker = status.Nodes.Any(node => node.Health == "data_missing");
        if (hasMarker || (config.Id is not null && !AllowsNewCluster))
        {
            throw new NodeControlException(
                $"cluster {config.Name} was created before, but no node has its data; mount the disks, or follow {RecoveryGuide.LostMajority}. "
                + "For a new, empty cluster, run `wiber up --new-cluster`"
                + (hasMarker ? " on each host, and then `wiber up --accept-cluster` here" : ""));
        }
    }

    private async Task<ClusterStatus> PollAsync(WiberClient client, Func<ClusterStatus, string?> findMissing, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
            if (findMissing(status) is not { } missing)
            {
                return status;
            }

            if (Stopwatch.GetElapsedTime(start) >= timeout)
            {
                throw new TimeoutException(missing);
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }
}
