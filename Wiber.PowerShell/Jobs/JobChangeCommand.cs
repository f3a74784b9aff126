using System.Management.Automation;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Jobs;

/// <summary>The base class of the cmdlets that cancel or retry given jobs, a run, or the jobs of a cause.</summary>
public abstract class JobChangeCommand : RunCommand
{
    /// <summary>One change spans the whole pipeline, so that the follow-ups of all input come last.</summary>
    private readonly Dictionary<ClusterConnection, JobChange> _changes = [];

    /// <summary>Returns the jobs with their new states.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override string Operation => Action.ToString();

    private protected abstract JobAction Action { get; }

    internal override void ProcessInput()
    {
        if (Piped?.Current?.BaseObject is not WiberJobCause cause)
        {
            base.ProcessInput();
            return;
        }

        ChangeCause(ParameterSetName == ByPosition && Queue == cause.Queue ? cause : throw CommandException.InvalidArgument(
            "a piped cause selects its own jobs, so it cannot be combined with a queue, -Id, -Key or -Run",
            "Apply the conditions in Get-WiberJob -ByError.",
            cause));
    }

    internal override void End()
    {
        base.End();
        foreach ((ClusterConnection connection, JobChange change) in _changes)
        {
            Guard(Queue, () => WriteAll(connection, change.FinishAsync));
        }
    }

    private protected override void Apply(ClusterConnection connection, JobControl control, JobRange[] jobs)
    {
        JobChange change = ChangeOf(connection);
        int done = 0;
        foreach (JobRange[] page in jobs.Chunk(JobPage.JobsMax))
        {
            if (done > 0)
            {
                Progress($"{Operation} jobs", $"{done} of {jobs.Length}", (int)(100L * done / jobs.Length));
            }

            Write(connection, Await(token => change.ApplyAsync(control.Queue, page, token)));
            done += page.Length;
        }
    }

    private protected override void ProcessRun(ClusterConnection connection)
    {
        if (!ShouldProcess($"the jobs of run {Run}, cluster of {connection.ConfigOrAddresses}", Operation))
        {
            return;
        }

        var run = new RunJobs(connection.Client, new JobFilter { Run = Run });
        if (WriteAll(connection, token => new JobChange(connection.Client, Action).RunAsync(run, token)) == 0)
        {
            if (Await(run.FindMissingAsync) is { } missing)
            {
                throw missing;
            }

            WriteWarning($"Run {Run} has no job to {Operation.ToLowerInvariant()}.");
        }
    }

    private void ChangeCause(WiberJobCause cause)
    {
        ClusterConnection connection = ConnectToLeader();
        string jobs = cause.Jobs == 1 ? "1 job" : $"{cause.Jobs} jobs";
        if (!ShouldProcess($"{jobs} of queue {cause.Queue} ({cause.Text}), cluster of {connection.ConfigOrAddresses}", Operation))
        {
            return;
        }

        JobChange change = ChangeOf(connection);
        (long count, long unchanged) = (0, 0);
        foreach (IReadOnlyList<QueueJob> page in
            Enumerate(token => connection.Client.ListJobsAsync(cause.Queue, cause.Filter, long.MaxValue, token)))
        {
            Progress($"{Operation} jobs", $"{count} of {cause.Jobs}", (int)Math.Min(100, 100 * count / cause.Jobs));
            JobChangeResult[] results = Await(token => change.ApplyAsync(page, token));
            Write(connection, results);
            (count, unchanged) = (count + page.Count, unchanged + results.Count(result => result.Error is not null));
        }

        Say($"{(Action == JobAction.Cancel ? "Cancelled" : "Retried")} {count - unchanged} of {jobs} in queue {cause.Queue}: {cause.Text}");
        if (count < cause.Jobs)
        {
            WriteWarning($"{cause.Jobs - count} of the {jobs} changed after they were counted, and were skipped.");
        }
    }

    private JobChange ChangeOf(ClusterConnection connection)
    {
        _changes.TryAdd(connection, new JobChange(connection.Client, Action)
        {
            Warn = PostAdvice,
            FormatRetry = run => $"Restart-WiberJob -Run {ShellQuote.PowerShell(run)}",
        });
        return _changes[connection];
    }

    /// <summary>Returns the number of results.</summary>
    private long WriteAll(ClusterConnection connection, Func<CancellationToken, IAsyncEnumerable<JobChangeResult[]>> change)
    {
        long count = 0;
        foreach (JobChangeResult[] results in Enumerate(change))
        {
            Write(connection, results);
            count += results.Length;
            Progress($"{Operation} jobs", $"{count} so far");
        }

        return count;
    }

    private void Write(ClusterConnection connection, JobChangeResult[] results)
    {
        IEnumerable<WiberJob> jobs = WiberJob.List(results.Select(result => result.Job), connection.ConfigOrAddresses);
        foreach (((QueueJob state, string? error), WiberJob job) in results.Zip(jobs))
        {
            // A job of a run may have succeeded since it was listed.
            if (error is not null && (Run is null || state.Status != JobStatus.Done))
            {
                string remedy = state.WaitsFor is { } run
                    ? $"To see the jobs that it waits for, run: Get-WiberJob -Run {ShellQuote.PowerShell(run)}"
                    : "Select the jobs with Get-WiberJob -State, and pipe them in.";
                var failure = new Failure("JobEnded", ErrorCategory.InvalidOperation, remedy, EndsPipeline: false);
                Tell(new CommandException(failure, error), failure, job);
            }
            else if (error is null && PassThru)
            {
                WriteObject(job);
            }
        }
    }
}
