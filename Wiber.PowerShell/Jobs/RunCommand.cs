using System.Management.Automation;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Jobs;

/// <summary>The base class of the cmdlets that act on given jobs, or on a whole run.</summary>
public abstract class RunCommand : JobCommand
{
    /// <summary>
    /// Selects a run: a schedule's name for its latest run, an ID from its RecentRuns, or a parent job.
    /// </summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Run))]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    [RunTransformation]
    public string? Run { get; set; }

    internal override void ProcessInput()
    {
        if (Piped?.Current?.BaseObject is WiberJobCause cause && Operation is not null)
        {
            ChangeCause(ParameterSetName == ByPosition && Queue == cause.Queue ? cause : throw CommandException.InvalidArgument(
                "a piped cause selects its own jobs, so it cannot be combined with a queue, -Id, -Key or -Run",
                "Apply the conditions in Get-WiberJob -ByError.",
                cause));
        }
        else if (Run is null)
        {
            base.ProcessInput();
        }
        else
        {
            Run = Piped?.Message is { } piped ? throw piped.Reject("-Run would search all queues") : JobSearch.ResolveRun(this, Run);
            ProcessRun(ConnectToLeader());
        }
    }

    private protected abstract void ProcessRun(ClusterConnection connection);

    /// <summary>Changes each page of jobs before it reads the next.</summary>
    private protected void ChangeRun(
        ClusterConnection connection, Func<RunJobs, CancellationToken, IAsyncEnumerable<IReadOnlyList<QueueJob>>> list)
    {
        if (!ShouldProcess($"the jobs of run {Run}, cluster of {connection.ConfigOrAddresses}", Operation!))
        {
            return;
        }

        long count = 0;
        var run = new RunJobs(connection.Client, new JobFilter { Run = Run });
        foreach (IReadOnlyList<QueueJob> jobs in Enumerate(token => list(run, token)))
        {
            Progress($"{Operation} jobs", $"{count} so far");
            Apply(connection, CreateControl(connection, jobs[0].Queue), [.. jobs.Select(job => job.ToRange())]);
            count += jobs.Count;
        }

        if (count == 0)
        {
            if (Await(run.FindMissingAsync) is { } missing)
            {
                throw missing;
            }

            WriteWarning($"Run {Run} has no job to {Operation!.ToLowerInvariant()}.");
        }
    }

    private void ChangeCause(WiberJobCause cause)
    {
        ClusterConnection connection = ConnectToLeader();
        string jobs = cause.Jobs == 1 ? "1 job" : $"{cause.Jobs} jobs";
        if (!ShouldProcess(
            $"{jobs} of queue {cause.Queue} ({cause.Text}), cluster of {connection.ConfigOrAddresses}", Operation!))
        {
            return;
        }

        (long count, long unchanged) = (0, 0);
        foreach (IReadOnlyList<QueueJob> page in
            Enumerate(token => connection.Client.ListJobsAsync(cause.Queue, cause.Filter, long.MaxValue, token)).Where(
                page => page.Count > 0))
        {
            Progress($"{Operation} jobs", $"{count} of {cause.Jobs}", (int)Math.Min(100, 100 * count / cause.Jobs));
            JobControl control = CreateControl(connection, cause.Queue);
            Apply(connection, control, [.. page.Select(job => job.ToRange())]);
            (count, unchanged) = (count + page.Count, unchanged + control.Errors.Count);
        }

        Say($"{(this is StopWiberJobCommand ? "Cancelled" : "Retried")} {count - unchanged} of {jobs} in queue {cause.Queue}: {cause.Text}");
        if (count < cause.Jobs)
        {
            WriteWarning($"{cause.Jobs - count} of the {jobs} changed after they were counted, and were skipped.");
        }
    }
}
