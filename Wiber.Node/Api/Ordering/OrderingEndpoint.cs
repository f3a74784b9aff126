using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Ordering;

/// <summary>
/// <c>GET /v1/ordering</c>: what the ordered reads of this node hold and did. <c>POST /v1/ordering/force</c>: lets all go out
/// that they hold.
/// </summary>
internal sealed class OrderingEndpoint(NodeId self, OrderedReads reads)
{
    /// <summary>Messages that an answer lists.</summary>
    private const int ListedMax = 100;

    private const double UsPerMs = 1_000;

    public Task HandleStatusAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request);
        ReorderStatus status = reads.Status;
        var document = new OrderingStatus
        {
            Node = self.Value,
            Readers = status.Readers,
            Held = status.Held,
            HeldMax = status.HeldMax,
            Utilization = status.Utilization,
            HeldBytes = status.HeldBytes,
            Deliverable = status.Deliverable,
            Delivered = status.Delivered,
            Reordered = status.Reordered,
            Late = status.Late,
            AverageAgeMs = status.Held == 0 ? 0 : status.AgeSumUs / UsPerMs / status.Held,
            OldestAgeMs = status.OldestAgeUs / UsPerMs,
            Next = [.. reads.ListHeld(Caller.Of(context.Request), ListedMax).Take(ListedMax).Select(Describe)],
        };
        return JsonAnswer.WriteAsync(context.Response, document, WiberJsonContext.Default.OrderingStatus);
    }

    public Task HandleForceAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "topic");
        IReadOnlyList<BufferedMessage> forced = reads.Force(Query.Text(context.Request, "topic"));
        var document = new ForcedMessages { Node = self.Value, Forced = forced.Count, Messages = [.. forced.Take(ListedMax).Select(Describe)] };
        return JsonAnswer.WriteAsync(context.Response, document, WiberJsonContext.Default.ForcedMessages);
    }

    private static HeldMessage Describe(BufferedMessage held)
    {
        MessageView message = held.Message.Open();
        return new()
        {
            Topic = held.Topic,
            Partition = held.Message.Partition,
            Offset = held.Message.Offset,
            Id = Encoding.UTF8.GetString(held.Message.Id(message, stackalloc byte[MessageId.BytesMax])),
            Timestamp = JsonText.ToDate(held.Message.TimestampUs),
            CorrectedTimestamp = JsonText.ToDate(CorrectedTime.Of(held.Message, message).TimestampUs),
        };
    }
}
