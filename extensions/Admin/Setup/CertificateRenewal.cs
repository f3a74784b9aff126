using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Wiber.Admin.Security;
using Wiber.Client.Configuration;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Platform.Processes;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Client.Setup;

/// <summary>
/// Renews node certificates without a restart. The CA signs each node's existing public key again, so no private key crosses the
/// network.
/// </summary>
internal sealed class CertificateRenewal : IDisposable
{
    private readonly ClusterConfig _config;
    private readonly WiberClient _client;
    private readonly CertificateMaker _maker;

    /// <summary>Initializes a new instance, and opens the cluster's CA.</summary>
    /// <param name="config">The cluster configuration.</param>
    /// <param name="client">A client with an admin token.</param>
    /// <exception cref="SetupException">The cluster does not use TLS, or the CA key is not on this machine.</exception>
    public CertificateRenewal(ClusterConfig config, WiberClient client)
    {
        _config = config;
        _client = client;
        _maker = CertificateIssuer.OpenAuthority(config);
    }

    /// <summary>Renews a node's certificate over the API or, if that is unavailable and the node is local, in its file.</summary>
    /// <param name="node">The node.</param>
    /// <param name="days">The new validity period, which never extends past that of the CA.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The certificate might still be renewed.</param>
    /// <exception cref="SetupException">The certificate was not renewed.</exception>
    public async Task<RenewedCertificate> RenewAsync(NodeConfig node, int days, CancellationToken cancellationToken = default)
    {
        string file = _config.CertificateFilesOf(node).Certificate;
        try
        {
            NodeCertificate current = await _client.GetCertificateAsync(node.ClientUri, cancellationToken).ConfigureAwait(false);
            NodeCertificate renewed = await _client.SetCertificateAsync(node.ClientUri, Sign(node, current.Pem, days), cancellationToken)
                .ConfigureAwait(false);
            return new RenewedCertificate(node.Id, renewed.ExpiresAt, null);
        }
        catch (WiberApiException error)
            when (!_client.IsRejectionOfToken(error) && File.Exists(file) && LocalCluster.IsLocal(node))
        {
            string pem = Sign(node, await File.ReadAllTextAsync(file, cancellationToken).ConfigureAwait(false), days);
            DurableFile.Replace(file, Encoding.ASCII.GetBytes(pem));
            using X509Certificate2 renewed = X509Certificate2.CreateFromPem(pem);
            return new RenewedCertificate(node.Id, renewed.NotAfter.ToUniversalTime(), file);
        }
        catch (WiberApiException error)
        {
            string remedy = error.Code is WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden
                ? ""
                : $"; if the node is down or its certificate has expired, install a new bundle from `wiber bundle {node.Id}`";
            throw new SetupException($"the certificate of {node.Id} was not renewed: {error.LocalMessage}{remedy}", error);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _maker.Dispose();

    /// <summary>The CA signs only what it has signed before, so a compromised node cannot obtain other names.</summary>
    private string Sign(NodeConfig node, string pem, int days)
    {
        try
        {
            using X509Certificate2 current = X509Certificate2.CreateFromPem(pem);
            return TrustedAuthority.Load(_config.Tls!.Authority).HasSigned(current) && NodeName.Read(current, _config.Name) == node.Id
                ? _maker.Renew(current, days)
                : throw new SetupException(
                    $"the certificate of {node.Id} was not renewed: the CA {_maker.AuthorityPath} did not issue it for this node");
        }
        catch (CryptographicException error)
        {
            throw new SetupException($"the certificate of {node.Id} was not renewed: {error.Message}", error);
        }
    }
}

/// <summary>Represents a renewed certificate.</summary>
/// <param name="Node">The node ID.</param>
/// <param name="ExpiresAt">The new expiry time.</param>
/// <param name="File">The local file that was updated because the API was unavailable, or null if the node confirmed the change.</param>
public sealed record RenewedCertificate(string Node, DateTimeOffset ExpiresAt, string? File);
