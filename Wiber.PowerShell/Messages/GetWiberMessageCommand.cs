using System.Collections;
using System.Management.Automation;
using Wiber.Admin.Reading;
using Wiber.Admin.Text;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>Searches the messages stored in a topic.</summary>
/// <remarks>
/// Reads from the first message to the end of the topic as of the start of the search, or only the last messages with -Last. The nodes
/// apply the filters, and a message must match all of them. Messages are returned as they are found, so Select-Object -First stops the
/// search early. A piped job, message or publish result selects only its own message.
/// </remarks>
/// <example>
/// <code>Get-WiberMessage chat -Last 10</code>
/// Gets the last ten messages.
/// </example>
/// <example>
/// <code>Get-WiberMessage orders -Since 2h -Sender ana -Text refund</code>
/// Finds messages by time, sender and payload text.
/// </example>
/// <example>
/// <code>Get-WiberMessage orders -Headers @{ source = 'web' } | ForEach-Object { $_.Payload.Total }</code>
/// Gets a property from the JSON payload of each message that has the specified header.
/// </example>
[Cmdlet(VerbsCommon.Get, "WiberMessage")]
[Alias("gwm")]
[OutputType(typeof(WiberMessage))]
public sealed class GetWiberMessageCommand : MessageReadCommand
{
    /// <summary>Gets only this many of the most recent matching messages.</summary>
    [Parameter]
    [ValidateRange(1, int.MaxValue)]
    public int? Last { get; set; }

    /// <summary>
    /// Gets only the message at this offset of -Partition, which is required if the topic has several. Cannot be combined with other search
    /// parameters.
    /// </summary>
    [Parameter]
    [ValidateRange(0, long.MaxValue)]
    [NotBlank]
    public long? Offset { get; set; }

    private readonly RecreatedTopicCheck _check = new();

    private static readonly string[] Search =
    [
        nameof(Last), nameof(From), nameof(Since), nameof(Until), nameof(Sender), nameof(Recipient), nameof(Key), nameof(Id),
        nameof(Headers), nameof(Text), nameof(Current),
    ];

    internal override void Begin()
    {
        base.Begin();
        if (Last is not null && (From is not null || Since is not null))
        {
            throw CommandException.InvalidArgument(
                "-Last cannot be used with -From or -Since, because it counts from the end", "Specify only one of them.", Last);
        }

        if (Offset is not null && Search.FirstOrDefault(IsGiven) is { } other)
        {
            throw CommandException.InvalidArgument(
                $"-Offset cannot be used with -{other}, because it selects a single message", "Specify only one of them.", Offset);
        }
    }

    internal override void ProcessInput() => Guard(Topic, () =>
    {
        ClusterConnection connection = ConnectToLeader();
        if (Offset is { } offset)
        {
            int selected = Await(token => connection.Client.ResolvePartitionAsync(Topic, Partition, "-Partition", token));
            WriteObject(Show(Await(token => FindAsync(connection, selected, offset, token)), connection));
            return;
        }

        if (Piped?.Message is { } piped)
        {
            if (piped.Topic != Topic)
            {
                throw piped.Reject($"that message is not in topic {Topic}");
            }

            if (Search.Append(nameof(Partition)).FirstOrDefault(IsGiven) is { } filter)
            {
                throw piped.Reject($"-{filter} would search its topic");
            }

            (_, int partition, long own) = piped.Position;
            _check.Run(this, Topic, partition, own);
            WriteObject(Show(Await(token => FindAsync(connection, partition, own, token)), connection));
            return;
        }

        TopicReader reader = OpenReader(connection);
        foreach (Message message in Enumerate(token =>
            Last is { } count ? reader.ReadLastAsync(count, token) : reader.ReadAsync(Start(FetchStart.Earliest), token)))
        {
            WriteObject(Show(message, connection));
        }
    });

    private async Task<Message> FindAsync(ClusterConnection connection, int partition, long offset, CancellationToken cancellationToken)
    {
        FetchAnswer answer = await connection.Client.FetchPageAsync(
            Topic,
            new(FetchStart.At(offset), Limit: 1),
            partition: partition,
            consistency: Consistency,
            cancellationToken: cancellationToken).ConfigureAwait(false);
        return answer.Messages is [var found] && found.Offset == offset
            ? found
            : throw new WiberApiException("unknown_message", 404, $"message {Topic}[{partition}]@{offset} does not exist");
    }
}

/// <summary>A cmdlet that reads a topic.</summary>
public abstract class MessageReadCommand : ClusterCommand
{
    /// <summary>Specifies the topic to read.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [ArgumentCompleter(typeof(TopicCompleter))]
    [ValidateNotNullOrEmpty]
    public string Topic { get; set; } = "";

    /// <summary>
    /// Specifies where to start: Earliest, Latest or an offset. An offset requires -Partition if the topic has several partitions. A group
    /// starts here only if it has no committed offset; use Reset-WiberConsumerGroup to move it. Default: Earliest, or Latest for
    /// Receive-WiberMessage -Wait without a group.
    /// </summary>
    [Parameter]
    [FetchStartTransformation]
    [ArgumentCompleter(typeof(StartCompleter))]
    public object? From { get; set; }

    /// <summary>Starts with the first message at or after this time. Specify a timestamp, or an age such as 90s or 2h.</summary>
    [Parameter]
    [InstantTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? Since { get; set; }

    /// <summary>Gets only messages before this time. Specify a timestamp, or an age such as 90s or 2h.</summary>
    [Parameter]
    [InstantTransformation]
    [ArgumentCompleter(typeof(AgeCompleter))]
    public object? Until { get; set; }

    /// <summary>Reads only this partition. Default: all partitions, in the order in which messages were stored.</summary>
    [Parameter]
    [ValidateRange(0, int.MaxValue)]
    [NotBlank]
    public int? Partition { get; set; }

    /// <summary>Gets only messages from this sender.</summary>
    [Parameter]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(SenderCompleter))]
    [ValidateNotNullOrEmpty]
    [TextTransformation]
    public string? Sender { get; set; }

    /// <summary>Gets only messages for this recipient.</summary>
    [Parameter]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(RecipientCompleter))]
    [ValidateNotNullOrEmpty]
    [TextTransformation]
    public string? Recipient { get; set; }

    /// <summary>Gets only messages with this key, which can be a string or a byte array.</summary>
    [Parameter]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(KeyCompleter))]
    [ValidateNotNull]
    public object? Key { get; set; }

    /// <summary>Gets only the message with this ID.</summary>
    [Parameter]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [TextTransformation]
    public string? Id { get; set; }

    /// <summary>Gets only messages that have these headers.</summary>
    [Parameter]
    [Alias("Header")]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    public IDictionary? Headers { get; set; }

    /// <summary>Gets only messages that contain this text, ignoring case.</summary>
    [Parameter]
    [NoScriptBlock]
    [ArgumentCompleter(typeof(NoCompleter))]
    [ValidateNotNullOrEmpty]
    [TextTransformation]
    public string? Text { get; set; }

    /// <summary>Gets only current values: the latest message of each key, unless it is a tombstone. Requires a compacted topic.</summary>
    [Parameter]
    public SwitchParameter Current { get; set; }

    /// <summary>
    /// Specifies the read consistency. Linearizable includes everything acknowledged before the read, or fails. Leader and Local
    /// may be stale, and Local works without a majority. Applies only to a one-time read,
    /// so Receive-WiberMessage rejects it with -Wait or -Group.
    /// </summary>
    [Parameter]
    public ReadConsistency Consistency { get; set; } = ReadConsistency.Linearizable;

    /// <summary>
    /// Parses all text payloads as JSON. Default: declared JSON, and objects and arrays without a content type.
    /// </summary>
    [Parameter]
    public SwitchParameter AsJson { get; set; }

    /// <summary>Refuses what could only be ignored.</summary>
    internal override void Begin()
    {
        string[] streaming = this is ReceiveWiberMessageCommand ? ["Wait", "Group"] : [];
        if (IsGiven(nameof(Consistency)) && streaming.FirstOrDefault(IsGiven) is { } other)
        {
            throw CommandException.InvalidArgument(
                $"-Consistency applies only to a one-time read; it cannot be used with -{other}",
                $"Omit -Consistency. With -{other}, every acknowledged message is eventually delivered.",
                Consistency);
        }
    }

    /// <summary>True for a parameter that the user gave.</summary>
    internal bool IsGiven(string parameter) => MyInvocation.BoundParameters.ContainsKey(parameter);

    internal FetchStart Start(FetchStart fallback) =>
        (FetchStart?)From ?? (Since is DateTimeOffset time ? FetchStart.Since(time) : fallback);

    internal TopicReader OpenReader(ClusterConnection connection, TimestampOrder? order = null)
    {
        var key = KeyArgument.Read(Key);
        var filter = new MessageFilter
        {
            Sender = Sender,
            Recipient = Recipient,

            // A value without text, such as @(), must not select all messages.
            Key = Key is not null && key == default ? "" : key.Text,
            KeyBytes = key.Bytes,
            Id = Id,
            Headers = MessageTemplate.ReadHeaders(Headers),
            Text = Text,
            Current = Current,
            Until = (DateTimeOffset?)Until,
        };
        return new TopicReader(new ClusterSource(connection.Client, Topic, Partition, filter, Consistency, order), Warn);
    }

    internal WiberMessage Show(Message message, ClusterConnection connection) =>
        message.Topic == PlannedDelivery.WaitingTopic && PlannedDelivery.Find(message) is { } planned
            ? new WiberDelayedMessage(planned, message, AsJson, connection.ConfigOrAddresses)
            : new WiberMessage(message, AsJson, connection.ConfigOrAddresses);
}

/// <summary>In which order messages come.</summary>
public enum MessageOrder
{
    /// <summary>As they were stored: the order of offsets in every partition.</summary>
    Log,

    /// <summary>By their senders' times, corrected where a sender said how its clock stands.</summary>
    Timestamp,
}
