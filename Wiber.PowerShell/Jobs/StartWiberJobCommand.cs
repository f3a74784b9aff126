using System.Diagnostics;
using System.Management.Automation;
using Wiber.Admin.Publishing;
using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Messages;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Jobs;

/// <summary>Starts a job in a queue for each input object, and returns the jobs.</summary>
/// <remarks>
/// The whole object is the payload, whatever its properties are called. The handler receives objects, hashtables, numbers and
/// dates as such, and text as text. Blank lines and empty rows in the pipeline start no job. Pipeline input is sent in batches,
/// and a job is returned once it is on disk on a majority of nodes.
///
/// Pipe the jobs to Receive-WiberJob -Wait, Wait-WiberJob, Get-WiberJob or Stop-WiberJob. A delayed job is Postponed until
/// it is due, and Restart-WiberJob runs it early.
///
/// With -Parent or -After, the jobs join the run of another job. Each is identified by the parent and -Id, or else its position,
/// so a parent that runs again starts no job twice. If such a job exists with another payload, the error RunConflict occurs after
/// the other jobs are started. A handler's output has only the number of these jobs.
/// </remarks>
/// <example>
/// <code>New-WiberQueue squares
/// Register-WiberHandler squares { $_.Payload * $_.Payload }
/// 1..10 | Start-WiberJob squares | Receive-WiberJob -Wait</code>
/// Runs ten jobs, and returns their output in order.
/// </example>
/// <example>
/// <code>New-WiberQueue reports
/// $job = Start-WiberJob reports @{ Customer = 'ana' } -Id report-ana -Delay 2h
/// $job | Stop-WiberJob</code>
/// Starts a job that is due in two hours, and cancels it.
/// </example>
/// <example>
/// <code>'batches', 'items', 'totals' | ForEach-Object { New-WiberQueue $_ }
/// Register-WiberHandler batches { 1..3 | Start-WiberJob items -Parent $_; Start-WiberJob totals -After $_ }
/// Register-WiberHandler items { $_.Payload }
/// Register-WiberHandler totals { "$($_.Run.Dead) items failed" }
/// Start-WiberJob batches | Wait-WiberJob -WholeRun</code>
/// Splits a job into three, runs a last job after them, and waits for all five.
/// </example>
[Cmdlet(VerbsLifecycle.Start, "WiberJob", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(WiberJob))]
public sealed class StartWiberJobCommand : ClusterCommand
{
    private static readonly string[] PartParameters = [nameof(Id), nameof(Key), nameof(Delay), nameof(At)];

    /// <summary>How long started jobs are collected, so that one request reads them all.</summary>
    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(250);

    private readonly DroppedDuplicates _dropped = new();
    private readonly IdConflicts _conflicts = new();
    private MessageArguments _given = MessageArguments.None;
    private MessageTemplate? _template;
    private ParentJob? _parent;
    private SendLanes? _lanes;
    private SendLane? _lane;
    private long _lastWrite;
    private bool _hasJob;

    /// <summary>Specifies a queue that New-WiberQueue has declared.</summary>
    [Parameter(Mandatory = true, Position = 0)]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Queue { get; set; } = "";

    /// <summary>Specifies the payload: an object, a number, a string or a byte array. Default: an empty string.</summary>
    [Parameter(Position = 1, ValueFromPipeline = true)]
    [Alias("Payload")]
    public object? InputObject { get; set; } = "";

    /// <summary>
    /// Specifies the job's ID, as a string or a script block such as { $_.Number }. If the queue still has a job with this ID, that job
    /// is returned instead, and keeps its due time. If its payload differs, the error IdConflict occurs.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    public object? Id { get; set; }

    /// <summary>If an ID belongs to an earlier job with another payload, keeps that job without an error.</summary>
    [Parameter]
    public SwitchParameter KeepFirst { get; set; }

    /// <summary>Specifies the key, as a string or a script block. Jobs with the same key run one at a time, in order.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public object? Key { get; set; }

    /// <summary>Delays the job by up to 366 days. Specify a duration such as 90s, 10m or 7d, or a script block.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? Delay { get; set; }

    /// <summary>Specifies when the job is due, as a timestamp or a script block such as { $_.Due }.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public object? At { get; set; }

    /// <summary>
    /// Specifies the parent, whose run the jobs join: $_ in a handler, a job, QUEUE/ID, or another name of a job.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public object? Parent { get; set; }

    /// <summary>
    /// Specifies a parent like -Parent. The jobs wait until no other job of its run is unfinished, whatever their outcomes. Their
    /// handler receives the counts in $_.Run.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public object? After { get; set; }

    /// <summary>
    /// Specifies the cluster's configuration file, or node addresses such as 'http://10.0.0.1:9101, http://10.0.0.2:9101'. Default: the
    /// connected cluster, then WIBER_CONFIG, then cluster.toml in the current directory, then that of this machine's services.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(ConfigCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public new string? Config { get => base.Config; set => base.Config = value; }

    internal override bool PoolsConnections => true;

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override void Begin()
    {
        RejectTimeout();
        _given = MessageArguments.Of(MyInvocation, PartParameters);
        _template = new MessageTemplate(new PayloadWriter(asJson: false) { IsJob = true }) { IsPiped = MyInvocation.ExpectingInput };
        _parent = ReadParent();
        ClusterConnection connection = Connect();
        if (ShouldProcess($"queue {Queue}, cluster of {connection.ConfigOrAddresses}", "Start jobs"))
        {
            _lanes = new SendLanes(this, Session.Id, Acks.Quorum);
            _lane = _lanes.Find(connection, Queue, partition: null, isQueue: true, _parent);
            _lastWrite = Stopwatch.GetTimestamp();
        }

        // The node checks the queue with each start. But the commands before this one must not consume their input for a wrong name.
        if (_lane is null || MyInvocation.ExpectingInput)
        {
            RequireQueue(Connect().Client);
        }
    }

    internal override void ProcessInput() => Guard(InputObject, () =>
    {
        var item = new PipedInput(InputNumber, InputObject);
        if (_lane is not { } lane || CreateMessage(lane, item) is not { } job)
        {
            return;
        }

        bool hasBacklog = lane.NoteQueued() > 0;
        if (!lane.Batcher.TryAdd(job, item))
        {
            Finish(lane.Batcher.AddAsync(job, item, StopToken).AsTask());
        }

        if (Stopwatch.GetElapsedTime(_lastWrite) > WriteInterval)
        {
            // Slow input gets each job before the next object arrives.
            Finish(hasBacklog ? Task.CompletedTask : lane.FlushAsync(StopToken));
            WriteJobs(lane);
        }
    });

    internal override void End()
    {
        if (_lane is { } lane)
        {
            Finish(lane.FlushAsync(StopToken));
            WriteJobs(lane);
            if (!_hasJob && !MyInvocation.ExpectingInput)
            {
                RequireQueue(Connect().Client);
            }
        }

        if (_conflicts.ChildProblem is { } conflict)
        {
            throw new WiberApiException(WiberErrorCodes.RunConflict, 409, conflict);
        }

        if (_dropped.Problem is { } problem)
        {
            throw new CommandException(SendWiberMessageCommand.JobCancelled, problem, Queue);
        }
    }

    internal override void DisposeConnections()
    {
        _lanes?.Close();
        base.DisposeConnections();
    }

    /// <summary>
    /// Identifies a job by its type name, because a row that is passed by mistake can have a queue and an ID too.
    /// </summary>
    private string NameOf(object parent)
    {
        var given = PSObject.AsPSObject(parent);
        return (given.BaseObject is string text ? Resolve(text) : null)
            ?? (given.BaseObject as WiberGroupMessage)?.Stored.JobName
            ?? (IsA<WiberJob>() ? NameWith(nameof(WiberJob.Queue))
            : IsA<WiberGroupMessage>() ? NameWith(nameof(WiberGroupMessage.Group))
            : throw CommandException.InvalidArgument(
                $"a parent must be the $_ of a handler, a job, or QUEUE/ID, not a {given.BaseObject.GetType().Name}",
                "Inside ForEach-Object, $_ is the current item, so save the handler's $_ in a variable first."));

        bool IsA<T>() => given.TypeNames is [var name, ..] && name.EndsWith(typeof(T).FullName!, StringComparison.Ordinal);
        string NameWith(string queue) =>
            ParentJob.NameOf($"{given.Properties[queue]?.Value}", $"{given.Properties[nameof(Id)]?.Value}");
    }

    private string Resolve(string name)
    {
        WiberClient client = Connect().Client;
        return Await(token => JobLookup.FindParentAsync(client, name, token))
            ?? throw new CommandException(JobCommand.NoMatch, $"no queue has a job \"{name}\"", name);
    }

    private ParentJob? ReadParent() =>
        After is null ? Parent is null ? null : new(NameOf(Parent), WaitsForRun: false)
        : (Parent ?? Delay ?? At) is null ? new(NameOf(After), WaitsForRun: true)
        : throw CommandException.InvalidArgument(
            "-After cannot be combined with -Parent, -Delay or -At", "Specify only one of them.");

    private OutgoingMessage? CreateMessage(SendLane lane, PipedInput item)
    {
        if (MyInvocation.ExpectingInput && Argument.Base(InputObject) is string line && string.IsNullOrWhiteSpace(line))
        {
            return null;
        }

        try
        {
            if (Argument.Base(InputObject) is ScriptBlock)
            {
                throw CommandException.InvalidArgument(
                    "a job's payload is data; pass the script block to Register-WiberHandler", "Specify an object or a string.");
            }

            if (Argument.Base(InputObject) is WiberJob)
            {
                throw CommandException.InvalidArgument("a job is not a payload; to run it again, use Restart-WiberJob", "Specify the job's input.");
            }

            if (Argument.Base(InputObject) is WiberMessage)
            {
                throw CommandException.InvalidArgument(
                    "a message is not a payload; add ForEach-Object Payload, or choose its properties with Select-Object",
                    "Specify the job's input.");
            }

            if (_hasJob)
            {
                _given.RequireNoConstantId(InputObject);
            }

            OutgoingMessage? job = _template!.CreateJob(InputObject, _given);
            _hasJob |= job is not null;
            return job is not null && KeepFirst ? job with { KeepFirst = true } : job;
        }
        catch (CommandException rejection)
        {
            lane.NoteRefusal(rejection);
            Reject(item, rejection);
            return null;
        }
    }

    /// <summary>Ends the pipeline if the queue is unknown. A start checks that itself, so this is for when none has succeeded.</summary>
    private void RequireQueue(WiberClient client) =>
        Guard(Queue, () => Await(token => client.GetQueueAsync(Queue, token)), isEnd: true);

    private void Finish(Task sending)
    {
        try
        {
            AwaitStarted(sending);
        }
        catch (WiberApiException error)
        {
            throw _lanes!.AddTally(error);
        }
    }

    private void WriteJobs(SendLane lane)
    {
        WiberClient client = Connect().Client;
        var started = new List<JobRange>();
        WiberApiException? checkedError = null;
        while (lane.TryTake(out SendOutcome outcome))
        {
            if (outcome.Answer is { } result)
            {
                _dropped.Add(result);
                if (result.PayloadDiffers && !KeepFirst)
                {
                    _conflicts.Add(result.Id);
                }

                started.Add(new JobHandle(client, Queue, result).ToRange());
            }
            else
            {
                if (outcome.Error is WiberApiException { IsOfRequestItself: false, Results: [] } error && error != checkedError)
                {
                    // One error for the queue, instead of one for each input.
                    checkedError = error;
                    RequireQueue(Connect().Client);
                }

                Reject((PipedInput)outcome.Input!, SendWiberMessageCommand.Refused(outcome.Error!));
            }
        }

        QueueJob[] jobs = [.. Read(client, started)];
        string[] names = [.. jobs.Select(JobNames.Of)];
        foreach (QueueJob job in jobs)
        {
            WriteObject(new WiberJob(job, lane.Cluster) { IsNewChild = _parent is not null, ListedNames = names });
        }

        _lastWrite = Stopwatch.GetTimestamp();
    }

    /// <summary>A publish result has neither the topic number nor the state of a duplicate.</summary>
    private IReadOnlyList<QueueJob> Read(WiberClient client, List<JobRange> started)
    {
        try
        {
            return Await(token => client.SendJobsAsync(Queue, "status", started, token));
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.Forbidden)
        {
            WarnOnce(error.Code, $"The jobs are started, but cannot be returned: {error.Detail}");
            return [];
        }
        catch (WiberApiException error)
        {
            throw _lanes!.AddTally(error);
        }
    }
}
