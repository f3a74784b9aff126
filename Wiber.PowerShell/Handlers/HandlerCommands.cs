using System.Management.Automation;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Services;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Groups;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>Registers a script block that processes the messages of a topic in the background.</summary>
/// <remarks>
/// The script block runs once for each message, which is available as $_. It runs in a separate runspace, with this module imported and in
/// the current directory. Use $using:name to access variables of the session, and $PSScriptRoot for the folder of the script that
/// defines the block. Get-WiberHandler shows its recent output and warnings. Every message starts with the same location, culture
/// and preference variables, and without $LASTEXITCODE or $Error. -Verbose also enables verbose output in the script block.
///
/// A message succeeds if the script block completes, or runs exit 0. It fails after an error, exit with another code, -TimeLimit, or a
/// nonzero exit code from any program or script that it calls. To accept a script's exit code, read $LASTEXITCODE, test $? in the next
/// statement, or use ||. A failed message is retried after a backoff, which blocks its partition.
/// With -Attempts, a message that fails that many times is moved to the dead-letter topic. See Get-WiberDeadLetter.
///
/// With -Group, each partition is assigned to one handler. With -Queue, any number of handlers share the messages, even of one
/// partition; only messages with the same key keep their order, and a failed message blocks only its key. $_.Attempt is the number
/// of the attempt. In a queue, call $_.Postpone('5m') and return to run the job again later without using an attempt, or
/// $_.FailPermanently('reason') to dead-letter it without further attempts. See Get-WiberJob.
///
/// A handler processes one message at a time, unless you specify -Parallel. It survives node failures, and runs until you call
/// Unregister-WiberHandler, remove or reload the module, or end the session. In a worker script, add -Wait to the last handler.
/// </remarks>
/// <example>
/// <code>Register-WiberHandler orders { $_.Payload | Add-Content orders.txt } -Group billing</code>
/// Appends each order to a file in the background.
/// </example>
/// <example>
/// <code>Register-WiberHandler orders { Send-WiberMessage invoices $_.Payload } -Group invoicing -Attempts 5 -Pause 2s</code>
/// Publishes an invoice for each order. An order that fails five times is dead-lettered.
/// </example>
/// <example>
/// <code>Register-WiberHandler orders { ./charge.ps1 $_.Payload.customer } -Group billing -AsJson -Parallel 8</code>
/// Processes up to eight JSON orders at a time. Orders with the same key run in order.
/// </example>
/// <example>
/// <code>Register-WiberHandler orders { $_.Payload | Add-Content packed.txt } -Queue packing -Attempts 3</code>
/// Adds a worker to a queue. Run it in several sessions or on several machines to share the jobs.
/// </example>
[Cmdlet(VerbsLifecycle.Register, "WiberHandler", SupportsShouldProcess = true, DefaultParameterSetName = nameof(Group))]
[OutputType(typeof(WiberHandler))]
public sealed class RegisterWiberHandlerCommand : ClusterCommand
{
    private ForegroundWorker? _foreground;

    /// <summary>Specifies the topic to consume.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string Topic { get; set; } = "";

    /// <summary>Specifies the script block to run for each message. The message is available as $_.</summary>
    [Parameter(Mandatory = true, Position = 1)]
    [ValidateNotNull]
    public ScriptBlock ScriptBlock { get; set; } = null!;

    /// <summary>Specifies the consumer group that the handler joins.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Group))]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Group { get; set; } = "";

    /// <summary>Specifies the queue that the handler joins. Its workers share the messages, even of one partition.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Queue))]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Queue { get; set; }

    /// <summary>Specifies where the group starts if it has no committed offset: Earliest or Latest. Default: Earliest.</summary>
    [Parameter]
    [FetchStartTransformation]
    [ArgumentCompleter(typeof(StartCompleter))]
    public object From { get; set; } = FetchStart.Earliest;

    /// <summary>Specifies the number of failed attempts after which a message is dead-lettered. Default: unlimited.</summary>
    [Parameter]
    [ValidateRange(1, 1_000)]
    public int? Attempts { get; set; }

    /// <summary>
    /// Specifies the member name. A handler that rejoins a group with the same name keeps its partitions. Default: a generated
    /// name.
    /// </summary>
    [Parameter]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string? Member { get; set; }

    /// <summary>
    /// Specifies the backoff after the first failed attempt, in seconds or as a duration such as 500ms or 2m. The backoff doubles after
    /// each further attempt.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object Pause { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Specifies the maximum backoff between two attempts, in seconds or as a duration such as 500ms or 2m.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object LongestPause { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Specifies how long one attempt may take, in seconds or as a duration such as 90s or 5m. At the limit, the script block and the
    /// programs that it runs are stopped, and the attempt fails. Default: no limit.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1, 604_800_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    [Alias("Ti", "Tim", "Time")] // -Timeout would make these abbreviations ambiguous.
    public object? TimeLimit { get; set; }

    /// <summary>
    /// Specifies after how long without a heartbeat this member's work is reassigned, from 1s to 5m. Running jobs survive an
    /// outage of at least half that time.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1_000, 300_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object SessionTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Specifies how long running script blocks may continue after Unregister-WiberHandler, SIGTERM or the end of the session, up to
    /// 7d. They are then stopped, and their messages are redelivered.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 604_800_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object ShutdownGrace { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Specifies the dead-letter topic. Default: the topic name followed by .dead.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [NoScriptBlock]
    public string? DeadLetterTopic { get; set; }

    /// <summary>
    /// Specifies how many messages to process concurrently, from 1 to 256, each in a separate runspace. Messages with the same key run
    /// one at a time, in order. The runspaces share the objects of $using: variables.
    /// </summary>
    [Parameter]
    [ValidateRange(1, 256)]
    public int Parallel { get; set; } = 1;

    /// <summary>Parses JSON payloads into objects. A payload that is not JSON remains text.</summary>
    [Parameter]
    public SwitchParameter AsJson { get; set; }

    /// <summary>
    /// Stores each job's last attempt in the cluster, even if it fails: its start, duration and host, and up to 512 KiB of output for
    /// Receive-WiberJob.
    /// </summary>
    [Parameter(ParameterSetName = nameof(Queue))]
    public SwitchParameter KeepOutput { get; set; }

    /// <summary>
    /// Specifies a script block that runs once in each runspace, to import modules, define functions and variables, or log in. If it
    /// fails, the handler is not registered.
    /// </summary>
    [Parameter]
    [ValidateNotNull]
    public ScriptBlock? InitializationScript { get; set; }

    /// <summary>
    /// Runs all handlers of the session in the foreground, and logs their output and failures to standard error. Ctrl+C, SIGTERM or a
    /// handler that cannot continue stops them all, within their -ShutdownGrace.
    /// </summary>
    [Parameter]
    public SwitchParameter Wait { get; set; }

    internal override void ProcessInput() => Guard(Topic, Register);

    internal override bool EndsScript(Failure failure) => Wait || failure.Id == HandlerScript.InitializationFailed.Id;

    internal override void End() => _foreground?.Run(StopToken);

    internal override void DisposeConnections()
    {
        Interlocked.Exchange(ref _foreground, null)?.Dispose();
        base.DisposeConnections();
    }

    private void Register()
    {
        EngineInternals.Require(EngineFeatures.Handlers);
        if (Queue is not null)
        {
            ConsumerRules.RequireQueueStart((FetchStart)From);
        }

        ClusterConnection connection = Connect();
        string consumers = Queue is null ? $"group {Group}" : $"queue {Queue}";
        if (!ShouldProcess($"topic {Topic} for {consumers}, cluster of {connection.ConfigOrAddresses}", "Register handler"))
        {
            return;
        }

        if (CallerPreferences.FindWhatIf(this) is { } caller)
        {
            WriteWarning($"No handler is registered, because {caller} has -WhatIf. To register it anyway, add -WhatIf:$false.");
            return;
        }

        bool allowsWhatIf = ScriptSwitches.ReadOwn(this, ScriptSwitches.WhatIf) is false;
        if (!allowsWhatIf && new ScriptSwitches(ScriptBlock.Ast, ScriptSwitches.WhatIf, this).FindCommands().FirstOrDefault() is { } name)
        {
            throw HandlerScript.DryRunError(name);
        }

        // A service waits for the handlers itself, after its script has ended.
        _foreground ??= Wait && !ServiceLink.IsOpen ? new ForegroundWorker() : null;
        var failures = new HandlerFailures();
        var idle = new PendingWarning(ConsumerRules.NoPartitionsWarning(Group, Topic));
        var options = new GroupConsumerOptions
        {
            Topics = [Topic],
            Queue = Queue is not null,
            KeepOutput = KeepOutput,
            Member = Member,
            Start = (FetchStart)From,
            Parallel = Parallel,
            TimeLimit = (TimeSpan?)TimeLimit,
            SessionTimeout = (TimeSpan)SessionTimeout,
            OnFailure = failures.Add,
            OnNoPartitions = idle.Raise,
            OnStall = reason =>
            {
                failures.Stall = reason;
                WorkerSession.Log($"wiber: {consumers}: {reason ?? "the consumer has recovered"}");
            },
            Retry = new RetryOptions
            {
                Attempts = Attempts,
                FirstPause = (TimeSpan)Pause,
                LongestPause = (TimeSpan)((TimeSpan)LongestPause > (TimeSpan)Pause ? LongestPause : Pause),
                DeadLetterTopic = DeadLetterTopic,
            },
        };
        var source = new HandlerSource(ScriptBlock, InitializationScript, SessionState);
        foreach (string warning in source.Warnings)
        {
            WriteWarning(warning);
        }

        TimeSpan? initializationLimit = InitializationScript is null ? null : options.TimeLimit;
        var script = new HandlerScript(source, new RunspaceTemplate(this), allowsWhatIf, initializationLimit) { KeepsOutput = KeepOutput };
        WiberClient client = connection.Reopen();
        HandlerRun run;
        try
        {
            for (int slot = 0; slot < Parallel; slot++)
            {
                Await(script.AddRunspaceAsync);
            }

            var settings = new HandlerSettings(Parallel, AsJson, (TimeSpan)ShutdownGrace);
            GroupConsumer consumer = Await(token => GroupConsumer.JoinAsync(client, Queue ?? Group, options, token));
            run = HandlerList.Add(
                id => new HandlerRun(id, Topic, Target, client, consumer, script, failures, settings) { Idle = idle },
                hasConsole: Host.Name == "ConsoleHost");
        }
        catch
        {
            client.Dispose();
            script.CloseAsync().GetAwaiter().GetResult();
            throw;
        }

        // The handler goes on, whatever the pipeline does with this.
        run.Idle.WriteOnce(this);
        if (_foreground is null)
        {
            // This view has fixed widths. A table that measures its columns would not appear until a later -Wait ends.
            var handler = PSObject.AsPSObject(Await(run.DescribeAsync));
            handler.TypeNames.Insert(0, $"{typeof(WiberHandler)}#Registered");
            WriteObject(handler);
        }
    }
}

/// <summary>Gets the handlers of the current session, with their throughput, failures, lag and recent output.</summary>
/// <remarks>
/// The Output and Warnings properties each hold the last 100 entries that the script block wrote, as text of up to 1,000 characters,
/// with the time and the message's partition and offset.
///
/// If a topic has no handler, the cmdlet returns nothing for it and does not report an error.
/// </remarks>
/// <example>
/// <code>Get-WiberHandler</code>
/// Gets all handlers of the session.
/// </example>
/// <example>
/// <code>Get-WiberHandler orders | Format-List Failures, LastError</code>
/// Shows the number of failures and the most recent error for the handlers of a topic.
/// </example>
/// <example>
/// <code>(Get-WiberHandler orders).Output</code>
/// Shows the recent output of the handlers of a topic.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberHandler")]
[OutputType(typeof(WiberHandler))]
public sealed class GetWiberHandlerCommand : WiberCommand
{
    /// <summary>Specifies the topics whose handlers to get. Wildcards are permitted. Default: all topics.</summary>
    [Parameter(Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    public string[]? Topic { get; set; }

    internal override void ProcessInput()
    {
        var pattern = new NamePattern(Topic);
        foreach (HandlerRun run in HandlerList.Find(Session.Id).Where(each => pattern.IsMatch(each.Topic)))
        {
            run.IsWatched = true;
            run.Idle.WriteOnce(this);
            if (run.Stall is { } stall)
            {
                WriteWarning($"handler {run.Id} of topic {run.Topic}: {stall}");
            }

            WriteObject(Await(run.DescribeAsync));
        }
    }
}

/// <summary>Stops and removes handlers of the current session.</summary>
/// <remarks>
/// The script block can finish the current message within the handler's -ShutdownGrace; Ctrl+C ends that wait. Processed messages are
/// committed. The remaining messages are delivered to the other members of the group, or to the next consumer that joins it.
/// </remarks>
/// <example>
/// <code>Unregister-WiberHandler orders</code>
/// Stops the handlers of a topic.
/// </example>
/// <example>
/// <code>Get-WiberHandler | Unregister-WiberHandler</code>
/// Stops all handlers of the session.
/// </example>
[Cmdlet(VerbsLifecycle.Unregister, "WiberHandler", SupportsShouldProcess = true, DefaultParameterSetName = ByTopic)]
public sealed class UnregisterWiberHandlerCommand : WiberCommand
{
    private const string ByTopic = "Topic";
    private const string ById = "Id";

    private readonly List<HandlerRun> _chosen = [];

    /// <summary>Specifies the topics whose handlers to stop. Wildcards are permitted.</summary>
    [Parameter(Mandatory = true, Position = 0, ParameterSetName = ByTopic)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string[] Topic { get; set; } = [];

    /// <summary>Specifies the IDs of the handlers to stop, as shown by Get-WiberHandler.</summary>
    [Parameter(Mandatory = true, ParameterSetName = ById, ValueFromPipelineByPropertyName = true)]
    [NotBlank]
    public int[] Id { get; set; } = [];

    internal override void ProcessInput()
    {
        var pattern = new NamePattern(Topic);
        HandlerRun[] found =
        [
            .. HandlerList.Find(Session.Id)
                .Where(each => ParameterSetName == ById ? Id.Contains(each.Id) : pattern.IsMatch(each.Topic)),
        ];
        string[] missing = ParameterSetName == ById
            ? [.. Id.Except(found.Select(each => each.Id)).Select(id => $"{id}")]
            : pattern.FindMissing(found.Select(each => each.Topic)) is { } topic ? [topic] : [];
        foreach (string name in missing)
        {
            Guard(name, () => throw new CommandException(
                new Failure(
                    "UnknownHandler", ErrorCategory.ObjectNotFound, "Run Get-WiberHandler to list the handlers.", EndsPipeline: false),
                $"this session has no handler with the ID or topic \"{name}\""));
        }

        foreach (HandlerRun run in found)
        {
            if (ShouldProcess($"handler {run.Id} of topic {run.Topic}", "Unregister"))
            {
                _chosen.Add(run);
            }
        }
    }

    /// <summary>Stops them together, so that none starts new messages during the grace of another.</summary>
    internal override void End() => Await(token => Task.WhenAll(_chosen.Select(run => HandlerList.RemoveAsync(run, token))));
}
