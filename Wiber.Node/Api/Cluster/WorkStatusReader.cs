using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Cluster;

/// <summary>Reads the fields of the status that describe blocked work and nearly reached limits.</summary>
internal sealed class WorkStatusReader(
    MessageBroker broker, AdmissionControl admission, NodeLimits nodeLimits, FailingWorkers failingWorkers,
    ConsumerWatch consumers, GapRiskWatch gapRisks, DelayedDelivery delays, Func<Caller, ScheduleJsonWriter> createScheduleWriter,
    FailedJobReader failedJobs, Authenticator? authenticator = null)
{
    private const int NamesMax = 20;

    public NodeStatus AddTo(NodeStatus status, Caller caller)
    {
        IReadOnlyList<WorkProblem> problems =
            new WorkProblemReader(broker, failingWorkers, consumers, gapRisks, failedJobs, authenticator, caller).List(NamesMax);
        (string Name, string Error)[] blocked = createScheduleWriter(caller).ListBlocked(NamesMax);
        long lateMs = delays.Late.LateMs;
        return status with
        {
            NearLimits = FindNearLimits(caller),
            DelaysLateMs = lateMs > 0 ? lateMs : null,
            BlockedSchedules = ToNames(blocked.Select(each => each.Name)),
            ScheduleErrors = blocked is [] ? null : blocked.ToDictionary(),
            OvertakenGroups = ToGroups(broker.Groups.ListOvertaken()),
            WorkProblems = problems is [] ? null : problems,
            FailingQueues = ToNames(problems.Where(each => each.Kind == WorkProblem.FailingJobs).Select(each => each.Name)),
            UnattendedQueues = ToGroups(consumers.UnattendedQueues),
            StuckGroups = ToGroups(consumers.StuckGroups),
            UnclaimedTopics = ToNames(broker.ListUnclaimed().Where(topic => caller.May(ClientAction.DescribeTopic, topic))),
        };

        string[]? ToGroups(string[] names) => ToNames(names.Where(group => caller.May(ClientAction.DescribeGroup, group)));
    }

    /// <summary>The status omits an empty list.</summary>
    private static string[]? ToNames(IEnumerable<string> names) => names.Take(NamesMax).ToArray() is [_, ..] shown ? shown : null;

    private LimitUsage[]? FindNearLimits(Caller caller)
    {
        IEnumerable<(string Name, long Used, long Max)> limits = nodeLimits.All
            .Select(each => (each.Name, each.Limit.Used, each.Limit.Max))
            .Concat(admission.Limits.All)
            .Concat(nodeLimits.Files is { } files ? [("open_files", OpenFiles.Count(), files.UsableMax)] : []);
        LimitUsage[] near =
        [
            .. limits.Select(each => new LimitUsage { Resource = each.Name, Used = each.Used, Max = each.Max })
                .Concat(admission.Quotas.Usage.ListQuotas())
                .Where(usage => usage.IsNearMax && Authorization.MaySeeOwner(caller.Grant, usage.Owner)),
        ];
        return near is [] ? null : near;
    }
}
