using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Metrics;

namespace Wiber.Node.Host.Metrics;

/// <summary>The schedules that need an operator.</summary>
internal static class ScheduleMetrics
{
    public static IEnumerable<Metric> Of(MessageBroker broker, DelayedDelivery delays, SkipWatch skips) =>
    [
        Metric.Gauge(
            "wiber.schedules.blocked",
            MetricUnit.Count,
            "Schedules that are more than a minute late, that keep skipping occurrences, or that the cluster has paused.",
            () => broker.Schedules.FindBlocked(delays.Now, delays.SchedulesAhead, skips.Skipping).Length),
    ];
}
