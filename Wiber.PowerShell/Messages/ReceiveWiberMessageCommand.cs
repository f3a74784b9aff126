using System.Management.Automation;
using System.Management.Automation.Runspaces;
using Wiber.Admin.Reading;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Groups;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>Receives messages from a topic, as a standalone reader or as a member of a consumer group or queue.</summary>
/// <remarks>
/// By default, the cmdlet reads from the first message to the current end of the topic. With -Wait, it returns newly published messages
/// until the pipeline is stopped. It continues through node failures without losing or repeating a message, and waits for the topic if it
/// does not exist yet.
///
/// With -Group, the cmdlet shares the partitions with the other members of the group, and resumes from the committed offsets. Without
/// -Wait, it returns when the group has no more messages to consume, and fails if the topic does not exist.
///
/// With -Queue, the cmdlet does the same as a worker of a queue: any number of workers share the messages, even of one partition,
/// and only messages with the same key keep their order. Without -Wait, it returns when the queue has no message for it.
/// While another member of the group or queue holds unfinished messages, the cmdlet first waits for up to that member's session timeout
/// plus 5 seconds, even with -Timeout.
///
/// If every later command finishes one message before it takes the next, as ForEach-Object and Send-WiberMessage do, the messages are
/// committed as they finish (with -Group, about once a second). Otherwise they are committed when the whole pipeline has ended without
/// an error, which rules out -Queue and an endless -Wait. An error, a skipped action or Ctrl+C stops the cmdlet, and the uncommitted
/// messages are redelivered. As in a handler, the nonzero exit code of a program or script is a failure.
///
/// To receive messages into a variable, parentheses or a foreach statement, add -ManualCommit and call Commit() on each one, or add
/// -AtMostOnce. The same applies to the output of a script block that only selects or converts them.
///
/// A dry run commits nothing: with -WhatIf on this cmdlet, on the calling function or on a later command of the pipeline, the cmdlet
/// returns the messages after the committed offsets without joining the group or waiting. In a queue, these can include jobs that
/// finished out of order.
/// </remarks>
/// <example>
/// <code>Receive-WiberMessage chat</code>
/// Reads all messages in a topic.
/// </example>
/// <example>
/// <code>Receive-WiberMessage chat -Wait -Timeout 2 | ForEach-Object { "$($_.Sender): $($_.Payload)" }</code>
/// Prints new messages as they arrive, and stops after two seconds without a message. Add -From Earliest to read the existing messages
/// first.
/// </example>
/// <example>
/// <code>Receive-WiberMessage chat -Order Timestamp -Window 500ms | Format-Table Timestamp, Late, Payload</code>
/// Reads messages in the order of their sender timestamps instead of the order in which they were stored.
/// </example>
/// <example>
/// <code>Receive-WiberMessage orders -Group billing -MaxMessages 100 | ForEach-Object { Write-Host "billed $($_.Payload)" }</code>
/// Consumes up to 100 messages that the group has not processed yet.
/// </example>
/// <example>
/// <code>foreach ($order in Receive-WiberMessage orders -Group audit -ManualCommit) { $order.Payload; $order.Commit() }</code>
/// Collects the messages, and commits each one after it is processed.
/// </example>
/// <example>
/// <code>New-WiberQueue packing -Topic orders -RunExisting
/// Receive-WiberMessage orders -Queue packing -ManualCommit | ForEach-Object -Parallel { $_.Payload; $_.Commit() }</code>
/// Processes the jobs of a queue in parallel, and acknowledges each one when it is done.
/// </example>
[Cmdlet(
    VerbsCommunications.Receive,
    "WiberMessage",
    SupportsShouldProcess = true,
    ConfirmImpact = ConfirmImpact.Low,
    DefaultParameterSetName = Alone)]
[Alias("rcwm")]
[OutputType(typeof(WiberMessage))]
[OutputType(typeof(WiberGroupMessage), ParameterSetName = [InGroup, InQueue])]
public sealed class ReceiveWiberMessageCommand : MessageReadCommand
{
    private const string Alone = "Alone";
    private const string InGroup = "Group";
    private const string InQueue = "Queue";

    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(2);

    [ThreadStatic]
    private static int _consumerDepth;

    private readonly Guid _session = Runspace.DefaultRunspace?.InstanceId ?? Guid.Empty;

    // Of a consumer that stays in its group until the parallel script blocks downstream have finished.
    private ManualCommits? _lingering;

    // Consumers that stay until the pipeline ends. Leaving would release their unacknowledged jobs, or their partitions.
    private readonly List<GroupConsumer> _staying = [];
    private DeferredCommit? _deferred;
    private ParallelThrottle? _throttle;
    private CommitGuard? _guard;

    /// <summary>Specifies the maximum number of messages to receive. Default: unlimited.</summary>
    [Parameter]
    [ValidateRange(1, long.MaxValue)]
    [Alias("First")]
    public long? MaxMessages { get; set; }

    /// <summary>
    /// Waits for new messages and returns them as they arrive. Existing messages are not returned: add -From Earliest to start with the
    /// first message, or -Since 1h to start one hour ago. A group resumes from its committed offsets.
    /// </summary>
    [Parameter]
    [Alias("Follow")]
    public SwitchParameter Wait { get; set; }

    /// <summary>
    /// Waits for messages, and stops when none has arrived for this long. Specify seconds, or a duration such as 500ms or 2m. Default: no
    /// timeout.
    /// </summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(0, 86_400_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object? Timeout { get; set; }

    /// <summary>
    /// Specifies the order of the messages. Log is the order in which they were stored. Timestamp sorts by sender timestamp, corrected for
    /// the sender's clock offset if it reported one. A message that arrives too late to be sorted is marked Late.
    /// </summary>
    [Parameter(ParameterSetName = Alone)]
    public MessageOrder Order { get; set; } = MessageOrder.Log;

    /// <summary>
    /// Specifies how long -Order Timestamp buffers a message to wait for messages with earlier timestamps. Specify seconds, or a duration
    /// such as 500ms. The maximum is 1m.
    /// </summary>
    [Parameter(ParameterSetName = Alone)]
    [DurationTransformation]
    [ValidateDuration(0, 60_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object Window { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Specifies the consumer group to join.</summary>
    [Parameter(Mandatory = true, ParameterSetName = InGroup)]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Group { get; set; }

    /// <summary>
    /// Specifies the queue to join, which New-WiberQueue has declared on the topic. Any number of workers share its messages, even of
    /// one partition.
    /// </summary>
    [Parameter(Mandatory = true, ParameterSetName = InQueue)]
    [ArgumentCompleter(typeof(GroupCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? Queue { get; set; }

    /// <summary>
    /// Specifies the member name. A consumer that rejoins a group with the same name keeps its partitions. Default: a generated
    /// name.
    /// </summary>
    [Parameter(ParameterSetName = InGroup)]
    [Parameter(ParameterSetName = InQueue)]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(NoCompleter))]
    public string? Member { get; set; }

    /// <summary>
    /// Specifies after how long without a heartbeat this member's work is reassigned, from 1s to 5m. Running jobs survive an
    /// outage of at least half that time.
    /// </summary>
    [Parameter(ParameterSetName = InGroup)]
    [Parameter(ParameterSetName = InQueue)]
    [DurationTransformation]
    [ValidateDuration(1_000, 300_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public object SessionTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Disables automatic commits. Call $_.Commit() on each message that is done.</summary>
    [Parameter(ParameterSetName = InGroup)]
    [Parameter(ParameterSetName = InQueue)]
    public SwitchParameter ManualCommit { get; set; }

    /// <summary>Commits each message before it enters the pipeline, so that it is never redelivered to the group.</summary>
    [Parameter(ParameterSetName = InGroup)]
    public SwitchParameter AtMostOnce { get; set; }

    /// <summary>Whether the running command is downstream of a consumer of a group or queue.</summary>
    internal static bool IsConsuming => _consumerDepth > 0;

    internal override bool AcceptsLocalRead => (Queue ?? Group) is null;

    internal override void Begin()
    {
        base.Begin();
        if ((Queue ?? Group) is null)
        {
            return;
        }

        // The begin blocks of later commands can already fail.
        EngineInternals.Require(EngineFeatures.Consumers);
        _guard = new CommitGuard(this);
        if (!ManualCommit)
        {
            _guard.Watch(includesErrors: !AtMostOnce);
        }
    }

    internal override void ProcessInput() => Guard(Topic, () =>
    {
        if ((Queue ?? Group) is not { } name)
        {
            ReceiveAlone();
            return;
        }

        RequireNoFilter();
        if (Queue is not null && From is not null)
        {
            throw CommandException.InvalidArgument("-From does not apply to a queue", "Use Reset-WiberQueue to move a queue.", From);
        }

        if (!Wait)
        {
            RequireTopic(Connect());
        }

        if (ScriptSwitches.IsWhatIf(this))
        {
            ShouldConsume();
            Preview(name);
        }
        else if (_guard!.FindWhatIfCommand() is { } command)
        {
            WriteWarning(
                $"Nothing is committed, because {command} has -WhatIf. To commit anyway, add -WhatIf:$false to Receive-WiberMessage.");
            Preview(name);
        }
        else if (!(ManualCommit || AtMostOnce) || ShouldConsume())
        {
            Consume();
        }
    });

    internal override void End() => _deferred?.HasEnded = true;

    // A stray break or continue would have ended the script too, but with exit code 0.
    internal override bool EndsScript(Failure failure) => failure == CommitGuard.Abandoned;

    internal override string SuggestRemedy(Failure failure) =>
        failure.Id == "UnknownTopic" && (Queue ?? Group) is not null ? " - to wait for it, add -Wait" : base.SuggestRemedy(failure);

    internal override void DisposeConnections()
    {
        using (_guard)
        {
            if (_guard is { IsExiting: true })
            {
                Failure failure = CommitGuard.NotCommitted;
                TellFromDispose(new CommandException(failure, "exit ended the pipeline before all messages were committed"), failure);
            }
            else
            {
                _deferred?.Finish(_staying);
            }
        }

        LeaveLingering();
        Task.Run(() => Task.WhenAll(_staying.Select(each => each.CloseAsync(FindCloseTimeout()).AsTask())))
            .GetAwaiter().GetResult();
        base.DisposeConnections();
    }

    private TimeSpan? IdleTimeout => (TimeSpan?)Timeout;

    private bool Ends => !Wait || Timeout is not null;

    private TimeSpan FindCloseTimeout() => StopToken.IsCancellationRequested ? StopPatience : System.Threading.Timeout.InfiniteTimeSpan;

    /// <summary>Like any read, this also fails without a majority.</summary>
    private void RequireTopic(ClusterConnection connection) => Await(token => connection.Client.GetTopicAsync(Topic, token));

    private void LeaveLingering()
    {
        if (Interlocked.Exchange(ref _lingering, null) is { } commits)
        {
            Task.Run(() => commits.LeaveAsync(FindCloseTimeout())).GetAwaiter().GetResult();
        }
    }

    private void ReceiveAlone()
    {
        bool isByTime = Order == MessageOrder.Timestamp;
        if (!isByTime && MyInvocation.BoundParameters.ContainsKey(nameof(Window)))
        {
            throw CommandException.InvalidArgument(
                "-Window requires -Order Timestamp", "Add -Order Timestamp, or remove -Window.", Window);
        }

        ClusterConnection connection = ConnectToLeader();
        TopicReader reader = OpenReader(connection, isByTime ? new TimestampOrder { Window = (TimeSpan)Window } : null);
        if (Timeout is not null && !Wait)
        {
            try
            {
                // The reader follows the topic locally, so it would take a node without a majority for an idle one.
                RequireTopic(connection);
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
            {
                // The reader waits for the topic.
            }
        }

        bool waits = Wait || Timeout is not null;
        FetchStart start = Start(Wait ? FetchStart.Latest : FetchStart.Earliest);
        if (waits && start == FetchStart.Latest)
        {
            Detail($"waiting for new messages in {Topic}; use -From Earliest to include existing messages");
        }

        Write(
            token => (waits, isByTime) switch
            {
                (true, false) => IdleEnd.ReadAsync(ending => reader.FollowAsync(start, ending), IdleTimeout, null, token),
                (true, true) => IdleEnd.ReadAsync(ending => reader.FollowOrderedAsync(start, ending), IdleTimeout, null, token),
                (false, false) => reader.ReadAsync(start, token),
                (false, true) => reader.ReadOrderedAsync(start, token),
            },
            message => isByTime ? new WiberOrderedMessage(message, AsJson, connection.ConfigOrAddresses) : Show(message, connection));
    }

    private bool ShouldConsume() =>
        ShouldProcess($"topic {Topic} for {(Queue is null ? "group" : "queue")} {Queue ?? Group}, cluster of {Target}", "Commit messages");

    private void Preview(string group)
    {
        ClusterConnection connection = ConnectToLeader();
        if (Queue is not null)
        {
            Await(token => connection.Client.GetQueueAsync(Queue, token));
        }

        var preview = new GroupPreview(connection.Client, group, Topic, Warn);
        Action? commit = ManualCommit ? () => { } : null;
        Write(
            token => preview.ReadAsync((FetchStart?)From ?? FetchStart.Earliest, token),
            message => new WiberGroupMessage(
                message, AsJson, connection.ConfigOrAddresses, group, Member ?? "", commit)
            {
                IsPreview = true,
            });
    }

    private void Consume()
    {
        bool isEndless = !Ends && MaxMessages is null;
        if (!ManualCommit && !AtMostOnce && CommitPlan.CommitsAtEnd(this, _guard!, Queue is not null, isEndless))
        {
            _deferred ??= new DeferredCommit(this, _guard!);
        }

        _consumerDepth++;
        try
        {
            if (Queue is null)
            {
                ReceiveInGroup();
            }
            else
            {
                ReceiveInQueue();
            }
        }
        finally
        {
            _consumerDepth--;
        }
    }

    private GroupConsumer Join(ClusterConnection connection)
    {
        (string name, string topic) = (Queue ?? Group!, Topic);
        var options = new GroupConsumerOptions
        {
            Topics = [topic],
            Queue = Queue is not null,
            Member = Member,
            Start = (FetchStart?)From ?? FetchStart.Earliest,
            SessionTimeout = (TimeSpan)SessionTimeout,
            Delivery = AtMostOnce ? Delivery.AtMostOnce : Delivery.AtLeastOnce,
            CommitInterval = ManualCommit || _deferred is not null ? null : TimeSpan.FromSeconds(1),
            BeforeCommit = token => OpenSenders.FlushAsync(_session, token),
            OnNoPartitions = () => Warn(ConsumerRules.NoPartitionsWarning(name, topic)),
            OnStall = reason => Warn(reason ?? "the consumer has recovered"),
        };
        return Await(token => GroupConsumer.JoinAsync(connection.Client, name, options, token));
    }

    /// <summary>Throws if the pipeline has stopped, so call it where the consumer is closed afterwards.</summary>
    private void Announce(GroupConsumer consumer)
    {
        Advise(consumer.Warning);
        Detail($"member {consumer.Member} of {(Queue is null ? "group" : "queue")} {consumer.Group}");
    }

    private void ReceiveInQueue()
    {
        ClusterConnection connection = Connect();
        ParallelThrottle? throttle = _throttle ??= ParallelThrottle.Attach(CommandRuntime);
        GroupConsumer worker = Join(connection);
        var end = new GroupEnd(connection.Client, worker, Topic, Timeout is not null);
        try
        {
            Announce(worker);
            Write(
                token => IdleEnd.ReadAsync(worker.ReceiveAsync, IdleTimeout, Ends ? IsEndAsync : null, token),
                message => new WiberGroupMessage(
                    message,
                    AsJson,
                    connection.ConfigOrAddresses,
                    worker.Group,
                    worker.Member,
                    ManualCommit ? () => Task.Run(() => worker.CommitAsync(message)).GetAwaiter().GetResult() : null),
                worker.MarkDone,
                throttle);
        }
        finally
        {
            if (ManualCommit)
            {
                _staying.Add(worker);
            }
            else
            {
                Await(_ => worker.CloseAsync(FindCloseTimeout()).AsTask());
            }
        }

        // A script block that is still running may acknowledge a job, and so unblock the next one of its key.
        async Task<bool> IsEndAsync(CancellationToken token) =>
            (Timeout is not null || throttle?.IsIdle != false) && await end.IsReachedAsync(token).ConfigureAwait(false);
    }

    private void ReceiveInGroup()
    {
        LeaveLingering();
        bool isParallel = EngineInternals.FindParallel(CommandRuntime) is not null;
        ClusterConnection connection = Connect();
        GroupConsumer consumer = Join(connection);
        var end = new GroupEnd(connection.Client, consumer, Topic, Timeout is not null);
        ManualCommits? commits = ManualCommit ? new ManualCommits(consumer, () => connection.Reopen(warn: null), _session) : null;
        bool needsStart = (FetchStart?)From == FetchStart.Latest && (ManualCommit || _deferred is not null);
        try
        {
            Announce(consumer);
            Write(
                token => IdleEnd.ReadAsync(consumer.ReceiveAsync, IdleTimeout, Ends ? end.IsReachedAsync : null, token),
                Wrap,
                consumer.MarkDone);
        }
        finally
        {
            if (_deferred is not null)
            {
                _staying.Add(consumer);
            }
            else if (commits is not null && isParallel)
            {
                _lingering = commits;
            }
            else
            {
                Await(_ => commits?.LeaveAsync(FindCloseTimeout()) ?? consumer.CloseAsync(FindCloseTimeout()).AsTask());
            }
        }

        WiberMessage Wrap(Message message)
        {
            // Nothing is processed yet, so this stores only the start. The next consumer would otherwise start at a later end.
            if (needsStart)
            {
                needsStart = false;
                Await(token => consumer.CommitAsync(token));
            }

            return new WiberGroupMessage(
                message, AsJson, connection.ConfigOrAddresses, consumer.Group, consumer.Member, commits?.Track(message));
        }
    }

    /// <summary>Writes messages until there are enough, and says of the last one that the pipeline has taken it.</summary>
    private void Write(
        Func<CancellationToken, IAsyncEnumerable<Message>> open,
        Func<Message, WiberMessage> show,
        Action? markDone = null,
        ParallelThrottle? throttle = null)
    {
        CommitGuard? guard = markDone is null || ManualCommit ? null : _guard;
        long count = 0;
        foreach (Message message in Enumerate(open))
        {
            try
            {
                WiberMessage shown = show(message);
                LastReceived.Note(shown);
                WriteObject(shown);
            }
            catch (PipelineStoppedException) when (EngineInternals.IsSatisfied(CommandRuntime))
            {
                if (guard?.Check(message, isProcessed: _deferred is null) is null)
                {
                    markDone?.Invoke();
                    _deferred?.HasEnded = true;
                }

                throw;
            }
            catch (LoopFlowException jump) when (markDone is not null && (jump is ContinueException || !(ManualCommit || AtMostOnce)))
            {
                throw CommitGuard.Stop(CommitGuard.Abandoned, message, "break or continue left the pipeline; use return to skip a message");
            }

            if (guard?.Check(message, isProcessed: _deferred is null) is { } error)
            {
                throw error;
            }

            if (++count >= MaxMessages)
            {
                markDone?.Invoke();
                break;
            }

            if (throttle is not null)
            {
                Await(throttle.WaitForSlotAsync);
            }
        }
    }

    private void RequireNoFilter()
    {
        string[] narrowing =
        [
            nameof(Since),
            nameof(Until),
            nameof(Partition),
            nameof(Sender),
            nameof(Recipient),
            nameof(Key),
            nameof(Id),
            nameof(Headers),
            nameof(Text),
            nameof(Current),
        ];
        if (narrowing.FirstOrDefault(MyInvocation.BoundParameters.ContainsKey) is { } name)
        {
            throw new CommandException(
                new Failure(
                    "InvalidArgument",
                    ErrorCategory.InvalidArgument,
                    "Remove the parameter, and filter with Where-Object instead.",
                    EndsPipeline: true),
                $"-{name} cannot be used with -{ParameterSetName}, because a consumer group receives every message of the topic");
        }
    }
}
