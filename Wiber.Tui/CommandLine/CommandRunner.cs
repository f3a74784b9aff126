using System.CommandLine;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Members;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Kafka;
using Wiber.Client.Lifecycle;
using Wiber.Client.Processes;
using Wiber.Client.Security;
using Wiber.Platform;
using Wiber.Platform.Backups;
using Wiber.Platform.Processes;
using Wiber.Tui.Formatting;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.CommandLine;

/// <summary>Runs verbs and turns what goes wrong into one line on standard error and an exit code.</summary>
internal sealed class CommandRunner(GlobalOptions options, CommandStreams streams, WiberClientOptions clientDefaults)
{
    private const string KafkaLost = "the Kafka bridge process (wiber-kafka) exited unexpectedly; run the command again";

    /// <summary>Makes a command run a verb.</summary>
    public void Bind(Command command, Func<CommandContext, Task<int>> run) => command.SetAction(
        (arguments, cancellationToken) => RunAsync(new CommandContext(options, arguments, streams, clientDefaults, cancellationToken), run));

    /// <summary>Lets a verb, and those below it, work with a Kafka cluster too.</summary>
    public void AddKafka(Command command) => command.Options.Add(options.Kafka);

    /// <summary>The exit code for a call that the cluster refused or did not answer.</summary>
    public static int ExitCodeOf(WiberApiException error) => error.Code switch
    {
        WiberErrorCodes.NoLeader or WiberErrorCodes.NotLeader or WiberErrorCodes.Unreachable
            or WiberErrorCodes.OutcomeUnknown or WiberErrorCodes.Overloaded
            or WiberErrorCodes.ChangeInProgress or WiberErrorCodes.NoAnswer or WiberErrorCodes.KafkaUnreachable => ExitCode.NoLeader,
        WiberErrorCodes.InvalidTopic or WiberErrorCodes.OtherCluster or "invalid_argument" or "invalid_node" => ExitCode.Usage,
        _ => ExitCode.Failed,
    };

    private async Task<int> RunAsync(CommandContext context, Func<CommandContext, Task<int>> run)
    {
        try
        {
            int exitCode = await run(context);
            await streams.Output.FlushAsync(CancellationToken.None);
            return context.KafkaLost.IsCancellationRequested ? throw new CommandException(ExitCode.Failed, KafkaLost) : exitCode;
        }
        catch (Exception error) when (error is IOException write ? CommandStreams.IsBrokenPipe(write)
            : error is OperationCanceledException && context.IsReaderGone)
        {
            // Whoever reads the output has had enough; there is no one to tell.
            return ExitCode.Failed;
        }
        catch (Exception error)
        {
            (int exitCode, string? message) = context.KafkaLost.IsCancellationRequested
                ? (ExitCode.Failed, KafkaLost)
                : Describe(error, context.CancellationToken);
            if (message is not null)
            {
                streams.Error.WriteLine($"wiber: {message}{SuggestStart(context, error, exitCode)}");
            }

            return FlushAfterFailure() ? exitCode : ExitCode.Failed;
        }
        finally
        {
            context.Dispose();
        }
    }

    private static (int ExitCode, string? Message) Describe(Exception error, CancellationToken cancellationToken) => error switch
    {
        OperationCanceledException when cancellationToken.IsCancellationRequested => (ExitCode.Interrupted, null),
        CommandException known => (known.ExitCode, known.Message),
        ClusterConfigException or MemberChangeException or SecurityFileException => (ExitCode.Usage, error.Message),
        SetupException setup => (setup.IsInvalidInput ? ExitCode.Usage : ExitCode.Failed, setup.Message),
        NodeStartException start => (start.ExitCode == ExitCode.Usage ? ExitCode.Usage : ExitCode.Failed, start.LocalMessage),
        WiberApiException api => (ExitCodeOf(api), api.LocalMessage),
        TimeoutException { InnerException: WiberApiException { AwaitsSecret: true } } => (ExitCode.Failed, error.Message),
        TimeoutException => (ExitCode.NoLeader, error.Message),
        BackupException or RollingRestartException or NodeControlException => (ExitCode.Failed, error.Message),
        IOException or UnauthorizedAccessException => (ExitCode.Failed, error.Message),

        // A fault of this program: its place is what a report of it needs.
        _ => (ExitCode.Failed, $"internal error, please report it: {error}"),
    };

    /// <summary>Returns the remedy to append to an error if its cause is a local cluster that is not running.</summary>
    private static string SuggestStart(CommandContext context, Exception error, int exitCode)
    {
        bool isUnavailable = exitCode == ExitCode.NoLeader
            || (error.InnerException is WiberApiException cause && ExitCodeOf(cause) == ExitCode.NoLeader);
        if (!isUnavailable || context.LoadedConfig is not { } config || !LocalCluster.IsStopped(config))
        {
            return "";
        }

        string option = context.ConfigPath is { } path ? $" --config \"{path}\"" : "";
        return $" - no node of {config.FilePath} is running; start the cluster with `wiber up{option}`";
    }

    /// <summary>What was already printed is a result, whatever came after it.</summary>
    private bool FlushAfterFailure()
    {
        try
        {
            streams.Output.Flush();
            return true;
        }
        catch (IOException)
        {
            // The output is gone too; the failure has been told on the error stream.
            return false;
        }
    }
}

/// <summary>What a verb works with: its arguments, streams, the cluster's configuration.</summary>
internal sealed class CommandContext(
    GlobalOptions options, ParseResult arguments, CommandStreams streams, WiberClientOptions clientDefaults, CancellationToken cancellationToken)
    : IDisposable
{
    private readonly List<KafkaBridge> _bridges = [];
    private readonly CancellationTokenSource _ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
    private readonly CancellationTokenSource _kafkaLost = new();
    private volatile bool _isOver;
    private WiberClient? _sharedClient;

    public ParseResult Arguments { get; } = arguments;

    public CommandStreams Streams { get; } = streams;

    public TextWriter Output => Streams.Output;

    public TextWriter Error => Streams.Error;

    /// <summary>The verb is to end: its user says so, or what speaks to a Kafka cluster for it is gone.</summary>
    public CancellationToken CancellationToken => _ending.Token;

    /// <summary>What speaks to a Kafka cluster is gone.</summary>
    public CancellationToken KafkaLost => _kafkaLost.Token;

    /// <summary>Whether <see cref="EndWithReader"/> has canceled the command.</summary>
    public bool IsReaderGone { get; private set; }

    /// <summary>The value of <c>--consistency</c>, or null if the command has no such option.</summary>
    public ReadConsistency? Consistency =>
        Arguments.CommandResult.Command.Options.FirstOrDefault(each => each.Name == "--consistency") is Option<string?> option
            ? Enum.Parse<ReadConsistency>(Arguments.GetValue(option) ?? nameof(ReadConsistency.Linearizable), ignoreCase: true)
            : null;

    /// <summary>True if results are to be JSON.</summary>
    public bool IsJson => Arguments.GetValue(options.Json);

    /// <summary>The file the user named, or null.</summary>
    public string? ConfigPath => Arguments.GetValue(options.Config);

    /// <summary>How long a request may take with all its retries.</summary>
    public TimeSpan Timeout => TimeSpan.FromSeconds(Arguments.GetValue(options.Timeout));

    public bool HasTimeout => Arguments.GetResult(options.Timeout) is { Implicit: false };

    public Palette Palette => new(Streams.UsesColor && !IsJson, IsForPeople ? Streams.MeasureWidth() : null);

    /// <summary>Whether results are text in a terminal. Any other output keeps its released columns, rows and names for scripts.</summary>
    public bool IsForPeople => Streams.IsOutputTerminal && !IsJson;

    /// <summary>The configuration that the command has read, or null.</summary>
    public ClusterConfig? LoadedConfig { get; private set; }

    /// <summary>The node addresses that the user specified instead of a file, or null.</summary>
    public IReadOnlyList<Uri>? Addresses => ClusterAddresses.TryParse(
        ConfigPath is { Length: > 0 } ? ConfigPath : Environment.GetEnvironmentVariable(ClusterConfig.PathVariable),
        out IReadOnlyList<Uri>? addresses) ? addresses : null;

    /// <summary>Cancels the command when its output pipe is closed. A command that waits would notice that only at its next write.</summary>
    public void EndWithReader()
    {
        if (Streams.IsOutputPipe)
        {
            StandardPipe.WatchReader(() =>
            {
                IsReaderGone = true;
                try
                {
                    _ending.Cancel();
                }
                catch (ObjectDisposedException)
                {
                    // The command has ended.
                }
            });
        }
    }

    /// <summary>Writes lines, and flushes them so that no later note overtakes them.</summary>
    public void Print(IEnumerable<string> lines)
    {
        foreach (string line in lines)
        {
            Output.WriteLine(line);
        }

        Output.Flush();
    }

    /// <summary>Writes a warning to standard error, unless it is null.</summary>
    public void Warn(string? warning)
    {
        if (warning is not null)
        {
            Error.WriteLine($"wiber: warning: {warning}");
        }
    }

    /// <summary>Reads the cluster's configuration file, for a command that works with files or processes.</summary>
    /// <exception cref="ClusterConfigException">There is none, or it cannot be used.</exception>
    /// <exception cref="CommandException">The cluster was specified by addresses.</exception>
    public ClusterConfig LoadConfig() => LoadedConfig = Addresses is null
        ? ClusterConfig.LoadWithEnvironment(ClusterConfig.Locate(ConfigPath ?? InstalledService.FindDefaultConfig(".")))
        : throw new CommandException(
            ExitCode.Usage,
            "this command works with the cluster's files or processes, so node addresses are not enough; "
            + "run it on the machine that has them, and specify its cluster.toml");

    /// <summary>Reads the configuration file, or asks the specified addresses for the cluster's nodes.</summary>
    public async Task<ClusterConfig> LoadClusterAsync() => Addresses is { } addresses
        ? await ClusterAddresses.DiscoverAsync(addresses, ClientOptions, CancellationToken)
        : LoadConfig();

    /// <summary>Returns a factory of one client that is created on first use, and disposed with the command.</summary>
    public Func<WiberClient> ConnectLazily(ClusterConfig config) => () => _sharedClient ??= Connect(config);

    /// <summary>Only a timeout that the user specified is a deadline. The default measures time without progress.</summary>
    public WiberClientOptions ClientOptions
    {
        get
        {
            WiberClientOptions client = clientDefaults with
            {
                Token = Arguments.GetValue(options.TokenFile) is { } path ? ApiToken.ReadFile(path) : null,
                TokenPath = Arguments.GetValue(options.TokenFile),
                UsesShellRemedies = true,
                MetadataConsistency = Consistency ?? ReadConsistency.Linearizable,
                LocalReadOption = Consistency is null ? null : "--consistency local",
                ReportThrottling = text => Error.WriteLine($"wiber: {text}"),
            };
            return HasTimeout ? client with { CallTimeout = Timeout } : client;
        }
    }

    public WiberClient Connect(ClusterConfig config) => new(config, ClientOptions);

    /// <summary>A client of the cluster that is meant: that of --kafka, else that of --config.</summary>
    public async Task<WiberClient> ConnectAsync() => Arguments.GetValue(options.Kafka) is { } kafka
        ? await ConnectAsync(kafka)
        : Addresses is { } addresses ? new WiberClient(addresses, ClientOptions) : ConnectIfRunning(LoadConfig());

    /// <summary>A client of a Kafka cluster; what is between them ends with the verb.</summary>
    public async Task<WiberClient> ConnectAsync(KafkaPlace kafka)
    {
        KafkaBridge bridge = await KafkaBridge.StartAsync(kafka, CancellationToken);
        _bridges.Add(bridge);
        _ = WatchAsync(bridge);
        return bridge.Connect(ClientOptions);
    }

    /// <summary>The same, its first choice the leader.</summary>
    public async Task<WiberClient> ConnectToLeaderAsync()
    {
        WiberClient client = await ConnectAsync();
        await client.PreferLeaderAsync(CancellationToken);
        return client;
    }

    /// <summary>A client whose first choice is the leader, which has the newest state.</summary>
    public async Task<WiberClient> ConnectToLeaderAsync(ClusterConfig config)
    {
        WiberClient client = ConnectIfRunning(config);
        await client.PreferLeaderAsync(CancellationToken);
        return client;
    }

    public void Dispose()
    {
        _isOver = true;
        _bridges.ForEach(bridge => bridge.Dispose());
        _sharedClient?.Dispose();
        _ending.Dispose();
        _kafkaLost.Dispose();
    }

    /// <summary>A person learns at once that a local cluster is stopped. A script waits, because the cluster may be about to start.</summary>
    private WiberClient ConnectIfRunning(ClusterConfig config) =>
        Streams is { IsInputTerminal: true, IsOutputTerminal: true } && !HasTimeout && config == LoadedConfig && LocalCluster.IsStopped(config)
            ? throw new CommandException(ExitCode.NoLeader, "cannot connect")
            : Connect(config);

    private async Task WatchAsync(KafkaBridge bridge)
    {
        await bridge.WaitForEndAsync();
        if (!_isOver)
        {
            await _kafkaLost.CancelAsync();
            await _ending.CancelAsync();
        }
    }

    /// <exception cref="CommandException">The cluster has no such node.</exception>
    public static NodeConfig FindNode(ClusterConfig config, string id) => config.FindNode(id) ?? throw new CommandException(
        ExitCode.Usage,
        $"node \"{id}\" is not defined in {config.FilePath}; "
        + $"the defined nodes are {string.Join(", ", config.Nodes.Select(node => node.Id))}");
}

/// <summary>Ends a verb with a message for the user and an exit code.</summary>
internal sealed class CommandException(int exitCode, string message, Exception? cause = null) : Exception(message, cause)
{
    public int ExitCode { get; } = exitCode;
}

/// <summary>What the process answers its caller.</summary>
internal static class ExitCode
{
    public const int Done = 0;
    public const int Failed = 1;

    /// <summary>Wrong usage or configuration.</summary>
    public const int Usage = 2;

    /// <summary>There is no leader, or an answer took too long.</summary>
    public const int NoLeader = 3;

    public const int Interrupted = 130;
}
