using System.Diagnostics;
using Wiber.Node.Metrics;

namespace Wiber.Node.Api.Watching;

/// <summary>Counts and times every request of a client, around everything but routing; makes spans where asked.</summary>
internal sealed class RequestMeter(RequestDelegate next, RequestKinds kinds)
{
    public async Task InvokeAsync(HttpContext context)
    {
        RequestKind kind = context.GetEndpoint()?.Metadata.GetMetadata<RequestKind>() ?? kinds.Other;
        using Activity? span = kind.IsTraced ? NodeActivities.StartRequest(kind, context.Request) : null;
        long started = Stopwatch.GetTimestamp();
        try
        {
            await next(context);
        }
        finally
        {
            int status = context.Response.StatusCode;
            kind.Note(status, Stopwatch.GetTimestamp() - started);
            NodeActivities.NoteStatus(span, status);
        }
    }
}

/// <summary>
/// Requests that are counted together: those of one operation, which they carry as metadata of their path. Counting allocates
/// nothing.
/// </summary>
internal sealed class RequestKind
{
    private const string Label = "operation";
    private const int StatusMax = 599;

    private readonly long[] _byStatus = new long[StatusMax + 1];

    /// <param name="name">What those who watch call them.</param>
    /// <param name="isTimed">Whether it means anything how long they take; that of a stream is its reader's.</param>
    /// <param name="isTraced">Whether each is worth a span.</param>
    public RequestKind(string name, bool isTimed = true, bool isTraced = false)
    {
        Name = name;
        IsTraced = isTraced;
        Durations = isTimed ? new DurationHistogram(MetricSample.Label(Label, name)) : null;
    }

    public string Name { get; }

    public bool IsTraced { get; }

    /// <summary>How long they took, waiting for messages and for slow clients included.</summary>
    public DurationHistogram? Durations { get; }

    /// <summary>How many ended with each status so far.</summary>
    public IEnumerable<MetricSample> ByStatus =>
        from status in Enumerable.Range(0, _byStatus.Length)
        let count = Interlocked.Read(ref _byStatus[status])
        where count > 0
        select new MetricSample(count, MetricSample.Label(Label, Name), MetricSample.Label("status", $"{status}"));

    /// <param name="status">What it was answered with.</param>
    /// <param name="ticks">How long it took, in ticks of the stopwatch.</param>
    public void Note(int status, long ticks)
    {
        Interlocked.Increment(ref _byStatus[Math.Clamp(status, 0, StatusMax)]);
        Durations?.Record(ticks);
    }
}

/// <summary>The kinds of requests that a node tells apart.</summary>
internal sealed class RequestKinds
{
    public RequestKind Publish { get; } = new("publish", isTraced: true);

    public RequestKind PublishBatches { get; } = new("publish_batches", isTraced: true);

    public RequestKind Read { get; } = new("read", isTraced: true);

    public RequestKind ReadBatches { get; } = new("read_batches", isTraced: true);

    public RequestKind Stream { get; } = new("stream", isTimed: false);

    /// <summary>Everything else.</summary>
    public RequestKind Other { get; } = new("other");

    public IEnumerable<Metric> Metrics
    {
        get
        {
            RequestKind[] kinds = [Publish, PublishBatches, Read, ReadBatches, Stream, Other];
            return
            [
                Metric.Counters(
                    "wiber.http.requests",
                    MetricUnit.Count,
                    "Completed HTTP requests from clients, by operation and status.",
                    () => kinds.SelectMany(kind => kind.ByStatus)),
                Metric.Durations(
                    "wiber.http.request.duration",
                    "Duration of HTTP requests from clients, including long polling and writing to slow clients.",
                    [.. kinds.Select(kind => kind.Durations).OfType<DurationHistogram>()]),
            ];
        }
    }
}
