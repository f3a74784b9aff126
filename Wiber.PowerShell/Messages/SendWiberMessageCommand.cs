using System.Diagnostics;
using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Text;
using Wiber.Admin.Publishing;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>Publishes strings, bytes or objects as messages.</summary>
/// <remarks>
/// By default, returns when all messages are on disk on a majority of nodes. Pipeline input is sent in order and in batches while the
/// pipeline runs. A message that arrives alone is sent immediately.
///
/// Strings, numbers, dates, XML, errors, and values such as a Guid are sent as text, a file as its path, and byte arrays as binary
/// data. Booleans, hashtables, lists and all other objects are sent as JSON, and -AsJson sends everything as JSON.
/// A receiver gets the value as it was when it was piped in, including its dates and numbers, or else the message is rejected. Use
/// Select-Object for an object that refers to itself or is a live resource, such as a process. Empty rows of a table are skipped.
/// ([DBNull]::Value) sends a null payload (a tombstone), which Kafka applications treat as a deletion of the key.
///
/// If an object has a Payload property, its value is the payload, and the properties Key, Id, Sender, Recipient, ContentType, Headers,
/// ClientTimestamp and Topic are applied to the message. This lets you send the rows of a CSV file, including messages that Export-Csv
/// saved. An object with further properties is rejected; send it with -Payload { $_ }.
/// A received message is sent with the changes that the pipeline made to it. A changed or delayed copy gets a new ID. An unchanged
/// copy keeps its ID, so copying it again stores nothing. A generated ID gets a suffix that makes it unique. The Config property selects the cluster only for objects from this module.
///
/// To set a different key, ID, payload or other field for each message, pass a script block, in which $_ is the pipeline object.
/// If it returns no value, the message is rejected. So is a constant -Key, -Id, -Sender or -Recipient that names a property of the object.
///
/// -Delay and -At schedule a message for later delivery. The message is acknowledged when it is stored in the topic wiber.delayed, where it
/// waits. Use Get-WiberMessage to list the waiting messages, and Remove-WiberMessage to cancel one.
///
/// Rejected messages cause one non-terminating error for each cause, and the other messages are still sent. If the cluster does not acknowledge in time, a
/// terminating error reports how many messages were stored. If another command in the pipeline fails, the messages already passed to this
/// cmdlet are still sent. Ctrl+C does not wait for messages in flight, which may or may not be stored.
/// If an ID belongs to a cancelled job, the error JobCancelled occurs after the other messages are sent.
/// If it belongs to a message with another payload, the new message is rejected with the error IdConflict.
/// </remarks>
/// <example>
/// <code>Send-WiberMessage chat "hello" -Sender ana -PassThru</code>
/// Sends a string and returns its position.
/// </example>
/// <example>
/// <code>1..1000 | Send-WiberMessage numbers</code>
/// Sends one message for each number.
/// </example>
/// <example>
/// <code>@{ Total = 12; Lines = 3 } | Send-WiberMessage orders -Key cust-7 -Id order-4711</code>
/// Sends JSON with a key and an ID. Running the command again does not create a duplicate.
/// </example>
/// <example>
/// <code>Get-Process | Select-Object Name, Id, CPU | Send-WiberMessage processes -Key { $_.Name }</code>
/// Sends each process as JSON. Messages for processes with the same name keep their order.
/// </example>
/// <example>
/// <code>Send-WiberMessage reminders "call ana" -Delay 2h</code>
/// Sends a message that is delivered in two hours, even if the session ends or all nodes restart before then.
/// </example>
/// <example>
/// <code>
/// $sent = Send-WiberMessage reminders "call ben" -At (Get-Date).AddDays(1) -PassThru
/// Get-WiberMessage wiber.delayed
/// $sent | Remove-WiberMessage -Confirm:$false
/// </code>
/// Schedules a message for tomorrow, lists the waiting messages, and cancels it.
/// </example>
/// <example>
/// <code>Receive-WiberMessage orders -MaxMessages 10 | Where-Object Sender -ne test | Send-WiberMessage orders-copy</code>
/// Copies messages to another topic.
/// </example>
[Cmdlet(VerbsCommunications.Send, "WiberMessage", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[Alias("sdwm")]
[OutputType(typeof(WiberSendResult))]
public sealed class SendWiberMessageCommand : ClusterCommand
{
    /// <summary>How a node names a rejected message. It is always the first of its request, because a rejected batch is split.</summary>
    private const string FirstOfRequest = "message 0: ";

    internal static readonly Failure JobCancelled = new(
        "JobCancelled", ErrorCategory.ResourceExists, "Publish again with a new ID.", EndsPipeline: false);

    /// <summary>What may be a script block, which gives each message its own.</summary>
    private static readonly string[] PartParameters =
    [
        nameof(InputObject),
        nameof(Key),
        nameof(Id),
        nameof(Sender),
        nameof(Recipient),
        nameof(Headers),
        nameof(ClientTimestamp),
        nameof(ContentType),
        nameof(Delay),
        nameof(At),
        nameof(ExpectedOffset),
        nameof(Partition),
        nameof(Config),
    ];

    /// <summary>Whoever brings messages more slowly than this gets each answer before the next message.</summary>
    private static readonly TimeSpan SlowPace = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<(string Cluster, string Topic), bool> _isWanted = [];
    private readonly DroppedDuplicates _dropped = new();
    private readonly DroppedCopies _copies = new();
    private SendLanes? _lanes;
    private MessageArguments _given = MessageArguments.None;
    private MessageTemplate? _template;
    private bool _isTopicGiven;
    private bool _isPayloadGiven;
    private (string? Config, string Topic, int? Partition, SendLane Lane)? _lastDestination;
    private long _lastInput;
    private long _count;

    /// <summary>Specifies the topic, which is created if it does not exist. A script block selects a topic for each object.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [AllowEmptyString]
    public string Topic { get; set; } = "";

    /// <summary>
    /// Specifies what to send: a string, a byte array, an object, or a received message. A script block computes the payload for each
    /// pipeline object, and leaves the other fields of the message unchanged.
    /// </summary>
    [Parameter(Mandatory = true, Position = 1, ValueFromPipeline = true)]
    [Alias("Payload", "Message", "Body")]
    [AllowNull]
    [AllowEmptyString]
    [AllowEmptyCollection]
    public object? InputObject { get; set; }

    /// <summary>Receives the pipeline object, even if -InputObject is specified. Do not specify this parameter directly.</summary>
    [Parameter(ValueFromPipeline = true, DontShow = true)]
    public object? PipelineObject { get; set; }

    /// <summary>
    /// Specifies the key as a string, a byte array, or a script block such as { $_.Customer }. Messages with the same key keep their order.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(KeyCompleter))]
    public object? Key { get; set; }

    /// <summary>
    /// Specifies the message ID, used for deduplication: a message sent again with the same ID is stored once. A string applies to a single
    /// message. Use a script block to give each message its own ID.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public object? Id { get; set; }

    /// <summary>If an ID belongs to an earlier message with another payload, keeps that message without an error.</summary>
    [Parameter]
    public SwitchParameter KeepFirst { get; set; }

    /// <summary>Specifies the sender name, as a string or a script block.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(SenderCompleter))]
    public object? Sender { get; set; }

    /// <summary>Specifies the recipient name, as a string or a script block.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(RecipientCompleter))]
    public object? Recipient { get; set; }

    /// <summary>
    /// Specifies headers as a hashtable such as @{ source = 'web' }, a list like the HeaderList property of a message, or a script block
    /// that returns either. Values are strings or byte arrays.
    /// </summary>
    [Parameter]
    [Alias("Header")]
    [ArgumentCompleter(typeof(NoCompleter))]
    public object? Headers { get; set; }

    /// <summary>
    /// Specifies the sender's timestamp, as a timestamp, an age such as 90s, or a script block. Receive-WiberMessage -Order Timestamp sorts
    /// by this value.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? ClientTimestamp { get; set; }

    /// <summary>
    /// Specifies the media type of the payload, as a string or a script block. Default: none for strings, application/json for objects,
    /// application/octet-stream for bytes.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(MediaTypeCompleter))]
    public object? ContentType { get; set; }

    /// <summary>Delays delivery by up to 366 days. Specify a duration such as 90s, 10m or 7d, or a script block.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? Delay { get; set; }

    /// <summary>
    /// Specifies the delivery time, as a timestamp or a script block such as { $_.Due }. If the time is in the past, the message is
    /// delivered immediately.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public object? At { get; set; }

    /// <summary>
    /// Stores the message only if this is the current offset of its key, or, for -1, if the key has no value. Otherwise, the error
    /// ConditionFailed occurs. Specify a number, or a script block such as { $_.Offset }. Requires a compacted topic.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public object? ExpectedOffset { get; set; }

    /// <summary>Serializes every value as JSON, including strings and numbers. Objects are sent with their properties.</summary>
    [Parameter]
    public SwitchParameter AsJson { get; set; }

    /// <summary>Specifies how many levels an object may have. A deeper object is rejected. Default: 60.</summary>
    [Parameter]
    [ValidateRange(1, 64)]
    public int Depth { get; set; } = ObjectWriter.DepthMax;

    /// <summary>Specifies the partition, as a number or a script block. Default: chosen by key, or round-robin without a key.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    public object? Partition { get; set; }

    /// <summary>
    /// Specifies when a message is acknowledged: once it is on disk on a majority of nodes (Quorum), on disk on the leader (Leader), or
    /// received by the leader (None). Default: the topic's setting, initially Quorum.
    /// </summary>
    [Parameter]
    public Acks? Acks { get; set; }

    /// <summary>Returns the position of each stored message.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    /// <summary>
    /// Specifies the cluster's configuration file, node addresses such as 'http://10.0.0.1:9101, http://10.0.0.2:9101', or a script block
    /// that selects a cluster for each object. Default: the cluster of a piped Wiber object, then the connected cluster, then WIBER_CONFIG,
    /// then cluster.toml in the current directory, then that of this machine's services.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(ConfigCompleter))]
    public new object? Config { get; set; }

    internal override bool PoolsConnections => true;

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override void Begin()
    {
        Dictionary<string, object> bound = MyInvocation.BoundParameters;
        _isTopicGiven = bound.ContainsKey(nameof(Topic));
        if (_isTopicGiven && Argument.Base(bound[nameof(Topic)]) is null or "")
        {
            throw NoTopic();
        }

        _isPayloadGiven = bound.ContainsKey(nameof(InputObject)) && Argument.Base(InputObject) is not ScriptBlock;
        _given = MessageArguments.Of(MyInvocation, PartParameters.Where(name => !(name == nameof(InputObject) && _isPayloadGiven)));
        _lanes = new SendLanes(this, Runspace.DefaultRunspace?.InstanceId ?? Guid.Empty, Acks) { OmitsStored = !PassThru };
        _template = new MessageTemplate(new PayloadWriter(AsJson, Depth)) { IsPiped = MyInvocation.ExpectingInput };
    }

    internal override void ProcessInput()
    {
        var input = new PipedInput(InputNumber, Subject);
        try
        {
            if (Make() is ({ } message, { } lane))
            {
                Send(message, lane, input);
            }
        }
        catch (Exception error) when (FailureCatalog.Find(error) is not null)
        {
            Reject(input, error);
        }
    }

    internal override void End()
    {
        foreach (SendLane lane in _lanes!.All)
        {
            Finish(lane, lane.FlushAsync(StopToken));
            Deliver(lane);
        }

        Detail(_lanes.Tally.ToString());
        if (_dropped.Problem is { } problem)
        {
            Tell(new CommandException(JobCancelled, problem), JobCancelled, Topic);
        }

        if (_copies.Problem is { } dropped)
        {
            var failure = new Failure("IdConflict", ErrorCategory.ResourceExists, "Give each copy a new -Id, or add -KeepFirst.");
            Tell(new CommandException(failure, dropped), failure, Topic);
        }
    }

    internal override void DisposeConnections()
    {
        _lanes?.Close();
        base.DisposeConnections();
    }

    /// <summary>What the message is made of: the payload that was given, or the object of the pipeline.</summary>
    private object? Subject => _isPayloadGiven ? InputObject : PipelineObject;

    private bool IsLastTopic => _lastDestination is { } last && last.Config == base.Config && last.Topic == Topic;

    /// <summary>The cluster of a piped object of this module. In any other object, including a payload, Config is data.</summary>
    private object? PipedConfig => Argument.Base(PipelineObject) is { } plain and not (string or PSCustomObject or JsonPayload or WiberHashtable)
        && plain.GetType().Assembly == typeof(WiberMessage).Assembly
            ? PSObject.AsPSObject(PipelineObject).Properties[nameof(Config)]?.Value
            : null;

    private void Send(OutgoingMessage message, SendLane lane, PipedInput input)
    {
        message = KeepFirst ? message with { KeepFirst = true } : message;

        // With a backlog, the link is slower than the input, and would be idle after a flush.
        bool hasBacklog = lane.NoteQueued() > 1;
        bool isSlow = _count++ > 0 && !hasBacklog && Stopwatch.GetElapsedTime(_lastInput) > SlowPace;
        if (!lane.Batcher.TryAdd(message, input))
        {
            Finish(lane, lane.Batcher.AddAsync(message, input, StopToken).AsTask());
        }

        if (isSlow)
        {
            Finish(lane, lane.FlushAsync(StopToken));
        }

        Deliver(lane);
        _lastInput = Stopwatch.GetTimestamp();
    }

    /// <summary>Makes the message and finds its lane; neither if it is not to be sent.</summary>
    private (OutgoingMessage? Message, SendLane? Lane) Make()
    {
        MessageRow? row = _template!.ReadRow(Subject);
        if (_isPayloadGiven ? row?.IsEmptyLine is true : _template.IsEmpty(row))
        {
            return default;
        }

        if (string.IsNullOrEmpty(Topic))
        {
            throw NoTopic();
        }

        MessageArguments given;
        try
        {
            given = _given.For(PipelineObject);
        }
        catch (CommandException rejection)
        {
            NoteRejection(rejection);
            throw;
        }

        // A script block may have added a property.
        row = _given.Scripts.Count == 0 ? row : _template.ReadRow(Subject);

        object? config = given.TryGet(nameof(Config), out object? one) ? one : PipedConfig;
        base.Config = config is null ? null : LanguagePrimitives.ConvertTo<string>(config);
        if (string.IsNullOrEmpty(base.Config) && given.TryGet(nameof(Config), out _))
        {
            // Ending the pipeline keeps an upstream consumer from committing the message.
            throw new CommandException(
                new Failure("InvalidArgument", ErrorCategory.InvalidArgument, "Specify a cluster, or omit -Config.", EndsPipeline: true),
                "-Config is null or empty",
                Subject);
        }

        if (!IsLastTopic && !IsWanted())
        {
            return default;
        }

        try
        {
            RequireNews();
            return (ConditionArgument.AddTo(_template.Make(Subject, row, given, Topic), given), FindLane(ReadPartition(given)));
        }
        catch (CommandException rejection)
        {
            NoteRejection(rejection);
            throw;
        }
    }

    /// <summary>The parameter allows an empty string, so that an empty row of a table can be skipped.</summary>
    private static CommandException NoTopic() => CommandException.InvalidArgument("-Topic is null or empty", "Specify a topic.");

    private SendLane FindLane(int? partition)
    {
        if (!IsLastTopic || _lastDestination!.Value.Partition != partition)
        {
            _lastDestination = (base.Config, Topic, partition, _lanes!.Find(Connect(), Topic, partition));
        }

        return _lastDestination.Value.Lane;
    }

    /// <summary>Keeps a consumer whose messages come here from committing past the rejected one.</summary>
    private void NoteRejection(CommandException rejection) => _lanes!.Find(Connect(), Topic, partition: null).NoteRefusal(rejection);

    /// <summary>Refuses what would only be the message before it again.</summary>
    private void RequireNews()
    {
        if (_count > 0)
        {
            _given.RequireNoConstantId(Subject);
        }

        if (_isPayloadGiven && MyInvocation.ExpectingInput && _isTopicGiven && _given.Scripts.Count == 0 && (PipedConfig is null || Config is not null))
        {
            throw CommandException.InvalidArgument(
                "the pipeline object would be ignored, because -InputObject (-Payload) is also specified",
                "Omit the parameter to send the object, or use a script block, such as -Payload { $_.Name }.",
                PipelineObject);
        }
    }

    private static int? ReadPartition(MessageArguments given) =>
        !given.TryGet(nameof(Partition), out object? value) || value is null ? null
        : LanguagePrimitives.TryConvertTo(value, out int partition) && partition >= 0 ? partition
        : throw CommandException.InvalidArgument(
            $"\"{value}\" is not a valid partition number",
            "Partitions are numbered from 0. Run (Get-WiberTopic NAME).Partitions to list them.",
            value);

    /// <summary>Asks once for each topic: who confirms a hundred thousand messages one by one confirms nothing.</summary>
    private bool IsWanted()
    {
        (string, string) key = (Target.ToString(), Topic);
        if (_isWanted.TryGetValue(key, out bool isWanted))
        {
            return isWanted;
        }

        if (_isWanted.Count >= SendLanes.TopicsMax)
        {
            throw SendLanes.TooMany();
        }

        string place = _given.TryGet(nameof(Partition), out object? partition) && partition is not ScriptBlock
            ? $"topic {Topic}[{partition}]"
            : $"topic {Topic}";
        isWanted = ShouldProcess($"{place}, cluster of {Target}", "Send messages");
        _isWanted.Add(key, isWanted);
        return isWanted;
    }

    /// <summary>Waits; if sending has ended, says what became of the messages before it says why.</summary>
    private void Finish(SendLane lane, Task sending)
    {
        try
        {
            AwaitStarted(sending);
        }
        catch (WiberApiException error)
        {
            Deliver(lane);
            throw _lanes!.AddTally(error);
        }
    }

    private void Deliver(SendLane lane)
    {
        while (lane.TryTake(out SendOutcome outcome))
        {
            if (outcome.Error is { } error)
            {
                Reject((PipedInput)outcome.Input!, Refused(error));
                continue;
            }

            PublishAnswer answer = outcome.Answer!;
            _dropped.Add(answer);
            if (!KeepFirst && (answer.Duplicate || _copies.HasSuperseded))
            {
                NoteCopy(answer, ((PipedInput)outcome.Input!).Value);
            }

            if (PassThru)
            {
                WriteObject(answer.DeliverAt is null
                    ? new WiberSendResult(answer, lane.Cluster)
                    : new WiberDelayedResult(answer, lane.Cluster));
            }
        }
    }

    private void NoteCopy(PublishAnswer result, object? input)
    {
        // A group redelivers its messages, so their duplicates are retries.
        if (Argument.Base(input) is not WiberGroupMessage && _template!.ReadRow(input) is { HasPayload: true } row
            && row[nameof(Message.Offset)] is not null)
        {
            // With -Key, the row's own key is not the one that was sent.
            _copies.Add(result, Key is null ? Argument.Base(row[nameof(Message.Key)]) : null);
        }
    }

    internal static Exception Refused(Exception error) => error switch
    {
        EncoderFallbackException => CommandException.InvalidArgument(error.Message, PayloadWriter.CutAdvice),
        ArgumentException => CommandException.InvalidArgument(
            error.Message.Replace(FirstOfRequest, "", StringComparison.Ordinal), "Specify a -ContentType that matches the payload."),
        WiberApiException api when api.Detail.Contains(FirstOfRequest, StringComparison.Ordinal) =>
            new WiberApiException(api.Code, api.Status, api.Detail.Replace(FirstOfRequest, "", StringComparison.Ordinal), api),
        _ => error,
    };
}
