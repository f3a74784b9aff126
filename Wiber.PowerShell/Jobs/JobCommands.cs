using System.Management.Automation;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Handlers;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Jobs;

/// <summary>Cancels jobs of a queue, even while they run.</summary>
/// <remarks>
/// A running job is Cancelling until its worker has stopped it. Other queues and groups still receive its message. A dead job is
/// discarded. A job that is done or expired causes an error. With -Run, the cmdlet cancels the unfinished and dead jobs of a run
/// in all queues, so that a job that waits for the run does not start.
///
/// Remove-WiberJob is an alias. To empty a queue, pipe Get-WiberJob to this cmdlet.
/// </remarks>
/// <example>
/// <code>Get-WiberJob render -State Postponed | Stop-WiberJob -WhatIf</code>
/// Shows which jobs would be cancelled.
/// </example>
/// <example>
/// <code>Get-WiberJob render | Stop-WiberJob -PassThru | Wait-WiberJob</code>
/// Cancels all unfinished jobs, and waits until the running ones have stopped.
/// </example>
[Cmdlet(VerbsLifecycle.Stop, "WiberJob", SupportsShouldProcess = true, DefaultParameterSetName = ByPosition)]
[OutputType(typeof(WiberJob))]
[Alias("Remove-WiberJob")]
public sealed class StopWiberJobCommand : JobChangeCommand
{
    private protected override JobAction Action => JobAction.Cancel;
}

/// <summary>Runs retrying, postponed, delayed or dead jobs of a queue now.</summary>
/// <remarks>
/// A dead job gets all of its attempts again. A waiting or running job is not affected. A job that is done,
/// cancelled or expired causes an error. With -Run, the cmdlet retries the dead and retrying jobs of a run in all queues.
/// </remarks>
/// <example>
/// <code>Get-WiberJob render -State Retrying, Postponed | Restart-WiberJob</code>
/// Ends the backoff or delay of jobs.
/// </example>
/// <example>
/// <code>Get-WiberJob render -State Dead | Restart-WiberJob -PassThru | Wait-WiberJob</code>
/// Runs the dead jobs again, and returns their outcomes.
/// </example>
[Cmdlet(VerbsLifecycle.Restart, "WiberJob", SupportsShouldProcess = true, DefaultParameterSetName = ByPosition)]
[OutputType(typeof(WiberJob))]
public sealed class RestartWiberJobCommand : JobChangeCommand
{
    private protected override JobAction Action => JobAction.Retry;
}

/// <summary>Waits until jobs of a queue have ended, and returns them.</summary>
/// <remarks>
/// Pipe in jobs, or the results of Send-WiberMessage -PassThru. The cmdlet shows its progress, and continues through node failures. Each
/// returned job is Done, Dead, Cancelled or Expired, or Unknown if the queue has no record of it. To wait for a delayed message, use
/// Get-WiberJob. While jobs are retried, the cmdlet writes each new error once as a warning.
///
/// With -WholeRun or -Run, it also waits for children and theirs, and returns each run with its counts instead of the jobs. A run
/// that is not done causes the error RunFailed.
/// </remarks>
/// <example>
/// <code>'a.mp4', 'b.mp4' | Send-WiberMessage videos -PassThru | Wait-WiberJob render | Where-Object State -ne Done</code>
/// Publishes jobs, waits for them, and returns those that did not succeed.
/// </example>
/// <example>
/// <code>Wait-WiberJob render videos@0 -Timeout 10m</code>
/// Waits up to ten minutes for one job.
/// </example>
[Cmdlet(VerbsLifecycle.Wait, "WiberJob", DefaultParameterSetName = ByPosition)]
[OutputType(typeof(WiberJob), typeof(RunSummary))]
public sealed class WaitWiberJobCommand : RunCommand
{
    private static readonly Failure RunFailed = new(
        "RunFailed", ErrorCategory.InvalidResult, "If jobs are dead, fix the cause and retry them with Restart-WiberJob -Run.");

    /// <summary>Specifies the queue. A piped job supplies its own.</summary>
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = ByPosition, ValueFromPipelineByPropertyName = true)]
    [Parameter(Position = 0, ParameterSetName = nameof(Id), ValueFromPipelineByPropertyName = true)]
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = nameof(Key), ValueFromPipelineByPropertyName = true)]
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = nameof(All), ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public new string Queue { get => base.Queue; set => base.Queue = value; }

    /// <summary>Specifies how long to wait for each queue, in seconds or as a duration such as 90s or 2h. Default: no timeout.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1, 604_800_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object? Timeout { get; set; }

    /// <summary>Selects all jobs that are unfinished, delayed or dead, or that expired in the last 24 hours.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(All))]
    public SwitchParameter All { get; set; }

    /// <summary>Waits for the run that begins with each job: the job, its children and theirs.</summary>
    [Parameter(ParameterSetName = ByPosition)]
    [Parameter(ParameterSetName = nameof(Id))]
    [Parameter(ParameterSetName = nameof(Key))]
    public SwitchParameter WholeRun { get; set; }

    /// <summary>A script would take a wait for no run as a success.</summary>
    internal override bool RequiresKeyMatch => WholeRun;

    internal override void ProcessInput()
    {
        try
        {
            base.ProcessInput();
        }
        finally
        {
            // Only now is the queue known of a job that was named without one.
            HandlerList.Watch(WholeRun || Run is not null ? null : Queue);
        }
    }

    private protected override void ProcessRun(ClusterConnection connection) =>
        WriteRun(Await(token => CreateWatch(connection).WaitAsync(Run!, (TimeSpan?)Timeout, token)));

    private protected override void Apply(ClusterConnection connection, JobControl control, JobRange[] jobs)
    {
        if (!WholeRun)
        {
            IReadOnlyList<QueueJob> ended = Await(token => control.WaitAsync(jobs, (TimeSpan?)Timeout, token));
            WriteObject(WiberJob.List(ended, connection.ConfigOrAddresses), enumerateCollection: true);
            return;
        }

        foreach (RunSummary run in
            Await(token => CreateWatch(connection).WaitAsync(control.Queue, jobs, (TimeSpan?)Timeout, token)))
        {
            WriteRun(run);
        }
    }

    private protected override void ProcessMatches(ClusterConnection connection, string? id)
    {
        if (WholeRun)
        {
            base.ProcessMatches(connection, id);
            return;
        }

        JobControl control = CreateControl(connection, Queue);
        IReadOnlyList<QueueJob>? ended = null;
        Guard(Queue, () => ended = Await(
            token => control.WaitAsync(new JobFilter { Key = Key, Id = id }, (TimeSpan?)Timeout, token)));
        if (ended is not null)
        {
            RequireMatch(connection, id, ended.Count);
            WriteObject(WiberJob.List(ended, connection.ConfigOrAddresses), enumerateCollection: true);
        }
    }

    private RunWatch CreateWatch(ClusterConnection connection) =>
        new(connection.Client, ProgressOf("Waiting for the run")) { Warn = Warn, OnFailedAttempt = PostAdvice };

    private void WriteRun(RunSummary run)
    {
        WriteObject(run);
        if (run.Done < run.Total)
        {
            string message = $"run {run.Id} is {run.State}: {run}; see: Get-WiberJob -Run {ShellQuote.PowerShell(run.Id)}";
            Tell(new CommandException(RunFailed, message), RunFailed, run);
        }
    }
}

/// <summary>The base class of the cmdlets that act on given jobs. It collects them first, so that they share requests.</summary>
public abstract class JobCommand : ClusterCommand
{
    private protected const string ByPosition = "Position";

    internal static readonly Failure NoMatch =
        new("UnknownMessage", ErrorCategory.ObjectNotFound, "Run Get-WiberJob to list the jobs.");

    private readonly List<(ClusterConnection Connection, string Queue, JobRange Job, bool IsUrgent)> _jobs = [];
    private readonly RecreatedTopicCheck _check = new();

    /// <summary>Specifies the queue. A piped job supplies its own.</summary>
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = ByPosition, ValueFromPipelineByPropertyName = true)]
    [Parameter(Position = 0, ParameterSetName = nameof(Id), ValueFromPipelineByPropertyName = true)]
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = nameof(Key), ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string Queue { get; set; } = "";

    /// <summary>Specifies the topic of the job.</summary>
    [Parameter(ParameterSetName = ByPosition, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string Topic { get; set; } = "";

    /// <summary>Specifies the partition of the job.</summary>
    [Parameter(ParameterSetName = ByPosition, ValueFromPipelineByPropertyName = true)]
    [ValidateRange(0, int.MaxValue)]
    [NotBlank]
    public int Partition { get; set; }

    /// <summary>Specifies the offset of the job. -Topic requires it. Default: none.</summary>
    [Parameter(ParameterSetName = ByPosition, ValueFromPipelineByPropertyName = true)]
    [ValidateRange(0, long.MaxValue)]
    [NotBlank]
    public long Offset { get; set; }

    /// <summary>
    /// Selects a job by its ID, or by any name that a front end shows, such as reports@41, reports/ID or …/row-17. Without
    /// -Queue, exactly one queue must have the job.
    /// </summary>
    [Parameter(Mandatory = true, Position = 1, ParameterSetName = nameof(Id))]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Id { get; set; }

    /// <summary>Selects the jobs with this key. Stop-WiberJob and Restart-WiberJob skip those that they cannot change.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Key))]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Key { get; set; }

    internal override bool PoolsConnections => true;

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    /// <summary>The action to confirm, or null if the cmdlet changes nothing.</summary>
    internal virtual string? Operation => null;

    internal virtual bool RequiresKeyMatch => false;

    internal override void ProcessInput()
    {
        ClusterConnection connection = ConnectToLeader(trustsPool: true);
        if (ParameterSetName != ByPosition)
        {
            if (Piped?.Message is { } piped)
            {
                throw piped.Reject($"-{ParameterSetName} would search its queue");
            }

            Queue = Queue.Length > 0 ? Queue : JobSearch.FindInAnyQueue(this, Id!).Queue;
            if (EngineInternals.IsPositional(this, nameof(Id)))
            {
                Add(connection, JobSearch.Find(this, Queue, Id!), Id);
            }
            else
            {
                ProcessMatches(connection, Id);
            }

            return;
        }

        if (!IsSpecified(nameof(Topic)) || !IsSpecified(nameof(Offset)))
        {
            ProcessName(connection);
            return;
        }

        if (Piped?.Find("DeliverAt") is not null)
        {
            throw CommandException.InvalidArgument(
                "a delayed message is not a job until it is delivered",
                "Select it with -Id, or cancel it with Remove-WiberMessage.",
                Piped.Current);
        }

        _check.Run(this, Topic, Partition, Offset);
        JobRange job = PipedJob.ToRange(Piped, Topic, Partition, Offset);
        Add(connection, job, Piped?.Find(nameof(WiberJob.Id)) as string, Piped?.Find(nameof(WiberJob.WaitsFor)) as string);
    }

    internal override void End()
    {
        foreach (var jobs in _jobs.GroupBy(each => (each.Connection, each.Queue, each.IsUrgent), each => each.Job)
            .OrderByDescending(group => group.Key.IsUrgent))
        {
            (ClusterConnection connection, string queue, _) = jobs.Key;
            Guard(queue, () => Apply(connection, CreateControl(connection, queue), [.. jobs]));
        }
    }

    private protected JobControl CreateControl(ClusterConnection connection, string queue) =>
        new(connection.Client, queue, ProgressOf($"Waiting for queue {queue}")) { Warn = Warn, OnFailedAttempt = PostAdvice };

    /// <summary>If no job has the ID, it may be another name of a job.</summary>
    private protected void RequireMatch(ClusterConnection connection, string? id, int count)
    {
        if (count > 0 || (id is null && !RequiresKeyMatch))
        {
            return;
        }

        Add(connection, id is null ? null : JobSearch.FindIndirect(this, Queue, id), id);
    }

    private protected virtual void ProcessMatches(ClusterConnection connection, string? id)
    {
        int count = 0;
        foreach (QueueJob job in JobList.Read(this, Queue, new JobFilter { Key = Key, Id = id }, long.MaxValue))
        {
            count++;
            if (id is not null || Operation is null
                || job.Status is not (JobStatus.Done or JobStatus.Cancelled or JobStatus.Expired))
            {
                Add(connection, job.ToRange(), job.Id, job.WaitsFor);
            }
        }

        RequireMatch(connection, id, count);
    }

    private protected abstract void Apply(ClusterConnection connection, JobControl control, JobRange[] jobs);

    /// <summary>Handles a call without a position, whose only argument may name a job instead of a queue.</summary>
    private void ProcessName(ClusterConnection connection)
    {
        if (MyInvocation.ExpectingInput || IsSpecified(nameof(Topic))
            || IsSpecified(nameof(Partition)) || IsSpecified(nameof(Offset)))
        {
            throw CommandException.InvalidArgument(
                "the position of a job needs a topic and an offset", "Pipe in jobs, or specify an ID.", Piped?.Current);
        }

        string name = Queue;
        if (JobSearch.ListQueues(this).Contains(name))
        {
            string command = MyInvocation.InvocationName;
            throw CommandException.InvalidArgument(
                $"specify a job of queue {name}, as in {command} {name} ID, or select several: Get-WiberJob {name} | {command}",
                "Specify an ID, or pipe in jobs.",
                name);
        }

        QueueJob job = JobSearch.FindInAnyQueue(this, name);
        Queue = job.Queue;
        Add(connection, job, name);
    }

    private void Add(ClusterConnection connection, QueueJob? found, string? name)
    {
        QueueJob job = found ?? throw new CommandException(
            NoMatch, $"queue {Queue} has no job with the {(name is null ? "key" : "ID")} \"{name ?? Key}\"", name ?? Key);
        Add(connection, job.ToRange(), job.Id, job.WaitsFor);
    }

    private void Add(ClusterConnection connection, JobRange job, string? id, string? waitsFor)
    {
        if (Operation is null
            || ShouldProcess(
                $"job {JobNames.Of(id, job)} of queue {Queue}, cluster of {connection.ConfigOrAddresses}", Operation))
        {
            // Cancelling the other jobs of a run first would start the jobs that wait for it.
            _jobs.Add((connection, Queue, job, IsUrgent: waitsFor is not null && Operation is not null));
        }
    }
}
