using Wiber.Client.Diagnostics;
using Wiber.Protocol.Text;

namespace Wiber.Client.Problems;

/// <summary>Checks the users' work: queues, groups, schedules, tokens, retention and scheduled backups.</summary>
internal sealed class WorkCheck(ClusterSurvey cluster, IClusterAdvice advice)
{
    public const string NoWorkerKind = "no-worker";

    /// <summary>A day, plus a change to winter time and an hour for the run.</summary>
    private const long BackupAgeMsMax = 26 * 3_600_000;

    public IEnumerable<ClusterFinding> Run() =>
        [.. CheckProblems(), .. CheckRetention(), .. CheckSchedules(), .. CheckConsumers(), .. CheckBackup()];

    /// <summary>Only the nodes that a token's clients connect to know that it is in use.</summary>
    private NodeStatus? Reporter => cluster.Links.Leader ?? cluster.Links.Center;

    private IEnumerable<ClusterFinding> CheckProblems() => (Reporter?.WorkProblems ?? [])
        .Union(cluster.Responses.SelectMany(node => node.WorkProblems ?? []).Where(problem => problem.Kind == WorkProblem.ExpiringToken))
        .Select(problem => WorkFindings.Of(problem, advice))
        .OfType<ClusterFinding>();

    /// <summary>Omits the names that <see cref="CheckProblems"/> reports with details.</summary>
    private IEnumerable<string> OmitDetailed(IReadOnlyList<string>? names, string kind) =>
        (names ?? []).Except(Reporter?.WorkProblems?.Where(each => each.Kind == kind).Select(each => each.Name) ?? []);

    private ClusterFinding[] CheckRetention() =>
    [
        .. cluster.Responses.SelectMany(node => node.OvertakenGroups ?? []).Distinct().Select(group => ClusterFinding.Warning(
            "Retention",
            group,
            "in the last 24 hours, jobs or messages expired before they were finished",
            "Add workers or consumers, raise the topic's retention, or let it delete only finished messages. "
                + "Delete it if it is unused.")
            with { Rank = 1 }),
        .. cluster.Responses.SelectMany(node => node.UnclaimedTopics ?? []).Distinct().Select(topic => ClusterFinding.Warning(
            "Retention",
            topic,
            "this topic keeps its finished messages, because no group is known to have received an earlier message",
            "Consume it from the earliest offset in a new group or queue; Kafka clients do not report where they started. To delete the "
                + "earlier messages, even if no consumer has processed them, "
                + $"stop a group's consumers and reset it to its current offsets: `{advice.ResetGroup(topic)}`.")
            with { Kind = "unclaimed" }),
    ];

    private IEnumerable<ClusterFinding> CheckSchedules() =>
        from node in cluster.Responses
        from name in node.BlockedSchedules ?? []
        select ClusterFinding.Warning(
            "Schedule",
            name,
            $"the schedule is blocked: {node.ScheduleErrors?.GetValueOrDefault(name) ?? "it is late, or the cluster has paused it"}",
            "Fix the cause, and resume the schedule if it is paused. Remove it if it is unused.")
            with { IsTimed = true };

    /// <summary>Each node scans its groups at its own time, so using the leader's lists keeps an entry from flapping.</summary>
    private ClusterFinding[] CheckConsumers() =>
    [
        .. OmitDetailed(Reporter?.FailingQueues, WorkProblem.FailingJobs).Select(queue => ClusterFinding.Warning(
            "Queue",
            queue,
            "the queue is failing: none of its recent attempts succeeded",
            "List its retrying and dead jobs to see their errors. Fix the cause, then retry or cancel them.")
            with { Kind = WorkFindings.JobsKind }),
        .. (Reporter?.UnattendedQueues ?? []).Select(queue => ClusterFinding.Warning(
            "Queue",
            queue,
            "jobs are waiting, but the queue has no worker",
            "Start a worker. Pause the queue if the jobs should wait, or delete it if it is unused. "
                + "To end jobs that wait too long, give the queue a deadline to start (--start-within, -StartWithin).")
            with { Kind = NoWorkerKind, IsTimed = true }),
        .. OmitDetailed(Reporter?.StuckGroups, WorkProblem.StalledGroup).Select(group => ClusterFinding.Warning(
            "Group",
            group,
            "a message keeps failing and blocks its partition",
            "The group's description names the message, and the consumer logs the error. "
                + "Fix the handler, or limit its attempts so that the message is dead-lettered.")),
    ];

    /// <summary>A node that was down has missed reports, so the newest one counts.</summary>
    private IEnumerable<ClusterFinding> CheckBackup()
    {
        const string Remedy = "Read the log of the wiber-backup timer or task, and fix the cause. Then repeat wiber backup schedule, "
            + "which takes a backup, or run it with --remove if the schedule is no longer needed. "
            + "If the schedule is already gone, send PUT /v1/backup/schedule?state=removed to every node.";
        NodeStatus? newest = cluster.Responses.Where(node => node.BackupSchedule is not null).MinBy(node => node.BackupScheduleAgeMs);
        if (newest is { BackupSchedule: "failed" })
        {
            yield return ClusterFinding.Warning("Backup", cluster.Name, "the last scheduled backup failed", Remedy);
        }
        else if (newest is { BackupSchedule: "ok", BackupScheduleAgeMs: { } ageMs })
        {
            string message = $"the last scheduled backup is {Quantity.RoughTime(ageMs)} old";
            yield return ageMs > BackupAgeMsMax
                ? ClusterFinding.Warning("Backup", cluster.Name, message, Remedy)
                : ClusterFinding.Ok("Backup", cluster.Name, message);
        }
    }
}
