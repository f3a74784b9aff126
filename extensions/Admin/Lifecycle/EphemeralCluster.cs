using System.Diagnostics;
using System.Globalization;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Protocol.Files;

namespace Wiber.Admin.Lifecycle;

/// <summary>
/// Creates disposable clusters for experiments and tests, in a temporary directory on free loopback ports. A watchdog process
/// kills the nodes and deletes the directory when the creating process exits, even if it is killed.
/// </summary>
internal static class EphemeralCluster
{
    private const string Name = ClusterConfig.EphemeralName;

    /// <summary>How long the second process may take to start.</summary>
    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(30);

    /// <summary>Writes the configuration of a new cluster to a new temporary directory, without starting it.</summary>
    /// <param name="nodeCount">The number of nodes, which are named n1, n2 and so on.</param>
    /// <param name="isForKafka">True to give the nodes Kafka ports.</param>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static ClusterConfig Create(int nodeCount, bool isForKafka = false)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(nodeCount);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodeCount, ClusterConfig.NodesMax);
        NodeConfig[] nodes = FreePorts.PickNodes(nodeCount);
        if (isForKafka)
        {
            nodes = [.. nodes.Zip(FreePorts.Pick(nodeCount), (node, port) => node with { KafkaPort = port })];
        }

        string folder = Directory.CreateTempSubdirectory(DetachedNode.EphemeralFolderPrefix).FullName;
        var config = new ClusterConfig(
            Name, Path.Combine(folder, ClusterConfig.DefaultFileName), "data", new RaftOptions(), nodes);
        config.Save();
        return config;
    }

    /// <summary>
    /// Starts a watchdog process that removes the cluster when this process exits for any reason. The watchdog exits once the
    /// cluster is removed.
    /// </summary>
    /// <param name="config">The result of <see cref="Create"/>.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="FileNotFoundException">The node executable was not found.</exception>
    /// <exception cref="NodeControlException">The watchdog failed to start.</exception>
    public static async Task EndWithThisProcessAsync(ClusterConfig config, CancellationToken cancellationToken = default)
    {
        using ProgramCopy copy = ProgramCopy.TakeDaemon(named: null);
        ProcessStartInfo start = NodeExecutable.StartOf(copy.Program);
        start.ArgumentList.Add(DetachedNode.EndWithOption);
        start.ArgumentList.Add(Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
        start.ArgumentList.Add(config.FilePath);
        using StartedDaemon watch = StartedDaemon.Start(start);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(StartPatience);
        string? said;
        try
        {
            said = await watch.Output.ReadLineAsync(patience.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            watch.Process.Kill();
            cancellationToken.ThrowIfCancellationRequested();
            throw new TimeoutException($"{copy.Program} did not start within {StartPatience.TotalSeconds:0} s; "
                + "check the machine's load, then retry");
        }

        if (said != DetachedNode.UpLine)
        {
            string reason = (await watch.Error.ReadToEndAsync(cancellationToken).ConfigureAwait(false)).Trim();
            throw new NodeControlException($"{copy.Program} cannot watch the ephemeral cluster: {reason}");
        }
    }

    /// <summary>Kills the nodes of a cluster and deletes its directory. Does nothing if the cluster is already removed.</summary>
    /// <param name="config">The result of <see cref="Create"/>. Nodes added since then are included.</param>
    /// <exception cref="TimeoutException">A node did not exit.</exception>
    /// <exception cref="IOException">The files cannot be deleted.</exception>
    public static async Task RemoveAsync(ClusterConfig config)
    {
        ClusterConfig now = ReadAgain(config);
        await Task.WhenAll(now.Nodes.Select(node => new NodeProcess(now, node).KillAsync())).ConfigureAwait(false);
        foreach (int port in config.Nodes.SelectMany(node => (int?[])[node.Port, node.PeerPort, node.KafkaPort]).OfType<int>())
        {
            FreePorts.Release(port);
        }

        SharedFile.DeleteFolderIfExists(Path.GetDirectoryName(config.FilePath)!);
    }

    /// <summary>Nodes that were added since are in the file and not in what was read at the start.</summary>
    private static ClusterConfig ReadAgain(ClusterConfig atStart)
    {
        try
        {
            return ClusterConfig.Load(atStart.FilePath);
        }
        catch (ClusterConfigException)
        {
            // It was damaged or deleted; the nodes from the start are known all the same.
            return atStart;
        }
    }
}
