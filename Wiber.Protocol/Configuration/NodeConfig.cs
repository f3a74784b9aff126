using System.Diagnostics.CodeAnalysis;
using Wiber.Protocol.Configuration;

namespace Wiber.Client.Configuration;

/// <summary>Represents one node of a cluster (a <c>[[node]]</c> table).</summary>
public sealed record NodeConfig
{
    /// <summary>The value added to <see cref="Port"/> to obtain the default peer port.</summary>
    public const int PeerPortOffset = 1000;

    private readonly int? _peerPort;
    private readonly int? _kafkaNodeId;

    /// <summary>Gets the node ID: 1 to 64 characters from <c>A-Z a-z 0-9 _ -</c>, beginning with a letter or digit.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the host name or IP address at which clients and peers reach the node.</summary>
    public required string Host { get; init; }

    /// <summary>
    /// Gets the IP address that the node listens on, such as <c>0.0.0.0</c> in a container or behind NAT, or null to listen on
    /// the
    /// addresses of <see cref="Host"/>.
    /// </summary>
    public string? Listen { get; init; }

    /// <summary>Gets the client port.</summary>
    public required int Port { get; init; }

    /// <summary>Gets the peer port. The default is <see cref="Port"/> + <see cref="PeerPortOffset"/>.</summary>
    public int PeerPort
    {
        get => _peerPort ?? Port + PeerPortOffset;
        init => _peerPort = value;
    }

    /// <summary>Gets the port of the text line protocol, or null if it is disabled.</summary>
    public int? LinePort { get; init; }

    /// <summary>Gets the port of the chat protocol, or null if it is disabled.</summary>
    public int? ChatPort { get; init; }

    /// <summary>Gets the port of the Kafka protocol, or null if it is disabled.</summary>
    public int? KafkaPort { get; init; }

    /// <summary>
    /// Gets the address advertised to Kafka clients, as <c>host</c> or <c>host:port</c>, or null to advertise
    /// <see cref="Host"/> and <see cref="KafkaPort"/>. See <see cref="KafkaAddress"/>.
    /// </summary>
    public string? KafkaAdvertised { get; init; }

    /// <summary>
    /// Gets the Kafka broker ID. The default is the number at the end of <see cref="Id"/>, or null if there is none.
    /// </summary>
    public int? KafkaNodeId
    {
        get => _kafkaNodeId ?? KafkaRule.NumberIn(Id);
        init => _kafkaNodeId = value;
    }

    /// <summary>
    /// Gets the path of the node's PEM certificate, absolute or relative to cluster.toml, or null to use
    /// <see cref="TlsOptions.Directory"/>.
    /// </summary>
    public string? Certificate { get; init; }

    /// <summary>Gets the path of the PEM private key for <see cref="Certificate"/>. Set both or neither.</summary>
    public string? Key { get; init; }

    /// <summary>Gets a value indicating whether the node uses TLS. The cluster configuration sets it.</summary>
    public bool UsesTls { get; internal init; }

    /// <summary>
    /// Gets the absolute path of the node's data directory. It is empty until the node is part of a cluster configuration.
    /// </summary>
    public string DataDirectory { get; internal init; } = "";

    /// <summary>The path prefix of the proxy through which the node was discovered, or null.</summary>
    internal string? PathPrefix { get; init; }

    /// <summary>Gets the base address of the client API.</summary>
    public Uri ClientUri => new UriBuilder(Scheme, Host, Port, PathPrefix).Uri;

    /// <summary>Gets the base address of the peer RPC endpoint.</summary>
    public Uri PeerUri => new UriBuilder(Scheme, Host, PeerPort).Uri;

    /// <summary>Gets the address advertised to Kafka clients, or null if the node has no Kafka port.</summary>
    public KafkaAddress? KafkaAddress =>
        KafkaPort is { } port && KafkaNodeId is { } number
        && HostAndPort.TrySplit(KafkaAdvertised ?? Host, out string host, out int? advertisedPort)
            ? new KafkaAddress(number, host, advertisedPort ?? port)
            : null;

    /// <summary>The path of the node's certificate, or null without TLS. The cluster configuration sets it.</summary>
    internal string? CertificateFile { get; init; }

    private string Scheme => UsesTls ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;

    /// <summary>
    /// Validates the node against the rules of cluster.toml and returns the first error, or null if the node is valid.
    /// </summary>
    public string? FindProblem()
    {
        if (IdentityRule.FindProblem(Id) is { } idProblem)
        {
            return $"id {idProblem}";
        }

        if (HostRule.FindProblem(Host) is { } hostProblem)
        {
            return $"host {hostProblem}";
        }

        if (HostRule.FindListenProblem(Listen) is { } listenProblem)
        {
            return $"listen {listenProblem}";
        }

        return Port is < 1 or > ushort.MaxValue || PeerPort is < 1 or > ushort.MaxValue
            ? $"the client port ({Port}) and the peer port ({PeerPort}) must be between 1 and {ushort.MaxValue}"
            : Port == PeerPort ? $"the client port and the peer port must differ, but both are {Port}"
            : KafkaRule.FindProblem(this) is { } problem ? $"{problem.Key}: {problem.Detail}" : null;
    }
}

/// <summary>Represents the address of an NTP server.</summary>
/// <param name="Host">The host name or IP address.</param>
/// <param name="Port">The UDP port. The default is 123.</param>
public sealed record NtpServer(string Host, int Port = NtpServer.PortDefault)
{
    /// <summary>The standard NTP port.</summary>
    public const int PortDefault = 123;

    /// <summary>Tries to parse <c>host</c>, <c>host:port</c> or <c>[IPv6 address]:port</c>.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out NtpServer? server)
    {
        ArgumentNullException.ThrowIfNull(text);
        server = HostAndPort.TrySplit(text, out string host, out int? port) && HostRule.FindProblem(host) is null
            ? new NtpServer(host, port ?? PortDefault)
            : null;
        return server is not null;
    }

    /// <summary>Returns the address in the format of cluster.toml.</summary>
    public override string ToString() =>
        Port == PortDefault ? Host : HostAndPort.Join(Host, Port);
}
