using System.Diagnostics;
using System.Net.Sockets;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Client.Security;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Lifecycle;

/// <summary>
/// Controls a node wherever it runs, and reports only effects that it has confirmed. A process on this machine gets signals, or
/// is controlled through its service manager. Any other node is stopped and restarted over the API, which requires an admin token;
/// the remaining operations need the node's host.
/// </summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="node">The node.</param>
/// <param name="connect">Returns a client of the cluster, which the caller owns. It is called only if the API is needed.</param>
/// <param name="options">The process options, or null to use the defaults.</param>
internal sealed class NodeControl(
    ClusterConfig config, NodeConfig node, Func<WiberClient> connect, NodeProcessOptions? options = null)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly NodeProcess _process = new(config, node, options);
    private readonly NodeProcessOptions _options = options ?? new NodeProcessOptions();

    /// <summary>Gets the node.</summary>
    public NodeConfig Node => node;

    /// <summary>Gets how long a node may take to respond again after a restart over the API. The default is 2 minutes.</summary>
    public TimeSpan RestartTimeout { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>Whether the caller has already compared the node's address with the membership.</summary>
    internal bool IsAddressChecked { get; init; }

    private NodePidFile? LocalProcess => NodePidFile.FindCurrent(node.DataDirectory);

    private bool BelongsHere => config.Addresses is null && (_process.FindServices() is not null || LocalCluster.IsLocal(node));

    private bool ControlsService => _process.FindServices() is { MissingPrivileges: null };

    /// <summary>On a node's host, the usual remedy for a rejected request is sudo, not a token.</summary>
    private string ServiceRemedy => _process.FindServices() is { MissingPrivileges: { } problem } services
        ? $"; it is the service {services.NameOf(node)}, and {problem}"
        : "";

    /// <summary>Gets the state of the node's process on this machine, which is down if the node runs elsewhere.</summary>
    public NodeProcessState GetLocalState() => _process.GetVisibleState();

    /// <inheritdoc cref="NodeProcess.StartAsync"/>
    /// <exception cref="NodeControlException">The node belongs on another host.</exception>
    public Task<int> StartAsync(CancellationToken cancellationToken = default) =>
        BelongsHere ? _process.StartAsync(cancellationToken) : throw NeedsHost("start");

    /// <summary>Stops the node gracefully. A local process that does not exit in time is killed.</summary>
    /// <exception cref="NodeControlException">The node is still running, or its state is unknown.</exception>
    public async Task<NodeStopOutcome> StopAsync(CancellationToken cancellationToken = default)
    {
        // A service without a process may be about to restart.
        if (LocalProcess is not null || ControlsService)
        {
            return await _process.StopAsync(cancellationToken).ConfigureAwait(false);
        }

        if (!await IsRunningElsewhereAsync("stop", cancellationToken).ConfigureAwait(false))
        {
            return NodeStopOutcome.WasDown;
        }

        using var witness = new StopWitness();
        await witness.StartAsync(connect(), node, cancellationToken).ConfigureAwait(false);
        await RequestAsync("stop", "", cancellationToken).ConfigureAwait(false);
        long start = Stopwatch.GetTimestamp();
        while (!await HasStoppedAsync(witness, cancellationToken).ConfigureAwait(false))
        {
            await PauseAsync(start, _options.StopTimeout, "stop, but may still be running", cancellationToken)
                .ConfigureAwait(false);
        }

        return NodeStopOutcome.Stopped;
    }

    /// <summary>
    /// Restarts the node, or starts it if it is down and belongs on this machine. Over the API, the node restarts inside its
    /// process, so it rereads its configuration and certificates but keeps its program version.
    /// </summary>
    /// <returns>The process ID, or null if the process is not on this machine.</returns>
    /// <exception cref="NodeControlException">The node cannot be restarted from here, or did not come back.</exception>
    /// <exception cref="NodeStartException">The local process failed to start.</exception>
    public async Task<int?> RestartAsync(CancellationToken cancellationToken = default)
    {
        if (!await UsesApiToRestartAsync(cancellationToken).ConfigureAwait(false))
        {
            return await _process.RestartAsync(cancellationToken).ConfigureAwait(false);
        }

        long start = Stopwatch.GetTimestamp();
        await RequestAsync("restart", "", cancellationToken).ConfigureAwait(false);
        while (!await HasStartedSinceAsync(start, cancellationToken).ConfigureAwait(false))
        {
            await PauseAsync(start, RestartTimeout, "restart, but is not back", cancellationToken).ConfigureAwait(false);
        }

        return LocalProcess?.Pid;
    }

    /// <inheritdoc cref="NodeProcess.KillAsync"/>
    /// <exception cref="NodeControlException">The process is not on this machine.</exception>
    public Task<bool> KillAsync(CancellationToken cancellationToken = default) =>
        SignalAsync("kill", _process.KillAsync, cancellationToken);

    /// <inheritdoc cref="NodeProcess.SuspendAsync"/>
    /// <exception cref="NodeControlException">The process is not on this machine.</exception>
    public Task<bool> SuspendAsync(CancellationToken cancellationToken = default) =>
        SignalAsync("suspend", _process.SuspendAsync, cancellationToken);

    /// <inheritdoc cref="NodeProcess.ResumeAsync"/>
    /// <exception cref="NodeControlException">The process is not on this machine.</exception>
    public Task<bool> ResumeAsync(CancellationToken cancellationToken = default) =>
        SignalAsync("resume", _process.ResumeAsync, cancellationToken);

    /// <inheritdoc cref="ReadinessWait"/>
    /// <exception cref="NodeStartException">The local process has exited meanwhile.</exception>
    internal async Task WaitUntilReadyAsync(Action<string> warn, CancellationToken cancellationToken)
    {
        try
        {
            bool IsDown() => _process.GetVisibleState().State == NodeRunState.Down;

            bool wasRunning = !IsDown();
            List<string> warnings = [];
            await new ReadinessWait(config, connect(), warnings.Add).RunAsync([node], cancellationToken).ConfigureAwait(false);

            // A failing node closes its ports before it exits.
            if (warnings.Count > 0 && wasRunning && !LocalCluster.HasListener(node)
                && await Poll.UntilAsync(IsDown, TimeSpan.FromSeconds(5), cancellationToken).ConfigureAwait(false))
            {
                throw new NodeStartException(node.Id, null, ExitReason.Describe(node.DataDirectory), "exited after starting");
            }

            warnings.ForEach(warn);
        }
        catch (SecurityFileException error)
        {
            // Starting a local process needs neither the token file nor the CA.
            warn($"cannot check whether {node.Id} is ready: {error.Message}");
        }
    }

    /// <summary>
    /// Decides how to restart the node. If that is over the API, the node confirms that it would accept the request.
    /// </summary>
    /// <exception cref="NodeControlException">The node cannot be restarted from here.</exception>
    internal async Task<bool> UsesApiToRestartAsync(CancellationToken cancellationToken)
    {
        NodePidFile? local = LocalProcess;
        if (local is null && ControlsService)
        {
            return false;
        }

        if (local is null && !await IsRunningElsewhereAsync("restart", cancellationToken).ConfigureAwait(false))
        {
            return BelongsHere ? false : throw NeedsHost("start");
        }

        // A process that was not started detached belongs to a service manager or a terminal. Replacing it would take it from
        // them.
        if (local is not null && (config.Security.Tokens is null || local.IsDetached()))
        {
            return false;
        }

        try
        {
            await RequestAsync("restart", "?validateOnly=true", cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (NodeControlException error)
            when (local is not null && error.InnerException is not WiberApiException { Code: "invalid_config" })
        {
            return false;
        }
    }

    /// <summary>Returns whether the node responds, and started after a <see cref="Stopwatch"/> timestamp.</summary>
    internal async Task<bool> HasStartedSinceAsync(long timestamp, CancellationToken cancellationToken)
    {
        // Measured first, so that a slow response does not make the old instance look new.
        TimeSpan elapsed = Stopwatch.GetElapsedTime(timestamp);
        return await FindStatusAsync(cancellationToken).ConfigureAwait(false) is { } status
            && status.Node == node.Id && status.UptimeMs <= elapsed.TotalMilliseconds;
    }

    private async Task<bool> SignalAsync(
        string verb, Func<CancellationToken, Task<bool>> send, CancellationToken cancellationToken)
    {
        if (LocalProcess is not null)
        {
            return await send(cancellationToken).ConfigureAwait(false);
        }

        return BelongsHere && !await IsRunningElsewhereAsync(verb, cancellationToken).ConfigureAwait(false)
            ? false
            : throw NeedsHost(verb);
    }

    /// <summary>Finds out whether a node that has no local process is running.</summary>
    /// <exception cref="NodeControlException">That cannot be determined.</exception>
    private async Task<bool> IsRunningElsewhereAsync(string verb, CancellationToken cancellationToken)
    {
        // This folder has the node's data and no process uses it. A node at the address runs from a copy, and is not ours to stop.
        if (BelongsHere && File.Exists(NodeFiles.Identity(node.DataDirectory)) && !NodeLock.IsHeld(node.DataDirectory))
        {
            return false;
        }

        try
        {
            NodeStatus status = await connect().RequireStatusAsync(node.ClientUri, cancellationToken).ConfigureAwait(false);
            bool isOwn = status.Node == node.Id && (status.Cluster ?? config.Name) == config.Name;
            return isOwn || BelongsHere
                ? isOwn
                : throw new NodeControlException(
                    $"cannot {verb} {node.Id}: its address {node.ClientUri.Authority} belongs to node {status.Node} of cluster "
                    + $"{status.Cluster}; check the configuration");
        }
        catch (WiberApiException error)
        {
            if (!IsAddressChecked && config.Addresses is null && error.Code == WiberErrorCodes.Unreachable)
            {
                ClusterStatus? cluster = await ClusterControl.FindStatusToStopAsync(connect(), cancellationToken).ConfigureAwait(false);
                StaleConfig.ThrowIfMoved(cluster?.Nodes.FirstOrDefault(each => each.Id == node.Id), $"{verb} {node.Id}");
            }

            string state = error.Code == WiberErrorCodes.Unreachable ? ", which may be running" : "";
            return ProvesDown(error)
                ? false
                : throw new NodeControlException($"cannot {verb} {node.Id}{state}: {error.LocalMessage}{ServiceRemedy}", error);
        }
    }

    private async Task<bool> HasStoppedAsync(StopWitness witness, CancellationToken cancellationToken)
    {
        try
        {
            await connect().GetStatusAsync(node.ClientUri, cancellationToken).ConfigureAwait(false);
            return false;
        }
        catch (WiberApiException error)
        {
            // No other node is left to confirm the stop of an entry. Its proxy reports that, or its port forward closes the connection.
            return witness.HasSeenStop || ProvesDown(error) || (connect().FindEntryMember(node) == node.Id && IsEntryGone(error));
        }
    }

    private static bool IsEntryGone(WiberApiException error) =>
        error is { Code: "http_502" or "http_503" } or { Code: WiberErrorCodes.Unreachable, IsEntryClosed: true };

    /// <summary>
    /// Silence proves nothing about another host. A local node is down if its folder has no process or its port is free.
    /// </summary>
    private bool ProvesDown(WiberApiException error) => error.Code == WiberErrorCodes.OtherCluster
        || error.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused }
        || (error.Code == WiberErrorCodes.Unreachable && config.View is null && node.ClientUri.IsLoopback
            && (File.Exists(NodeFiles.Identity(node.DataDirectory)) || !PortState.IsTaken(node.Host, node.Port)));

    private async Task RequestAsync(string verb, string query, CancellationToken cancellationToken)
    {
        try
        {
            await connect().ControlAsync(node, verb + query, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error)
        {
            string result =
                error.Status is null && query.Length == 0 ? $"{node.Id} did not confirm the {verb}" : $"cannot {verb} {node.Id}";
            throw new NodeControlException($"{result}: {error.LocalMessage}{ServiceRemedy}", error);
        }
    }

    /// <summary>Returns the node's status, or null if it does not respond.</summary>
    private async Task<NodeStatus?> FindStatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await connect().GetStatusAsync(node.ClientUri, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException)
        {
            return null;
        }
    }

    private Task PauseAsync(long start, TimeSpan timeout, string state, CancellationToken cancellationToken) =>
        Stopwatch.GetElapsedTime(start) < timeout
            ? Task.Delay(PollInterval, cancellationToken)
            : throw new NodeControlException(
                $"{node.Id} accepted the request to {state} after {timeout.TotalSeconds:0} s; "
                + $"check its log and its service on {node.Host}");

    private NodeControlException NeedsHost(string verb) => new(
        BelongsHere
            ? $"cannot {verb} {node.Id}: it responds at {node.ClientUri.Authority}, but has no process in {node.DataDirectory}; "
                + "use the service manager or the cluster.toml that started it"
            : $"cannot {verb} {node.Id} over the API; run the command on its host, {node.Host}, with that host's cluster.toml");
}

/// <summary>
/// The exception that is thrown when an operation on a node is not possible from this machine, or its effect cannot be confirmed.
/// </summary>
/// <param name="message">The reason and the remedy.</param>
/// <param name="innerException">The exception that caused this one, or null.</param>
internal sealed class NodeControlException(string message, Exception? innerException = null) : Exception(message, innerException);
