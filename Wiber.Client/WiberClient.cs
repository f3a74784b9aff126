using System.Net;
using System.Net.Security;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Configuration;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Files;
using Wiber.Protocol.Security;
using Wiber.Protocol.Transport;

namespace Wiber.Client;

/// <summary>
/// Provides a client that publishes to and reads from a cluster. It tracks all nodes, follows the leader, and retries with
/// failover until a deadline. An instance is a single producer, is thread-safe, and is intended to be long-lived.
/// </summary>
public sealed partial class WiberClient : IWiberPublisher, IWiberReader, IWiberRequestClient, IDisposable
{
    /// <summary>The environment variable that specifies the CA certificate for a client created from addresses.</summary>
    public const string AuthorityVariable = "WIBER_CA";

    private const string DiscoveryVariable = "WIBER_DISCOVERY";

    /// <summary>
    /// Publishes that are sent at once, each over a connection of its own, and reads likewise; others wait. 5,000 publishes at once
    /// are through no sooner with more of them.
    /// </summary>
    private const int RequestsAtOnceMax = 128;

    private readonly ClusterConfig? _config;
    private readonly WiberClientOptions _options;

    /// <summary>The addresses that the caller specified, or those of the configuration's nodes in their order.</summary>
    private readonly Uri[] _nodes;
    private readonly ClusterGuard? _guard;
    private readonly RequestSender _sender;
    private readonly Producer _producer;

    /// <summary>See <see cref="ApiRequest.Limit"/>.</summary>
    private readonly SemaphoreSlim _readLimit;
    private readonly SemaphoreSlim _jobLimit;

    /// <summary>Initializes a new instance from a cluster configuration.</summary>
    /// <param name="config">The cluster configuration.</param>
    /// <param name="options">The client options, or null to use the defaults.</param>
    /// <exception cref="SecurityFileException">The CA certificate or the token cannot be read.</exception>
    public WiberClient(ClusterConfig config, WiberClientOptions? options = null)
        : this(config.Nodes.Select(node => node.ClientUri), options, TrustOf(config, options), config)
    {
    }

    /// <summary>Initializes a new instance from node addresses.</summary>
    /// <param name="nodes">
    /// The base addresses of the client API of some or all nodes, or of a proxy in front of them, optionally with a path prefix.
    /// The client learns the other members.
    /// </param>
    /// <param name="options">The client options, or null to use the defaults.</param>
    /// <exception cref="SecurityFileException">The CA certificate or the token cannot be read.</exception>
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
        _nodes = [.. nodes.Select(NodeAddress.Normalize)];
        if (_nodes.Length == 0)
        {
            throw new ArgumentException("at least one node address is required", nameof(nodes));
        }

        IWebProxy? proxy = ForwardProxy.Find(_options, config);
        if (proxy is not null)
        {
            // The policy does not see a tunnel being opened, so it cannot add time for the handshakes.
            _options = _options with { StatusTimeout = CommandTimeout };
        }

        IEnumerable<Uri> seeds = config is { View: not null, Addresses: { } addresses } ? addresses.Select(NodeAddress.Normalize) : _nodes;
        var links = new LinkTable(seeds, config?.View, config?.RequiredCluster ?? ClusterAddresses.FindRequiredCluster(seeds))
        {
            UsesSeedsOnly = proxy is not null || !UsesDiscovery(_options),
            IsFromFile = config is { Addresses: null },
        };
        _guard = config is null ? null : new ClusterGuard(config, tls, _options.ConnectTimeout / 2, _options.Time);
        _sender = new RequestSender(_options, new ConnectionOptions(tls, _guard, proxy), links, ClientToken.Find(_options, config));
        _producer = new Producer(_sender, _options, new SemaphoreSlim(RequestsAtOnceMax), new PublishConnections(_sender, _options), CorrectAsync);
        _readLimit = new SemaphoreSlim(RequestsAtOnceMax);
        _jobLimit = new SemaphoreSlim(JobRequestsMax);
        JobLongPolls = new SemaphoreSlim(JobLongPollsMax);
    }

    private WiberClient(WiberClient other, string? token)
    {
        _config = other._config;
        _options = other._options;
        _nodes = other._nodes;
        _sender = other._sender.WithToken(token);
        _producer = new Producer(_sender, _options, other._producer.Limit, connections: null, CorrectAsync);
        _readLimit = other._readLimit;
        _jobLimit = other._jobLimit;
        JobLongPolls = other.JobLongPolls;
    }

    /// <summary>
    /// Creates a separate producer that shares this client's connections but uses another token. It is usable until this client
    /// is disposed.
    /// </summary>
    /// <param name="token">The API token, or null for none.</param>
    public WiberClient WithToken(string? token) => new(this, token);

    /// <summary>
    /// Gets the producer ID that nodes use to deduplicate retries. It is random and never 0, and changes after a publish with
    /// an unknown outcome.
    /// </summary>
    public ulong ProducerId => _producer.Id;

    /// <summary>The cluster as its nodes last described it; null before the first response.</summary>
    internal ClusterView? View => WithLinks(links => links.View);

    /// <summary>When a request of this client last advanced, in <see cref="Clocks.NowMs"/> milliseconds.</summary>
    internal long LastProgress => _sender.Policy.Run(policy => policy.LastProgress);

    /// <summary>Why the cluster is currently unavailable to this client, or null. It explains the timeout of a wait.</summary>
    internal WiberApiException? Outage =>
        LastFailure is { } error && (error.Code == WiberErrorCodes.Unreachable || error.AwaitsLeader || error.AwaitsSecret)
            ? error
            : null;

    private WiberApiException? LastFailure => _sender.Policy.Run(static policy => policy.LastFailure);

    /// <summary>How long a page, lease or batch should take. It fits well within a deadline that the caller set.</summary>
    internal TimeSpan TransferDuration =>
        _options.Deadline / 4 is { Ticks: > 0 } share && share < TransferSizer.Target ? share : TransferSizer.Target;

    internal string? BaseDirectory => _options.BaseDirectory;

    internal TimeSpan CallTimeout => _options.CallTimeout;

    /// <summary>Uses a new <see cref="ProducerId"/> for later publishes. Publishes in flight keep theirs.</summary>
    public void RenewProducerId() => _producer.RenewId();

    /// <summary>Closes the connections.</summary>
    public void Dispose()
    {
        _sender.Dispose();
        _producer.Dispose();
        _guard?.Dispose();
        _measuring.Dispose();
    }

    private static bool UsesDiscovery(WiberClientOptions options) =>
        options.Discovery ?? Environment.GetEnvironmentVariable(DiscoveryVariable)?.Trim().ToLowerInvariant() switch
        {
            null or "" or "true" => true,
            "false" => false,
            var other => throw new ClusterConfigException(DiscoveryVariable, null, null, $"specify true or false, not \"{other}\""),
        };

    private static SslClientAuthenticationOptions? TrustOf(ClusterConfig config, WiberClientOptions? options) =>
        config.Addresses is null ? TrustedAuthority.ClientOptionsOf(config) : TrustOf(options);

    /// <summary>Whom a cluster's nodes are trusted by that is known by addresses; null for whom the system trusts.</summary>
    private static SslClientAuthenticationOptions? TrustOf(WiberClientOptions? options)
    {
        string? path = options?.CertificateAuthority ?? PathVariable.Read(AuthorityVariable, options?.BaseDirectory);
        return string.IsNullOrEmpty(path) ? null : TrustedAuthority.ClientOptionsOf(path);
    }

    internal static string TopicPath(string topic) => $"/v1/topics/{PathSegment(topic, "topic", WiberErrorCodes.InvalidTopic)}";

    /// <summary>Escapes a name. An empty or dot segment would be removed from the path, and the request would reach another route.</summary>
    private static string PathSegment(string name, string kind, string errorCode = "invalid_argument") => name is null or "" or "." or ".."
        ? throw new WiberApiException(errorCode, null, $"\"{name}\" is not a valid {kind} name; "
            + "specify a name that is not empty, '.' or '..'")
        : Uri.EscapeDataString(name);

    internal static T Read<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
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

    internal static WiberApiException NotOfThisApi(Exception? error) => new(
        WiberErrorCodes.InvalidAnswer,
        null,
        $"cannot parse the node's response: {error?.Message ?? "it does not match the request"}",
        error);

    private T WithLinks<T>(Func<LinkTable, T> step) => _sender.Policy.Run(policy => step(policy.Links));

    private ApiRequest Get(string pathAndQuery, TimeSpan waiting) => new()
    {
        Method = HttpMethod.Get,
        PathAndQuery = pathAndQuery,
        Timeout = _options.CallTimeout + waiting,

        // The Kafka bridge is the only node. A retry would restart its wait for a lost broker.
        AttemptTimeout = (_options.Kafka is null ? _options.AttemptTimeout : _options.CallTimeout) + waiting,
        Wait = waiting,
        IsBridged = _options.Kafka is not null,
        Limit = waiting > TimeSpan.Zero ? null : _readLimit,
    };
}

/// <summary>Specifies the timeouts and behavior of a <see cref="WiberClient"/>.</summary>
public sealed record WiberClientOptions
{
    /// <summary>
    /// Gets the time limit for a call including all retries, in addition to the wait of a long poll. A value that you set is a
    /// deadline, which also ends a transfer in progress. By default, a call fails after 10 seconds without progress. A write that
    /// no node accepts fails up to one second earlier, while it is still certain that nothing was stored. Assigning the
    /// property its current value changes nothing.
    /// </summary>
    public TimeSpan CallTimeout
    {
        get => Deadline ?? IdleTimeout;

        // The configuration binder assigns every property, and uses its current value if the key is missing.
        init => Deadline = value == CallTimeout ? Deadline : value;
    }

    /// <summary>Gets how long a request may make no progress before the next node is tried. The default is 3 seconds.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Gets how much longer than other nodes a node may take to accept a connection or pass a health check before the call
    /// fails over. If all nodes are slow, connecting may take 10 seconds, or this value if it is greater. The default is 1
    /// second.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets a value indicating whether to measure the local clock's offset from cluster time, at most once a minute, and attach
    /// it to each message that has a client timestamp, so that readers see a corrected time. The default is false.
    /// </summary>
    public bool CorrectTimestamps { get; init; }

    /// <summary>
    /// Gets how long each node may take to respond to a status request. Name resolution does not count, and a new connection
    /// adds up to 2 seconds. The default is 1 second. A reload, and the check before a remote stop, wait at least 4 seconds.
    /// </summary>
    public TimeSpan StatusTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets the minimum interval between fetches while receiving. A longer interval returns more messages with fewer requests.
    /// The default, 0, delivers each message as soon as it is stored.
    /// </summary>
    public TimeSpan ReceiveInterval { get; init; }

    /// <summary>
    /// Gets a value indicating whether receiving and joining a group wait for the cluster indefinitely instead of failing after
    /// <see cref="CallTimeout"/>. Enable it for services that start before the cluster or outlive it. The default is false, so
    /// that a short-lived program, such as a scheduled job, gets an error.
    /// </summary>
    public bool WaitsForCluster { get; init; }

    /// <summary>
    /// Gets a callback that receives a human-readable line about leader redirects, retried attempts and settings that were
    /// not applied, or null. It is called for the first failure, then at increasing intervals, and on recovery. It can run on any
    /// thread.
    /// </summary>
    public Action<string>? Report { get; init; }

    /// <summary>Whether errors name the commands of the CLI and the module, instead of the members of this library.</summary>
    internal bool UsesShellRemedies { get; init; }

    /// <summary>
    /// Gets the consistency with which topics and consumer groups are listed and described, including their offsets and lag. Any value
    /// other than <see cref="ReadConsistency.Local"/> includes every acknowledged change, and fails without a majority.
    /// </summary>
    public ReadConsistency MetadataConsistency { get; init; } = ReadConsistency.Linearizable;

    /// <summary>The front end's option for a local read, which an error names; null if there is none.</summary>
    internal string? LocalReadOption { get; init; } = "ReadConsistency.Local";

    /// <summary>
    /// Gets the API token. If null, the client uses WIBER_TOKEN, the file specified by WIBER_TOKEN_FILE, or login.token next to
    /// cluster.toml. If empty, no token is sent. A token file is reread when a node rejects the token or a connection fails.
    /// If its secret has worked before, consumers and readers report the rejection and wait for a new secret.
    /// </summary>
    public string? Token { get; init; }

    /// <summary>
    /// Gets the path of the PEM file of the CA that signed the node certificates, for a client created from addresses. If null,
    /// the client uses the file specified by WIBER_CA, or else the system trust store. The file is reread for each new connection.
    /// </summary>
    public string? CertificateAuthority { get; init; }

    /// <summary>
    /// Gets the forward proxy: <c>http://[USER:PASSWORD@]HOST:PORT</c>, the same with <c>socks5</c>, or <c>system</c> for the
    /// system's settings, such as HTTPS_PROXY. If null, the client uses WIBER_PROXY. If empty or unset, it connects directly.
    /// With a proxy, <see cref="StatusTimeout"/> is at least 4 seconds.
    /// </summary>
    public string? Proxy { get; init; }

    /// <summary>
    /// Gets a value indicating whether the client also connects to the addresses that nodes advertise. With false, it stays on those
    /// that it was given, such as a fault proxy's. If null, the client uses WIBER_DISCOVERY, or else true.
    /// </summary>
    public bool? Discovery { get; init; }

    /// <summary>
    /// The Kafka cluster that who answers speaks for, and which takes messages encoded and not in JSON; null for Wiber's nodes.
    /// </summary>
    internal string? Kafka { get; init; }

    /// <summary>
    /// The folder of relative paths in WIBER_CA and WIBER_TOKEN_FILE, or null for the process's. PowerShell's location is not the process's.
    /// </summary>
    internal string? BaseDirectory { get; init; }

    /// <summary>Receives a line a minute, on any thread, while the token's publish rate or ended secret delays calls.</summary>
    internal Action<string>? ReportThrottling { get; init; }

    /// <summary>The clock of the transport, readers and consumers. Publishers use the system's.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Replaces the client's connections, or null. The client disposes it.</summary>
    internal HttpMessageHandler? Handler { get; init; }

    /// <summary>The file from which <see cref="Token"/> was read, if any.</summary>
    internal string? TokenPath { get; init; }

    /// <summary>The value of <see cref="CallTimeout"/> if the caller set it.</summary>
    internal TimeSpan? Deadline { get; private init; }

    /// <summary>The extra tick distinguishes the default from a deadline of 10 seconds in the setter of <see cref="CallTimeout"/>.</summary>
    private TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(10) + TimeSpan.FromTicks(1);

    /// <summary>
    /// Returns a copy whose calls fail after this time without progress. It replaces a deadline in <see cref="CallTimeout"/>.
    /// </summary>
    /// <param name="timeout">How long a call, including all retries, may make no progress.</param>
    public WiberClientOptions WithIdleTimeout(TimeSpan timeout) => this with { Deadline = null, IdleTimeout = timeout };

    /// <summary>Returns the type name only, because the options include a secret.</summary>
    public override string ToString() => nameof(WiberClientOptions);
}
