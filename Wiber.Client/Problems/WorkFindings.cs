using System.Globalization;
using Wiber.Client.Diagnostics;
using Wiber.Protocol.Text;

namespace Wiber.Client.Problems;

/// <summary>Describes each <see cref="WorkProblem"/> and its remedy.</summary>
internal static class WorkFindings
{
    public const string DeadJobsCheck = "Dead jobs";
    public const string WorkerCheck = "Worker";

    /// <summary>Jobs that keep failing and then die are one problem.</summary>
    public const string JobsKind = "jobs";

    /// <summary>Returns null for a kind that only a newer client knows, and for a dead run, which is not a problem of its own.</summary>
    public static ClusterFinding? Of(WorkProblem problem, IClusterAdvice advice) =>
        Describe(problem, advice) is not { } finding ? null : problem.Kind switch
        {
            WorkProblem.DeadJobs => finding with { Kind = JobsKind, Rank = 1, Count = problem.Count, FailedAt = problem.FailedAt },
            WorkProblem.FailingJobs => finding with { Kind = JobsKind, Count = problem.Count },
            WorkProblem.UnclearLetters => finding with { KeyTarget = $"{problem.Name}/{problem.Topic}" },
            WorkProblem.StalledGroup => finding with { IsTimed = true },
            _ => finding,
        };

    /// <summary>Returns the dead jobs of a queue, described by one schedule's run.</summary>
    public static ClusterFinding OfDeadRun(WorkProblem run, IClusterAdvice advice) => Of(run with { Kind = WorkProblem.DeadJobs }, advice)! with
    {
        Message = TerminalText.Escape(
            $"{CountDead(run)}; {(run.Run is null ? $"a run of schedule {run.Schedule}" : $"the scheduled run {run.Run}")} failed"
            + $"{(run.Job is null ? "" : $" in job {run.Job}")}{(run.Error is null ? "" : $"; error: {run.Error}")}"
            + (run.Causes is { Count: > 1 } ? NameCauses(run) : "")),
    };

    private static string CountDead(WorkProblem problem) => problem.Count == 1 ? "1 job is dead" : $"{problem.Count} jobs are dead";

    private static string NameJobs(WorkProblem problem) =>
        problem.Job is null ? "" : problem.Count > 1 ? $": {problem.Job} and {problem.Count - 1} more" : $": {problem.Job}";

    /// <summary>Returns null for a single job, whose error says more, and while the causes are unknown.</summary>
    private static string? NameCauses(WorkProblem problem) => problem is { Count: > 1, Causes: [_, ..] causes }
        ? $"; {(causes.Count == 1 ? "cause" : "causes")}: {string.Join("; ", causes)}"
            + (problem.Count - causes.Sum(cause => cause.Count) is > 0 and var rest ? $"; {rest} other {(rest == 1 ? "job" : "jobs")}" : "")
        : null;

    private static ClusterFinding? Describe(WorkProblem problem, IClusterAdvice advice) => problem.Kind switch
    {
        WorkProblem.DeadJobs =>
            Warn(DeadJobsCheck, problem, CountDead(problem) + NameJobs(problem), advice.HandleDeadJobs(problem.Name)),
        WorkProblem.UnclearLetters => Warn(
            "Dead letters",
            problem,
            $"{problem.Count} of the letters in {problem.Topic} are not counted as dead jobs, because release 0.6.0 or older did not keep "
                + "whether they were dead or cancelled",
            $"See `wiber dead list {problem.Topic}`. Run `wiber dead send-back {problem.Topic} OFFSET` for those that should run, "
                + "and delete the others with Remove-WiberMessage."),
        WorkProblem.FailingJobs => Warn(
            "Queue",
            problem,
            (problem.Count == 1 ? "1 job keeps failing" : $"{problem.Count} jobs keep failing") + NameJobs(problem),
            $"List the jobs with `{advice.ListJobs(problem.Name)}`. Fix the cause, or cancel the jobs that cannot succeed."),
        WorkProblem.FailingWorker => Warn(
            WorkerCheck,
            problem,
            $"worker {problem.Worker} has failed {problem.Count} attempts in a row, while another worker succeeds",
            "Read its log, and repair or stop it. Until it succeeds, it receives one job after each backoff."),
        WorkProblem.StalledGroup => Warn(
            "Group",
            problem,
            $"messages are waiting in a partition whose committed offset has not advanced for {WorkProblem.StalledMinutes} minutes",
            $"Find the partition and its Kafka consumer with `{advice.DescribeGroup(problem.Name)}`, and read the consumer's log."),
        WorkProblem.ExpiringWork => Warn(
            "Retention",
            problem,
            $"after sleep, downtime or a clock step, {problem.Count} unfinished "
                + $"{(problem.Count == 1 ? "job or message expires" : "jobs or messages expire")} within an hour",
            "If the date is wrong, correct the clocks. Otherwise start its workers or consumers, and raise the retention age if needed."),
        WorkProblem.ExpiringToken => Warn(
            "Token",
            problem,
            string.Create(CultureInfo.InvariantCulture, $"the token is in use, and expires on {problem.ExpiresAt?.UtcDateTime:yyyy-MM-dd HH:mm} UTC"),
            $"Run `{advice.RenewToken(problem.Name)}`, and give its clients the new secret. Revoke the token if it is no longer needed."),
        _ => null,
    };

    private static ClusterFinding Warn(string check, WorkProblem problem, string message, string action) => ClusterFinding.Warning(
        check,
        problem.Name,
        TerminalText.Escape(message + (NameCauses(problem) ?? (problem.Error is null ? "" : $"; latest error: {problem.Error}"))),
        TerminalText.Escape(action));
}
