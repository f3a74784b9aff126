using System.Text.RegularExpressions;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>A remedy that the dashboard offers as a button, and the node, queue or schedule that it applies to.</summary>
internal sealed record ProblemRemedy(string Action, string Target)
{
    /// <summary>The topic of a schedule. It and the owner decide which right the remedy needs.</summary>
    public string? Topic { get; init; }

    public string? Owner { get; init; }

    /// <summary>Lists the remedies that a problem's text recommends, in the words of the same advice.</summary>
    public static ProblemRemedy[] List(ClusterProblem problem, IClusterAdvice advice, IEnumerable<string> nodes, IEnumerable<Schedule> schedules)
    {
        ClusterFinding finding = problem.Finding;
        bool Recommends(string command) => finding.Action?.Contains(command, StringComparison.Ordinal) == true
            && Regex.IsMatch(finding.Action, $@"{Regex.Escape(command)}(?![\w-])");

        string[] ofWork = finding switch
        {
            { Check: WorkFindings.DeadJobsCheck } => ["causes", "retry", "cancel"],
            { Kind: WorkFindings.JobsKind } => ["causes"],
            { Kind: WorkCheck.NoWorkerKind } => ["pause-queue"],
            _ => Recommends(advice.StartCluster) ? ["start-cluster"] : [],
        };
        return
        [
            .. ofWork.Select(action => new ProblemRemedy(action, finding.Target)),
            .. from schedule in schedules
               where problem.Subject == ProblemSubject.Schedule && schedule.Name == finding.Target && schedule.Paused
               select new ProblemRemedy("resume-schedule", schedule.Name) { Topic = schedule.Topic, Owner = schedule.Owner },
            .. from node in nodes
               from remedy in ((string Action, string Command)[])
               [
                   ("start", advice.Start(node)), ("resume", advice.Resume(node)), ("heal", advice.Heal(node)),
                   ("restart", advice.Restart(node)), ("log", advice.ShowLog(node)),
               ]
               where Recommends(remedy.Command)
               select new ProblemRemedy(remedy.Action, node),
        ];
    }
}
