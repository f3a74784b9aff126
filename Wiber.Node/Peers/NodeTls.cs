using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Platform.Files;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Peers;

/// <summary>
/// A node's certificate and the CAs that it trusts. Both can be replaced while the node runs: new connections use the new ones, and
/// established connections stay open.
/// </summary>
internal sealed class NodeTls : IDisposable
{
    private readonly Lock _gate = new();
    private readonly string _cluster;
    private readonly NodeConfig _node;
    private readonly string _certificatePath;
    private readonly string _keyPath;
    private readonly string _authorityPath;
    private readonly ILogger _logger;
    private volatile Credentials _current;
    private volatile string? _lastRefusal;

    /// <summary>Reads a node's files, and rejects now what its peers and clients would reject later.</summary>
    /// <exception cref="SecurityFileException">They cannot be used, or are not for this node.</exception>
    public NodeTls(ClusterConfig cluster, NodeConfig node, TlsOptions tls, ILogger logger)
    {
        _cluster = cluster.Name;
        _node = node;
        (_certificatePath, _keyPath) = cluster.CertificateFilesOf(node);
        _authorityPath = tls.Authority;
        _logger = logger;
        Files = [new WatchedFile(_certificatePath), new WatchedFile(_keyPath), new WatchedFile(_authorityPath)];
        _current = Read();
    }

    /// <summary>The files that <see cref="Reload"/> reads.</summary>
    public IReadOnlyList<WatchedFile> Files { get; }

    /// <summary>The earliest expiry in the certificate's chain.</summary>
    public DateTimeOffset ExpiresAt => _current.ExpiresAt;

    /// <summary>The CA that expires at <see cref="ExpiresAt"/>, or null if the certificate itself expires first.</summary>
    public string? ExpiringIssuer => _current.ExpiringIssuer;

    /// <summary>The certificate, without its key.</summary>
    public string Pem => _current.Own.Certificate.ExportCertificatePem();

    /// <summary>Reads the files again.</summary>
    /// <exception cref="SecurityFileException">They cannot be used; nothing was changed.</exception>
    public void Reload()
    {
        lock (_gate)
        {
            // A handshake in flight may still use the previous certificate, so the garbage collector releases it.
            Credentials before = _current;
            _current = Read();
            if (before.Own.Certificate.Thumbprint != _current.Own.Certificate.Thumbprint)
            {
                _logger.LogInformation("[{Node}] CERTIFICATE replaced, valid until {End:u}", _node.Id, ExpiresAt);
            }
        }
    }

    /// <summary>Stores and uses a new certificate for the current key. Returns why it is rejected, or null.</summary>
    /// <param name="pem">The certificate, followed by its intermediates.</param>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The node may not write the file.</exception>
    /// <exception cref="SecurityFileException">The node's other files are unusable.</exception>
    public string? TryReplace(string pem)
    {
        var chain = new X509Certificate2Collection();
        lock (_gate)
        {
            try
            {
                chain.ImportFromPem(pem);
                string? problem = chain.Count == 0 ? "pem contains no certificate"
                    : !chain[0].GetPublicKey().AsSpan().SequenceEqual(_current.Own.Certificate.GetPublicKey())
                        ? "the certificate is not for this node's private key"
                        : FindProblem(_current.Authority, chain[0], chain.Skip(1));
                if (problem is not null)
                {
                    return problem;
                }
            }
            catch (CryptographicException exception)
            {
                return $"the certificate is malformed: {exception.Message}";
            }

            if (_certificatePath == _keyPath)
            {
                throw new IOException($"{_certificatePath} also contains the private key; move the key to a file of its own");
            }

            DurableFile.Replace(_certificatePath, Encoding.ASCII.GetBytes(chain.ExportCertificatePems() + "\n"));
            Reload();
            return null;
        }
    }

    /// <summary>The options for one connection from a client.</summary>
    public SslServerAuthenticationOptions CreateClientOptions() => new()
    {
        ServerCertificateContext = _current.Context,
        EnabledSslProtocols = TrustedAuthority.Protocols,
    };

    /// <summary>The options for one connection from another node, which must present its certificate.</summary>
    public SslServerAuthenticationOptions CreatePeerOptions() => new()
    {
        ServerCertificateContext = _current.Context,
        EnabledSslProtocols = TrustedAuthority.Protocols,
        ClientCertificateRequired = true,

        // SslStream builds a chain before it calls back. With the default policy, it would download from a URL that the caller chose.
        CertificateChainPolicy = _current.Authority.CreateClientPolicy(),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => certificate is X509Certificate2 known && IsNode(known, chain),
    };

    /// <summary>Runs the handshake of a connection to another node. Each side must present a node certificate.</summary>
    public async Task<Stream> AuthenticateAsync(Stream plain, string host, CancellationToken cancellationToken)
    {
        Credentials current = _current;
        SslClientAuthenticationOptions options = current.Authority.CreateClientOptions();
        options.TargetHost = host.Trim('[', ']');
        options.ClientCertificateContext = current.Context;
        options.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            errors == SslPolicyErrors.None && current.Authority.IsAnchorOf(chain)
            && certificate is X509Certificate2 known && ReadNode(known) is not null;
        var encrypted = new SslStream(plain);
        try
        {
            await encrypted.AuthenticateAsClientAsync(options, cancellationToken);
            return encrypted;
        }
        catch
        {
            await encrypted.DisposeAsync();
            throw;
        }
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

    public void Dispose() => _current.Own.Dispose();

    private Credentials Read()
    {
        TrustedAuthority authority = TrustedAuthority.Load(_authorityPath);
        ServerCertificate own = ServerCertificate.Load(_certificatePath, _keyPath);
        if (FindProblem(authority, own.Certificate, own.Between) is { } problem)
        {
            own.Dispose();
            throw new SecurityFileException(_certificatePath, problem);
        }

        DateTimeOffset ownExpiry = own.Certificate.NotAfter.ToUniversalTime();
        return authority.FindFirstExpiringIssuer(own.Certificate, own.Between) is { } issuer && issuer.ExpiresAt <= ownExpiry
            ? new Credentials(own, own.CreateContext(), authority, issuer.ExpiresAt, issuer.Subject)
            : new Credentials(own, own.CreateContext(), authority, ownExpiry, ExpiringIssuer: null);
    }

    private string? FindProblem(TrustedAuthority authority, X509Certificate2 certificate, IEnumerable<X509Certificate2> between) =>
        authority.FindProblem(certificate, between) is { } found
            ? $"the certificate is not a valid node certificate of the CA {_authorityPath}: {found}"
            : ReadNode(certificate) != _node.Id
                ? $"the certificate is not for node {_node.Id}: "
                    + $"its subject alternative names must include {NodeName.Of(_cluster, _node.Id)}"
                : !certificate.MatchesHostname(_node.Host)
                    ? $"the certificate is not valid for {_node.Host}, the host of {_node.Id} in cluster.toml"
                    : AllowsServerUse(certificate) ? null : "the certificate's extended key usage must include serverAuth";

    private static bool AllowsServerUse(X509Certificate2 certificate) => certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
        .All(extension => extension.EnhancedKeyUsages[TrustedAuthority.ServerPurpose] is not null);

    private bool IsNode(X509Certificate2 certificate, X509Chain? chain)
    {
        string? problem = _current.Authority.FindProblem(certificate, chain?.ChainPolicy.ExtraStore ?? []);
        problem ??= ReadNode(certificate) is null ? $"the certificate identifies no node of cluster {_cluster}" : null;
        if (problem is not null && problem != _lastRefusal)
        {
            // Whoever tries, tries again and again; the log says once why they are refused.
            _lastRefusal = problem;
            _logger.LogWarning("rejected the peer certificate {Subject}: {Problem}", certificate.Subject, problem);
        }

        return problem is null;
    }

    private sealed record Credentials(
        ServerCertificate Own, SslStreamCertificateContext Context, TrustedAuthority Authority, DateTimeOffset ExpiresAt, string? ExpiringIssuer);
}
