using System.Diagnostics;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Services;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Platform;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Processes;

/// <summary>
/// Controls the process of one local node: start, stop, kill, suspend, resume and state. It finds the process through the pid
/// file, and verifies the process identity before every signal. Instances are stateless, so any number of them, in any process,
/// can control the same node. A node that is installed as a service is started and stopped through its service manager.
/// </summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="node">The node.</param>
/// <param name="options">The process options, or null to use the defaults.</param>
internal sealed class NodeProcess(ClusterConfig config, NodeConfig node, NodeProcessOptions? options = null)
{
    /// <summary>How long the system may take to act on a signal that a process cannot refuse.</summary>
    private static readonly TimeSpan SignalTimeout = TimeSpan.FromSeconds(5);

    private readonly NodeProcessOptions _options = options ?? new NodeProcessOptions();

    /// <summary>Gets the node.</summary>
    public NodeConfig Node { get; } = node;

    /// <summary>Gets the state of the process.</summary>
    public NodeProcessState GetState() => NodeProcessState.Of(Find());

    /// <summary>Like <see cref="GetState"/>, but reports no process if the caller cannot read the data directory.</summary>
    internal NodeProcessState GetVisibleState() => NodeProcessState.Of(NodePidFile.FindCurrent(Node.DataDirectory));

    /// <summary>
    /// Starts the node, detached from this process and its terminal, and completes when its ports are bound; a leader might not
    /// be elected yet. Does nothing if the node is already running.
    /// </summary>
    /// <returns>The process ID.</returns>
    /// <exception cref="NodeStartException">The node failed to start. The message includes the node's error output.</exception>
    /// <exception cref="FileNotFoundException">The node executable was not found.</exception>
    public async Task<int> StartAsync(CancellationToken cancellationToken = default)
    {
        ServiceManager? services = FindServices();
        if ((services is null ? Find() : NodePidFile.FindCurrent(Node.DataDirectory)) is { } running)
        {
            return services is null || !running.IsDetached()
                ? running.Pid
                : throw new NodeStartException(
                    Node.Id, null, "", $"runs outside its service {services.NameOf(Node)}; restart the node to correct that");
        }

        RequireStartable();
        var starter = new NodeStarter(config, Node, _options);
        if (services is null)
        {
            return await starter.StartAsync(cancellationToken).ConfigureAwait(false);
        }

        try
        {
            await services.StartAsync(Node, starter.StartTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (SetupException error)
        {
            throw new NodeStartException(Node.Id, null, error.Message, "did not start", error);
        }

        return services.FindRecord(Node)?.FindProcess(Node)?.Pid
            ?? throw new NodeStartException(Node.Id, null, ExitReason.Describe(Node.DataDirectory), "exited after starting");
    }

    /// <summary>
    /// Stops the node gracefully, and kills it if it has not exited after <see cref="NodeProcessOptions.StopTimeout"/>.
    /// </summary>
    /// <exception cref="TimeoutException">The process did not exit even after it was killed.</exception>
    /// <exception cref="NodeControlException">The node's service could not be stopped.</exception>
    public async Task<NodeStopOutcome> StopAsync(CancellationToken cancellationToken = default)
    {
        if (FindServices() is not { } services)
        {
            return await StopProcessAsync(cancellationToken).ConfigureAwait(false);
        }

        bool wasUp = services.FindRecord(Node)?.FindProcess(Node) is not null;
        try
        {
            services.RequirePrivileges();
            if (GetState().State == NodeRunState.Suspended)
            {
                await ResumeAsync(cancellationToken).ConfigureAwait(false);
            }

            await services.StopAsync(Node, cancellationToken).ConfigureAwait(false);
        }
        catch (SetupException error)
        {
            throw new NodeControlException($"cannot stop the service {services.NameOf(Node)}: {error.Message}", error);
        }

        // A user can also start wiber-node outside the service.
        NodeStopOutcome outcome = await StopProcessAsync(cancellationToken).ConfigureAwait(false);
        return wasUp && outcome == NodeStopOutcome.WasDown ? NodeStopOutcome.Stopped : outcome;
    }

    /// <summary>Stops the process with signals, even if the node has a service.</summary>
    internal async Task<NodeStopOutcome> StopProcessAsync(CancellationToken cancellationToken)
    {
        if (Find() is not { } process)
        {
            return NodeStopOutcome.WasDown;
        }

        ProcessControl.Current.RequestStop(process);
        if (await Poll.UntilAsync(() => !process.IsCurrent(), _options.StopTimeout, cancellationToken).ConfigureAwait(false))
        {
            return NodeStopOutcome.Stopped;
        }

        await KillAsync(cancellationToken).ConfigureAwait(false);
        return NodeStopOutcome.Killed;
    }

    /// <summary>Kills the node immediately (SIGKILL or TerminateProcess), like a crash.</summary>
    /// <returns>False if the node was not running.</returns>
    /// <exception cref="TimeoutException">The process did not exit.</exception>
    public Task<bool> KillAsync(CancellationToken cancellationToken = default) =>
        SignalAsync(ProcessControl.Current.Kill, process => !process.IsCurrent(), "exit", cancellationToken);

    /// <summary>Suspends the process, like a long machine pause.</summary>
    /// <returns>False if the node is not running.</returns>
    /// <exception cref="TimeoutException">The process was not suspended in time.</exception>
    public Task<bool> SuspendAsync(CancellationToken cancellationToken = default) =>
        SignalAsync(ProcessControl.Current.Suspend, process => process.IsSuspended(), "suspend", cancellationToken);

    /// <summary>Resumes a suspended node.</summary>
    /// <returns>False if the node is not running.</returns>
    /// <exception cref="TimeoutException">The process did not resume in time.</exception>
    public Task<bool> ResumeAsync(CancellationToken cancellationToken = default) =>
        SignalAsync(ProcessControl.Current.Resume, process => !process.IsSuspended(), "resume", cancellationToken);

    /// <summary>Stops the node if it is running, and starts it.</summary>
    /// <returns>The new process ID.</returns>
    public async Task<int> RestartAsync(CancellationToken cancellationToken = default)
    {
        RequireStartable();
        await StopAsync(cancellationToken).ConfigureAwait(false);
        return await StartAsync(cancellationToken).ConfigureAwait(false);
    }

    internal ServiceManager? FindServices() => _options.Services ?? ServiceManager.Find(config, Node);

    /// <exception cref="NodeStartException">The node has a manager that the caller cannot use.</exception>
    internal void RequireStartable()
    {
        string? problem = FindServices() is { } services ? services.MissingPrivileges
            : OperatingSystem.IsLinux() ? ForeignManager.FindConflict(Node.DataDirectory)
            : null;
        if (problem is not null)
        {
            throw new NodeStartException(Node.Id, null, "", $"was left unchanged: {problem}");
        }
    }

    private NodePidFile? Find() => NodePidFile.TryReadCurrent(Node.DataDirectory);

    private async Task<bool> SignalAsync(
        Action<NodePidFile> send, Func<NodePidFile, bool> isDone, string verb, CancellationToken cancellationToken)
    {
        if (Find() is not { } process)
        {
            return false;
        }

        send(process);
        bool isGoneOrDone = await Poll.UntilAsync(
            () => !process.IsCurrent() || isDone(process), SignalTimeout, cancellationToken).ConfigureAwait(false);
        return isGoneOrDone
            ? true
            : throw new TimeoutException(
                $"process {process.Pid} of node {Node.Id} did not {verb} within {SignalTimeout.TotalSeconds:0} s");
    }
}

/// <summary>Specifies how node processes are started and stopped.</summary>
internal sealed record NodeProcessOptions
{
    /// <summary>Gets the path of the node executable, or null to locate it with <see cref="NodeExecutable"/>.</summary>
    public string? ExecutablePath { get; init; }

    /// <summary>Gets additional arguments, which follow those that identify the node. The default is none.</summary>
    public IReadOnlyList<string> Arguments { get; init; } = [];

    /// <summary>
    /// Gets how long a node may take to start before it is killed. The default is one minute, because a node may open a restored
    /// log, wait for its name to resolve, or run on a busy machine. Each 5 MB of its state store adds a second.
    /// </summary>
    public TimeSpan StartTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Gets how long a node may take to stop gracefully before it is killed. The default is 10 seconds.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Replaces the service manager of this machine in tests.</summary>
    internal ServiceManager? Services { get; init; }

    /// <summary>The clock of <see cref="StartTimeout"/>.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;
}

/// <summary>Waits for a state of another process, which nothing announces.</summary>
internal static class Poll
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    /// <summary>True as soon as the condition holds; false if it did not in time.</summary>
    public static async Task<bool> UntilAsync(Func<bool> condition, TimeSpan timeout, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (!condition())
        {
            if (Stopwatch.GetElapsedTime(start) >= timeout)
            {
                return false;
            }

            await Task.Delay(Interval, cancellationToken).ConfigureAwait(false);
        }

        return true;
    }
}
