using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Platform.Security;
using Wiber.Protocol.Text;

namespace Wiber.Node.Peers;

/// <summary>What protects a node; each part is null where cluster.toml does not ask for it.</summary>
internal sealed class NodeSecurity : IAsyncDisposable
{
    private CertificateWatch? _certificateWatch;

    /// <summary>Certificates, for clients and other nodes.</summary>
    public NodeTls? Tls { get; private init; }

    /// <summary>Tokens of the client API.</summary>
    public TokenStore? Tokens { get; private init; }

    /// <summary>What nodes show each other.</summary>
    public PeerSecret? PeerSecret { get; private init; }

    /// <summary>Reads what cluster.toml names.</summary>
    /// <exception cref="SecurityFileException">A file cannot be used.</exception>
    public static NodeSecurity Load(ClusterConfig cluster, NodeConfig node, ILogger logger)
    {
        SecurityOptions options = cluster.Security;
        var security = new NodeSecurity
        {
            Tls = cluster.Tls is { } tls ? new NodeTls(cluster, node, tls, logger) : null,
            PeerSecret = options.PeerSecret is { } secret ? PeerSecret.Load(secret) : null,
            Tokens = options.Tokens is { } tokens ? TokenStore.Open(tokens, line => logger.LogWarning("{Line}", line)) : null,
        };
        security.Describe(node.Id, logger);
        security._certificateWatch = security.Tls is null ? null : new CertificateWatch(security.Tls, node.Id, logger);
        return security;
    }

    public async ValueTask DisposeAsync()
    {
        if (Tokens is not null)
        {
            await Tokens.DisposeAsync();
        }

        if (_certificateWatch is not null)
        {
            await _certificateWatch.DisposeAsync();
        }

        Tls?.Dispose();
    }

    private void Describe(string node, ILogger logger)
    {
        if (Tls is null && Tokens is null && PeerSecret is null)
        {
            return;
        }

        logger.LogInformation(
            "[{Node}] TLS {Tls}, API tokens {Tokens}, peer secret {PeerSecret}",
            node,
            Tls is null ? "off" : $"on, certificate valid until {Tls.ExpiresAt:yyyy-MM-dd}",
            Tokens is null ? "off" : "on",
            PeerSecret is null ? "off" : "on");
    }
}

/// <summary>
/// What the nodes of a cluster show each other so that strangers are told apart. It goes with every request, so without TLS it
/// keeps out who can connect and not who listens on the way.
/// </summary>
internal sealed class PeerSecret
{
    private const int CharsMin = 32;
    private const int CharsMax = 512;
    private const int FileBytesMax = 16 * 1024;

    private readonly byte[] _hash;
    private readonly string _text;

    public PeerSecret(string text)
    {
        _text = text;
        _hash = Hash(text);
    }

    /// <summary>Reads the file that has the secret and nothing else.</summary>
    /// <exception cref="SecurityFileException">It cannot be read, everyone can, or it is no secret.</exception>
    public static PeerSecret Load(string path)
    {
        FileRights.RequireUnreadByOthers(path);
        string text;
        try
        {
            text = InputText.ReadFile(path, FileBytesMax).Trim();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new SecurityFileException(path, $"cannot be read: {exception.Message}", exception);
        }

        return text.Length is >= CharsMin and <= CharsMax && text.All(c => c is > ' ' and < '\x7f')
            ? new PeerSecret(text)
            : throw new SecurityFileException(
                path,
                $"a peer secret must have {CharsMin} to {CharsMax} printable characters without spaces; generate one with: "
                + "openssl rand -hex 32");
    }

    public void WriteTo(HttpRequestMessage request) =>
        request.Headers.TryAddWithoutValidation(PeerProtocol.SecretHeader, _text);

    /// <summary>Whether a request has the secret; how long that takes to find out says nothing about it.</summary>
    public bool IsIn(HttpRequest request) =>
        request.Headers[PeerProtocol.SecretHeader] is [{ Length: <= CharsMax } shown]
        && CryptographicOperations.FixedTimeEquals(Hash(shown), _hash);

    /// <summary>Without the secret.</summary>
    public override string ToString() => nameof(PeerSecret);

    private static byte[] Hash(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text));
}
