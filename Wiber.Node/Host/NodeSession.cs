using System.Net;
using Wiber.Client.Configuration;
using Wiber.Node.Background;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Host;

/// <summary>The resources that the phases share from one start to the next: the claimed folder, the pid file and the node's log.</summary>
internal sealed class NodeSession : IAsyncDisposable
{
    private readonly NodeLock _lock;
    private readonly NodePidFile _pidFile;
    private readonly LogFile _logFile;

    private NodeSession(NodeSetup setup, NodeLock folderLock, OwnedDisk disk)
    {
        (Setup, _lock, Disk) = (setup, folderLock, disk);
        Settings = new LiveSettings(setup.Cluster, Node, setup.LoadConfig);

        _pidFile = NodePidFiles.OfThisProcess(Node.Id, setup.Cluster.Name) with
        {
            DataDirectory = Node.DataDirectory,
            Version = ProgramVersion.Text,
        };
        _pidFile.Write(Node.DataDirectory);
        _logFile = new LogFile(
            NodeFiles.ConsoleLog(Node.DataDirectory),
            setup.CommandLine.IsDetached ? null : Console.Out,
            setup.CommandLine.LogFormat ?? setup.Cluster.Log.Format)
        {
            CopiesToJournal = Journal.IsStandardOutput,
            MayRotate = disk.TryVerify,
            OnReopened = Detachment.ReopenErrors,
        };
        Loggers = new LoggerFactory([new LogFileProvider(_logFile)], CreateLogFilter());
        Logger = Loggers.CreateLogger(Node.Id);
    }

    public NodeSetup Setup { get; }

    public NodeConfig Node => Setup.Node;

    public LiveSettings Settings { get; }

    public OwnedDisk Disk { get; }

    public required DeletedFiles Deleted { get; init; }

    public ILoggerFactory Loggers { get; }

    public ILogger Logger { get; }

    /// <summary>The addresses to listen on.</summary>
    public IPAddress[] Addresses { get; private set; } = [];

    /// <summary>The members when the node last served, in case the log entry that lists them is corrupt.</summary>
    public Raft.Membership LastMembers { get; set; } = Raft.Membership.Unknown;

    public static async Task<NodeSession> OpenAsync(NodeSetup setup)
    {
        var physical = new PhysicalDisk(setup.Node.DataDirectory);
        NodeLock folderLock = await setup.LockFolderAsync();
        OwnedDisk? disk = null;
        try
        {
            disk = OwnedDisk.Claim(physical, RandomNumber.Next());
            return new NodeSession(setup, folderLock, disk) { Deleted = physical.Deleted };
        }
        catch
        {
            disk?.Dispose();
            folderLock.Dispose();
            throw;
        }
    }

    public async Task WaitForAddressesAsync(Action? onWaiting, CancellationToken stop)
    {
        Logger.LogInformation(
            "[{Node}] API {Host}:{Port} | RPC {Host}:{PeerPort} | lines {LinePort} | chat {ChatPort} | Kafka {KafkaPort} "
            + "| pid {Pid}",
            Node.Id,
            Node.Host,
            Node.Port,
            Node.Host,
            Node.PeerPort,
            Describe(Node.LinePort),
            Describe(Node.ChatPort),
            Describe(Node.KafkaPort),
            Environment.ProcessId);
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration registration = stop.Register(stopped.SetResult);
        Addresses = await CreateListenAddresses(onWaiting).WaitAsync(stopped.Task, Logger)
            ?? throw new OperationCanceledException(stop);
        PlaintextRule.Require(Setup.ConfigPath, Setup.Cluster, Node, Addresses);
    }

    /// <inheritdoc cref="ListenAddresses.WatchAsync"/>
    public Task<IPAddress?> WatchAddressesAsync(CancellationToken stop) =>
        CreateListenAddresses(onWaiting: null).WatchAsync(Addresses, stop);

    /// <summary>An interrupted command can leave an acceptance behind, which must not apply to a later fault.</summary>
    public void DiscardAcceptances() =>
        Disk.List("").Where(name => name.StartsWith(NodeFiles.AcceptedLossPrefix, StringComparison.Ordinal)).ToList().ForEach(Disk.Delete);

    /// <summary>Local clients learn from the pid file that the address belongs to this node.</summary>
    public void PublishAddress()
    {
        try
        {
            (_pidFile with { Url = Node.ClientUri.GetLeftPart(UriPartial.Authority) }).Write(Node.DataDirectory);
        }
        catch (IOException exception)
        {
            Logger.LogWarning("[{Node}] cannot write the node's address to the pid file: {Reason}", Node.Id, exception.Message);
        }
    }

    public async ValueTask DisposeAsync()
    {
        using (_lock)
        using (Disk)
        {
            Loggers.Dispose();
            await _logFile.DisposeAsync();
            if (Disk.TryVerify())
            {
                NodePidFiles.Delete(Node.DataDirectory);
            }
        }
    }

    // Hosting.Diagnostics creates an activity and a scope for every request unless it is disabled.
    private static LoggerFilterOptions CreateLogFilter() => new LoggerFilterOptions { MinLevel = LogLevel.Information }
        .AddFilter("Microsoft", LogLevel.Warning)
        .AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);

    private ListenAddresses CreateListenAddresses(Action? onWaiting) =>
        new(Setup.ConfigPath, Setup.Cluster, Node, Setup.CommandLine.HasLauncher)
        {
            OnWaiting = onWaiting,
            IsWindowsService = Setup.CommandLine.IsService,
        };

    private string Describe(int? port) => port is null ? "off" : $"{Node.Host}:{port}";
}
