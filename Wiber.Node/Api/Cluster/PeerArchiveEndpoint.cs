using System.Globalization;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Digests;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>POST /raft/v1/archive</c>: returns an <see cref="ArchivePage"/> to a node that lacks archived messages.</summary>
internal sealed class PeerArchiveEndpoint(NodeId self, MessageBroker broker, Archiver archiver, DigestJob digests)
{
    public async Task HandleAsync(HttpContext context)
    {
        byte[] body = new byte[ArchivePage.RequestBytes + 1];
        int bytes = await context.Request.Body.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, context.RequestAborted);

        // A node of another cluster may have taken over the address, and its log has the same indexes.
        if (context.Request.Headers[PeerProtocol.ToDiskHeader] != self.Disk.ToString(CultureInfo.InvariantCulture))
        {
            context.Response.StatusCode = StatusCodes.Status421MisdirectedRequest;
        }
        else if (ArchivePage.DecodeRequest(body.AsSpan(0, bytes)) is not { } request)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
        }
        else if (digests.IsInDoubt
            || !ArchivePage.TryServe(broker, archiver.Status.View, request, ArchivePage.TargetBytes, context.Response.Body))
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
    }
}
