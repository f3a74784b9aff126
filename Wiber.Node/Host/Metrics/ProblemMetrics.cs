using Wiber.Node.Api.Tokens;
using Wiber.Node.Background.Backups;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Metrics;

namespace Wiber.Node.Host.Metrics;

/// <summary>Exports the problems of the status that no other metric reveals, so that alerts can cover them.</summary>
internal static class ProblemMetrics
{
    private const int SeriesMax = 100;

    public static IEnumerable<Metric> OfWork(MessageBroker broker, FailingWorkers failingWorkers, ConsumerWatch consumers, GapRiskWatch gapRisks) =>
    [
        Flags("wiber.queue.unattended", "1 for each queue whose jobs have no worker.", "group", () => consumers.UnattendedQueues),
        Flags("wiber.group.stuck", "1 for each group that does not get past one message.", "group", () => consumers.StuckGroups),
        Flags("wiber.topic.unclaimed", "1 for each topic that is held back by messages that no group receives.", "topic", broker.ListUnclaimed),
        Flags(
            "wiber.group.expiring",
            "1 for each group whose unfinished messages expire within an hour because of a gap in time.",
            "group",
            () => gapRisks.Groups.Select(risk => risk.Group)),
        Metric.Gauges(
            "wiber.queue.problem.jobs",
            MetricUnit.Count,
            "Jobs of a failing queue that need an operator, by state: dead or failing.",
            () => broker.Jobs.ListFailing().SelectMany(CountJobs)),
        Metric.Gauges(
            "wiber.queue.failing.workers",
            MetricUnit.Count,
            "On the leader, the workers of a queue that keep failing while another one succeeds.",
            () => failingWorkers.List().CountBy(worker => worker.Queue).Take(SeriesMax)
                .Select(each => MetricSample.Of(each.Value, "group", each.Key))),
    ];

    public static IEnumerable<Metric> OfTokensAndBackups(MessageBroker broker, Authenticator? authenticator, BackupReports backupReports) =>
    [
        Flags(
            "wiber.token.expiring",
            "1 for each token that is in use and expires within 7 days.",
            "owner",
            () => ExpiringTokens.List(broker, authenticator).Select(token => token.Name)),
        Metric.Gauges(
            "wiber.backup.schedule.timestamp",
            MetricUnit.Seconds,
            "The Unix time of the backup schedule's last report, by its state: ok, failed or removed.",
            () => backupReports.Last is { } last ? [MetricSample.Of(last.UnixMs / 1_000.0, "state", last.State)] : []),
    ];

    private static MetricSample[] CountJobs(QueueFailures queue) =>
    [
        new(queue.Dead.Count, MetricSample.Label("group", queue.Queue), MetricSample.Label("state", "dead")),
        new(queue.Failing.Count, MetricSample.Label("group", queue.Queue), MetricSample.Label("state", "failing")),
    ];

    private static Metric Flags(string name, string help, string label, Func<IEnumerable<string>> list) =>
        Metric.Gauges(name, MetricUnit.Count, help, () => list().Take(SeriesMax).Select(each => MetricSample.Of(1, label, each)));
}
