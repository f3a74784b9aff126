using Wiber.Client.Security;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// <c>GET /v1/certificate</c> returns this node's certificate, and <c>PUT</c> replaces it with a new one for the same key, so no
/// private key crosses the network. Errors: 400 invalid_argument; 409 invalid_config without TLS, or if the file is not writable.
/// </summary>
internal sealed class CertificateEndpoint(NodeId self, NodeSecurity security)
{
    private NodeTls Tls => security.Tls ?? throw Conflict("this node has no certificate, because cluster.toml has no [tls] table");

    public Task HandleGetAsync(HttpContext context) => context.Response.WriteAsJsonAsync(
        new NodeCertificate { Node = self.Value, Pem = Tls.Pem, ExpiresAt = Tls.ExpiresAt },
        WiberJsonContext.Default.NodeCertificate,
        cancellationToken: context.RequestAborted);

    public async Task HandlePutAsync(HttpContext context)
    {
        CertificateUpdate update = await SmallBody.ReadAsync(
            context.Request, WiberJsonContext.Default.CertificateUpdate, detail => Problem.InvalidArgument(detail));
        try
        {
            if (Tls.TryReplace(update.Pem ?? "") is { } problem)
            {
                throw new ProblemException(Problem.InvalidArgument($"{problem}; the node keeps its current certificate"));
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or SecurityFileException)
        {
            throw Conflict($"the node cannot store the certificate: {exception.Message}; replace the file on the node's host instead");
        }

        await HandleGetAsync(context);
    }

    private static ProblemException Conflict(string detail) =>
        new(new Problem(StatusCodes.Status409Conflict, WiberErrorCodes.InvalidConfig, detail));
}
