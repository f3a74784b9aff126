using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Client.Api;

/// <summary>Represents a message to publish.</summary>
public sealed record OutgoingMessage
{
    /// <summary>The <see cref="ExpectedOffset"/> of a key that has no value, because it was never published or was deleted.</summary>
    public const long NoValue = -1;

    private readonly ReadOnlyMemory<byte>? _keyBytes;

    /// <summary>
    /// Gets the payload. It must be UTF-8 if <see cref="ContentType"/> is null or <c>text/*</c>, and a single JSON value if it
    /// is <c>application/json</c>. Other types allow any bytes.
    /// </summary>
    public required ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>Gets the media type of the payload. Null means text.</summary>
    public string? ContentType { get; init; }

    /// <summary>Gets the deduplication ID: messages with the same ID are stored once. If null, the node assigns one.</summary>
    public string? Id { get; init; }

    /// <summary>
    /// Gets a value indicating whether an earlier message with this <see cref="Id"/> is kept without an error even if its payload
    /// differs. By default, the publish then fails with <see cref="WiberErrorCodes.IdConflict"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool KeepFirst { get; init; }

    /// <summary>
    /// Gets a value indicating whether the payload is null rather than empty, in which case <see cref="Payload"/> must be
    /// empty. Kafka clients read this as a tombstone for the key.
    /// </summary>
    public bool IsPayloadNull { get; init; }

    /// <summary>Gets the message key, or null. Messages with the same key keep their order.</summary>
    public string? Key { get; init; }

    /// <summary>Gets a binary key to use instead of <see cref="Key"/>, or null.</summary>
    public ReadOnlyMemory<byte>? KeyBytes
    {
        get => _keyBytes;
        init => _keyBytes = GivenBytes.Of(value);
    }

    /// <summary>Gets the sender, or null.</summary>
    public string? Sender { get; init; }

    /// <summary>Gets the recipient, or null.</summary>
    public string? Recipient { get; init; }

    /// <summary>Gets the headers, or null.</summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>
    /// Gets the headers to use instead of <see cref="Headers"/>, or null. The list supports repeated names and null or binary
    /// values; see <see cref="MessageHeader.OfBytes(string, ReadOnlyMemory{byte}?)"/>.
    /// </summary>
    public IReadOnlyList<MessageHeader>? HeaderList { get; init; }

    /// <summary>Gets the sender's timestamp, or null.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>
    /// Gets the offset from cluster time of the clock that produced <see cref="Timestamp"/>, or null. See
    /// <c>MeasureClockAsync</c>.
    /// </summary>
    public ClockOffset? Clock { get; init; }

    /// <summary>
    /// Gets the delay before delivery, at most 366 days. Null or 0 delivers immediately. A
    /// delayed message is acknowledged when it is stored, not when it is delivered.
    /// </summary>
    public TimeSpan? Delay { get; init; }

    /// <summary>
    /// Gets the delivery time to use instead of <see cref="Delay"/>. Null or a time in the past delivers immediately.
    /// </summary>
    public DateTimeOffset? DeliverAt { get; init; }

    /// <summary>
    /// Gets the current offset that the key must have, or <see cref="NoValue"/>. Otherwise, the publish fails with
    /// <see cref="WiberErrorCodes.ConditionFailed"/>. The topic must be compacted, and the message must be published alone and
    /// without a delay. The default, null, publishes unconditionally.
    /// </summary>
    /// <remarks>Assigning a nullable value causes a warning, so that <c>current?.Offset</c> cannot drop the condition unnoticed.</remarks>
    [DisallowNull]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ExpectedOffset { get; init; }

    /// <summary>
    /// Gets the identity of an earlier publish with an unknown outcome, which lets nodes deduplicate the resend, or null for a
    /// new message. The messages in <see cref="WiberApiException.Unacknowledged"/> carry it. It can be persisted and resent by
    /// another process.
    /// </summary>
    public PublishIdentity? FirstTry { get; init; }

    /// <summary>
    /// Gets a value indicating whether this is a copy of a stored message, whose payload is accepted even if it does not match
    /// <see cref="ContentType"/>.
    /// </summary>
    public bool IsCopy { get; init; }

    /// <summary>
    /// Creates a copy of a stored message with all the values that its sender set, including the ID. An ID that the node derived
    /// is made unique with a hash of its topic and time.
    /// </summary>
    /// <exception cref="FormatException">The payload is marked as base64 but is not valid base64.</exception>
    public static OutgoingMessage Copy(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return new OutgoingMessage
        {
            Payload = message.IsPayloadNull ? default : message.GetBytes(),
            IsPayloadNull = message.IsPayloadNull,
            ContentType = message.ContentType,
            Id = message.HasOwnId || message.Id is null
                ? message.Id
                : DefaultMessageId.ForCopy(message.Id, message.Topic, message.Hlc?.ToString(), message.Timestamp),
            Key = message.Key,
            KeyBytes = message.KeyBytes,
            Sender = message.Sender,
            Recipient = message.Recipient,
            Headers = message.HeaderList is null ? message.Headers : null,
            HeaderList = message.HeaderList,
            Timestamp = message.ClientTimestamp,
            Clock = message.GetClock(),
            IsCopy = true,
        };
    }

    /// <summary>Creates a text message.</summary>
    /// <exception cref="ArgumentException">The text contains an unpaired surrogate, which cannot be stored.</exception>
    public static OutgoingMessage Text(string text) =>
        new() { Payload = Encoding.UTF8.GetBytes(WholeText.Require(text, "text")) };

    /// <summary>Converts a string to a text message, like <see cref="Text"/>.</summary>
    public static implicit operator OutgoingMessage(string text) => Text(text);

    /// <summary>Creates a message that contains a single JSON value.</summary>
    public static OutgoingMessage Json(ReadOnlyMemory<byte> utf8Json) =>
        new() { Payload = utf8Json, ContentType = "application/json" };

    /// <summary>Creates a binary message.</summary>
    public static OutgoingMessage Binary(ReadOnlyMemory<byte> bytes, string contentType = "application/octet-stream") =>
        new() { Payload = bytes, ContentType = contentType };

    /// <summary>Returns the content to add to an encoded batch. It refers to this message's memory.</summary>
    /// <exception cref="ArgumentException">
    /// The message has conflicting properties, such as <see cref="Key"/> and <see cref="KeyBytes"/>, or is delayed or conditional.
    /// </exception>
    public MessageContent ToContent()
    {
        RequireOneOfEach();
        if (IsDelayed || ExpectedOffset is not null)
        {
            throw new ArgumentException(
                $"a {(IsDelayed ? "delayed" : "conditional")} message cannot be added to a binary message batch; "
                    + "publish it with PublishAsync");
        }

        return new MessageContent
        {
            Id = Id,
            Key = KeyBytes is { } key ? key.Span : Key,
            Sender = Sender,
            Recipient = Recipient,
            ContentType = ContentType,
            ClientTimestampUs = (Timestamp - DateTimeOffset.UnixEpoch)?.Ticks / TimeSpan.TicksPerMicrosecond,
            ClientClock = Timestamp is null ? null : FindClock(),
            Headers = HeaderList?.ToArray()
                ?? Headers?.Select(header => new MessageHeader(header.Key, header.Value)).ToArray()
                ?? [],
            Payload = IsPayloadNull ? default(MessageField) : Payload.Span,
            TakesBytes = true,
        };
    }

    /// <summary>Returns the approximate size in a request.</summary>
    internal long EstimateSize() => (long)Payload.Length + (Id?.Length ?? 0) + (Key?.Length ?? KeyBytes?.Length ?? 0)
        + (Sender?.Length ?? 0) + (Recipient?.Length ?? 0) + (ContentType?.Length ?? 0)
        + (Headers?.Sum(header => header.Key.Length + header.Value?.Length) ?? 0)
        + (HeaderList?.Sum(header => header.Name?.Length + (header.Bytes?.Length ?? header.Value?.Length)) ?? 0);

    /// <summary>The message with further headers; they take the place of its own ones of the same names.</summary>
    internal OutgoingMessage WithHeaders(params MessageHeader[] added)
    {
        RequireOneOfEach();
        IEnumerable<MessageHeader> own = HeaderList ?? Headers?.Select(header => new MessageHeader(header.Key, header.Value)) ?? [];
        MessageHeader[] all = [.. own.Where(header => !added.Any(each => each.Name == header.Name)), .. added];
        return HeaderList is null && added.All(header => header.FindText() is not null)
            ? this with { Headers = MessageHeader.ToTexts(all) }
            : this with { Headers = null, HeaderList = all };
    }

    /// <summary>Whether it says when it is to be delivered.</summary>
    internal bool IsDelayed => Delay is not null || DeliverAt is not null;

    /// <summary>What the message says twice, as a sentence for its sender; null if nothing.</summary>
    internal string? FindContradiction() =>
        Key is not null && KeyBytes is not null ? "set either Key or KeyBytes, not both"
        : Headers is not null && HeaderList is not null ? "set either Headers or HeaderList, not both"
        : Delay is not null && DeliverAt is not null ? "set either Delay or DeliverAt, not both"
        : IsCopy && Id is not null && ExpectedOffset is not null
            ? "a copy has its original's ID, so it would be a duplicate regardless of ExpectedOffset; set Id to null, or IsCopy to false"
        : IsPayloadNull && !Payload.IsEmpty ? "Payload must be empty if IsPayloadNull is true"
        : null;

    /// <exception cref="ArgumentException">It says two things of the same.</exception>
    internal void RequireOneOfEach()
    {
        if (FindContradiction() is { } fault)
        {
            throw new ArgumentException(fault);
        }
    }

    private ClientClock? FindClock() => Clock is null
        ? null
        : new ClientClock(
            Clock.Offset.Ticks / TimeSpan.TicksPerMicrosecond,
            Clock.Bound is { } bound
                ? (uint)Math.Min(bound.Ticks / TimeSpan.TicksPerMicrosecond, uint.MaxValue - 1L)
                : null);
}

/// <summary>Specifies when a publish is acknowledged.</summary>
public enum Acks
{
    /// <summary>After the message is on disk on a majority of nodes.</summary>
    Quorum,

    /// <summary>After the message is on the leader's disk. It is lost if the leader fails before replicating it.</summary>
    Leader,

    /// <summary>After the leader accepts the message, before it is on any disk.</summary>
    None,
}

/// <summary>Represents the result of publishing a message.</summary>
public sealed record PublishAnswer
{
    /// <summary>Gets the topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the partition.</summary>
    public required int Partition { get; init; }

    /// <summary>Gets the offset, or null if the acknowledgement level did not wait for one to be assigned.</summary>
    public long? Offset { get; init; }

    /// <summary>Gets the message ID, assigned by the sender or else by the node.</summary>
    public string? Id { get; init; }

    /// <summary>
    /// Gets a value indicating whether a message with this ID already existed. If so, nothing was stored, and the position is
    /// that of the existing message.
    /// </summary>
    public bool Duplicate { get; init; }

    /// <summary>
    /// Gets a value indicating whether the message has the ID of a job that a queue has cancelled. It will not run
    /// unless you publish it with another ID.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Cancelled { get; init; }

    /// <summary>
    /// Gets a value indicating whether an existing message has this ID and another payload, so that this one is not stored.
    /// The order of JSON properties is ignored, unless that message was deleted from a topic without compaction.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool PayloadDiffers { get; init; }

    /// <summary>Gets a value indicating whether the message is a duplicate whose key has a later message in a compacted topic.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Superseded { get; init; }

    /// <summary>Gets the time at which the leader accepted the message, in UTC. It is null for a duplicate of a removed message.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>
    /// Gets the delivery time of a delayed message in UTC, or null if it has been delivered. Until then, the position is where
    /// the message waits; pass it to <c>DeleteMessageAsync</c> to cancel the delivery. For a duplicate of a delayed
    /// job, it is the time of the existing job.
    /// </summary>
    public DateTimeOffset? DeliverAt { get; init; }

    /// <summary>Gets the ID of an unfinished run beside which a schedule's run on request has started, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Overlaps { get; init; }

    /// <summary>Gets a value indicating whether a start failed because its ID belongs to a message that the queue will not run.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool NotQueued { get; init; }

    internal string? OverlapWarning => Overlaps is null ? null : $"this run overlaps the unfinished run {Overlaps}";
}

/// <summary>Represents the result of publishing a batch.</summary>
public sealed record BatchPublishAnswer
{
    /// <summary>Gets the topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the partition.</summary>
    public required int Partition { get; init; }

    /// <summary>
    /// Gets the status: <c>stored</c>, <c>duplicate</c> if the whole batch already existed, or <c>accepted</c> if the
    /// acknowledgement level did not wait for more.
    /// </summary>
    public required string Status { get; init; }

    /// <summary>
    /// Gets the offset of the first message, or null if the acknowledgement level did not wait for one to be assigned.
    /// </summary>
    public long? BaseOffset { get; init; }

    /// <summary>Gets the number of messages in the batch.</summary>
    public int Count { get; init; }

    /// <summary>
    /// Gets the number of messages that were not duplicates by ID, or null if the batch was acknowledged before that was known.
    /// </summary>
    public int? StoredCount { get; init; }

    /// <summary>Gets the time at which the leader accepted the batch, in UTC.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>The positions of the messages whose ID belongs to another payload, or null.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<int>? Conflicts { get; init; }
}

/// <summary>Determines how a payload is represented in JSON, based on its content type.</summary>
internal static class PayloadForm
{
    /// <summary>
    /// The maximum nesting depth of a JSON payload. Nodes return deeper payloads as bytes, because many JSON parsers have a
    /// limit near this depth, which includes the enclosing response.
    /// </summary>
    public const int JsonDepthMax = 64;

    private const string JsonType = "application/json";
    private const string JsonSuffix = "+json";

    /// <summary>Whether a payload is what its content type says: text, one JSON value, or for other types any bytes.</summary>
    internal static bool Fits(string? contentType, ReadOnlySpan<byte> payload) =>
        IsText(contentType) ? Utf8.IsValid(payload) : !IsJson(contentType) || IsJsonValue(payload);

    /// <summary>
    /// Determines whether the payload is embedded as a JSON value: <c>application/json</c> or a type that ends with
    /// <c>+json</c>.
    /// </summary>
    public static bool IsJson(string? contentType) => IsJson(contentType.AsSpan());

    /// <summary>
    /// Determines whether the payload is embedded as a JSON value: <c>application/json</c> or a type that ends with
    /// <c>+json</c>.
    /// </summary>
    public static bool IsJson(ReadOnlySpan<char> contentType)
    {
        ReadOnlySpan<char> mediaType = MediaType(contentType);
        return mediaType.Equals(JsonType, StringComparison.OrdinalIgnoreCase)
            || mediaType.EndsWith(JsonSuffix, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Determines whether the payload is represented as a JSON string. A missing content type means text.</summary>
    public static bool IsText(string? contentType) => IsText(contentType.AsSpan());

    /// <summary>Determines whether the payload is represented as a JSON string. A missing content type means text.</summary>
    public static bool IsText(ReadOnlySpan<char> contentType)
    {
        ReadOnlySpan<char> mediaType = MediaType(contentType);
        return !IsJson(mediaType) && (mediaType.IsEmpty || mediaType.StartsWith("text/", StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Determines whether the payload is one JSON value in UTF-8.</summary>
    public static bool IsJsonValue(ReadOnlySpan<byte> payload)
    {
        var json = new Utf8JsonReader(payload, new JsonReaderOptions { MaxDepth = JsonDepthMax });
        try
        {
            while (json.Read())
            {
                // Only whether it can be read to its end matters.
            }

            return json.BytesConsumed > 0 && Utf8.IsValid(payload);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>The type without its parameters.</summary>
    private static ReadOnlySpan<char> MediaType(ReadOnlySpan<char> contentType)
    {
        int end = contentType.IndexOf(';');
        return (end < 0 ? contentType : contentType[..end]).Trim();
    }
}
