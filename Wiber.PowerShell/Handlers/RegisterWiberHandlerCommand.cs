using System.Management.Automation;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Groups;
using Wiber.PowerShell.Handlers.Binding;
using Wiber.PowerShell.Handlers.Isolation;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>Registers a background handler for the jobs of a queue, the messages of a topic, or the cluster's problems.</summary>
/// <remarks>
/// With only a name, the handler is a worker of the queue that New-WiberQueue has declared, and payloads that were sent as objects
/// arrive as objects. In a queue, the parameters that you omit follow the queue's policy instead of their defaults.
///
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
/// With -Group, each partition is assigned to one handler. In a queue, any number of handlers share the messages, even of one
/// partition; only messages with the same key keep their order, and a failed message blocks only its key. $_.Attempt is the number
/// of the attempt. In a queue, call $_.Postpone('5m') and return to run the job again later without using an attempt, or
/// $_.FailPermanently('reason') to dead-letter it without further attempts. See Get-WiberJob.
///
/// A handler processes one message at a time, unless you specify -Parallel. It survives node failures, and runs until you call
/// Unregister-WiberHandler, remove or reload the module, or end the session. In a worker script, add -Wait to the last handler.
///
/// With -Problem, the script block receives an alert when a problem of Test-WiberCluster appears, gets worse or ends, even if the
/// cluster is down. $_ has Text, Change (New, Worse or Ended), Key, Cluster, Time, Severity, Check, Target, Message and
/// RecommendedAction, and converts to its Text. An alert is retried until the script block succeeds. $_.Post(URL) sends it to a webhook
/// of Teams Workflows, Google Chat, Discord, Slack or Mattermost, and prevents mentions in a job's text. If the URL does not reveal
/// the format, specify it as the second argument: json, teams, google-chat or discord.
/// </remarks>
/// <example>
/// <code>New-WiberQueue reports
/// Register-WiberHandler reports { "Report for $($_.Payload.Customer)" } -Parallel 4</code>
/// Runs up to four jobs of a queue at a time.
/// </example>
/// <example>
/// <code>Register-WiberHandler orders { $_.Payload | Add-Content orders.txt } -Group billing</code>
/// Appends each order to a file in the background.
/// </example>
/// <example>
/// <code>Register-WiberHandler orders { Send-WiberMessage invoices $_.Payload } -Group invoicing -Attempts 5 -Pause 2s</code>
/// Publishes an invoice for each order. An order that fails five times is dead-lettered.
/// </example>
/// <example>
/// <code>Register-WiberHandler orders { ./charge.ps1 $_.Payload.customer } -Group billing -Parallel 8</code>
/// Processes up to eight JSON orders at a time. Orders with the same key run in order.
/// </example>
/// <example>
/// <code>New-WiberQueue wrapping -Topic orders -RunExisting
/// Register-WiberHandler wrapping { $_.Payload | Add-Content wrapped.txt } -Attempts 3</code>
/// Runs a job for each message of a topic. Register it in several sessions or on several machines to share the jobs.
/// </example>
/// <example>
/// <code>New-WiberQueue imports
/// Set-Content Add-Order.ps1 'param([decimal] $Amount, $Database) $env:PGDATABASE = $Database; "imported $Amount"'
/// Register-WiberHandler imports -FilePath ./Add-Order.ps1 -Culture de-DE</code>
/// Runs an existing script in a new process for each job, as Task Scheduler does. The cell 1.234 is the number 1234.
/// </example>
/// <example>
/// <code>Register-WiberHandler -Problem { $_.Text | Add-Content alerts.txt }</code>
/// Appends a line to a file for each alert. Replace Add-Content with the command that notifies you.
/// </example>
[Cmdlet(VerbsLifecycle.Register, "WiberHandler", SupportsShouldProcess = true, DefaultParameterSetName = QueueBlock)]
[OutputType(typeof(WiberHandler))]
public sealed class RegisterWiberHandlerCommand : ClusterCommand
{
    private const string GroupFile = "GroupFile";
    private const string QueueBlock = "Queue";
    private const string QueueFile = "QueueFile";

    private ForegroundWorker? _foreground;

    /// <summary>Specifies the queue, or with -Group the topic to consume.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true, ParameterSetName = QueueBlock)]
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true, ParameterSetName = nameof(Group))]
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true, ParameterSetName = QueueFile)]
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true, ParameterSetName = GroupFile)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string Topic { get; set; } = "";

    /// <summary>Specifies the script block to run for each message. The message is available as $_.</summary>
    [Parameter(Mandatory = true, Position = 1, ParameterSetName = QueueBlock)]
    [Parameter(Mandatory = true, Position = 1, ParameterSetName = nameof(Group))]
    [ValidateNotNull]
    public ScriptBlock ScriptBlock { get; set; } = null!;

    /// <summary>
    /// Specifies a script to run in a new process for each message, with PowerShell's default preferences. Its parameters receive the
    /// payload's properties of the same names; any other payload is its first argument. A hashtable key that the script does not take,
    /// or text with an option such as -DryRun, fails the job before the script runs. It fails as in pwsh -File, and if it writes an error.
    /// </summary>
    [Parameter(Mandatory = true, ParameterSetName = QueueFile)]
    [Parameter(Mandatory = true, ParameterSetName = GroupFile)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? FilePath { get; set; }

    /// <summary>
    /// Specifies the culture, such as de-DE, of the text that the number and date parameters of -FilePath receive. Only that culture
    /// and ISO 8601 then apply. By default, the current and the invariant culture apply, and text that has two readings fails its job.
    /// </summary>
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Culture { get; set; }

    /// <summary>
    /// Runs each attempt of a script block in a new PowerShell process, which is the default for -FilePath. It has its own environment
    /// variables and modules. A crash fails only that attempt, and a time limit also ends a .NET call. Each attempt costs as much as
    /// Start-Job, runs the -InitializationScript, and receives copies of the $using: variables.
    /// </summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    public SwitchParameter Isolated { get; set; }

    /// <summary>
    /// Runs the script of -FilePath in the worker's process, which is much faster for short jobs. The jobs then share environment
    /// variables and loaded modules, as those of a script block do.
    /// </summary>
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    public SwitchParameter InProcess { get; set; }

    /// <summary>
    /// Specifies the script block to run for each alert about a problem of the cluster. The alert is available as $_.
    /// </summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Problem))]
    [ValidateNotNull]
    public ScriptBlock? Problem { get; set; }

    /// <summary>Runs the script block of -Problem once for a test alert, and reports its failure. No handler is registered.</summary>
    [Parameter(ParameterSetName = nameof(Problem))]
    public SwitchParameter TestAlert { get; set; }

    /// <summary>Specifies the consumer group that the handler joins.</summary>
    [Parameter(Mandatory = true, ParameterSetName = nameof(Group))]
    [Parameter(Mandatory = true, ParameterSetName = GroupFile)]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Group { get; set; } = "";

    /// <summary>Specifies where the group starts if it has no committed offset: Earliest or Latest. Default: Earliest.</summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    [FetchStartTransformation]
    [ArgumentCompleter(typeof(StartCompleter))]
    public object From { get; set; } = FetchStart.Earliest;

    /// <summary>Specifies the number of failed attempts after which a message is dead-lettered. Default: unlimited.</summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    [ValidateRange(1, 1_000)]
    public int? Attempts { get; set; }

    /// <summary>
    /// Specifies the member name. A handler that rejoins a group with the same name keeps its partitions. A session's second handler
    /// for the same work needs a name. Default: a generated name.
    /// </summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string? Member { get; set; }

    /// <summary>
    /// Specifies the backoff after the first failed attempt, in seconds or as a duration such as 500ms or 2m. The backoff doubles after
    /// each further attempt.
    /// </summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object Pause { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Specifies the maximum backoff between two attempts, in seconds or as a duration such as 500ms or 2m.</summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object LongestPause { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Specifies how long one attempt may take, in seconds or as a duration such as 90s or 5m. At the limit, the script block and the
    /// programs that it runs are stopped, and the attempt fails. 0 removes a queue's limit. Default: no limit, or
    /// 1m with -Problem.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 604_800_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object? TimeLimit { get; set; }

    /// <summary>
    /// Specifies after how long without a heartbeat this member's work is reassigned, from 1s to 5m. Running jobs survive an
    /// outage of at least half that time.
    /// </summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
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
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [NoScriptBlock]
    public string? DeadLetterTopic { get; set; }

    /// <summary>
    /// Specifies how many messages to process concurrently, from 1 to 256, each in a separate runspace. Messages with the same key run
    /// one at a time, in order. The runspaces share the objects of $using: variables.
    /// </summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    [ValidateRange(1, 256)]
    [Alias("ThrottleLimit")]
    public int Parallel { get; set; } = 1;

    /// <summary>Parses all text payloads as JSON. Default: declared JSON, and objects and arrays without a content type.</summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = nameof(Group))]
    [Parameter(ParameterSetName = QueueFile)]
    [Parameter(ParameterSetName = GroupFile)]
    public SwitchParameter AsJson { get; set; }

    /// <summary>
    /// Stores each job's last attempt in the cluster, even if it fails: its start, duration and host, and up to 512 KiB of output for
    /// Receive-WiberJob.
    /// </summary>
    [Parameter(ParameterSetName = QueueBlock)]
    [Parameter(ParameterSetName = QueueFile)]
    public SwitchParameter KeepOutput { get; set; }

    /// <summary>
    /// Specifies a script block that runs once in each runspace or process, to import modules, define functions and variables, or log in.
    /// If it fails, the handler is not registered.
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

    private bool IsQueue => Problem is null && Group.Length == 0;

    private bool IsIsolated => Isolated || (FilePath is not null && !InProcess && !IsSpecified(nameof(Isolated)));

    private string GroupName => IsQueue ? Topic : Group;

    private string Consumers => $"{(IsQueue ? "queue" : "group")} {GroupName}";

    internal override void Begin() => RejectTimeout();

    internal override void ProcessInput() => Guard(Topic, Problem is null ? Register : RegisterForProblems);

    internal override bool EndsScript(Failure failure) => Wait || failure.Id == HandlerScript.InitializationFailed.Id;

    internal override string SuggestRemedy(Failure failure) => IsQueue && failure.Category == ErrorCategory.ObjectNotFound
        ? " (to consume a topic, add -Group)"
        : base.SuggestRemedy(failure);

    internal override void End() => _foreground?.Run(StopToken);

    internal override void DisposeConnections()
    {
        Interlocked.Exchange(ref _foreground, null)?.Dispose();
        base.DisposeConnections();
    }

    private bool ShouldRegister(ClusterConnection connection)
    {
        if (Isolated && InProcess)
        {
            throw CommandException.InvalidArgument("-Isolated and -InProcess contradict each other", "Specify only one of them.");
        }

        if (IsQueue && IsSpecified(nameof(From)))
        {
            throw CommandException.InvalidArgument("-From requires -Group", "Use Reset-WiberQueue to move a queue.");
        }

        string subject = Problem is not null ? "problems" : IsQueue ? Consumers : $"topic {Topic} for {Consumers}";
        if (!ShouldProcess($"{subject}, cluster of {connection.ConfigOrAddresses}", "Register handler"))
        {
            return false;
        }

        if (CallerPreferences.FindWhatIf(this) is { } caller)
        {
            WriteWarning($"No handler is registered, because {caller} has -WhatIf. To register it anyway, add -WhatIf:$false.");
            return false;
        }

        return true;
    }

    private HandlerScript CreateScript()
    {
        ScriptFile? file = FilePath is null ? null : new(ResolvePath(FilePath), Culture);
        bool allowsWhatIf =
            file is not null || Problem is not null || ScriptSwitches.ReadOwn(this, ScriptSwitches.WhatIf) is false;
        if (!allowsWhatIf && new ScriptSwitches(ScriptBlock.Ast, ScriptSwitches.WhatIf, this).FindCommands().FirstOrDefault() is { } name)
        {
            throw HandlerScript.DryRunError(name);
        }

        var source = new HandlerSource(
            Problem ?? ScriptBlock ?? ScriptBlock.Create(""), InitializationScript, SessionState, IsIsolated) { File = file };
        TimeSpan? initializationLimit = InitializationScript is not null && TimeLimit is TimeSpan { Ticks: > 0 } limit ? limit : null;
        var template = new RunspaceTemplate(this);
        return new HandlerScript(source, template, allowsWhatIf, initializationLimit)
        {
            Launcher = IsIsolated ? new IsolatedLauncher(source, template, AsJson) : null,
        };
    }

    private GroupConsumerOptions CreateOptions(HandlerFailures failures, PendingWarning idle)
    {
        string consumers = Consumers;
        var pause = (TimeSpan)Pause;
        TimeSpan longestPause = (TimeSpan)LongestPause > pause ? (TimeSpan)LongestPause : pause;
        return new GroupConsumerOptions
        {
            Topics = [Topic],
            Queue = IsQueue,
            KeepOutput = IsSpecified(nameof(KeepOutput)) ? KeepOutput.IsPresent : null,
            Member = Member,
            Start = (FetchStart)From,
            Parallel = Parallel,
            TimeLimit = TimeLimit is TimeSpan { Ticks: 0 } ? System.Threading.Timeout.InfiniteTimeSpan : (TimeSpan?)TimeLimit,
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
                FirstPause = pause,
                LongestPause = longestPause,
                DeadLetterTopic = DeadLetterTopic,
                OwnAttempts = Attempts,
                OwnFirstPause = IsSpecified(nameof(Pause)) ? pause : null,
                OwnLongestPause = IsSpecified(nameof(LongestPause)) ? longestPause : null,
            },
        };
    }

    private HandlerRun Start(HandlerScript script, WiberClient client)
    {
        var failures = new HandlerFailures();
        var idle = new PendingWarning(ConsumerRules.NoPartitionsWarning(Group, Topic));
        GroupConsumerOptions options = CreateOptions(failures, idle);
        try
        {
            for (int slot = 0; slot < (IsIsolated ? 1 : Parallel); slot++)
            {
                Await(script.AddRunspaceAsync);
            }

            var settings = new HandlerSettings(IsQueue, Parallel, (TimeSpan)ShutdownGrace, AsJson);
            GroupConsumer consumer = Await(token => IsQueue
                ? GroupConsumer.JoinQueueAsync(client, Topic, queue => options = options with { Topics = queue.Topics }, token)
                : GroupConsumer.JoinAsync(client, GroupName, options, token));
            return HandlerList.Add(
                id => new HandlerRun(id, options.Topics[0], Target, client, consumer, script, failures, settings) { Name = Topic, Idle = idle },
                hasConsole: Host.Name == "ConsoleHost");
        }
        catch
        {
            client.Dispose();
            script.CloseAsync().GetAwaiter().GetResult();
            throw;
        }
    }

    /// <summary>A foreground worker keeps its standard output empty, and PowerShell would write a warning there.</summary>
    private void Announce(string? warning)
    {
        if (_foreground is null)
        {
            Advise(warning);
        }
        else if (warning is not null)
        {
            WorkerSession.Log($"WARNING: {warning}");
        }
    }

    private void Register()
    {
        EngineInternals.Require(EngineFeatures.Handlers);
        ClusterConnection connection = Connect();
        if (!ShouldRegister(connection))
        {
            return;
        }

        // With -Member, the user has named a second worker on purpose.
        if (Member is null
            && HandlerList.FindMembers(GroupName).FirstOrDefault(each => each.Consumes(Target, IsQueue ? null : Topic)) is { } earlier)
        {
            throw CommandException.InvalidArgument(
                $"handler {earlier.Id} of this session still runs its own code for {Consumers}; to replace it, first run "
                + $"Unregister-WiberHandler -Id {earlier.Id}; to run both, name the new one with -Member",
                "Unregister the earlier handler.");
        }

        HandlerScript script = CreateScript();

        // A service waits for the handlers itself, after its script has ended.
        _foreground ??= Wait && !ServiceLink.IsOpen ? new ForegroundWorker() : null;
        HandlerRun run = Start(script, connection.Reopen(WorkerSession.Warn));
        Announce(run.JoinWarning);

        // The handler keeps running even if this output stops the pipeline.
        run.Idle.WriteOnce(this);
        WriteRegistered(run);
    }

    /// <summary>Sends no request, because the handler must also start while the cluster is down.</summary>
    private void RegisterForProblems()
    {
        EngineInternals.Require(EngineFeatures.Handlers);
        ClusterConnection connection = Target.Kafka is null
            ? Connect()
            : throw CommandException.InvalidArgument("-Problem requires a Wiber cluster", "Connect to a Wiber cluster.");
        if (!ShouldRegister(connection))
        {
            return;
        }

        HandlerScript script = CreateScript();
        TimeSpan timeLimit = (TimeSpan?)TimeLimit ?? ProblemWatcher.DefaultTimeLimit;
        if (TestAlert)
        {
            SendTestAlert(connection, script, timeLimit);
            return;
        }

        _foreground ??= Wait && !ServiceLink.IsOpen ? new ForegroundWorker() : null;
        ProblemHandlerRun run;
        try
        {
            Await(script.AddRunspaceAsync);
            run = HandlerList.Add(
                id => new ProblemHandlerRun(id, connection.OpenProblemReader(), script, timeLimit)
                {
                    Config = connection.ConfigOrAddresses,
                    ShutdownGrace = (TimeSpan)ShutdownGrace,
                },
                hasConsole: Host.Name == "ConsoleHost");
        }
        catch
        {
            script.CloseAsync().GetAwaiter().GetResult();
            throw;
        }

        WriteRegistered(run);
    }

    private void SendTestAlert(ClusterConnection connection, HandlerScript script, TimeSpan timeLimit)
    {
        try
        {
            using ProblemReader reader = connection.OpenProblemReader();
            Await(script.AddRunspaceAsync);
            if (Await(token => ProblemHandlerRun.TestAsync(script, reader.Cluster, timeLimit, token)) is { } failure)
            {
                throw new CommandException(
                    new Failure("AlertNotDelivered", ErrorCategory.OperationStopped, "Fix the script block or its receiver."),
                    $"the test alert was not delivered: {failure.Message}");
            }
        }
        finally
        {
            script.CloseAsync().GetAwaiter().GetResult();
        }
    }

    private void WriteRegistered(IHandlerRun run)
    {
        if (_foreground is null)
        {
            WriteObject(Await(run.DescribeAsync));
        }
    }
}
