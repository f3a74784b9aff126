using Wiber.Node.Background.Consumers;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Metrics;

namespace Wiber.Node.Host.Metrics;

/// <summary>The open transactions, which hold back the readers of their partitions.</summary>
internal static class TransactionMetrics
{
    public static IEnumerable<Metric> Of(MessageBroker broker, TransactionWatch watch) =>
    [
        Metric.Gauge("wiber.transactions.open", MetricUnit.Count, "Open transactions.", () => broker.Transactions.Open.Count),
        Metric.Gauge(
            "wiber.transactions.oldest",
            MetricUnit.Seconds,
            "The age of the oldest open transaction; 0 if there is none.",
            () => watch.OldestAge(Environment.TickCount64).TotalSeconds),
        Metric.Gauge(
            "wiber.transactions.ranges",
            MetricUnit.Count,
            "Offset ranges of aborted and open transactions.",
            () => broker.Transactions.Ranges.Count),
    ];
}
