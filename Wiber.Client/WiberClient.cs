using System.Net.Security;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Client.Transport;

namespace Wiber.Client;

/// <summary>
/// Publishes to and reads from a cluster whichever of its nodes are alive: knows every node, follows the leader, retries until a
/// deadline. An instance is one producer, is safe for any number of concurrent calls, and is meant to live long.
/// </summary>
public sealed partial class WiberClient : IDisposable
{
    /// <summary>Environment variable that names the authority's certificate for clusters known by addresses.</summary>
    public const string AuthorityVariable = "WIBER_CA";

    /// <summary>
    /// Publishes that are sent at once, each over a connection of its own, and reads likewise; others wait. 5,000 publishes at once
    /// are through no sooner with more of them.
    /// </summary>
    private const int RequestsAtOnceMax = 128;

    private readonly ClusterConfig? _config;
    private readonly WiberClientOptions _options;
    private readonly NodeDirectory _directory;
    private readonly ClusterGuard? _guard;
    private readonly NodeExchange _exchange;
    private readonly LivenessProbe _probe;
    private readonly FailoverSender _sender;
    private readonly AttemptReport _report;
    private volatile PublishWindow _window = new();

    /// <summary>See <see cref="ApiRequest.Limit"/>.</summary>
    private readonly SemaphoreSlim _publishLimit;
    private readonly SemaphoreSlim _readLimit;

    /// <summary>A client of a configured cluster.</summary>
    /// <param name="config">The cluster.</param>
    /// <param name="options">Timeouts; null for the defaults.</param>
    /// <exception cref="SecurityFileException">The authority's certificate or the token cannot be read.</exception>
    public WiberClient(ClusterConfig config, WiberClientOptions? options = null)
        : this(config.Nodes.Select(node => node.ClientUri), options, TrustedAuthority.ClientOptionsOf(config), config)
    {
    }

    /// <summary>A client of a cluster known by addresses.</summary>
    /// <param name="nodes">
    /// Base addresses of the client API, of all nodes or of some: a redirect leads to a leader that is not among them.
    /// </param>
    /// <param name="options">Timeouts; null for the defaults.</param>
    /// <exception cref="SecurityFileException">The authority's certificate or the token cannot be read.</exception>
    public WiberClient(IEnumerable<Uri> nodes, WiberClientOptions? options = null)
        : this(nodes, options, TrustOf(options))
    {
    }

    private WiberClient(
        IEnumerable<Uri> nodes, WiberClientOptions? options, SslClientAuthenticationOptions? tls, ClusterConfig? config = null)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        _config = config;
        _options = options ?? new WiberClientOptions();
        _directory = new NodeDirectory(nodes);
        _guard = config is null ? null : new ClusterGuard(config, tls, _options.ConnectTimeout / 2);
        _exchange = new NodeExchange(_options.ConnectTimeout, tls, _options.Token ?? ApiToken.FromEnvironment(), _guard)
        {
            Speaker = _options.Kafka,
        };
        _report = new AttemptReport(_options.Report);
        _probe = new LivenessProbe(_directory, _exchange, _options.ConnectTimeout);
        _sender = new FailoverSender(_directory, _exchange, _report, _probe);
        _publishLimit = new SemaphoreSlim(RequestsAtOnceMax);
        _readLimit = new SemaphoreSlim(RequestsAtOnceMax);
    }

    private WiberClient(WiberClient other, string? token)
    {
        _config = other._config;
        _options = other._options;
        _directory = other._directory;
        _exchange = other._exchange.WithToken(token);
        _report = other._report;
        _probe = other._probe;
        _sender = new FailoverSender(_directory, _exchange, _report, _probe);
        _publishLimit = other._publishLimit;
        _readLimit = other._readLimit;
    }

    /// <summary>
    /// A producer of its own over the same connections, for whoever has another token; it ends with the client that it was made
    /// of.
    /// </summary>
    /// <param name="token">The token; null for none.</param>
    public WiberClient WithToken(string? token) => new(this, token);

    /// <summary>
    /// Marks this instance's publishes, so that a retry is told from a new one. Random, never 0; another one after a publish whose
    /// outcome is not known.
    /// </summary>
    public ulong ProducerId => _window.ProducerId;

    /// <summary>Closes the connections.</summary>
    public void Dispose()
    {
        _exchange.Dispose();
        _guard?.Dispose();
        _window.Dispose();
        _measuring.Dispose();
    }

    /// <summary>Whom a cluster's nodes are trusted by that is known by addresses; null for whom the system trusts.</summary>
    private static SslClientAuthenticationOptions? TrustOf(WiberClientOptions? options)
    {
        string? path = options?.CertificateAuthority ?? Environment.GetEnvironmentVariable(AuthorityVariable);
        return string.IsNullOrEmpty(path) ? null : TrustedAuthority.Load(path).CreateClientOptions();
    }

    private static string TopicPath(string topic) => $"/v1/topics/{PathSegment(topic, "topic", WiberErrorCodes.InvalidTopic)}";

    /// <summary>Escapes a name. An empty or dot segment would be removed from the path, and the request would reach another route.</summary>
    private static string PathSegment(string name, string kind, string errorCode = "invalid_argument") => name is null or "" or "." or ".."
        ? throw new WiberApiException(errorCode, null, $"\"{name}\" is not a valid {kind} name")
        : Uri.EscapeDataString(name);

    private static T Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(json, type) ?? throw NotOfThisApi(null);
        }
        catch (JsonException error)
        {
            throw NotOfThisApi(error);
        }
    }

    private static WiberApiException NotOfThisApi(Exception? error) => new(
        WiberErrorCodes.InvalidAnswer,
        null,
        $"a node's answer cannot be read: {error?.Message ?? "it does not fit the question"}",
        error);

    private ApiRequest Get(string pathAndQuery, TimeSpan waiting) => new()
    {
        Method = HttpMethod.Get,
        PathAndQuery = pathAndQuery,
        Timeout = _options.CallTimeout + waiting,
        AttemptTimeout = _options.AttemptTimeout + waiting,
        Wait = waiting,
        Limit = waiting > TimeSpan.Zero ? null : _readLimit,
    };
}

/// <summary>Timeouts and habits of a <see cref="WiberClient"/>.</summary>
public sealed record WiberClientOptions
{
    /// <summary>
    /// How long a call may take with all its retries; a long poll's waiting comes on top. A write that no node can take ends up to
    /// a second sooner, while it is certain that it is not stored. Default 10 s.
    /// </summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long one node may take to answer before the next is tried. Default 3 s.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How much longer than another node a node may take to accept a connection or pass a health check before the call moves to the
    /// next node. A connection that is slow for every node may take 10 s, or this time if it is longer. Default 1 s.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Measure this machine's clock against the cluster's, once a minute at most, and say so with every message that has a time
    /// of its own: readers then see the time corrected. Default false.
    /// </summary>
    public bool CorrectTimestamps { get; init; }

    /// <summary>
    /// How long each node may take to respond to a status request. Name resolution does not count, and a new connection adds up to 2 s.
    /// Default 1 s.
    /// </summary>
    public TimeSpan StatusTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The shortest time from one question to the next while receiving: a reader of much that comes singly asks less often and gets
    /// more at once. Default 0: each message as soon as it is stored.
    /// </summary>
    public TimeSpan ReceiveInterval { get; init; }

    /// <summary>
    /// Receiving, and joining a consumer group, wait for the cluster as long as it takes, and do not fail after
    /// <see cref="CallTimeout"/>: for services that start before it or outlive it. Default false: who runs now and then, such as a
    /// scheduled job, hears that there is no cluster.
    /// </summary>
    public bool WaitsForCluster { get; init; }

    /// <summary>
    /// Told, in a sentence for people, of redirects to another leader and of attempts that failed and are made again: the first
    /// one, then some at growing intervals, and the end of it. By any thread. Null for nobody.
    /// </summary>
    public Action<string>? Report { get; init; }

    /// <summary>
    /// The API token to show, where the cluster wants one. Null for that of WIBER_TOKEN, or of the file that WIBER_TOKEN_FILE
    /// names; empty for none.
    /// </summary>
    public string? Token { get; init; }

    /// <summary>
    /// PEM file of the authority that signed the nodes' certificates, for a cluster that is known by addresses and not by its
    /// cluster.toml. Null for the file that WIBER_CA names, else whom the system trusts.
    /// </summary>
    public string? CertificateAuthority { get; init; }

    /// <summary>
    /// The Kafka cluster that who answers speaks for, and which takes messages encoded and not in JSON; null for Wiber's nodes.
    /// </summary>
    internal string? Kafka { get; init; }

    /// <summary>Without the values: one of them is a secret.</summary>
    public override string ToString() => nameof(WiberClientOptions);
}
