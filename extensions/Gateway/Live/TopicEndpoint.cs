using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Hosting;

namespace Wiber.Gateway.Live;

/// <summary>
/// <c>GET /live/topics/{topic}?confirm=</c>: what a view of messages must know about its topic to stay current. The read is local
/// unless it is to be confirmed.
/// </summary>
internal sealed class TopicEndpoint(GatewayContext gateway)
{
    public async Task HandleAsync(HttpContext context)
    {
        string topic = (string)context.Request.RouteValues["topic"]!;
        TopicView view;
        try
        {
            ReadConsistency consistency = context.Request.Query["confirm"] == "true" ? ReadConsistency.Linearizable : ReadConsistency.Local;
            FetchAnswer end = await gateway.Poller.FetchAsync(
                topic, FetchStart.Latest, limit: 1, consistency: consistency, cancellationToken: context.RequestAborted);
            TopicDescription described = await gateway.Poller.GetTopicAsync(topic, context.RequestAborted);
            view = new TopicView(end.Cursor, end.History, described.Partitions.Sum(each => each.HighWatermark - each.EndOffset ?? 0));
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
        {
            view = new TopicView(null, null, 0);
        }

        await JsonAnswer.WriteAsync(context, view, GatewayJsonContext.Default.TopicView);
    }
}

/// <summary>Cursor and history identify the topic's incarnation, and are null if it does not exist.</summary>
/// <param name="Cursor">The end of the topic.</param>
/// <param name="History">The cluster's history.</param>
/// <param name="HiddenCount">The number of offsets that open transactions hide from readers.</param>
internal sealed record TopicView(string? Cursor, string? History, long HiddenCount);
