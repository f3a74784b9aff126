using System.Management.Automation;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Jobs;

/// <summary>Gets the jobs of queues with their state, attempts, worker, next retry and last error.</summary>
/// <remarks>
/// By default, the cmdlet returns the unfinished jobs, including delayed ones. With -Key, -Id, -After, -Before or -Run, it also returns
/// jobs that have ended.
/// Format-List shows all details. Pipe the jobs to Receive-WiberJob, Stop-WiberJob, Restart-WiberJob or Wait-WiberJob. A piped job,
/// message or publish result selects only its own job.
/// </remarks>
/// <example>
/// <code>Get-WiberJob render -First 20</code>
/// Lists the first unfinished jobs of a queue.
/// </example>
/// <example>
/// <code>Get-WiberJob render -State Retrying, Dead -After 12h | Format-List</code>
/// Shows why jobs failed in the last 12 hours.
/// </example>
/// <example>
/// <code>Get-WiberJob render -State Dead -ByError | Select-Object -First 1 | Restart-WiberJob</code>
/// Counts the dead jobs by cause, and retries those of the largest cause.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberJob", DefaultParameterSetName = ByFilter)]
[OutputType(typeof(WiberJob), typeof(WiberJobCause))]
public sealed class GetWiberJobCommand : ClusterCommand
{
    private const string ByFilter = "Filter";
    private const string ByPosition = "Position";

    private readonly RecreatedTopicCheck _check = new();
    private long _count;
    private string[]? _names;

    /// <summary>Specifies the queue names. Wildcards are permitted. Default: all queues.</summary>
    [Parameter(Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [Alias("Group")]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Queue { get; set; }

    /// <summary>Selects the jobs in these states. Default: the unfinished jobs.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ValidateNotNullOrEmpty]
    public WiberJobState[]? State { get; set; }

    /// <summary>Selects the jobs with this key.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Key { get; set; }

    /// <summary>
    /// Selects a job by its ID, or by any name that a front end shows, such as reports@41, reports/ID or …/row-17.
    /// </summary>
    [Parameter(Position = 1, ParameterSetName = ByFilter)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Id { get; set; }

    /// <summary>Selects the jobs that were published or have failed since this time. Specify a timestamp, or an age such as 12h.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [InstantTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    [ValidateNotNull]
    public object? After { get; set; }

    /// <summary>Selects the jobs that were published before this time. Specify a timestamp, or an age such as 12h.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [InstantTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    [ValidateNotNull]
    public object? Before { get; set; }

    /// <summary>
    /// Selects the jobs of a run: a schedule's name for its latest run, an ID from its RecentRuns, or a parent job.
    /// Without -Queue, the failures come first.
    /// </summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    [RunTransformation]
    public string? Run { get; set; }

    /// <summary>Selects the dead and retrying jobs whose error contains this text, ignoring case.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? ErrorText { get; set; }

    /// <summary>Selects the dead and retrying jobs of a cause, by its ID from -ByError.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Cause { get; set; }

    /// <summary>
    /// Counts the dead and retrying jobs by cause: errors that differ only in times and the job's own values. Pipe a cause to
    /// Get-WiberJob, Restart-WiberJob or Stop-WiberJob to select the jobs that were counted.
    /// </summary>
    [Parameter(ParameterSetName = ByFilter)]
    public SwitchParameter ByError { get; set; }

    /// <summary>Finds jobs in all queues by their handle, or by a part of their ID, key or error.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Search))]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Search { get; set; }

    /// <summary>Specifies the maximum number of jobs. Default: unlimited.</summary>
    [Parameter(ParameterSetName = ByFilter)]
    [Parameter(ParameterSetName = nameof(Search))]
    [ValidateRange(1, long.MaxValue)]
    public long? First { get; set; }

    /// <summary>Specifies the topic of a single job.</summary>
    [Parameter(Mandatory = true, ParameterSetName = ByPosition)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Topic { get; set; }

    /// <summary>Specifies the partition of a single job.</summary>
    [Parameter(ParameterSetName = ByPosition)]
    [ValidateRange(0, int.MaxValue)]
    [NotBlank]
    public int Partition { get; set; }

    /// <summary>Specifies the offset of a single job.</summary>
    [Parameter(Mandatory = true, ParameterSetName = ByPosition)]
    [ValidateRange(0, long.MaxValue)]
    [NotBlank]
    public long Offset { get; set; }

    internal override bool PoolsConnections => true;

    private WiberJobCause? PipedCause => Piped?.Current?.BaseObject as WiberJobCause;

    internal override void ProcessInput()
    {
        RejectReplacedCondition();
        ClusterConnection connection = ConnectToLeader();
        Run = Run is null ? null : JobSearch.ResolveRun(this, Run);
        WriteMatches(connection);
        if (_count == 0 && Run is not null
            && Await(new RunJobs(connection.Client, ToFilter(null)).FindMissingAsync) is { } missing)
        {
            WarnOnce(nameof(Run), missing.Detail);
        }

        if (_count == 0 && Enum.GetNames<WiberJobState>().Contains(Id, StringComparer.OrdinalIgnoreCase))
        {
            AdviseOnce($"No job has the ID {Id}. To select jobs by their state, specify -State {Id}.");
        }
    }

    /// <summary>A parameter may narrow a piped cause. One that replaced a condition would select jobs that were not counted.</summary>
    private void RejectReplacedCondition()
    {
        if (PipedCause is not { Filter: var counted } cause)
        {
            return;
        }

        (string Parameter, object? Value)[] conditions =
        [
            (nameof(Queue), cause.Queue), (nameof(State), counted.State), (nameof(Key), counted.Key), (nameof(Id), counted.Id),
            (nameof(Run), counted.Run), (nameof(After), counted.Since), (nameof(Before), counted.Until),
            (nameof(ErrorText), counted.Error), (nameof(Cause), counted.Cause), (nameof(Search), cause), (nameof(Topic), cause),
        ];
        if (conditions.FirstOrDefault(each => each.Value is not null && Piped!.IsArgument(each.Parameter)).Parameter is { } name)
        {
            throw CommandException.InvalidArgument(
                $"-{name} would replace a condition of the piped cause, and select jobs that were not counted",
                $"Omit -{name}, or count again with Get-WiberJob -ByError.",
                cause);
        }
    }

    private void WriteMatches(ClusterConnection connection)
    {
        if (Search is not null)
        {
            WriteFound(connection);
            return;
        }

        if (ByError)
        {
            WriteCauses(connection);
            return;
        }

        if (Queue is null && Run is not null)
        {
            foreach (WiberJobState? state in State?.Distinct().Cast<WiberJobState?>() ?? [null])
            {
                WriteRun(connection, state);
            }

            return;
        }

        var pattern = new NamePattern(Queue);
        IEnumerable<string> listed = pattern.NeedsList ? JobSearch.ListQueues(this).Where(pattern.IsMatch) : [];
        foreach (string queue in listed.Union(pattern.Plain).Order(StringComparer.Ordinal))
        {
            Guard(queue, () => WriteQueueOrJob(connection, queue));
        }
    }

    private void WriteFound(ClusterConnection connection)
    {
        var queues = new NamePattern(Queue);
        for (JobPage? page = null; page is not { Next: null } && _count != First;)
        {
            string? after = page?.Next;
            page = Await(token => connection.Client.SearchJobsAsync(Search!, after, JobPage.JobsMax, token));
            AdviseOnce(page.Warning);
            foreach (QueueJob job in page.Jobs.Where(job => queues.IsMatch(job.Queue)).TakeWhile(_ => _count != First))
            {
                Write(connection, job);
            }

            Progress("Searching jobs", $"{_count} found so far");
        }
    }

    private void WriteCauses(ClusterConnection connection)
    {
        var pattern = new NamePattern(Queue);
        WiberJobState?[] states = [.. State?.Distinct().Cast<WiberJobState?>() ?? [null]];
        bool isEither = states.Length == 2 && states.All(state => state is WiberJobState.Dead or WiberJobState.Retrying);
        var causes = new List<WiberJobCause>();
        foreach (string? queue in pattern.NeedsList ? [null] : pattern.Plain.Cast<string?>())
        {
            foreach (WiberJobState? state in isEither ? [null] : states)
            {
                JobCauseList list = Await(token => connection.Client.GetJobCausesAsync(queue, ToFilter(state), token));
                AdviseOnce(list.Warning);
                causes.AddRange(list.Causes.Where(cause => queue is not null || pattern.IsMatch(cause.Queue))
                    .Select(cause => new WiberJobCause(cause, list.Filter, connection.ConfigOrAddresses)));
                if (list.Count - list.Causes.Sum(cause => cause.Count) is > 0 and var rest)
                {
                    WriteWarning($"Only {list.Causes.Count} causes are listed, and {rest} more jobs have other causes.");
                }
            }
        }

        foreach (WiberJobCause cause in causes.OrderByDescending(cause => cause.Jobs).TakeWhile(_ => _count != First))
        {
            _count++;
            WriteObject(cause);
        }
    }

    private void WriteQueueOrJob(ClusterConnection connection, string name)
    {
        try
        {
            WriteJobs(connection, name);
        }
        catch (WiberApiException error)
            when (error.Code == WiberErrorCodes.UnknownGroup && Id is null && Topic is null && Piped?.Message is null
                && PipedCause is null)
        {
            QueueJob? job = JobSearch.IsIndirect(name)
                ? JobSearch.FindInAnyQueue(this, name)
                : Await(token => JobLookup.FindUnlessQueueAsync(connection.Client, name, token));
            if (job is null)
            {
                throw;
            }

            if (Matches(job))
            {
                Write(connection, job);
            }
        }
    }

    private void Write(ClusterConnection connection, QueueJob job)
    {
        _count++;
        WriteObject(new WiberJob(job, connection.ConfigOrAddresses) { ListedNames = _names });
    }

    private void WriteRun(ClusterConnection connection, WiberJobState? state)
    {
        var jobs = new RunJobs(connection.Client, ToFilter(state));
        long max = First - _count ?? long.MaxValue;
        foreach (QueueJob job in max == 0 ? [] : JobList.Read(this, $"run {Run}", token => jobs.ListAsync(max, token), names => _names = names))
        {
            Write(connection, job);
        }
    }

    private void WriteJobs(ClusterConnection connection, string queue)
    {
        long before = _count;
        string? name = Piped?.Message is null && (After ?? Before ?? Run ?? ErrorText ?? Cause ?? (object?)PipedCause) is null ? Id : null;

        // Only after -Id does an ID take precedence over a handle.
        bool isHandle = name is not null && JobNames.ParseHandle(name) is not null && EngineInternals.IsPositional(this, nameof(Id));
        foreach (QueueJob job in isHandle ? [] : Find(connection, queue))
        {
            Write(connection, job);
        }

        if (_count == before && name is not null && JobSearch.FindIndirect(this, queue, name) is { } named && Matches(named))
        {
            Write(connection, named);
        }
    }

    private IEnumerable<QueueJob> Find(ClusterConnection connection, string queue)
    {
        if (Topic is not null)
        {
            return ReadOne(new() { Topic = Topic, Partition = Partition, Offset = Offset });
        }

        if (Piped?.Message is { Position: var (topic, partition, offset) } piped)
        {
            if ((After ?? Before ?? Run ?? ErrorText ?? Cause) is not null)
            {
                throw piped.Reject("-After, -Before, -Run, -ErrorText and -Cause search its queue");
            }

            _check.Run(this, topic, partition, offset);
            return ReadOne(PipedJob.ToRange(Piped, topic, partition, offset))
                .Where(job => Matches(job) && (Id ?? job.Id) == job.Id);
        }

        return State?.Distinct().SelectMany(state => List(queue, state)) ?? List(queue, null);

        IReadOnlyList<QueueJob> ReadOne(JobRange job) => Await(token => connection.Client.SendJobsAsync(queue, "status", [job], token));
    }

    private bool Matches(QueueJob job) =>
        _count != First && (Key ?? job.Key) == job.Key && State?.Contains(WiberJob.StateOf(job)) != false;

    private IEnumerable<QueueJob> List(string queue, WiberJobState? state) =>
        JobList.Read(this, queue, ToFilter(state), First - _count ?? long.MaxValue, names => _names = names);

    private JobFilter ToFilter(WiberJobState? state)
    {
        JobFilter piped = PipedCause?.Filter ?? default;
        return piped with
        {
            State = state?.ToString().ToLowerInvariant() ?? piped.State,
            Key = Key ?? piped.Key,
            Id = Id ?? piped.Id,
            Run = Run ?? piped.Run,
            Since = (DateTimeOffset?)After ?? piped.Since,
            Until = (DateTimeOffset?)Before ?? piped.Until,
            Error = ErrorText ?? piped.Error,
            Cause = Cause ?? piped.Cause,
        };
    }
}
