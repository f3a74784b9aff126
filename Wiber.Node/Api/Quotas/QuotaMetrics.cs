using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Metrics;

namespace Wiber.Node.Api.Quotas;

/// <summary>One series for each quota that is set.</summary>
internal static class QuotaMetrics
{
    public static IEnumerable<Metric> Of(MessageBroker broker, QuotaControl quotas) =>
    [
        Metric.Gauges(
            "wiber.quota.used",
            MetricUnit.Count,
            "Current usage of a token's quota.",
            () => Sample(broker, quota => quotas.Usage.Measure(quota.Key.Name, quota.Key.Resource))),
        Metric.Gauges("wiber.quota.max", MetricUnit.Count, "A token's quota.", () => Sample(broker, quota => quota.Value)),
        Metric.Counters(
            "wiber.quota.refused",
            MetricUnit.Count,
            "Times that a request or connection was rejected because of a token's quota.",
            () => Sample(broker, quota => quotas.CountRejections(quota.Key.Name, quota.Key.Resource))),
    ];

    private static IEnumerable<MetricSample> Sample(MessageBroker broker, Func<OwnerRow, long> read) =>
        broker.Owners.ListQuotas().Select(quota => new MetricSample(
            read(quota), MetricSample.Label("owner", quota.Key.Name), MetricSample.Label("resource", quota.Key.Resource.Label())));
}
