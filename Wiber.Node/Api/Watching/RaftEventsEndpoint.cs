using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Watching;

/// <summary><c>GET /v1/raft-events</c>: this node's elections, votes, discarded entries and catch-ups.</summary>
internal sealed class RaftEventsEndpoint(NodeId self, RaftEventRecord record)
{
    public Task HandleAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "after");
        (RaftEvent[] events, long next) = record.Read(Query.Number(context.Request, "after", 0, long.MaxValue) ?? 0);
        var caller = Caller.Of(context.Request);
        var list = new RaftEventList
        {
            Node = self.Value,
            Events = [.. events.Select(each => each with { Entries = each.Entries?.Select(entry => Redact(entry, caller)).ToArray() })],
            Next = next,
        };
        return JsonAnswer.WriteAsync(context.Response, list, WiberJsonContext.Default.RaftEventList);
    }

    private static DiscardedEntry Redact(DiscardedEntry entry, Caller caller)
    {
        if (entry.Topic is not { } topic || caller.May(ClientAction.ReadTopic, topic))
        {
            return entry;
        }

        var bare = new DiscardedEntry { Index = entry.Index, Term = entry.Term };
        return caller.May(ClientAction.DescribeTopic, topic) ? bare with { Topic = topic, Messages = entry.Messages } : bare;
    }
}
