using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Wiber.Client.Configuration;
using Wiber.Client.Security;

namespace Wiber.Protocol.Security;

/// <summary>
/// Represents the certificate authorities (CAs) that a cluster trusts. No others are trusted, including those of the system.
/// </summary>
internal sealed class TrustedAuthority
{
    /// <summary>How long before a certificate expires the nodes and the health checks begin to warn.</summary>
    public static readonly TimeSpan RenewalPeriod = TimeSpan.FromDays(30);

    /// <summary>The supported TLS versions.</summary>
    public const SslProtocols Protocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    internal const string ServerPurpose = "1.3.6.1.5.5.7.3.1";
    private const string ClientPurpose = "1.3.6.1.5.5.7.3.2";

    private readonly X509Certificate2Collection _authorities;

    private TrustedAuthority(X509Certificate2Collection authorities) => _authorities = authorities;

    /// <summary>Loads the CA certificates from a PEM file.</summary>
    /// <exception cref="SecurityFileException">The file cannot be read or contains no certificate.</exception>
    public static TrustedAuthority Load(string path)
    {
        var authorities = new X509Certificate2Collection();
        try
        {
            authorities.ImportFromPemFile(path);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new SecurityFileException(
                path, $"cannot read the CA certificate (`wiber cert` creates one): {error.Message}", error);
        }

        return authorities.Count > 0
            ? new TrustedAuthority(authorities)
            : throw new SecurityFileException(path,
                "the file contains no certificate; expected the CA certificate in PEM format");
    }

    /// <summary>Creates client options that trust only servers signed by these CAs. Host names are still verified.</summary>
    public SslClientAuthenticationOptions CreateClientOptions() => new()
    {
        CertificateChainPolicy = CreatePolicy(ServerPurpose),
        EnabledSslProtocols = Protocols,
    };

    /// <summary>The same for the cluster of a cluster.toml; null if it does without TLS.</summary>
    /// <exception cref="SecurityFileException">The authority cannot be read.</exception>
    internal static SslClientAuthenticationOptions? ClientOptionsOf(ClusterConfig config) =>
        config.Tls is { } tls ? ClientOptionsOf(tls.Authority) : null;

    /// <summary>Creates client options that trust the CAs which a file contains at the time of each handshake.</summary>
    /// <exception cref="SecurityFileException">The file cannot be read or contains no certificate.</exception>
    internal static SslClientAuthenticationOptions ClientOptionsOf(string path)
    {
        TrustedAuthority initial = Load(path);
        var file = new RenewableFile<TrustedAuthority>(path, initial, each =>
            Load(each) is var loaded && loaded.ExportPem() == initial.ExportPem() ? initial : loaded);
        SslClientAuthenticationOptions options = initial.CreateClientOptions();
        options.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            // A connection pool keeps its first policy, so the chain was built with the initial CAs.
            TrustedAuthority current = file.Reload();
            if (current != initial && certificate is X509Certificate2 server && chain is not null)
            {
                X509ChainPolicy policy = current.CreatePolicy(ServerPurpose);
                policy.ExtraStore.AddRange(chain.ChainPolicy.ExtraStore);
                chain.ChainPolicy = policy;
                errors = chain.Build(server)
                    ? errors & ~SslPolicyErrors.RemoteCertificateChainErrors
                    : errors | SslPolicyErrors.RemoteCertificateChainErrors;
            }

            if (!current.IsAnchorOf(chain))
            {
                errors |= SslPolicyErrors.RemoteCertificateChainErrors;
            }

            // Returning false would hide the reason from the user.
            return errors == SslPolicyErrors.None ? true : throw new AuthenticationException(
                $"validation against {Path.GetFileName(path)} failed: {errors}"
                + string.Concat(chain?.ChainStatus.Select(status => $", {status.Status}") ?? []));
        };
        return options;
    }

    /// <summary>
    /// Validates a client certificate. Returns the error, or null if it is valid and signed by a trusted CA for client
    /// authentication.
    /// </summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="between">The intermediate certificates that the client presented.</param>
    public string? FindProblem(X509Certificate2 certificate, IEnumerable<X509Certificate2> between)
    {
        using var chain = new X509Chain { ChainPolicy = CreateClientPolicy() };
        foreach (X509Certificate2 each in between)
        {
            chain.ChainPolicy.ExtraStore.Add(each);
        }

        return chain.Build(certificate) && IsAnchorOf(chain)
            ? null
            : string.Join("; ", chain.ChainStatus.Select(status => status.StatusInformation.Trim()).Distinct().DefaultIfEmpty("unknown CA"));
    }

    /// <summary>Returns the issuer in a certificate's chain that expires first, or null if the chain has none.</summary>
    internal (string Subject, DateTimeOffset ExpiresAt)? FindFirstExpiringIssuer(
        X509Certificate2 certificate, IEnumerable<X509Certificate2> intermediates)
    {
        using var chain = new X509Chain { ChainPolicy = CreateClientPolicy() };
        chain.ChainPolicy.ExtraStore.AddRange(intermediates.ToArray());
        _ = chain.Build(certificate);
        return chain.ChainElements.Skip(1).Select(element => element.Certificate).MinBy(each => each.NotAfter) is { } first
            ? (first.Subject, first.NotAfter.ToUniversalTime())
            : null;
    }

    /// <summary>Creates the policy for client certificates, which downloads nothing.</summary>
    internal X509ChainPolicy CreateClientPolicy() => CreatePolicy(ClientPurpose);

    /// <summary>Returns the certificates in PEM format.</summary>
    internal string ExportPem() => _authorities.ExportCertificatePems() + "\n";

    /// <summary>Whether one of these CAs is also in a PEM text.</summary>
    internal bool SharesCertificateWith(string pem)
    {
        var others = new X509Certificate2Collection();
        others.ImportFromPem(pem);
        return others.Any(other => _authorities.Any(own => own.RawData.AsSpan().SequenceEqual(other.RawData)));
    }

    /// <summary>Whether one of these CAs signed a node certificate, even if it has expired.</summary>
    internal bool HasSigned(X509Certificate2 certificate)
    {
        using var chain = new X509Chain { ChainPolicy = CreateClientPolicy() };
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        return chain.Build(certificate) && IsAnchorOf(chain, X509ChainStatusFlags.NotTimeValid);
    }

    /// <summary>
    /// Whether a built chain has no errors and ends at one of these CAs. The platform's verdict is not enough: on Wine,
    /// <see cref="X509Chain.Build"/> succeeds for any issuer.
    /// </summary>
    internal bool IsAnchorOf(X509Chain? chain, X509ChainStatusFlags ignored = X509ChainStatusFlags.NoError) =>
        chain?.ChainElements is [.., var root]
        && chain.ChainStatus.All(status => (status.Status & ~ignored) == X509ChainStatusFlags.NoError)
        && _authorities.Any(own => own.RawDataMemory.Span.SequenceEqual(root.Certificate.RawDataMemory.Span));

    private X509ChainPolicy CreatePolicy(string purpose)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,

            // A private authority publishes no lists; a certificate that must go is one that the authority replaces.
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(_authorities);
        policy.ApplicationPolicy.Add(new Oid(purpose));
        return policy;
    }
}
