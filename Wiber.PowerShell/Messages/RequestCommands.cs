using System.Management.Automation;
using System.Management.Automation.Runspaces;
using System.Runtime.CompilerServices;
using Wiber.Client.Consuming;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>Sends a request and returns the reply.</summary>
/// <remarks>
/// The request is an ordinary message. It stays in its topic until a consumer receives it and replies with Send-WiberReply. The first reply
/// is returned. If no reply arrives in time, the cmdlet reports an error, and later replies are ignored.
/// </remarks>
/// <example>
/// <code>
/// Register-WiberHandler prices { Send-WiberReply "$($_.Payload) costs 3" } -Group clerks
/// (Invoke-WiberRequest prices tea).Payload
/// Unregister-WiberHandler prices
/// </code>
/// Registers a handler that replies to requests in the topic prices, and sends it a request.
/// </example>
/// <example>
/// <code>Invoke-WiberRequest reports @{ Year = 2026 } -Timeout 1s -ErrorAction SilentlyContinue</code>
/// Sends a JSON request, waits up to one second, and returns the reply.
/// </example>
[Cmdlet(VerbsLifecycle.Invoke, "WiberRequest", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(WiberMessage))]
public sealed class InvokeWiberRequestCommand : AnswerCommand
{
    /// <summary>Specifies the topic that the responders consume. It is created if it does not exist.</summary>
    [Parameter(Mandatory = true, Position = 0)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Topic { get; set; } = "";

    /// <summary>Specifies the request: a string, a byte array, an object, or a received message.</summary>
    [Parameter(Mandatory = true, Position = 1, ValueFromPipeline = true)]
    [Alias("Payload")]
    [AllowNull]
    [AllowEmptyString]
    [AllowEmptyCollection]
    public object? InputObject { get; set; }

    /// <summary>Parses any text reply as JSON. Default: declared JSON, and objects and arrays without a content type.</summary>
    [Parameter]
    public SwitchParameter AsJson { get; set; }

    /// <summary>Specifies how long to wait for the reply, in seconds. -Timeout takes precedence.</summary>
    [Parameter]
    [ValidateRange(1, 3_600)]
    public int TimeoutSeconds { get; set; } = 10;

    /// <summary>Specifies how long to wait for the reply, in seconds or as a duration such as 500ms or 2m. Default: 10s.</summary>
    [Parameter]
    [DurationTransformation]
    [ValidateDuration(1, 3_600_000)]
    [ArgumentCompleter(typeof(WaitCompleter))]
    public new object? Timeout { get; set; }

    /// <summary>Specifies the key, as a string, a byte array or a script block. Requests with the same key keep their order.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(KeyCompleter))]
    public object? Key { get; set; }

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override void ProcessInput() => Guard(InputObject, () =>
    {
        if (TryMake(InputObject, asJson: false, (nameof(Key), Key)) is not { } request)
        {
            return;
        }

        ClusterConnection connection = ConnectToLeader();
        if (!ShouldProcess($"topic {Topic}, cluster of {connection.ConfigOrAddresses}", "Send a request"))
        {
            return;
        }

        var options = new RequestOptions { Timeout = (TimeSpan?)Timeout ?? TimeSpan.FromSeconds(TimeoutSeconds) };
        Message answer = Await(token => connection.Client.RequestAsync(Topic, request, options, token));
        WriteObject(new WiberMessage(answer, AsJson, connection.ConfigOrAddresses));
    });
}

/// <summary>Replies to a request.</summary>
/// <remarks>
/// Without -To, the cmdlet replies to the last message that Receive-WiberMessage returned in this session, which is the one that the
/// pipeline is processing. In a handler, it replies to the handler's current message. If a request gets several replies, the requester uses
/// the first.
///
/// In a handler, a temporary failure is retried until the request times out. A reply that still fails, or that has an invalid
/// address, is a warning, so that the work is not repeated. See the LastWarning property of Get-WiberHandler. Use -WarningAction
/// Stop to fail the message instead.
/// </remarks>
/// <example>
/// <code>Receive-WiberMessage prices -Group clerks | ForEach-Object { "$($_.Payload) costs 3" } | Send-WiberReply</code>
/// Replies to each request in a topic.
/// </example>
/// <example>
/// <code>Receive-WiberMessage prices -Group clerks | Where-Object ReplyBefore -gt (Get-Date) | ForEach-Object { Send-WiberReply 3 -To $_ }</code>
/// Skips requests that have already timed out.
/// </example>
[Cmdlet(VerbsCommunications.Send, "WiberReply", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(WiberSendResult))]
public sealed class SendWiberReplyCommand : AnswerCommand
{
    /// <summary>Specifies the reply: a string, a byte array or an object.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true)]
    [Alias("Payload")]
    [AllowNull]
    [AllowEmptyString]
    [AllowEmptyCollection]
    public object? InputObject { get; set; }

    /// <summary>Specifies the request to reply to. Default: the current message of the pipeline or handler.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNull]
    public WiberMessage? To { get; set; }

    /// <summary>Serializes every value as JSON, including strings and numbers. Objects are sent with their properties.</summary>
    [Parameter]
    public SwitchParameter AsJson { get; set; }

    /// <summary>Returns the position of the stored reply.</summary>
    [Parameter]
    public SwitchParameter PassThru { get; set; }

    internal override ObjectKind? RelatedKind => ObjectKind.Message;

    internal override bool PoolsConnections => true;

    internal override void ProcessInput() => Guard(InputObject, () =>
    {
        WiberMessage request = To ?? LastReceived.Find() ?? throw CommandException.InvalidArgument(
            "there is no request to reply to, because this session has not received a message",
            "Specify the request with -To $message.",
            InputObject);
        string place = $"{request.Topic}[{request.Partition}]@{request.Offset}";
        bool isInHandler = LastReceived.IsInHandler;
        if (ReplyAddress.Find(request.Stored) is null)
        {
            if (isInHandler && request.Stored.GetHeaders().Any(header => header.Name == ReplyHeaders.ReplyTo))
            {
                WriteWarning(
                    $"Request {place} gets no reply: it needs a valid topic in {ReplyHeaders.ReplyTo}, and a "
                    + $"{ReplyHeaders.CorrelationId} header.");
                return;
            }

            throw CommandException.InvalidArgument(
                $"{place} is not a request; it has no reply address",
                "Send requests with Invoke-WiberRequest, or specify a different message with -To.",
                InputObject);
        }

        if (TryMake(InputObject, AsJson) is not { } answer)
        {
            return;
        }

        base.Config = Config ?? request.Config;
        ClusterConnection connection = Connect();
        if (!ShouldProcess($"request {place}, cluster of {connection.ConfigOrAddresses}", "Reply"))
        {
            return;
        }

        string? outcome = null;
        PublishAnswer? stored = isInHandler
            ? Await(token => new WorkerReplies(connection.Client)
                .SendAsync(request.Stored, answer, line => outcome = line, token))
            : Await(token => connection.Client.ReplyAsync(request.Stored, answer, token));
        if (stored is null)
        {
            WriteWarning($"Request {place} {outcome}");
            return;
        }

        if (PassThru)
        {
            WriteObject(new WiberSendResult(stored, connection.ConfigOrAddresses));
        }
    });
}

/// <summary>A cmdlet that asks or answers.</summary>
public abstract class AnswerCommand : ClusterCommand
{
    /// <summary>
    /// Specifies headers as a hashtable, such as @{ source = 'web' }, or as a list like the HeaderList property of a message.
    /// </summary>
    [Parameter]
    [Alias("Header")]
    [ArgumentCompleter(typeof(NoCompleter))]
    public object? Headers { get; set; }

    /// <summary>
    /// Specifies the media type of the payload. Default: none for strings, application/json for objects, application/octet-stream for
    /// bytes.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(MediaTypeCompleter))]
    [NoScriptBlock]
    public string? ContentType { get; set; }

    /// <summary>
    /// Specifies the cluster's configuration file, or node addresses such as 'http://10.0.0.1:9101, http://10.0.0.2:9101'. Default: the
    /// connected cluster, then WIBER_CONFIG, then cluster.toml in the current directory, then that of this machine's services.
    /// A reply defaults to the cluster of its request.
    /// </summary>
    [Parameter]
    [ArgumentCompleter(typeof(ConfigCompleter))]
    [NoScriptBlock]
    [ValidateNotNullOrEmpty]
    public new string? Config { get; set; }

    /// <inheritdoc cref="PayloadWriter.IsJob"/>
    internal virtual bool IsJob => false;

    /// <summary>Makes a message of an object, without an id: a copy of a message is another one here.</summary>
    internal OutgoingMessage? Make(object? input, bool asJson, params (string Name, object? Value)[] parts)
    {
        base.Config = Config;
        var given = new MessageArguments(
            parts.Append((nameof(Headers), Headers)).Append((nameof(ContentType), ContentType))
                .Where(part => part.Item2 is not null)
                .ToDictionary(part => part.Item1, part => part.Item2));
        var template = new MessageTemplate(new PayloadWriter(asJson) { IsJob = IsJob });
        string? topic = MyInvocation.BoundParameters.GetValueOrDefault(nameof(Message.Topic)) as string;
        given = MyInvocation.ExpectingInput ? given.For(input) : given;
        return template.Make(input, template.ReadRow(input), given, topic) is { } message
            ? message with { Id = null }
            : null;
    }

    /// <summary>Like <see cref="Make"/>, but reports a rejection and returns null.</summary>
    internal OutgoingMessage? TryMake(object? input, bool asJson, params (string Name, object? Value)[] parts)
    {
        try
        {
            return Make(input, asJson, parts);
        }
        catch (CommandException rejection)
        {
            Reject(new PipedInput(InputNumber, input), rejection);
            return null;
        }
    }
}

/// <summary>
/// The message that each session received last. A pipeline works on it until it asks for the next one, and a handler until its script block
/// has ended.
/// </summary>
internal static class LastReceived
{
    private static readonly ConditionalWeakTable<object, WiberMessage> Messages = [];
    private static readonly ConditionalWeakTable<object, object?> HandlerSessions = [];

    /// <summary>For threads that belong to no session.</summary>
    private static readonly object NoRunspace = new();

    /// <summary>Whether the session of this thread is a handler's.</summary>
    public static bool IsInHandler => HandlerSessions.TryGetValue(Key, out _);

    private static object Key => (object?)Runspace.DefaultRunspace ?? NoRunspace;

    public static void Note(WiberMessage message) => Messages.AddOrUpdate(Key, message);

    public static void Note(WiberMessage message, Runspace handler)
    {
        HandlerSessions.TryAdd(handler, null);
        Messages.AddOrUpdate(handler, message);
    }

    public static WiberMessage? Find() => Messages.TryGetValue(Key, out WiberMessage? message) ? message : null;
}
