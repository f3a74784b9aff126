using System.Diagnostics;
using Wiber.Node.Metrics;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Watching;

/// <summary>
/// Spans for OpenTelemetry, made only while somebody listens: one of each request that publishes or reads, within the trace that
/// its <c>traceparent</c> names (W3C Trace Context), and one of each group of entries that is replicated for it.
/// </summary>
internal static class NodeActivities
{
    private const string TraceParent = "traceparent";
    private const string TraceState = "tracestate";

    private static readonly ActivitySource Source = new(NodeMeter.Name);

    /// <summary>Whether anybody wants spans.</summary>
    public static bool AreWanted => Source.HasListeners();

    /// <summary>A span of a request; nothing if nobody wants it.</summary>
    public static Activity? StartRequest(RequestKind kind, HttpRequest request)
    {
        if (!Source.HasListeners())
        {
            return null;
        }

        string? parent = request.Headers[TraceParent];
        ActivityContext.TryParse(parent, request.Headers[TraceState], isRemote: true, out ActivityContext context);
        Activity? span = Source.StartActivity(kind.Name, ActivityKind.Server, context);
        span?.SetTag("http.request.method", request.Method);
        span?.SetTag("url.path", request.Path.Value);
        span?.SetTag("messaging.system", "wiber");
        span?.SetTag("messaging.destination.name", request.RouteValues["topic"]);
        return span;
    }

    /// <summary>A span of a message that came on a publishing connection; nothing if nobody wants it.</summary>
    public static Activity? StartPublish(RequestKind kind, string topic, string? trace)
    {
        if (!Source.HasListeners())
        {
            return null;
        }

        Activity? span = StartDetached(kind.Name, ActivityKind.Server, PublishFrame.ParseTrace(trace));
        span?.SetTag("messaging.system", "wiber");
        span?.SetTag("messaging.destination.name", topic);
        return span;
    }

    /// <summary>The child span of <see cref="StartPublish"/>.</summary>
    public static Activity? StartReplication(Activity? publish, long bytes) => publish is null
        ? null
        : StartDetached("replicate", ActivityKind.Internal, publish.Context)?
            .SetTag("wiber.entries", 1).SetTag("wiber.bytes", bytes);

    public static void NoteStatus(Activity? span, int status)
    {
        if (span is not null)
        {
            span.SetTag("http.response.status_code", status);
            bool isFailure = status >= StatusCodes.Status500InternalServerError;
            span.SetStatus(isFailure ? ActivityStatusCode.Error : ActivityStatusCode.Unset);
        }
    }

    /// <summary>A span from the proposal of entries to their end; nothing if nobody wants it.</summary>
    public static Activity? StartReplication(IReadOnlyList<PendingProposal> group)
    {
        if (!Source.HasListeners() || Source.StartActivity("replicate") is not { } span)
        {
            return null;
        }

        span.SetTag("wiber.entries", group.Count);
        span.SetTag("wiber.bytes", group.Sum(pending => (long)pending.Proposal.Record.Length));
        return span;
    }

    public static void NoteOutcome(Activity? span, ProposalStatus status)
    {
        if (span is not null)
        {
            span.SetTag("wiber.outcome", status.ToString());
            span.SetStatus(status is ProposalStatus.Applied or ProposalStatus.Accepted
                ? ActivityStatusCode.Unset
                : ActivityStatusCode.Error);
        }
    }

    /// <summary>Starts a span that ends on another thread, and so must not become this thread's current one.</summary>
    private static Activity? StartDetached(string name, ActivityKind kind, ActivityContext parent)
    {
        Activity? before = Activity.Current;
        Activity? span = Source.StartActivity(name, kind, parent);
        Activity.Current = before;
        return span;
    }
}
