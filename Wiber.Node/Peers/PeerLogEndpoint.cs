namespace Wiber.Node.Peers;

/// <summary><c>POST /raft/v1/log</c>, on a node that serves or recovers.</summary>
internal static class PeerLogEndpoint
{
    /// <param name="context">The request, whose size the peer port has limited.</param>
    /// <param name="report">Returns null if the node has not read its files yet.</param>
    public static async Task HandleAsync(HttpContext context, Func<PeerLogRequest, PeerLog?> report)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body, context.RequestAborted);
        if (PeerLogCodec.DecodeRequest(body.ToArray()) is not { } request)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
        }
        else if (report(request) is not { } log)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
        else
        {
            await context.Response.Body.WriteAsync(PeerLogCodec.Encode(log), context.RequestAborted);
        }
    }
}
