using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Wiber.Client.Configuration;
using Wiber.Client.Security;

namespace Wiber.Node.Peers;

/// <summary>A node's part in TLS: its certificate, and whose it trusts.</summary>
internal sealed class NodeTls : IDisposable
{
    private readonly string _cluster;
    private readonly ServerCertificate _own;
    private readonly TrustedAuthority _authority;
    private readonly ILogger _logger;
    private volatile string? _lastRefusal;

    private NodeTls(string cluster, ServerCertificate own, TrustedAuthority authority, ILogger logger)
    {
        _cluster = cluster;
        _own = own;
        _authority = authority;
        _logger = logger;
    }

    /// <summary>When the node's certificate ends.</summary>
    public DateTime ValidUntil => _own.Certificate.NotAfter.ToUniversalTime();

    /// <summary>Reads a node's files, and finds out now what its peers and clients would refuse later.</summary>
    /// <exception cref="SecurityFileException">They cannot be used, or are not for this node.</exception>
    public static NodeTls Load(ClusterConfig cluster, NodeConfig node, TlsOptions tls, ILogger logger)
    {
        (string certificatePath, string keyPath) = cluster.CertificateFilesOf(node);
        TrustedAuthority authority = TrustedAuthority.Load(tls.Authority);
        ServerCertificate own = ServerCertificate.Load(certificatePath, keyPath);
        string? problem = authority.FindProblem(own.Certificate, own.Between) is { } found
            ? $"the certificate is not a valid node certificate of the CA {tls.Authority}: {found}"
            : NodeName.Read(own.Certificate, cluster.Name) != node.Id
                ? $"the certificate is not for node {node.Id}: "
                    + $"its subject alternative names must include {NodeName.Of(cluster.Name, node.Id)}"
                : !own.Certificate.MatchesHostname(node.Host)
                    ? $"the certificate is not valid for {node.Host}, the host of {node.Id} in cluster.toml"
                    : null;
        if (problem is null)
        {
            return new NodeTls(cluster.Name, own, authority, logger);
        }

        own.Dispose();
        throw new SecurityFileException(certificatePath, problem);
    }

    /// <summary>How clients are served.</summary>
    public HttpsConnectionAdapterOptions CreateClientOptions() => new()
    {
        ServerCertificate = _own.Certificate,
        ServerCertificateChain = _own.Between,
        SslProtocols = TrustedAuthority.Protocols,
    };

    /// <summary>How other nodes are served: they must show a certificate of theirs.</summary>
    public SslServerAuthenticationOptions CreatePeerOptions() => new()
    {
        ServerCertificateContext = SslStreamCertificateContext.Create(_own.Certificate, _own.Between, offline: true),
        EnabledSslProtocols = TrustedAuthority.Protocols,
        ClientCertificateRequired = true,
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => certificate is X509Certificate2 known && IsNode(known, chain),
    };

    /// <summary>How this node connects to others: it shows its certificate, and they must have one of a node.</summary>
    public SslClientAuthenticationOptions CreateOutgoingOptions()
    {
        SslClientAuthenticationOptions options = _authority.CreateClientOptions();
        options.ClientCertificateContext = SslStreamCertificateContext.Create(_own.Certificate, _own.Between, offline: true);
        options.RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
            errors == SslPolicyErrors.None && certificate is X509Certificate2 known && ReadNode(known) is not null;
        return options;
    }

    /// <summary>Lets a connection through only if it leads to the node that its first request names.</summary>
    public ValueTask<Stream> RequireNamedNodeAsync(SocketsHttpPlaintextStreamFilterContext connection, CancellationToken _)
    {
        string? reached = connection.PlaintextStream is SslStream { RemoteCertificate: X509Certificate2 certificate }
            ? ReadNode(certificate)
            : null;
        return connection.InitialRequestMessage.Headers.TryGetValues(PeerProtocol.ToHeader, out IEnumerable<string>? names)
            && names.All(name => name == reached)
                ? ValueTask.FromResult(connection.PlaintextStream)
                : throw new AuthenticationException(
                    $"the peer is not the expected node: its certificate identifies {reached ?? "no node"}; "
                    + "check the peer's address and certificate in cluster.toml");
    }

    /// <summary>The node of this cluster that a certificate is for; null if it is for none.</summary>
    public string? ReadNode(X509Certificate2 certificate)
    {
        try
        {
            return NodeName.Read(certificate, _cluster);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    public void Dispose() => _own.Dispose();

    private bool IsNode(X509Certificate2 certificate, X509Chain? chain)
    {
        string? problem = _authority.FindProblem(certificate, chain?.ChainPolicy.ExtraStore ?? []);
        problem ??= ReadNode(certificate) is null ? $"the certificate identifies no node of cluster {_cluster}" : null;
        if (problem is not null && problem != _lastRefusal)
        {
            // Whoever tries, tries again and again; the log says once why they are refused.
            _lastRefusal = problem;
            _logger.LogWarning("rejected the peer certificate {Subject}: {Problem}", certificate.Subject, problem);
        }

        return problem is null;
    }
}
