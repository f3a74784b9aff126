using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Client.Files;
using Wiber.Client.Processes;
using Wiber.Client.Security;
using Wiber.Node.Api;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Broker.Lookups;
using Wiber.Node.Clock;
using Wiber.Node.Jobs;
using Wiber.Node.Jobs.Digests;
using Wiber.Node.Metrics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Host;

/// <summary>The life of the daemon: from its command line to its exit code.</summary>
internal sealed class NodeHost : INodeLifetime
{
    private static readonly TimeSpan LockPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan HandOverTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ServerStopTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RoomInterval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource<Exception?> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly NodeCommandLine _commandLine;
    private readonly Action? _onUp;
    private readonly CancellationToken _stop;
    private readonly string _configPath;
    private readonly ClusterConfig _cluster;
    private readonly NodeConfig _node;
    private ILogger _logger = NullLogger.Instance;
    private volatile bool _isStopRequested;
    private volatile bool _isRestartRequested;
    private IPAddress[] _listenAddresses = [];
    private bool _wasUp;
    private Exception? _corruption;
    private OwnedDisk _disk = null!;

    private NodeHost(NodeCommandLine commandLine, Action? onUp, CancellationToken stop)
    {
        _commandLine = commandLine;
        _onUp = onUp;
        _stop = stop;
        _configPath = ClusterConfig.Locate(commandLine.ConfigPath);
        _cluster = LoadConfig();
        _node = _cluster.FindNode(commandLine.Id) ?? throw new StartException(
            $"{_configPath}: node \"{commandLine.Id}\" is not defined; "
            + $"the file defines {string.Join(", ", _cluster.Nodes.Select(each => each.Id))}");
        commandLine.TestClock.RequireLoopback(_cluster);
    }

    /// <summary>Whether an earlier instance in this process has already detached and reported that it is up.</summary>
    private bool IsRestarted { get; init; }

    /// <inheritdoc cref="DigestParts.RebuildAllowedAtMs"/>
    private long RebuildAllowedAtMs { get; set; }

    /// <summary>A stop overrides a restart, whichever was requested first.</summary>
    private bool Restarts => _isRestartRequested && !_isStopRequested;

    public void Stop() => Stop("API request");

    /// <summary>
    /// The process stays, so a restart works the same under systemd, as a Windows service, in a container and after wiber up.
    /// </summary>
    public void Restart()
    {
        _logger.LogInformation("[{Node}] restarting: API request", _node.Id);
        _isRestartRequested = true;
        _end.TrySetResult(null);
    }

    public async Task ValidateRestartAsync()
    {
        try
        {
            var next = new NodeHost(_commandLine, null, _stop);
            await NodeSecurity.Load(next._cluster, next._node, NullLogger.Instance).DisposeAsync();
        }
        catch (StartException exception)
        {
            throw new ClusterConfigException(
                _configPath, null, null, $"node \"{_node.Id}\" cannot start with this file", exception);
        }
    }

    private void Stop(string reason)
    {
        _logger.LogInformation("[{Node}] stopping: {Signal}", _node.Id, reason);
        _isStopRequested = true;
        _end.TrySetResult(null);
    }

    private ClusterConfig LoadConfig()
    {
        ClusterConfig cluster = ClusterConfig.LoadWithEnvironment(_configPath);
        return _commandLine.DataRoot is { } root ? cluster.WithDataDirectory(root) : cluster;
    }

    /// <summary>Runs a node until it is told to stop or fails.</summary>
    /// <param name="commandLine">Which, and how.</param>
    /// <param name="onUp">Called when it serves, and when it waits for its address: Windows cannot stop a starting service.</param>
    /// <param name="stop">Stops it in good order, as a signal does.</param>
    /// <returns>One of <see cref="ExitCode"/>.</returns>
    public static async Task<int> RunAsync(NodeCommandLine commandLine, Action? onUp = null, CancellationToken stop = default)
    {
        using IDisposable? files = NodeExecutable.HoldOwnFiles();
        try
        {
            return await RunWhereThereIsRoomAsync(commandLine, onUp, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return ExitCode.Done;
        }
        catch (Exception exception) when (ExitCode.Of(exception) is not null)
        {
            await Console.Error.WriteLineAsync(exception.Message);
            return ExitCode.Of(exception)!.Value;
        }
    }

    /// <summary>
    /// On a full disk a node starts with the room that it kept for that, and waits like one that runs. If even that is not enough,
    /// it begins again until it is: who started it may not do so a second time.
    /// </summary>
    private static async Task<int> RunWhereThereIsRoomAsync(
        NodeCommandLine commandLine, Action? onUp, CancellationToken stop)
    {
        bool isTold = false;
        bool isRestarted = false;
        long rebuildAllowedAtMs = 0;
        while (true)
        {
            var host = new NodeHost(commandLine, onUp, stop) { IsRestarted = isRestarted, RebuildAllowedAtMs = rebuildAllowedAtMs };
            try
            {
                int exitCode = await host.RunAsync();
                if (exitCode != ExitCode.Done || !host.Restarts)
                {
                    return exitCode;
                }

                isRestarted |= host._wasUp;
                rebuildAllowedAtMs = host.RebuildAllowedAtMs;
                continue;
            }
            catch (Exception exception) when (!commandLine.IsOffline && IsDiskFull(exception))
            {
                if (SpaceLedger.TryFreeForStart(host._node.DataDirectory))
                {
                    continue;
                }

                if (!isTold)
                {
                    await Console.Error.WriteOrDropAsync(
                        $"{exception.Message}; node {commandLine.Id} is waiting for free disk space{Environment.NewLine}");
                    isTold = true;
                }
            }

            await Task.Delay(RoomInterval, stop);
        }
    }

    private static bool IsDiskFull(Exception exception) =>
        exception is DiskFullException or BrokerStoreFullException
        || (exception is IOException && DiskErrors.IsFull(exception.HResult));

    private async Task<int> RunAsync()
    {
        var physical = new PhysicalDisk(_node.DataDirectory);
        using NodeLock folder = await TakeFolderAsync();
        if (_commandLine.IsOffline)
        {
            return await WorkOfflineAsync();
        }

        using OwnedDisk disk = _disk = OwnedDisk.Claim(physical, RandomNumber.Next());
        NodePidFile self = NodePidFile.OfThisProcess(_node.Id, _cluster.Name) with
        {
            DataDirectory = _node.DataDirectory,
            Version = ProgramVersion.Text,
        };
        self.Write(_node.DataDirectory);
        try
        {
            await using var file = new LogFile(
                NodeFiles.ConsoleLog(_node.DataDirectory),
                _commandLine.IsDetached ? null : Console.Out,
                _commandLine.LogFormat ?? _cluster.Log.Format)
            {
                CopiesToJournal = Journal.IsStandardOutput,
                MayRotate = disk.TryVerify,
            };
            using var loggers = new LoggerFactory([new LogFileProvider(file)], CreateLogFilter());
            return await ServeAsync(self, loggers);
        }
        finally
        {
            if (disk.TryVerify())
            {
                NodePidFile.Delete(_node.DataDirectory);
            }
        }
    }

    private static LoggerFilterOptions CreateLogFilter() => new LoggerFilterOptions { MinLevel = LogLevel.Information }
        .AddFilter("Microsoft", LogLevel.Warning)
        // It makes an activity and a scope for every request as long as anyone might log it; the node has its own.
        .AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);

    private async Task<int> WorkOfflineAsync()
    {
        using ILoggerFactory loggers = LoggerFactory.Create(logging => { });
        using SignalWatch signals = SignalWatch.Start(_ => _stopping.Cancel());
        var work = new OfflineWork(_cluster, _node, loggers);
        try
        {
            if (_commandLine.BackupPath is { } target)
            {
                BackupSummary made = await work.BackupAsync(target, _stopping.Token);
                Console.WriteLine($"{made.Path}: {made.Bytes} bytes, up to entry {made.Manifest.LastIndex}");
            }
            else
            {
                BackupManifest restored = await work.RestoreAsync(_commandLine.RestorePath!, Console.Error.WriteLine, _stopping.Token);
                Console.WriteLine(
                    $"{_node.DataDirectory}: restored from a backup of cluster {restored.Cluster} up to entry {restored.LastIndex}");
            }

            return ExitCode.Done;
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            await Console.Error.WriteLineAsync("interrupted; nothing was changed");
            return ExitCode.Failed;
        }
    }

    private async Task<NodeLock> TakeFolderAsync()
    {
        long deadline = Environment.TickCount64 + (long)LockPatience.TotalMilliseconds;
        while (true)
        {
            if (NodeLock.TryAcquire(_node.DataDirectory) is { } taken)
            {
                return taken;
            }

            // A node that was just killed may still be on its way out.
            if (Environment.TickCount64 > deadline)
            {
                throw new StartException($"node {_node.Id} is already running: another process has locked {_node.DataDirectory}; "
                    + "stop that process first");
            }

            await Task.Delay(50);
        }
    }

    private string Address(int? port) => port is null ? "off" : $"{_node.Host}:{port}";

    private async Task<int> ServeAsync(NodePidFile self, ILoggerFactory loggers)
    {
        ILogger logger = loggers.CreateLogger(_node.Id);
        try
        {
            return await ServeOrRebuildAsync(self, loggers, logger);
        }
        catch (Exception exception) when (!IsDiskFull(exception))
        {
            // Whoever started the node may not be there to hear it.
            object reason = ExitCode.Of(exception) is null ? exception : exception.Message;
            logger.LogCritical("[{Node}] ENDS: {Reason}", _node.Id, reason);
            throw;
        }
    }

    /// <summary>Corruption can end a node at startup, or when it is up.</summary>
    private async Task<int> ServeOrRebuildAsync(NodePidFile self, ILoggerFactory loggers, ILogger logger)
    {
        int exitCode = ExitCode.Failed;
        try
        {
            exitCode = await ServeAsync(self, loggers, logger);
        }
        catch (Exception exception) when (!_isStopRequested && Rebuild.IsNeededAfter(exception))
        {
            _corruption = exception;
        }
        catch (BrokerStoreException exception) when (exception.IsCorrupt)
        {
            RestartToRebuildState(exception);
            exitCode = ExitCode.Done;

            // A disk that corrupts every new store must not cause a busy loop.
            await Task.Delay(RoomInterval, _stop);
        }
        catch (Exception exception) when (_corruption is not null && ExitCode.Of(exception) is not null)
        {
            logger.LogWarning("[{Node}] cannot close the corrupt files: {Reason}", _node.Id, exception.Message);
        }

        if (_corruption is null || _isStopRequested)
        {
            return exitCode;
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_stop);
        using SignalWatch signals = SignalWatch.Start(reason =>
        {
            Stop(reason);
            stop.Cancel();
        });

        // An unhandled SIGHUP would end the process. The restart reads the settings anyway.
        using IDisposable? reloads = SignalWatch.StartReloads(_commandLine.IsDetached, () => { });
        try
        {
            await new Rebuild(_cluster, _node, _listenAddresses, logger).RunAsync(_corruption, stop.Token);
            _isRestartRequested = true;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            _isStopRequested = true;
        }

        return ExitCode.Done;
    }

    private async Task<int> ServeAsync(NodePidFile self, ILoggerFactory loggers, ILogger logger)
    {
        logger.LogInformation(
            "[{Node}] API {Host}:{Port} | RPC {Host}:{PeerPort} | lines {LinePort} | chat {ChatPort} | Kafka {KafkaPort} "
            + "| pid {Pid}",
            _node.Id,
            _node.Host,
            _node.Port,
            _node.Host,
            _node.PeerPort,
            Address(_node.LinePort),
            Address(_node.ChatPort),
            Address(_node.KafkaPort),
            Environment.ProcessId);
        _logger = logger;
        using SignalWatch signals = SignalWatch.Start(Stop);
        using CancellationTokenRegistration stop = _stop.Register(() => Stop("service manager"));

        var settings = new LiveSettings(_cluster, _node, LoadConfig);
        using IDisposable? reloads = SignalWatch.StartReloads(_commandLine.IsDetached, () => Reload(settings, logger));
        var listen = new ListenAddresses(_configPath, _cluster, _node, _commandLine.HasLauncher) { OnWaiting = _onUp };
        if (await listen.WaitAsync(_end.Task, logger) is not { } addresses)
        {
            return ExitCode.Done;
        }

        PlaintextRule.Require(_configPath, _cluster, _node, addresses);
        _listenAddresses = addresses;
        await using NodeSecurity security = NodeSecurity.Load(_cluster, _node, logger);
        await using NodeServices services = NodeServices.Open(
            _cluster,
            _node,
            settings,
            _disk,
            security,
            CreateClockSource(),
            _cluster.Nodes.Count > 1 ? RebuildAllowedAtMs : long.MaxValue,
            loggers,
            exception => _end.TrySetResult(exception),
            _stopping.Token);
        await using NodeServer server = BuildServer(services, addresses, loggers);
        using var meter = new NodeMeter(
            services.Context.Metrics.Metrics,
            ProgramVersion.Text,
            MetricSample.Label("wiber.node", _node.Id),
            MetricSample.Label("wiber.cluster", _cluster.Name));
        await StartServerAsync(server);
        services.Start();
        SayWhereItListens(self, logger);
        if (_commandLine.IsDetached && !IsRestarted)
        {
            Detachment.Leave(NodeFiles.CrashLog(_node.DataDirectory));
        }

        Notify(SystemdNotice.Ready, logger);
        if (!IsRestarted)
        {
            _onUp?.Invoke();
        }

        _wasUp = true;
        Exception? failure = await _end.Task;
        if (services.Context.Digests.IsDiverged)
        {
            // An operator's restart allows another attempt.
            RebuildAllowedAtMs = failure is null ? 0 : Environment.TickCount64 + DigestJob.RebuildIntervalMs;
        }

        if (failure is BrokerStoreException { IsCorrupt: true })
        {
            RestartToRebuildState(failure);
            failure = null;
        }

        _corruption = Rebuild.IsNeededAfter(failure) ? failure : null;
        if (!Restarts && _corruption is null)
        {
            // After this notice, systemd kills a process that does not exit.
            Notify(SystemdNotice.Stopping, logger);
        }

        if (failure is not null)
        {
            logger.LogCritical(failure, "[{Node}] STOPS: continuing after this error could lose or duplicate messages", _node.Id);
        }
        else
        {
            await HandOverAsync(services, logger);
        }

        await _stopping.CancelAsync();
        await StopServerAsync(server);
        return failure is null ? ExitCode.Done : ExitCode.Failed;
    }

    private void RestartToRebuildState(Exception corruption)
    {
        _logger.LogError("[{Node}] restarting to rebuild its state: {Reason}", _node.Id, corruption.Message);
        _isRestartRequested = true;
    }

    /// <summary>Clients on this machine know by it that the address is this node's, and need not ask.</summary>
    private void SayWhereItListens(NodePidFile self, ILogger logger)
    {
        try
        {
            (self with { Url = _node.ClientUri.GetLeftPart(UriPartial.Authority) }).Write(_node.DataDirectory);
        }
        catch (IOException exception)
        {
            logger.LogWarning("[{Node}] cannot write the node's address to the pid file: {Reason}", _node.Id, exception.Message);
        }
    }

    private void Notify(string state, ILogger logger)
    {
        try
        {
            SystemdNotice.Send(state);
        }
        catch (SocketException exception)
        {
            logger.LogWarning("[{Node}] cannot send {State} to systemd: {Reason}", _node.Id, state, exception.Message);
        }
    }

    private void Reload(LiveSettings settings, ILogger logger)
    {
        try
        {
            logger.LogInformation("[{Node}] RELOAD -> {Outcome}", _node.Id, settings.Reload());
        }
        catch (ClusterConfigException exception)
        {
            logger.LogError("[{Node}] RELOAD -> {Reason}; the previous settings remain in effect", _node.Id, exception.Message);
        }
    }

    private IClockSource CreateClockSource()
    {
        var system = new SystemClockSource();
        return _commandLine.TestClock == default ? system : new ShiftedClockSource(system, _commandLine.TestClock);
    }

    private NodeServer BuildServer(NodeServices services, IPAddress[] addresses, ILoggerFactory loggers)
    {
        var streams = new PeerEndpoint(
            _cluster.Name,
            PeerProtocol.Group,
            services.Context.Self,
            services.Peers,
            services.Loop,
            loggers.CreateLogger(_node.Id));
        return NodeWebServer.Build(services.Context, addresses, streams, services.PeerClient, this, loggers);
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
            throw new StartException(PortProblem.Describe(_configPath, _cluster, _node), exception);
        }
        catch (SocketException exception)
        {
            string message = $"{_configPath}: node {_node.Id} cannot listen on {_node.Listen ?? _node.Host}: {exception.Message}";

            // An address that was lost during recovery may return, so the service manager must restart the node.
            throw exception.SocketErrorCode == SocketError.AddressNotAvailable && !_commandLine.HasLauncher
                ? new IOException(message, exception)
                : new StartException(message, exception);
        }
    }

    /// <summary>A leader that stops in peace names its successor, so that nobody has to wait for an election timeout.</summary>
    private static async Task HandOverAsync(NodeServices services, ILogger logger)
    {
        using var timeout = new CancellationTokenSource(HandOverTime);
        try
        {
            if (!await services.Loop.TransferLeadershipAsync(null, timeout.Token))
            {
                return;
            }

            while (services.Loop.Status.Role == Role.Leader)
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
            // Whoever still holds a connection is cut off.
        }
    }
}

/// <summary>How the daemon ends, as scripts see it.</summary>
internal static class ExitCode
{
    public const int Done = 0;

    /// <summary>Something failed while the node ran; the log says what.</summary>
    public const int Failed = 1;

    /// <summary>The command line, cluster.toml or the machine (a port in use) does not allow the node to start.</summary>
    public const int Usage = 2;

    /// <summary>That of a node which ended with an exception whose message says why; null for one that nobody expected.</summary>
    public static int? Of(Exception exception) => exception switch
    {
        ClusterConfigException or StartException or SecurityFileException => Usage,
        StorageException or BrokerStoreException or BackupException or IOException or UnauthorizedAccessException => Failed,
        _ => null,
    };
}

/// <summary>The node cannot start as it was asked to; the message says in one line why.</summary>
internal sealed class StartException(string message, Exception? innerException = null) : Exception(message, innerException);
