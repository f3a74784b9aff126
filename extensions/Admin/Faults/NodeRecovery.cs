using System.Diagnostics;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Faults;
using Wiber.Client.Processes;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Faults;

/// <summary>The part of fault injection that needs the nodes' processes and files: losing a disk, and undoing every fault.</summary>
internal sealed class NodeRecovery(FaultControl faults, NodeProcessOptions? options = null)
{
    private ClusterConfig Config => faults.Config;

    private WiberClient Client => faults.Client;

    private IEnumerable<NodeProcess> Processes => Config.Nodes
        .Where(node => Config.Addresses is null && LocalCluster.IsLocal(node))
        .Select(node => new NodeProcess(Config, node, options));

    /// <summary>Returns the question that a person must confirm before a fault deletes data that is meant to last, or null.</summary>
    public static string? FindQuestion(ClusterConfig config, Fault fault) =>
        fault is { Kind: FaultKind.LoseDisk, Node: { } node } && config.Name != ClusterConfig.EphemeralName
            ? $"Delete all data of node {node} of cluster {config.Name}?"
            : null;

    /// <summary>Removes all faults, resumes, starts and heals the nodes of this machine, and waits until all members are ready and connected.</summary>
    /// <exception cref="NodeStartException">A node failed to start.</exception>
    /// <exception cref="TimeoutException">A member is not ready in time.</exception>
    public async Task ClearAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // First, because the code of a held point could otherwise stop a node after it was started.
        await faults.SendToAllAsync(HttpMethod.Delete, "", null, cancellationToken).ConfigureAwait(false);
        await faults.StopCodeAsync(timeout, cancellationToken).ConfigureAwait(false);
        await Task.WhenAll(Processes.Select(async process =>
        {
            await process.ResumeAsync(cancellationToken).ConfigureAwait(false);
            await process.StartAsync(cancellationToken).ConfigureAwait(false);
        })).ConfigureAwait(false);
        await Task.WhenAll(Config.Nodes.Where(LocalCluster.IsLocal)
            .Select(node => RepeatAsync(node, () => TryHealAsync(node, cancellationToken), timeout, cancellationToken))).ConfigureAwait(false);
        await faults.SendToAllAsync(HttpMethod.Delete, "", null, cancellationToken).ConfigureAwait(false);
        await WaitForHealthAsync(timeout, cancellationToken).ConfigureAwait(false);

        // Publishes that were held are stored by now, so the next verdict starts after them.
        if ((await faults.SendToAllAsync(HttpMethod.Delete, "", null, cancellationToken).ConfigureAwait(false)).Length == 0)
        {
            throw new WiberApiException(WiberErrorCodes.LocalOnly, null, "faults can be cleared only on the machine of a running node");
        }
    }

    /// <exception cref="WiberApiException">The fault is invalid, or the cluster could lose data.</exception>
    public async Task LoseDiskAsync(Fault fault, CancellationToken cancellationToken)
    {
        if (fault != new Fault(FaultKind.LoseDisk) { Node = fault.Node })
        {
            throw Reject("LoseDisk takes only a node, and acts at once; to lose a disk at a point, add it in the code of a Hold");
        }

        NodeProcess[] local = [.. Processes.Where(process => process.FindServices() is null)];
        NodeProcess victim = Array.Find(local, process => process.Node.Id == fault.Node) ?? throw Reject(
            "LoseDisk needs a node of this machine that is not a service, and its cluster.toml; the nodes are: "
            + string.Join(", ", local.Select(process => process.Node.Id).DefaultIfEmpty("none")));
        ClusterStatus status = await Client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
        ClusterNodeStatus[] others = [.. status.Nodes.Where(node => node.Member != false && node.Id != fault.Node)];
        if (others.Length < 2 || !others.All(node => node is { Health: "ok", IsolatedFrom: null or [] }))
        {
            throw Reject($"{fault.Node} may have the only copy of a message: LoseDisk needs at least two other nodes, all of them healthy");
        }

        await victim.KillAsync(cancellationToken).ConfigureAwait(false);
        string logs = Path.GetDirectoryName(NodeFiles.ConsoleLog(victim.Node.DataDirectory))!;
        foreach (FileSystemInfo entry in new DirectoryInfo(victim.Node.DataDirectory).GetFileSystemInfos().Where(each => each.FullName != logs))
        {
            (entry as DirectoryInfo)?.Delete(recursive: true);
            (entry as FileInfo)?.Delete();
        }

        await victim.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    private static WiberApiException Reject(string detail) => new("invalid_argument", 400, detail);

    /// <summary>Repeats a step until it returns no error. A node that has just started or resumed may be slow to respond.</summary>
    private static async Task RepeatAsync(NodeConfig node, Func<Task<WiberApiException?>> step, TimeSpan timeout, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (await step().ConfigureAwait(false) is { } error)
        {
            if (Stopwatch.GetElapsedTime(start) >= timeout)
            {
                throw new TimeoutException($"{node.Id} is not ready after {timeout.TotalSeconds:0.#} s: {error.Detail}");
            }

            await Task.Delay(FaultControl.PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<WiberApiException?> TryHealAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            await Client.HealAsync(node.ClientUri, cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (WiberApiException error) when (error.IsTransient)
        {
            return error;
        }
    }

    private async Task WaitForHealthAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        ClusterStatus status = await new ClusterWait(Client, _ => { })
            .WaitAsync(timeout, node => node.Member != false, cancellationToken).ConfigureAwait(false);
        foreach (NodeConfig node in Config.Nodes.Where(node => status.Nodes.Any(each => each.Id == node.Id && each.Member != false)))
        {
            await RepeatAsync(node, () => Client.CheckReadyAsync(node, cancellationToken), timeout, cancellationToken).ConfigureAwait(false);
            await RepeatAsync(node, () => CheckLinksAsync(node, cancellationToken), timeout, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>A follower is ready before its link to another follower is, but the next test may need that link for an election.</summary>
    private async Task<WiberApiException?> CheckLinksAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            NodeStatus status = await Client.RequireStatusAsync(node.ClientUri, cancellationToken).ConfigureAwait(false);
            PeerStatus? down = Array.Find(status.ReadPeers(), peer => !peer.Connected);
            return down is null ? null : new WiberApiException(WiberErrorCodes.Unreachable, null, $"its link to {down.Id} is down");
        }
        catch (WiberApiException error) when (error.IsTransient)
        {
            return error;
        }
    }
}
