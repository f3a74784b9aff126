using System.Diagnostics;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;

namespace Wiber.Client.Lifecycle;

/// <summary>
/// Restarts the nodes of a running cluster one at a time, so that it keeps accepting messages. Each restart waits until all
/// members are up, have caught up and have a complete archive. The leader goes last, after transferring leadership. The procedure
/// stops at the first node that does not come back, and leaves the others untouched.
/// </summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="client">A client of the cluster.</param>
/// <param name="tell">A callback that receives progress messages.</param>
/// <param name="options">The restart options, or null to restart all nodes with <see cref="NodeControl"/>.</param>
internal sealed class RollingRestart(
    ClusterConfig config, WiberClient client, Action<string> tell, RollingRestartOptions? options = null)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly RollingRestartOptions _options = options ?? new RollingRestartOptions();

    /// <summary>Runs the rolling restart.</summary>
    /// <param name="cancellationToken">The token to cancel the operation. A node might be left stopped.</param>
    /// <returns>The nodes in the order in which they were restarted.</returns>
    /// <exception cref="RollingRestartException">The cluster is not healthy, or did not recover in time.</exception>
    public async Task<IReadOnlyList<RestartedNode>> RunAsync(CancellationToken cancellationToken = default)
    {
        List<NodeConfig> left = [.. config.Nodes.Where(node => _options.Nodes?.Contains(node.Id) != false)];
        var done = new List<RestartedNode>();
        ClusterStatus status = await WaitForAllAsync("nothing was restarted", cancellationToken).ConfigureAwait(false);
        await RequireRestartableAsync(left, cancellationToken).ConfigureAwait(false);
        await RequireCurrentVersionAsync(status.Leader, cancellationToken).ConfigureAwait(false);
        while (left.Count > 0)
        {
            NodeConfig next = left.FirstOrDefault(node => node.Id != status.Leader) ?? left[0];
            bool wasLeader = next.Id == status.Leader;
            left.Remove(next);
            string untouched = left.Count == 0 ? "" : $"; not restarted: {string.Join(", ", left.Select(node => node.Id))}";
            long start = Stopwatch.GetTimestamp();
            try
            {
                if (wasLeader && status.Nodes.Count(node => node.Member == true) > 1)
                {
                    tell($"transferring leadership from {next.Id}");
                    await client.MoveLeaderAsync(null, cancellationToken).ConfigureAwait(false);
                }

                tell($"restarting {next.Id}");
                start = Stopwatch.GetTimestamp();
                await RestartAsync(next, start, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception error)
                when (error is WiberApiException or NodeStartException or NodeControlException or TimeoutException)
            {
                throw new RollingRestartException($"{next.Id}: {error.Message}{untouched}", error);
            }

            status = await WaitForAllAsync($"{next.Id} was restarted{untouched}", cancellationToken).ConfigureAwait(false);
            await ControlOf(next).WaitUntilReadyAsync(tell, cancellationToken).ConfigureAwait(false);
            done.Add(new RestartedNode(next.Id, wasLeader, Stopwatch.GetElapsedTime(start)));
        }

        return done;
    }

    private async Task<ClusterStatus> WaitForAllAsync(string stand, CancellationToken cancellationToken)
    {
        try
        {
            return await new ClusterWait(client, tell) { RequiresArchives = true, RestartsOnProgress = _options.NodeDeadline is null }
                .WaitAsync(_options.NodeTimeout, node => node.Member != false, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException error)
        {
            throw new RollingRestartException($"{error.Message}; {stand}", error);
        }
    }

    private async Task RequireRestartableAsync(List<NodeConfig> nodes, CancellationToken cancellationToken)
    {
        try
        {
            foreach (NodeConfig node in _options.Command is null ? nodes : [])
            {
                if (await ControlOf(node).UsesApiToRestartAsync(cancellationToken).ConfigureAwait(false))
                {
                    tell($"{node.Id} will restart over the API, which does not update its program");
                    continue;
                }

                var process = new NodeProcess(config, node, _options.Process);
                process.RequireStartable();
                if (process.FindServices() is not null)
                {
                    tell($"{node.Id} will restart as a service, which does not update its program; `wiber service upgrade` does");
                }
            }
        }
        catch (Exception error) when (error is NodeControlException or NodeStartException)
        {
            throw new RollingRestartException(
                $"{error.Message}; nothing was restarted. To use ssh or a service manager, specify a restart command", error);
        }
    }

    private async Task RequireCurrentVersionAsync(string? leaderId, CancellationToken cancellationToken)
    {
        // The leader of a new cluster is not ready until it has raised the cluster version.
        if (config.FindNode(leaderId ?? "") is { } leader)
        {
            await ControlOf(leader).WaitUntilReadyAsync(tell, cancellationToken).ConfigureAwait(false);
        }

        (_, NodeStatus[] nodes) = await client.SurveyAsync(skipsDisconnected: false, cancellationToken).ConfigureAwait(false);
        if (RollingUpgrade.FindObstacle(nodes) is { } obstacle)
        {
            throw new RollingRestartException($"nothing was restarted: {obstacle}");
        }
    }

    private NodeControl ControlOf(NodeConfig node) =>
        new(config, node, () => client, _options.Process) { RestartTimeout = _options.NodeTimeout };

    private async Task RestartAsync(NodeConfig node, long start, CancellationToken cancellationToken)
    {
        if (_options.Command is not { } command)
        {
            await ControlOf(node).RestartAsync(cancellationToken).ConfigureAwait(false);
            return;
        }

        await ShellCommand.RunAsync(
            command
                .Replace("{id}", node.Id, StringComparison.Ordinal)
                .Replace("{host}", node.Host, StringComparison.Ordinal),
            cancellationToken).ConfigureAwait(false);
        while (!await ControlOf(node).HasStartedSinceAsync(start, cancellationToken).ConfigureAwait(false))
        {
            if (Stopwatch.GetElapsedTime(start) > _options.NodeTimeout)
            {
                throw new TimeoutException(
                    $"the restart command did not start a new node process within {_options.NodeTimeout.TotalSeconds:0} s; "
                    + "check that the command restarts this node");
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }
}

/// <summary>
/// The exception that is thrown when a rolling restart cannot start or is aborted. The message states the reason and which
/// nodes were not restarted.
/// </summary>
internal sealed class RollingRestartException(string message, Exception? innerException = null) : Exception(message, innerException);

/// <summary>Specifies which nodes a rolling restart includes and how they are restarted.</summary>
internal sealed record RollingRestartOptions
{
    /// <summary>Gets the IDs of the nodes to restart, or null for all nodes in cluster.toml.</summary>
    public IReadOnlyList<string>? Nodes { get; init; }

    /// <summary>
    /// Gets the shell command that restarts a node, with the placeholders <c>{id}</c> and <c>{host}</c>, or null to restart a
    /// local process directly and any other node over the API.
    /// </summary>
    public string? Command { get; init; }

    /// <summary>
    /// Gets how long the cluster may take to recover after each node. A value that you set is a deadline. The default is 2 minutes,
    /// which restart whenever a node that is catching up makes progress.
    /// </summary>
    public TimeSpan NodeTimeout
    {
        get => NodeDeadline ?? TimeSpan.FromMinutes(2);
        init => NodeDeadline = value;
    }

    /// <summary>Gets the process options, or null to use the defaults.</summary>
    public NodeProcessOptions? Process { get; init; }

    /// <summary>The value of <see cref="NodeTimeout"/> if the caller set it.</summary>
    internal TimeSpan? NodeDeadline { get; private init; }
}

/// <summary>Represents a node that was restarted and has caught up.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="WasLeader">Whether the node was the leader and transferred leadership first.</param>
/// <param name="Duration">The time from stopping the node until it had caught up.</param>
public sealed record RestartedNode(string Id, bool WasLeader, TimeSpan Duration);

/// <summary>Runs a command line that a user gave, as the system's shell understands it.</summary>
internal static class ShellCommand
{
    /// <summary>Runs it to its end; what it says goes where this process's output goes.</summary>
    /// <exception cref="RollingRestartException">It failed.</exception>
    public static async Task RunAsync(string command, CancellationToken cancellationToken)
    {
        // cmd does not know the escapes of ArgumentList. With /s, it removes only the outer quotation marks.
        ProcessStartInfo start = OperatingSystem.IsWindows()
            ? new(SystemProgram.Locate("cmd.exe"), $"/s /c \"{command}\"")
            : new("/bin/sh", ["-c", command]);
        using Process process = Process.Start(start)!;
        try
        {
            await process.WaitForExitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw;
        }

        if (process.ExitCode != 0)
        {
            throw new RollingRestartException($"the restart command \"{command}\" failed with exit code {process.ExitCode}");
        }
    }
}
