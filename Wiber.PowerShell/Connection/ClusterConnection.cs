using System.Management.Automation;
using System.Security;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Kafka;
using Wiber.PowerShell.Diagnostics;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Connection;

/// <summary>A cluster that a cmdlet works with: its client and, if there is one, its configuration.</summary>
internal sealed class ClusterConnection : IDisposable
{
    private readonly ClusterTarget _target;
    private ClusterConfig? _discovered;

    private ClusterConnection(ClusterTarget target, ClusterConfig? config, WiberClientOptions options)
    {
        _target = target;
        Config = config;
        Options = options;
        Client = CreateClient(options);
        LoopRouter = new LoopRouter(Client);
    }

    public static Failure NoConfig { get; } = new(
        "NoConfig",
        ErrorCategory.InvalidOperation,
        "Specify the path of cluster.toml with -Config, or run the command on a machine that has that file.",
        EndsPipeline: true);

    public ClusterConfig? Config { get; }

    public WiberClientOptions Options { get; }

    public WiberClient Client { get; }

    public LoopRouter LoopRouter { get; }

    /// <summary>
    /// The configuration's path, or the nodes' addresses: as -Config takes them, and as the objects of this cluster carry them
    /// through pipelines.
    /// </summary>
    public string ConfigOrAddresses => _target.ToString();

    /// <param name="target">The cluster.</param>
    /// <param name="options">The options of its client.</param>
    /// <param name="loaded">Called with the configuration, before the client reads the files that it refers to.</param>
    /// <exception cref="ClusterConfigException">The configuration cannot be used.</exception>
    public static ClusterConnection Open(ClusterTarget target, WiberClientOptions options, Action<ClusterConfig>? loaded = null)
    {
        ClusterConfig? config = null;
        if (target.ConfigPath is { } path)
        {
            config = ClusterConfig.LoadWithEnvironment(ClusterConfig.Locate(path));
            loaded?.Invoke(config);
        }

        return new ClusterConnection(target, config, options with { Token = options.Token ?? ClusterCommand.Reveal(target.Token) });
    }

    /// <summary>The configuration, for what can only be done on the machine where the nodes are.</summary>
    /// <exception cref="CommandException">There is none.</exception>
    public ClusterConfig RequireConfig() => Config ?? throw new CommandException(
        NoConfig,
        $"this command needs a cluster.toml to access node processes and files, but the cluster at {_target} is known only by address");

    /// <summary>Returns the configuration, or asks a cluster that is known by addresses for its nodes.</summary>
    /// <exception cref="CommandException">It is a Kafka cluster.</exception>
    public async Task<ClusterConfig> DiscoverAsync(CancellationToken cancellationToken) => Config is not null || Kafka is not null
        ? RequireConfig()
        : _discovered ??= _target.Discovered is { } known
            ? ClusterAddresses.WithMembers(known, await FindMembersAsync(known, cancellationToken))
            : await ClusterAddresses.DiscoverAsync(_target.Nodes, Options, cancellationToken);

    /// <summary>The nodes whose ids match one of the patterns, in the order of the file.</summary>
    /// <exception cref="CommandException">There is none of a plain id.</exception>
    public static IReadOnlyList<NodeConfig> FindNodes(ClusterConfig config, NamePattern pattern)
    {
        if (pattern.FindMissing(config.Nodes.Select(node => node.Id)) is { } missing)
        {
            throw CommandException.UnknownNode(missing, config.Nodes.Select(node => node.Id));
        }

        return config.Nodes.Where(node => pattern.IsMatch(node.Id)).ToArray();
    }

    /// <summary>The Kafka cluster, if it is one.</summary>
    public KafkaPlace? Kafka => _target.Kafka;

    /// <summary>
    /// Stops or restarts nodes. A cluster without tokens allows that only with its cluster.toml, which scripts know as NoConfig.
    /// </summary>
    public void Control(Action act)
    {
        try
        {
            act();
        }
        catch (NodeControlException error)
            when (Config is null && error.InnerException is WiberApiException { Code: WiberErrorCodes.LocalOnly })
        {
            throw new CommandException(NoConfig, error.Message, null, error);
        }
    }

    /// <summary>Creates a client that outlives the cmdlet, and therefore cannot write to its streams.</summary>
    public WiberClient Reopen(Action<string>? warn) => CreateClient(Options with { Report = null, ReportThrottling = warn });

    /// <summary>Creates a reader that outlives the cmdlet.</summary>
    public ProblemReader OpenProblemReader() => new(
        Config ?? _target.Discovered, _target.Nodes, Options with { Report = null, ReportThrottling = null }, new ModuleAdvice());

    public void Dispose() => Client.Dispose();

    /// <summary>The specified addresses may be down by now, and there may be no leader to ask.</summary>
    private async Task<IReadOnlyList<ClusterMember>> FindMembersAsync(ClusterConfig known, CancellationToken cancellationToken)
    {
        ClusterStatus status = await Client.GetClusterStatusAsync(cancellationToken);
        string? newest = status.Nodes.Where(node => node.Role is not null).MaxBy(node => node.CommitIndex)?.Url;
        return (await Client.GetStatusAsync(newest is null ? known.Nodes[0].ClientUri : new Uri(newest), cancellationToken)).Members ?? [];
    }

    private WiberClient CreateClient(WiberClientOptions options) =>
        Config is not null ? new WiberClient(Config, options)
        : Kafka is not null ? KafkaBridges.Find(Kafka).Connect(options)
        : _target.Discovered is { } discovered ? new WiberClient(discovered, options)
        : new WiberClient(_target.Nodes, options);
}

/// <summary>Which cluster is meant: one that a cluster.toml describes, one known by addresses, or one of Kafka.</summary>
internal sealed record ClusterTarget
{
    private readonly string _text;

    private ClusterTarget(string? configPath, IReadOnlyList<Uri> nodes)
    {
        ConfigPath = configPath;
        Nodes = nodes;
        _text = configPath ?? ClusterAddresses.Format(nodes, ", ");
    }

    private ClusterTarget(KafkaPlace kafka)
    {
        Kafka = kafka;
        Nodes = [];
        _text = kafka.ToString();
    }

    /// <summary>Where it is, if it is a Kafka cluster.</summary>
    public KafkaPlace? Kafka { get; }

    /// <summary>Absolute path of its cluster.toml; null if it has none.</summary>
    public string? ConfigPath { get; }

    /// <summary>Addresses of its nodes, if there is no file.</summary>
    public IReadOnlyList<Uri> Nodes { get; }

    /// <summary>
    /// The cluster's id and members when the session connected. It takes precedence over <see cref="Nodes"/>, so an address that was
    /// learned gets no token until it has reported that id.
    /// </summary>
    public ClusterConfig? Discovered { get; init; }

    /// <summary>The session's token. It is kept with its cluster, so that no other cluster receives it.</summary>
    public SecureString? Token { get; init; }

    public static ClusterTarget OfConfig(string path) => new(Path.GetFullPath(path), []);

    public static ClusterTarget OfNodes(IReadOnlyList<Uri> nodes) => new(null, nodes);

    public static ClusterTarget OfKafka(KafkaPlace kafka) => new(kafka);

    /// <summary>The cluster that a text names, as <see cref="ToString"/> wrote it or a user did.</summary>
    /// <param name="text">
    /// A path, or addresses that begin with their scheme, with commas between them; or the place of a Kafka cluster.
    /// </param>
    /// <param name="resolvePath">Makes a path absolute.</param>
    /// <exception cref="CommandException">An address is none.</exception>
    public static ClusterTarget Read(string text, Func<string, string> resolvePath) =>
        text.StartsWith("http://", StringComparison.OrdinalIgnoreCase)
        || text.StartsWith("https://", StringComparison.OrdinalIgnoreCase)
            ? OfNodes(text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Select(ReadAddress).ToArray())
            : KafkaPlace.IsPlace(text) ? OfKafka(ReadKafka(text)) : OfConfig(resolvePath(text));

    /// <exception cref="CommandException">It is no place of a Kafka cluster.</exception>
    public static KafkaPlace ReadKafka(string text) => KafkaPlace.TryParse(text, out KafkaPlace? place, out string problem)
        ? place
        : throw CommandException.InvalidArgument(
            problem, "Specify a broker list, such as broker1:9092, broker2:9092, or a librdkafka properties file.", text);

    /// <summary>The file, or the addresses.</summary>
    public override string ToString() => _text;

    /// <summary>True for the same file, or the same addresses and discovery, with the same token.</summary>
    public bool Equals(ClusterTarget? other) =>
        other?._text == _text && ReferenceEquals(other.Discovered, Discovered) && ReferenceEquals(other.Token, Token);

    /// <inheritdoc/>
    public override int GetHashCode() => _text.GetHashCode(StringComparison.Ordinal);

    private static Uri ReadAddress(string text) => NodeUriTransformationAttribute.TryRead(text, out Uri? address)
        ? address!
        : throw CommandException.InvalidArgument(
            $"\"{text}\" is not a valid node address",
            "Specify addresses such as http://10.0.0.1:9101, http://10.0.0.2:9101, or a file path without http:// or https://.",
            text);
}
