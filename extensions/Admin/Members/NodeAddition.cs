using System.Diagnostics;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Admin.Security;
using Wiber.Admin.Setup;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Client.Setup;
using Wiber.Platform.Processes;
using Wiber.Platform.Security;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Members;

/// <summary>
/// Adds a node: writes it to cluster.toml, starts it, asks the leader to add it, and waits until it has caught up. For a node
/// on another host, it writes a bundle and waits for its installation instead. The changes are rolled back if the cluster rejects
/// the node.
/// </summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="options">The client options.</param>
/// <param name="request">The node to add.</param>
/// <param name="tell">A callback that receives progress messages. It can run on any thread.</param>
internal sealed class NodeAddition(ClusterConfig config, WiberClientOptions options, NewNodeRequest request, Action<string> tell)
{
    /// <summary>A node that gets no further for so long may have a fault that waiting does not mend.</summary>
    private static readonly TimeSpan StandstillMax = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan InstallTimeout = TimeSpan.FromHours(1);
    private static readonly TimeSpan InstallPollInterval = TimeSpan.FromMilliseconds(250);

    private ClusterConfigEdit? _edit;
    private NodeProcess? _started;

    /// <summary>Gets a callback for what the user must do on another host, or null to report it as progress.</summary>
    public Action<string>? Instruct { get; init; }

    /// <summary>Adds the node, and completes when it has caught up and, unless it is a learner, become a voter.</summary>
    /// <exception cref="MemberChangeException">The request conflicts with cluster.toml.</exception>
    /// <exception cref="TimeoutException">The node does not catch up.</exception>
    /// <exception cref="WiberApiException">The cluster rejected the request or did not respond in time.</exception>
    public async Task<MemberChangeResult> RunAsync(CancellationToken cancellationToken = default)
    {
        NodeConfig node = FindOrWrite();
        ClusterConfig withNode = config.Reload();
        node = withNode.FindNode(node.Id)!;
        using WiberClient client = new WiberClient(withNode, options);
        bool isAsked = false;
        int? pid;
        try
        {
            pid = await StartAsync(client, withNode, node, cancellationToken).ConfigureAwait(false);
            isAsked = true;
            await AskAsync(client, node, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (IsWithoutEffect(error, isAsked))
        {
            await UndoAsync().ConfigureAwait(false);
            throw;
        }

        tell($"{node.Id} is a member and {(request.IsLearner ? "is replicating the log" : "will vote once it has caught up")}");
        await TellOthersAsync(client, withNode, node, cancellationToken).ConfigureAwait(false);
        string role = await WaitUntilCaughtUpAsync(client, node, cancellationToken).ConfigureAwait(false);
        return new MemberChangeResult(node.Id, "added", role, pid, node.DataDirectory);
    }

    /// <summary>False if the node may have become a member all the same: then what it needs must stay.</summary>
    private static bool IsWithoutEffect(Exception error, bool isAsked) => error switch
    {
        WiberApiException api => api.Code != WiberErrorCodes.OutcomeUnknown,
        _ => !isAsked,
    };

    private NodeConfig FindOrWrite()
    {
        if (config.FindNode(request.Id) is { } known)
        {
            bool fits = (request.Host ?? known.Host) == known.Host && (request.Port ?? known.Port) == known.Port
                && (request.PeerPort ?? known.PeerPort) == known.PeerPort
                && (request.KafkaPort ?? known.KafkaPort) == known.KafkaPort;
            return fits ? known : throw new MemberChangeException(
                $"{known.Id} is already in {config.FilePath} with a different address: host {known.Host}, port {known.Port}, "
                    + $"peer port {known.PeerPort}{(known.KafkaPort is { } kafkaPort ? $", Kafka port {kafkaPort}" : "")}; "
                    + "use that address, or choose another node id");
        }

        string host = request.Host ?? config.Nodes[^1].Host;
        (int port, int peerPort) = NextPorts.Choose(config, host, request.Port, request.PeerPort);
        var node = new NodeConfig { Id = request.Id, Host = host, Port = port, PeerPort = peerPort, KafkaPort = request.KafkaPort };

        // A node that is started from another file listens where that file specifies, so a port chosen here would be a guess.
        bool readsThisFile = !request.IsStartedElsewhere && (LocalCluster.IsLocal(node) || AuthorityFiles.HasKey(config));
        if (readsThisFile || node.KafkaPort is not null)
        {
            node = NextPorts.AddKafka(config, node);
        }
        else if (config.Nodes.Any(other => other.KafkaPort is not null))
        {
            tell($"{node.Id} gets no kafka_port in {config.FilePath}; if it has one, add it to the file, or specify --kafka-port");
        }

        if (node.FindProblem() is { } problem)
        {
            throw new MemberChangeException(problem);
        }

        _edit = ClusterConfigEditor.AddNode(config.FilePath, node);
        string kafka = node.KafkaAddress is { } address ? $", Kafka clients on {address}" : "";
        tell($"added {node.Id} to {config.FilePath}: {host}:{port}, peers on {peerPort}{kafka}");
        return node;
    }

    private async Task<int?> StartAsync(
        WiberClient client, ClusterConfig withNode, NodeConfig node, CancellationToken cancellationToken)
    {
        var process = new NodeProcess(withNode, node);
        if (request.IsStartedElsewhere)
        {
            return process.GetState().Pid;
        }

        // No node runs from an admin directory, even if that is on the node's host.
        bool isLocal = LocalCluster.IsLocal(node);
        if (AuthorityFiles.HasKey(config) && (!isLocal || Directory.Exists(HostBundle.FolderOf(config))))
        {
            await WaitForInstallationAsync(client, withNode, node, cancellationToken).ConfigureAwait(false);
            return null;
        }

        if (!isLocal)
        {
            tell($"{node.Id} is on another host, so it must already be running");
            return null;
        }

        bool wasDown = process.GetState().State == NodeRunState.Down;
        int pid = await process.StartAsync(cancellationToken).ConfigureAwait(false);
        _started = wasDown ? process : null;
        tell(wasDown ? $"{node.Id} started (pid {pid})" : $"{node.Id} is already running (pid {pid})");
        return pid;
    }

    private async Task WaitForInstallationAsync(
        WiberClient client, ClusterConfig withNode, NodeConfig node, CancellationToken cancellationToken)
    {
        // A wrong token or a cluster that is down must fail before anyone copies a bundle.
        await client.GetMembersAsync(cancellationToken).ConfigureAwait(false);
        WrittenBundle? bundle = null;
        long began = Stopwatch.GetTimestamp();
        while (!await ClusterSetup.RespondsAsync(client, withNode, node, cancellationToken).ConfigureAwait(false))
        {
            if (bundle is null)
            {
                bundle = HostBundle.Write(withNode, node, CertificateMaker.DaysDefault);
                (Instruct ?? tell)($"copy {bundle.Path} to {node.Host} and install it there; waiting for {node.Id} to start");
            }

            if (Stopwatch.GetElapsedTime(began) > InstallTimeout)
            {
                throw new TimeoutException(
                    $"{node.Id} did not respond at {node.ClientUri.Authority} within {InstallTimeout.TotalMinutes:0} minutes; "
                    + "install its bundle, then add it again");
            }

            await Task.Delay(InstallPollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Asks the leader to take the node in. A node that has only just started may be too slow for its question.</summary>
    private async Task AskAsync(WiberClient client, NodeConfig node, CancellationToken cancellationToken)
    {
        var newNode = new NewNode
        {
            Id = node.Id,
            Host = node.Host,
            Port = node.Port,
            PeerPort = node.PeerPort,
            Learner = request.IsLearner,
        };
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                await client.AddNodeAsync(newNode, cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.NodeUnreachable
                && _started is not null && Stopwatch.GetElapsedTime(began) < options.CallTimeout)
            {
                await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Has the other nodes read where Kafka clients reach the new one. That is in cluster.toml alone, and clients of any node are
    /// sent there once it leads.
    /// </summary>
    private async Task TellOthersAsync(
        WiberClient client, ClusterConfig withNode, NodeConfig node, CancellationToken cancellationToken)
    {
        IEnumerable<NodeConfig> others = withNode.Nodes.Where(each => node.KafkaPort is not null && each.Id != node.Id);
        foreach (NodeConfig other in others.Where(LocalCluster.IsLocal))
        {
            try
            {
                await client.ReloadNodesAsync(other.ClientUri, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error)
            {
                tell($"{other.Id} could not reload cluster.toml, so it will not direct Kafka clients to {node.Id} until you run "
                    + $"`wiber reload {other.Id}`: {error.LocalMessage}");
            }
        }
    }

    private async Task UndoAsync()
    {
        // The user's interrupt must not keep the machine from being put back as it was.
        if (_started is not null)
        {
            await _started.StopAsync(CancellationToken.None).ConfigureAwait(false);
            tell($"{request.Id} stopped; its data remains in {_started.Node.DataDirectory}");
        }

        if (_edit is not null)
        {
            tell(_edit.TryUndo()
                ? $"reverted the change to {config.FilePath}"
                : $"{config.FilePath} was modified in the meantime, so {request.Id} was not removed from it");
        }
    }

    /// <summary>Waits until the node has applied what was committed when it became a member, and has its vote.</summary>
    private async Task<string> WaitUntilCaughtUpAsync(
        WiberClient client, NodeConfig node, CancellationToken cancellationToken)
    {
        string role = request.IsLearner ? "learner" : "voter";
        long goal = (await client.GetMembersAsync(cancellationToken).ConfigureAwait(false)).CommitIndex;
        CatchUpPosition seen = default;
        long movedAt = Stopwatch.GetTimestamp();
        long reportedAt = 0;
        while (true)
        {
            ClusterMember? member = (await client.GetMembersAsync(cancellationToken).ConfigureAwait(false)).Nodes
                .FirstOrDefault(each => each.Id == node.Id);
            NodeStatus? status = await TryGetStatusAsync(client, node, cancellationToken).ConfigureAwait(false);
            if (member?.Role == role && status?.AppliedIndex >= goal)
            {
                tell($"{node.Id} has caught up{(request.IsLearner ? "" : " and is a voter")}");
                return role;
            }

            CatchUpStatus? catchUp = null;
            if (status is { Storage.IsComplete: false } or { ReceivedBytesPerSecond: > 0 }
                && Stopwatch.GetElapsedTime(reportedAt) >= ReportInterval)
            {
                catchUp = ReportProgress(await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false), node.Id);
                reportedAt = Stopwatch.GetTimestamp();
            }

            CatchUpPosition now = seen.Next(member?.Role, status, catchUp);
            movedAt = now == seen ? movedAt : Stopwatch.GetTimestamp();
            seen = now;
            if (Stopwatch.GetElapsedTime(movedAt) > StandstillMax)
            {
                throw new TimeoutException(
                    $"{node.Id} was added ({member?.Role ?? "since removed"}) but has made no progress catching up for "
                        + $"{StandstillMax.TotalSeconds:0} s; see its log, {NodeFiles.ConsoleLog(node.DataDirectory)}");
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private CatchUpStatus? ReportProgress(ClusterStatus status, string id)
    {
        CatchUpStatus? catchUp = status.Nodes.FirstOrDefault(node => node.Id == id)?.CatchUp;
        if (status.DescribeArchive(id) is { } fetching)
        {
            tell(catchUp is null ? fetching : $"{fetching}; {catchUp}");
        }
        else if (catchUp is not null)
        {
            tell($"{id} is catching up: {catchUp}");
        }

        return catchUp;
    }

    private static async Task<NodeStatus?> TryGetStatusAsync(
        WiberClient client, NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetStatusAsync(node.ClientUri, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException)
        {
            // Not now; how long that may go on is watched by the caller.
            return null;
        }
    }
}

/// <summary>How far a new node is. Any change counts as progress.</summary>
internal readonly record struct CatchUpPosition(string? Role, long LastIndex, long AppliedIndex, long ArchiveBytesMax, long? RemainingBytesMin)
{
    /// <summary>A fetch that keeps failing and starting over is not progress, so only the best sizes count.</summary>
    public CatchUpPosition Next(string? role, NodeStatus? status, CatchUpStatus? catchUp = null) => new(
        role,
        status?.LastLogIndex ?? 0,
        status?.AppliedIndex ?? 0,
        Math.Max(ArchiveBytesMax, status?.Storage is { } storage ? storage.ArchiveBytes + storage.FetchedBytes : 0),
        catchUp is null || catchUp.RemainingBytes >= RemainingBytesMin ? RemainingBytesMin : catchUp.RemainingBytes);
}

/// <summary>Specifies the node for <see cref="NodeAddition"/> to add.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Host">The host, or null for the host of the last node in cluster.toml.</param>
/// <param name="Port">The client port, or null for the next free port.</param>
/// <param name="PeerPort">The peer port, or null for the default.</param>
/// <param name="IsLearner">True to add a learner, which never votes.</param>
/// <param name="IsStartedElsewhere">True to skip starting the node on this machine.</param>
internal sealed record NewNodeRequest(
    string Id, string? Host, int? Port, int? PeerPort, bool IsLearner, bool IsStartedElsewhere)
{
    /// <summary>
    /// Gets the Kafka port. If null, a port is chosen if other nodes have one and the new node starts from this configuration.
    /// </summary>
    public int? KafkaPort { get; init; }
}

/// <summary>
/// The exception that is thrown when a request to add or remove a node conflicts with the cluster configuration.
/// </summary>
/// <param name="message">The description of the conflict.</param>
internal sealed class MemberChangeException(string message) : Exception(message);

/// <summary>Represents the result of adding or removing a node.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="Outcome"><c>added</c>, <c>removed</c>, or <c>was_no_member</c> if only cluster.toml had to be changed.</param>
/// <param name="Role"><c>voter</c> or <c>learner</c>, or null for a removed node.</param>
/// <param name="Pid">The ID of the node's local process, or null if none is running.</param>
/// <param name="DataDirectory">
/// The node's data directory, even after removal, or null if the node was not in cluster.toml.
/// </param>
internal sealed record MemberChangeResult(string Id, string Outcome, string? Role, int? Pid, string? DataDirectory);
