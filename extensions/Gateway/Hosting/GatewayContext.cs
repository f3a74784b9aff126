using System.Net;
using Wiber.Admin.Diagnostics;
using Wiber.Admin.Lifecycle;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Problems;
using Wiber.Client.Security;
using Wiber.Gateway.Problems;
using Wiber.Gateway.Security;
using Wiber.Platform.Measuring;
using Wiber.Platform.Processes;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Gateway.Hosting;

/// <summary>What all parts of a gateway share: the cluster, the clients, and that it ends.</summary>
internal sealed class GatewayContext : IAsyncDisposable
{
    /// <summary>What is polled is asked again soon; it need not wait long for an answer.</summary>
    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How often a page that follows a topic gets more of it, at most.</summary>
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _ending;
    private readonly WiberClientOptions _pollOptions;
    private readonly string? _loginToken;

    public GatewayContext(GatewayOptions options, GatewaySecurity security)
    {
        _ending = new CancellationTokenSource();
        Ending = _ending.Token;
        RequestBytes = new ResourceLimit(GatewayLimits.RequestBytesMax);
        Security = security;
        Cluster = options.Cluster;

        // The dashboard keeps working without a majority. Relayed requests choose their own consistency.
        WiberClientOptions local = options.Client with { MetadataConsistency = ReadConsistency.Local, LocalReadOption = Remedies.LocalParameter };
        Client = new WiberClient(options.Cluster, local);
        _pollOptions = local.WithIdleTimeout(PollTimeout) with { AttemptTimeout = PollTimeout / 2 };
        Poller = new WiberClient(options.Cluster, _pollOptions);
        Follower = new WiberClient(options.Cluster, options.Client with { ReceiveInterval = FollowInterval });
    }

    /// <summary>Creates the context of a limited login, which shares the gateway's connections and ends with either of them.</summary>
    public GatewayContext(GatewayContext gateway, TokenDescription login, string token, CancellationToken loginEnded)
    {
        _ending = CancellationTokenSource.CreateLinkedTokenSource(gateway.Ending, loginEnded);
        Ending = _ending.Token;
        (Security, Cluster, RequestBytes, LimitedToken) = (gateway.Security, gateway.Cluster, gateway.RequestBytes, login.Name);
        Rights = login.Rules is { } rules
            ? new TokenRights(rules.Select(AccessRule.Parse))
            : TokenRights.Of(Enum.Parse<ApiRole>(login.Role, ignoreCase: true));
        (_pollOptions, _loginToken) = (gateway._pollOptions, token);
        (Client, Poller, Follower) = (gateway.Client.WithToken(token), gateway.Poller.WithToken(token), gateway.Follower.WithToken(token));
    }

    /// <summary>The name of the caller's token, or null if the caller has all rights.</summary>
    public string? LimitedToken { get; }

    /// <summary>What the caller's token allows. The nodes enforce it.</summary>
    public TokenRights Rights { get; } = TokenRights.Of(ApiRole.Admin);

    /// <summary>Why the caller may not use the nodes' files and processes, or null.</summary>
    public string? Denial => LimitedToken is null
        ? null
        : $"token \"{LimitedToken}\" cannot control nodes or see their logs and clients; log in with an unrestricted admin token";

    public ClusterConfig Cluster { get; }

    /// <summary>Bytes of all requests' bodies.</summary>
    public ResourceLimit RequestBytes { get; }

    /// <summary>For what people and pages ask for.</summary>
    public WiberClient Client { get; }

    /// <summary>For what is looked at again and again.</summary>
    public WiberClient Poller { get; }

    /// <summary>For what pages follow.</summary>
    public WiberClient Follower { get; }

    /// <summary>What protects the gateway.</summary>
    public GatewaySecurity Security { get; }

    /// <summary>Cancelled when the gateway ends.</summary>
    public CancellationToken Ending { get; }

    /// <exception cref="WiberApiException">The caller's token is limited.</exception>
    public GatewayContext RequireAdmin() =>
        Denial is { } denial ? throw new WiberApiException(WiberErrorCodes.Forbidden, (int)HttpStatusCode.Forbidden, denial) : this;

    /// <summary>A node of cluster.toml.</summary>
    /// <exception cref="ProblemException">There is none of this id.</exception>
    public NodeConfig FindNode(string id) =>
        Cluster.FindNode(id) ?? throw new ProblemException(GatewayProblem.UnknownNode(id, Cluster.Nodes.Select(node => node.Id)));

    /// <inheritdoc cref="FindNode"/>
    public NodeControl FindControl(string id) => new(Cluster, FindNode(id), () => Client);

    /// <summary>The checks compare the membership with the client's configuration, so they need the file's current nodes.</summary>
    public async Task<ClusterCheck> CheckClusterAsync(CancellationToken cancellationToken)
    {
        ClusterConfig current = ReloadCluster();
        if (current.Nodes.SequenceEqual(Cluster.Nodes))
        {
            return await ClusterCheckReader.ReadAsync(Poller, new ConsoleAdvice(), cancellationToken);
        }

        using var client = new WiberClient(current, _pollOptions);
        using WiberClient? limited = _loginToken is null ? null : client.WithToken(_loginToken);
        return await ClusterCheckReader.ReadAsync(limited ?? client, new ConsoleAdvice(), cancellationToken);
    }

    public Task EndAsync() => _ending.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        Poller.Dispose();
        Follower.Dispose();
        _ending.Dispose();
        if (LimitedToken is null)
        {
            await Security.DisposeAsync();
        }
    }

    private ClusterConfig ReloadCluster()
    {
        try
        {
            return Cluster.Addresses is null ? Cluster.Reload().WithDataDirectory(Cluster.DataDirectory) : Cluster;
        }
        catch (ClusterConfigException)
        {
            // The file may be partly written. The next check reads it again.
            return Cluster;
        }
    }
}

/// <summary>How much of everything a gateway takes.</summary>
internal static class GatewayLimits
{
    /// <summary>Bytes of a request line, as on a node.</summary>
    public const int RequestLineBytesMax = 32 * 1024;

    /// <summary>Bytes of a request's body, as much as a node takes.</summary>
    public const int BodyBytesMax = 8 << 20;

    /// <summary>
    /// Bytes of a body that are read and thrown away after it was refused: whoever sends all before it reads hears the reason.
    /// </summary>
    public const long BodyBytesReadMax = 1 << 30;

    /// <summary>Bytes of a node's answer that is held: 8 MiB of messages, with room for what JSON makes of them.</summary>
    public const int AnswerBytesMax = 56 << 20;

    /// <summary>Bytes of all requests' bodies that are held at a time, and of such answers.</summary>
    public const long RequestBytesMax = 64 << 20;

    /// <summary>
    /// Open connections, each of which may take one more to a node: with few files (ulimit -n) a quarter of them, for a process that
    /// cannot open one ends.
    /// </summary>
    public static long ConnectionsMax { get; } = Math.Min(1_024, (OpenFileLimit.Raise() ?? long.MaxValue) / 4);

    /// <summary>Open WebSockets.</summary>
    public const int SocketsMax = 256;

    /// <summary>Open requests and WebSockets of one limited token, so that it cannot lock out the others.</summary>
    public const int RequestsPerTokenMax = 64;

    /// <summary>Bytes of a message of conversation, as JSON.</summary>
    public const int ConversationBytesMax = 1 << 20;

    /// <summary>Messages of one history.</summary>
    public const int HistoryMax = 1_000;

    /// <summary>Lines of a log from which following begins.</summary>
    public const int TailLinesMax = 10_000;

    /// <summary>Characters of a payload that lists show.</summary>
    public const int HeadCharsMax = 300;

    /// <summary>Characters of a payload that a page may ask for while it follows a topic.</summary>
    public const int FollowedPayloadCharsMax = 10_000;
}

/// <summary>What protects a gateway; each part is null where it is not needed.</summary>
internal sealed class GatewaySecurity : IAsyncDisposable
{
    /// <summary>The gateway's name among the certificates.</summary>
    private const string CertificateName = "gateway";

    /// <summary>The certificate that other machines see.</summary>
    public ServerCertificate? Certificate { get; private init; }

    /// <summary>The tokens of the cluster, one of which whoever uses the gateway must show.</summary>
    public GatewayLogins? Tokens { get; private init; }

    /// <summary>Reads what a gateway at this address needs.</summary>
    /// <exception cref="GatewayStartException">Other machines would reach it in the clear.</exception>
    /// <exception cref="SecurityFileException">A file cannot be used.</exception>
    public static GatewaySecurity Load(GatewayOptions options)
    {
        ClusterConfig cluster = options.Cluster;
        bool isForOthers = !IPAddress.IsLoopback(options.Address);
        if (isForOthers && cluster.Tls is null && !options.AllowPlaintext)
        {
            throw new GatewayStartException(
                $"{options.Address} is not a loopback address, and without TLS anyone on the network path could read and modify the "
                + "traffic; create certificates with `wiber cert`, or specify --allow-plaintext");
        }

        return new GatewaySecurity
        {
            Certificate = isForOthers && cluster.Tls is { } tls ? LoadCertificate(tls) : null,
            Tokens = cluster.Security.Tokens is { } tokens ? OpenLogins(options, tokens) : null,
        };
    }

    public async ValueTask DisposeAsync()
    {
        Certificate?.Dispose();
        if (Tokens is not null)
        {
            await Tokens.DisposeAsync();
        }
    }

    private static GatewayLogins OpenLogins(GatewayOptions options, string path) => new(
        new WiberClient(options.Cluster, options.Client.WithIdleTimeout(TimeSpan.FromSeconds(2)) with { Report = null }),
        File.Exists(path) ? TokenStore.Open(path, line => Console.Error.WriteLine($"gateway: {line}")) : null);

    private static ServerCertificate LoadCertificate(TlsOptions tls)
    {
        (string certificate, string key) = tls.FilesOf(CertificateName);
        return File.Exists(certificate)
            ? ServerCertificate.Load(certificate, key)
            : throw new SecurityFileException(
                certificate, "the gateway's certificate is missing; create one with `wiber cert gateway --host NAME`");
    }
}
