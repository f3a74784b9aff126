using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node.Api;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Clock;
using Wiber.Node.Metrics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Host;

/// <summary>Runs <see cref="NodePhase.Serving"/> once: until a stop, a restart or a failure.</summary>
internal sealed class ServingPhase(NodeSession session, Action<string> stopProcess) : INodeLifetime
{
    private static readonly TimeSpan HandOverTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ServerStopTime = TimeSpan.FromMilliseconds(500);

    private readonly TaskCompletionSource<Exception?> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private NodeSetup Setup => session.Setup;

    public void Stop() => stopProcess("API request");

    /// <summary>
    /// The process stays, so a restart works the same under systemd, as a Windows service, in a container and after wiber up.
    /// </summary>
    public void Restart()
    {
        session.Logger.LogInformation("[{Node}] restarting: API request", Setup.Node.Id);
        _end.TrySetResult(null);
    }

    public async Task ValidateRestartAsync()
    {
        try
        {
            var next = new NodeSetup(Setup.CommandLine);
            await NodeSecurity.Load(next.Cluster, next.Node, NullLogger.Instance).DisposeAsync();
        }
        catch (StartException exception)
        {
            throw new ClusterConfigException(
                Setup.ConfigPath, null, null, $"node \"{Setup.Node.Id}\" cannot start with this file", exception);
        }
    }

    /// <exception cref="ServingFailedException">A part of the running node has failed.</exception>
    public async Task RunAsync(long rebuildAllowedAtMs, Action onUp, CancellationToken stop)
    {
        using CancellationTokenRegistration registration = stop.Register(() => _end.TrySetResult(null));
        try
        {
            await ServeAsync(rebuildAllowedAtMs, onUp);
        }
        catch (Exception exception) when (_end.Task is { IsCompleted: true, Result: not null } && ExitCode.Of(exception) is not null)
        {
            // The first failure decides the next phase.
            session.Logger.LogWarning("[{Node}] cannot close its files: {Reason}", Setup.Node.Id, exception.Message);
        }

        if (await _end.Task is { } failure)
        {
            // A service manager must not restart a copy.
            throw failure is DuplicateNodeException ? new StartException(failure.Message, failure) : new ServingFailedException(failure);
        }
    }

    private async Task ServeAsync(long rebuildAllowedAtMs, Action onUp)
    {
        // Never disposed: connections may still hold the token, and a source without a timer owns no resources.
        var stopping = new CancellationTokenSource();
        await using NodeSecurity security = NodeSecurity.Load(Setup.Cluster, Setup.Node, session.Logger);
        var parts = new DaemonParts(
            session.Settings, session.Disk, session.Deleted, security, CreateClockSource(), session.Logger,
            exception => _end.TrySetResult(exception), stopping.Token);
        await using DaemonNode node = DaemonNode.Open(parts with { RebuildAllowedAtMs = rebuildAllowedAtMs });
        await using NodeServer server = NodeWebServer.Build(
            api => node.Export(api.AddSingleton(session.Loggers).AddSingleton<INodeLifetime>(this)), session.Addresses);
        using var meter = new NodeMeter(
            node.Metrics.Metrics,
            ProgramVersion.Text,
            MetricSample.Label("wiber.node", Setup.Node.Id),
            MetricSample.Label("wiber.cluster", Setup.Cluster.Name));
        await StartServerAsync(server);
        node.Start(server.Services.GetRequiredService<TokenChanges>());
        onUp();
        _ = RestartForNewAddressAsync(stopping.Token);

        if (await _end.Task is { } failure)
        {
            // Closing the files can hang on a failed disk.
            session.Logger.LogError("[{Node}] closing its files: {Reason}", Setup.Node.Id, failure.Message);
        }
        else
        {
            await HandOverAsync(node, session.Logger);
        }

        session.LastMembers = node.Loop.Status.Membership;
        await stopping.CancelAsync();
        await StopServerAsync(server);
    }

    /// <summary>The listeners are bound once, so only a restart adds an address.</summary>
    private async Task RestartForNewAddressAsync(CancellationToken stopping)
    {
        if (await session.WatchAddressesAsync(stopping) is { } address && _end.TrySetResult(null))
        {
            session.Logger.LogInformation("[{Node}] restarting: to listen on the new address {Address}", Setup.Node.Id, address);
        }
    }

    private IClockSource CreateClockSource()
    {
        var system = new SystemClockSource();
        return Setup.CommandLine.TestClock == default ? system : new ShiftedClockSource(system, Setup.CommandLine.TestClock);
    }

    private async Task StartServerAsync(NodeServer server)
    {
        try
        {
            await server.StartAsync();
        }
        catch (Exception exception) when (exception is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse }
            or IOException { InnerException: Microsoft.AspNetCore.Connections.AddressInUseException })
        {
            throw new StartException(PortProblem.Describe(Setup.ConfigPath, Setup.Cluster, Setup.Node), exception);
        }
        catch (SocketException exception)
        {
            string message = $"{Setup.ConfigPath}: node {Setup.Node.Id} cannot listen on {Setup.Node.Listen ?? Setup.Node.Host}: {exception.Message}";

            // An address that was lost during recovery may return, so the service manager must restart the node.
            throw exception.SocketErrorCode == SocketError.AddressNotAvailable && !Setup.CommandLine.HasLauncher
                ? new IOException(message, exception)
                : new StartException(message, exception);
        }
    }

    /// <summary>A leader that stops gracefully transfers its leadership, which saves an election timeout.</summary>
    private static async Task HandOverAsync(DaemonNode node, ILogger logger)
    {
        using var timeout = new CancellationTokenSource(HandOverTime);
        try
        {
            if (!await node.Loop.TransferLeadershipAsync(null, timeout.Token))
            {
                return;
            }

            while (node.Loop.Status.Role == Role.Leader)
            {
                await Task.Delay(5, timeout.Token);
            }
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or System.Threading.Channels.ChannelClosedException)
        {
            logger.LogWarning("the leadership transfer did not complete in time; stopping anyway");
        }
    }

    private static async Task StopServerAsync(NodeServer server)
    {
        using var timeout = new CancellationTokenSource(ServerStopTime);
        try
        {
            await server.StopAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            // The remaining connections are aborted.
        }
    }
}

/// <summary>Wraps the failure that ended a running node, as opposed to one that kept it from starting.</summary>
internal sealed class ServingFailedException(Exception failure) : Exception(failure.Message, failure);
