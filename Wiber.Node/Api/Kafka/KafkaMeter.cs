using System.Diagnostics;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Metrics;

namespace Wiber.Node.Api.Kafka;

/// <summary>Counts what is answered to requests of one kind. Counting allocates nothing.</summary>
/// <param name="api">What Kafka calls them, such as <c>Fetch</c>.</param>
internal sealed class KafkaMeter(string api)
{
    private const string Label = "api";

    /// <summary>Codes begin with -1.</summary>
    private static readonly long[] Codes = [.. Enum.GetValues<KafkaError>().Select(error => (long)error + 1).Order()];

    private readonly long[] _byCode = new long[Codes[^1] + 1];
    private readonly DurationHistogram _durations = new(MetricSample.Label(Label, api));

    private IEnumerable<MetricSample> ByError =>
        from code in Codes
        let count = Interlocked.Read(ref _byCode[code])
        where count > 0
        select new MetricSample(
            count, MetricSample.Label(Label, api), MetricSample.Label("error", $"{(KafkaError)(code - 1)}"));

    /// <summary>What those who watch see of all kinds.</summary>
    public static IEnumerable<Metric> MetricsOf(IReadOnlyList<KafkaMeter> meters) =>
    [
        Metric.Counters(
            "wiber.kafka.requests",
            MetricUnit.Count,
            "Completed Kafka requests, by API and by the first error in the response.",
            () => meters.SelectMany(meter => meter.ByError)),
        Metric.Durations(
            "wiber.kafka.request.duration",
            "Duration of Kafka requests, including waiting for messages, for other group members and for slow clients.",
            [.. meters.Select(meter => meter._durations)]),
    ];

    /// <param name="error">The first error in the answer.</param>
    /// <param name="started">When the request was taken, as a timestamp of the stopwatch.</param>
    public void Note(KafkaError error, long started)
    {
        Interlocked.Increment(ref _byCode[(int)error + 1]);
        _durations.Record(Stopwatch.GetTimestamp() - started);
    }
}
