using System.Text.Json;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    private const string CertificatePath = "/v1/certificate";

    /// <summary>Gets the certificate of one node, without failover.</summary>
    internal Task<NodeCertificate> GetCertificateAsync(Uri node, CancellationToken cancellationToken) =>
        AskOneAsync(node, Get(CertificatePath, TimeSpan.Zero), WiberJsonContext.Default.NodeCertificate, cancellationToken);

    /// <summary>Replaces the certificate of one node, and returns the one that the node then uses.</summary>
    internal Task<NodeCertificate> SetCertificateAsync(Uri node, string pem, CancellationToken cancellationToken)
    {
        ApiRequest request = Change(
            HttpMethod.Put,
            CertificatePath,
            JsonSerializer.SerializeToUtf8Bytes(new CertificateUpdate { Pem = pem }, WiberJsonContext.Default.CertificateUpdate));
        return AskOneAsync(node, request, WiberJsonContext.Default.NodeCertificate, cancellationToken);
    }
}
