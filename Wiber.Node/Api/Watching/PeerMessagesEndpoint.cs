using Wiber.Node.Api.Json;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Watching;

/// <summary>
/// <c>GET /v1/peer-messages</c>: the last messages between this node and others. Recorded for a minute after each request.
/// </summary>
internal sealed class PeerMessagesEndpoint(NodeId self, PeerMessageLog log)
{
    private const int LimitDefault = 500;

    public Task HandleAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Query.AllowOnly(request, "after", "limit");
        long? after = Query.Number(request, "after", 0, long.MaxValue - 1);
        int limit = (int)(Query.Number(request, "limit", 1, PeerMessageLog.Capacity) ?? LimitDefault);
        PeerMessagePage page = log.Read(after, limit);
        var list = new PeerMessageList
        {
            Node = self.Value,
            Messages = [.. page.Messages.Select(Describe)],
            Next = page.Next,
            Lost = page.Lost,
            RecordingSince = JsonText.ToDate(page.RecordingSinceUs),
        };
        return JsonAnswer.WriteAsync(context.Response, list, WiberJsonContext.Default.PeerMessageList);
    }

    private static PeerMessage Describe(PeerMessageRecord message) => new()
    {
        Sequence = message.Sequence,
        Time = JsonText.ToDate(message.TimeUs),
        From = message.From,
        To = message.To,
        Kind = message.Kind,
        Term = (long)message.Term,
        Index = (long?)message.Index,
        Success = message.Success,
        Entries = message.Entries,
        Outcome = message.Outcome,
        Count = message.Count,
    };
}
