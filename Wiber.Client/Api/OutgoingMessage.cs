using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Client.Text;

namespace Wiber.Client.Api;

/// <summary>A message to publish.</summary>
public sealed record OutgoingMessage
{
    private readonly ReadOnlyMemory<byte>? _keyBytes;

    /// <summary>
    /// The payload. UTF-8 if <see cref="ContentType"/> is null or <c>text/*</c>, one JSON value if it is <c>application/json</c>,
    /// any bytes otherwise.
    /// </summary>
    public required ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>Media type of the payload; null means text.</summary>
    public string? ContentType { get; init; }

    /// <summary>An id by which the message is stored once however often it is sent; null lets the node give one.</summary>
    public string? Id { get; init; }

    /// <summary>
    /// True for a payload that is null, and not just empty: <see cref="Payload"/> is empty then. Programs of Kafka read it as a
    /// sign that what the key names is deleted.
    /// </summary>
    public bool IsPayloadNull { get; init; }

    /// <summary>A key: messages with the same one keep their order. Null for none.</summary>
    public string? Key { get; init; }

    /// <summary>A key of any bytes, in place of <see cref="Key"/>. Null for none.</summary>
    public ReadOnlyMemory<byte>? KeyBytes
    {
        get => _keyBytes;
        init => _keyBytes = GivenBytes.Of(value);
    }

    /// <summary>Who sends it, or null.</summary>
    public string? Sender { get; init; }

    /// <summary>Whom it is for, or null.</summary>
    public string? Recipient { get; init; }

    /// <summary>Headers, or null for none.</summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>
    /// Headers in place of <see cref="Headers"/>, for what a table of texts cannot hold: names that repeat, and values that are
    /// null or any bytes, see <see cref="MessageHeader.OfBytes(string, ReadOnlyMemory{byte}?)"/>. Null for none.
    /// </summary>
    public IReadOnlyList<MessageHeader>? HeaderList { get; init; }

    /// <summary>The sender's own time, or null.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>
    /// How the clock that <see cref="Timestamp"/> was read from stands to the cluster's, or null; see
    /// <see cref="WiberClient.MeasureClockAsync"/>.
    /// </summary>
    public ClockOffset? Clock { get; init; }

    /// <summary>
    /// How long the message waits before it is delivered, <see cref="PlannedDelivery.DelayMax"/> at most; null or 0 delivers it at once.
    /// It is acknowledged when it is stored for that.
    /// </summary>
    public TimeSpan? Delay { get; init; }

    /// <summary>When the message is delivered, in place of <see cref="Delay"/>; null, or a time that is past, delivers it at once.</summary>
    public DateTimeOffset? DeliverAt { get; init; }

    /// <summary>
    /// How the first try to publish this message was numbered, if it may be stored already: nodes then tell the next one from a new
    /// message. <see cref="WiberApiException.Unacknowledged"/> has it. It can be kept, such as in a file, and be sent by another
    /// process. Null for a message that was not sent before.
    /// </summary>
    public PublishIdentity? FirstTry { get; init; }

    /// <summary>
    /// True for a copy of a stored message: its payload is taken as it is, even where it is not what <see cref="ContentType"/>
    /// says.
    /// </summary>
    public bool IsCopy { get; init; }

    /// <summary>A copy of a message that was read, with everything that its sender gave it, its id too.</summary>
    /// <exception cref="FormatException">The payload is said to be base64 and is not.</exception>
    public static OutgoingMessage Copy(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return new OutgoingMessage
        {
            Payload = message.IsPayloadNull ? default : message.GetBytes(),
            IsPayloadNull = message.IsPayloadNull,
            ContentType = message.ContentType,
            Id = message.Id,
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

    /// <summary>A message of text.</summary>
    /// <exception cref="ArgumentException">The text has half a surrogate pair, which cannot be stored as it is.</exception>
    public static OutgoingMessage Text(string text) =>
        new() { Payload = Encoding.UTF8.GetBytes(WholeText.Require(text, "text")) };

    /// <summary>A message of text, as <see cref="Text"/> makes it.</summary>
    public static implicit operator OutgoingMessage(string text) => Text(text);

    /// <summary>A message of one JSON value.</summary>
    public static OutgoingMessage Json(ReadOnlyMemory<byte> utf8Json) =>
        new() { Payload = utf8Json, ContentType = "application/json" };

    /// <summary>A message of any bytes.</summary>
    public static OutgoingMessage Binary(ReadOnlyMemory<byte> bytes, string contentType = "application/octet-stream") =>
        new() { Payload = bytes, ContentType = contentType };

    /// <summary>The message as it goes into an encoded batch; it refers to what this one holds.</summary>
    /// <exception cref="ArgumentException">It says two things of the same, such as <see cref="Key"/> and
    /// <see cref="KeyBytes"/>, or is to be delivered later.</exception>
    public MessageContent ToContent()
    {
        RequireOneOfEach();
        if (IsDelayed)
        {
            throw new ArgumentException("encoded batches have no messages that are delivered later; use PublishAsync");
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
        Key is not null && KeyBytes is not null ? "a message has one key: Key or KeyBytes"
        : Headers is not null && HeaderList is not null ? "the headers of a message are in Headers or in HeaderList, not in both"
        : Delay is not null && DeliverAt is not null ? "a message is delivered once: give Delay or DeliverAt"
        : IsPayloadNull && !Payload.IsEmpty ? "a message whose payload is null has an empty Payload"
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

/// <summary>When a publish is acknowledged.</summary>
public enum Acks
{
    /// <summary>On the disks of a majority.</summary>
    Quorum,

    /// <summary>On the leader's disk: lost if the leader is lost before it replicated.</summary>
    Leader,

    /// <summary>Accepted by the leader, on no disk yet.</summary>
    None,
}

/// <summary>Where a published message is stored.</summary>
public sealed record PublishAnswer
{
    /// <summary>The topic.</summary>
    public required string Topic { get; init; }

    /// <summary>The partition within the topic.</summary>
    public required int Partition { get; init; }

    /// <summary>The place within the partition; null if it was acknowledged before it had one, as the acks asked.</summary>
    public long? Offset { get; init; }

    /// <summary>The message's id: its sender's, or one the node gave it.</summary>
    public string? Id { get; init; }

    /// <summary>True if a message with this id was there before; the place is that one's, and nothing new is stored.</summary>
    public bool Duplicate { get; init; }

    /// <summary>When the leader accepted it, in UTC.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>
    /// When it is delivered, in UTC; null if it is there already. Until then the place is where it waits:
    /// <see cref="WiberClient.DeleteMessageAsync"/> cancels it there.
    /// </summary>
    public DateTimeOffset? DeliverAt { get; init; }
}

/// <summary>Where a published batch is stored.</summary>
public sealed record BatchPublishAnswer
{
    /// <summary>The topic.</summary>
    public required string Topic { get; init; }

    /// <summary>The partition within the topic.</summary>
    public required int Partition { get; init; }

    /// <summary>
    /// <c>stored</c>; <c>duplicate</c> if the whole batch was there before; <c>accepted</c> if the acks asked for no more.
    /// </summary>
    public required string Status { get; init; }

    /// <summary>The place of the first message; null if it was acknowledged before it had one, as the acks asked.</summary>
    public long? BaseOffset { get; init; }

    /// <summary>Messages of the batch.</summary>
    public int Count { get; init; }

    /// <summary>Those of them that were not there before, by their ids; null if it was acknowledged before that was known.</summary>
    public int? StoredCount { get; init; }

    /// <summary>When the leader accepted it, in UTC.</summary>
    public DateTimeOffset? Timestamp { get; init; }
}

/// <summary>How a payload stands in JSON, by its content type.</summary>
public static class PayloadForm
{
    /// <summary>
    /// How deep the JSON of a payload may be nested. Nodes give what is deeper as bytes: many readers of JSON end at about this
    /// depth, and with the answer around it.
    /// </summary>
    public const int JsonDepthMax = 64;

    private const string JsonType = "application/json";
    private const string JsonSuffix = "+json";

    /// <summary>Whether a payload is what its content type says: text, one JSON value, or for other types any bytes.</summary>
    internal static bool Fits(string? contentType, ReadOnlySpan<byte> payload) =>
        IsText(contentType) ? Utf8.IsValid(payload) : !IsJson(contentType) || (Utf8.IsValid(payload) && IsValue(payload));

    /// <summary>True if the payload is a JSON value of its own: <c>application/json</c> or a type that ends with <c>+json</c>.</summary>
    public static bool IsJson(string? contentType) => IsJson(contentType.AsSpan());

    /// <summary>True if the payload is a JSON value of its own: <c>application/json</c> or a type that ends with <c>+json</c>.</summary>
    public static bool IsJson(ReadOnlySpan<char> contentType)
    {
        ReadOnlySpan<char> mediaType = MediaType(contentType);
        return mediaType.Equals(JsonType, StringComparison.OrdinalIgnoreCase)
            || mediaType.EndsWith(JsonSuffix, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>True if the payload is a JSON string; no content type means text.</summary>
    public static bool IsText(string? contentType) => IsText(contentType.AsSpan());

    /// <summary>True if the payload is a JSON string; no content type means text.</summary>
    public static bool IsText(ReadOnlySpan<char> contentType)
    {
        ReadOnlySpan<char> mediaType = MediaType(contentType);
        return !IsJson(mediaType) && (mediaType.IsEmpty || mediaType.StartsWith("text/", StringComparison.OrdinalIgnoreCase));
    }

    private static bool IsValue(ReadOnlySpan<byte> payload)
    {
        var json = new Utf8JsonReader(payload);
        try
        {
            while (json.Read())
            {
                // Only whether it can be read to its end matters.
            }

            return json.BytesConsumed > 0;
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
