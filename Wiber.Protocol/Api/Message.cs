using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Api;

/// <summary>Represents a stored message.</summary>
public sealed record Message
{
    // One of the two has what it says beside its place: what a node gave encoded, or what a program or JSON says.
    private readonly EncodedMessage? _encoded;
    private MessageFacts? _given;

    /// <summary>Initializes a new instance whose values are set through its properties.</summary>
    public Message()
    {
    }

    /// <summary>A message as a node gave it, decoded when it is asked for.</summary>
    [SetsRequiredMembers]
    internal Message(string topic, int partition, long offset, EncodedMessage encoded)
    {
        (Topic, Partition, Offset) = (topic, partition, offset);
        _encoded = encoded;
    }

    private Message(Message original)
    {
        (Topic, Partition, Offset) = (original.Topic, original.Partition, original.Offset);
        _given = original.Facts with { };
        (Origin, Timer, Attempt) = (original.Origin, original.Timer, original.Attempt);
    }

    /// <summary>The stored size, or for a message that came as JSON an estimate of it.</summary>
    internal int Size => _encoded?.Size ?? (Payload.ValueKind == JsonValueKind.Undefined ? 1 : Payload.GetRawText().Length);

    /// <summary>Gets the topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the partition.</summary>
    public required int Partition { get; init; }

    /// <summary>Gets the offset within the partition.</summary>
    public required long Offset { get; init; }

    /// <summary>Gets the message ID, assigned by the sender or else by the node.</summary>
    public string? Id
    {
        get => _encoded is null ? _given?.Id : _encoded.Id;
        init
        {
            // An ID that replaces another, in a `with` expression, is not a generated one.
            if (Given.Id is { } replaced && replaced != value)
            {
                Given.IdIsExplicit = DefaultMessageId.IsMatch(value);
            }

            Given.Id = value;
        }
    }

    /// <summary>
    /// Gets a value indicating whether the sender assigned an <see cref="Id"/> that has the form of one
    /// that a node derives, such as <c>4711.1</c>. It is false for IDs of any other form.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IdIsExplicit
    {
        get => _encoded?.IdIsExplicit ?? _given?.IdIsExplicit ?? false;
        init => Given.IdIsExplicit = value;
    }

    /// <summary>Gets the message key, or null.</summary>
    public string? Key
    {
        get => _encoded is null ? _given?.Key : _encoded.Key;
        init => Given.Key = value;
    }

    /// <summary>
    /// Gets the key if it is binary rather than a single line of text, in which case <see cref="Key"/> is null. Kafka clients
    /// can send such keys.
    /// </summary>
    [JsonPropertyName("keyBase64")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ReadOnlyMemory<byte>? KeyBytes
    {
        get => _encoded is null ? _given?.KeyBytes : _encoded.KeyBytes;
        init => Given.KeyBytes = value;
    }

    /// <summary>Gets the sender, or null.</summary>
    public string? Sender
    {
        get => _encoded is null ? _given?.Sender : _encoded.Sender;
        init => Given.Sender = value;
    }

    /// <summary>Gets the recipient, or null.</summary>
    public string? Recipient
    {
        get => _encoded is null ? _given?.Recipient : _encoded.Recipient;
        init => Given.Recipient = value;
    }

    /// <summary>
    /// Gets the headers, or null. For a repeated name, the value is the last text value; <see cref="GetHeaders"/> returns all
    /// headers.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Headers
    {
        get => _encoded is null ? _given?.Headers : _encoded.Facts.Headers;
        init => Given.Headers = value;
    }

    /// <summary>
    /// Gets all headers in order if <see cref="Headers"/> cannot represent them, because a name repeats or a value is null or
    /// binary; otherwise, null.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<MessageHeader>? HeaderList
    {
        get => _encoded is null ? _given?.HeaderList : _encoded.Facts.HeaderList;
        init => Given.HeaderList = value;
    }

    /// <summary>Gets the media type of the payload. Null means text.</summary>
    public string? ContentType
    {
        get => _encoded is null ? _given?.ContentType : _encoded.ContentType;
        init => Given.ContentType = value;
    }

    /// <summary>
    /// Gets the payload in its JSON representation. Use <see cref="GetBytes"/> or <see cref="GetText"/> to decode it.
    /// </summary>
    [JsonConverter(typeof(PayloadConverter))]
    public JsonElement Payload
    {
        get => Facts.Payload;
        init => Given.Payload = value;
    }

    /// <summary>Gets <c>base64</c> if the payload is neither text nor JSON; otherwise, null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Encoding
    {
        get => _encoded is null ? _given?.Encoding : _encoded.Encoding;
        init => Given.Encoding = value;
    }

    /// <summary>
    /// Gets a value indicating whether the payload is null rather than empty. Kafka clients use this as a tombstone for the
    /// key.
    /// </summary>
    [JsonPropertyName("payloadIsNull")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsPayloadNull
    {
        get => _encoded?.IsPayloadNull ?? _given?.IsPayloadNull ?? false;
        init => Given.IsPayloadNull = value;
    }

    /// <summary>Gets the time at which the leader accepted the message, in UTC.</summary>
    public DateTimeOffset? Timestamp
    {
        get => _encoded is null ? _given?.Timestamp : _encoded.Timestamp;
        init => Given.Timestamp = value;
    }

    /// <summary>Gets the error bound of the leader's clock at that time in milliseconds, or null if it was unknown.</summary>
    public double? TimestampBoundMs
    {
        get => _encoded is null ? _given?.TimestampBoundMs : _encoded.TimestampBoundMs;
        init => Given.TimestampBoundMs = value;
    }

    /// <summary>Gets the timestamp that the sender specified, in UTC, or null.</summary>
    public DateTimeOffset? ClientTimestamp
    {
        get => _encoded is null ? _given?.ClientTimestamp : _encoded.ClientTimestamp;
        init => Given.ClientTimestamp = value;
    }

    /// <summary>
    /// Gets the sender's timestamp corrected by the clock offset that it reported, if any. Without a sender timestamp, this is
    /// the leader's timestamp.
    /// </summary>
    public DateTimeOffset? CorrectedTimestamp
    {
        get => _encoded is null ? _given?.CorrectedTimestamp : _encoded.CorrectedTimestamp;
        init => Given.CorrectedTimestamp = value;
    }

    /// <summary>Gets the error bound of the corrected timestamp in milliseconds, or null if it is unknown.</summary>
    public double? CorrectedBoundMs
    {
        get => _encoded is null ? _given?.CorrectedBoundMs : _encoded.CorrectedBoundMs;
        init => Given.CorrectedBoundMs = value;
    }

    /// <summary>
    /// Gets true if, in a timestamp-ordered read, a later message was delivered before this one arrived; otherwise, null.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Late
    {
        get => _given?.Late;
        init => Given.Late = value;
    }

    /// <summary>Gets the hybrid logical clock value of the message, as raw JSON.</summary>
    public JsonElement? Hlc
    {
        get => _encoded is null ? _given?.Hlc : _encoded.Facts.Hlc;
        init => Given.Hlc = value;
    }

    /// <summary>Gets the term of the leader that accepted the message.</summary>
    public long? Term
    {
        get => _encoded is null ? _given?.Term : _encoded.Term;
        init => Given.Term = value;
    }

    /// <summary>
    /// Gets the number of the current attempt at the message, starting at 1, or 0 if it was not delivered by a consumer group or
    /// queue.
    /// </summary>
    [JsonIgnore]
    public int Attempt { get; internal set; }

    /// <summary>
    /// Gets <c>QUEUE:LEASE/ID</c>, which names this job as the parent of others until this attempt ends, or null if no queue
    /// delivered the message.
    /// </summary>
    [JsonIgnore]
    public string? JobName => Job is { } job ? ParentJob.NameOf($"{job.Queue}:{job.Lease}", Id) : null;

    /// <summary>
    /// Gets the run that this job waited for, as it was when the wait ended and without the waiting jobs, or null.
    /// </summary>
    [JsonIgnore]
    public RunSummary? Run => Job?.Run;

    /// <summary>The media type that the sender declared. A Kafka producer has only a header for it.</summary>
    internal string? DeclaredType => ContentType ?? FindHeader(OwnHeaders.ContentType) ?? FindHeader("Content-Type");

    /// <summary>The attempt of a queue's worker, or null for any other message.</summary>
    internal IRunningJob? Job => Origin as IRunningJob;

    /// <summary>
    /// What the offset belongs to, because a topic's name does not identify it: the <see cref="TopicPosition"/> of the response
    /// for a reader, an <c>AssignmentOrigin</c> for a group member, and an <see cref="IRunningJob"/> for a queue's
    /// worker. Null if that is unknown.
    /// </summary>
    internal object? Origin { get; set; }

    /// <summary>The timer of a handler's latest attempt at this message; null without a time limit.</summary>
    internal AttemptTimer? Timer { get; set; }

    private MessageFacts Facts => _encoded?.Facts ?? Given;

    private MessageFacts Given => _given ??= new MessageFacts();

    /// <summary>Determines whether two messages have the same position and values.</summary>
    public bool Equals(Message? other) => ReferenceEquals(this, other)
        || (other is not null
            && (Topic, Partition, Offset) == (other.Topic, other.Partition, other.Offset)
            && Facts == other.Facts);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Topic, Partition, Offset);

    /// <summary>
    /// Starts a span for processing this message, as a child of the span that published it, and makes it
    /// <see cref="Activity.Current"/>. Call it in a receive loop; a handler already runs in such a span.
    /// </summary>
    /// <returns>The activity, which the caller must dispose, or null if there is no listener and no trace context.</returns>
    public Activity? StartActivity() => MessageSpans.StartConsume(MessageSpans.Source, "process", this, group: null);

    /// <summary>
    /// Postpones this job of a queue: when its handler succeeds, the job is not acknowledged, but runs again after the delay. That
    /// does not count as an attempt. Later jobs with the same key wait.
    /// </summary>
    /// <exception cref="ArgumentException">The delay is negative, or longer than 366 days.</exception>
    /// <exception cref="InvalidOperationException">The message is not a running job of a queue.</exception>
    public void Postpone(TimeSpan delay) => (Job ?? throw new InvalidOperationException(
        "only a job of a queue can be postponed; in a consumer group, fail the message or publish it again with a delay"))
        .Postpone(delay);

    /// <summary>
    /// Fails this job of a queue without further attempts: when its handler returns or throws, the job is dead-lettered.
    /// </summary>
    /// <param name="reason">The job's last error.</param>
    /// <exception cref="InvalidOperationException">The message is not a running job of a queue.</exception>
    public void FailPermanently(string reason) => (Job ?? throw new InvalidOperationException(
        $"only a job of a queue can fail permanently; in a consumer group, limit the attempts. The reason was: {reason}"))
        .FailPermanently(reason);

    /// <summary>
    /// Writes a line of output for this job of a queue. The latest line is the job's progress, the last lines become part of its error,
    /// and <c>KeepOutput</c> stores all of them. Outside a queue, the line is discarded.
    /// </summary>
    public void WriteOutput(string line) => Job?.Print(line + "\n");

    /// <summary>
    /// Stores the payload and content type of a message as this job's output, replacing any earlier one. Await it before the handler
    /// returns. It retries until the output is stored, and that time does not count toward the attempt's time limit.
    /// </summary>
    /// <exception cref="ArgumentException">The payload is larger than 512 KiB, or the content type is invalid.</exception>
    /// <exception cref="InvalidOperationException">The message is not a running job of a queue.</exception>
    /// <exception cref="OperationCanceledException">The token was canceled, or the worker has lost the job.</exception>
    public Task StoreOutputAsync(OutgoingMessage output, CancellationToken cancellationToken = default) =>
        (Job ?? throw new InvalidOperationException("only a job of a queue can store output; in a consumer group, publish it to a topic"))
        .StoreOutputAsync(output, cancellationToken);

    /// <summary>Returns all headers in order.</summary>
    public IReadOnlyList<MessageHeader> GetHeaders() =>
        HeaderList ?? [.. Headers?.Select(header => new MessageHeader(header.Key, header.Value)) ?? []];

    /// <summary>Returns the clock offset that the sender reported, or null. Copies of the message preserve it.</summary>
    public ClockOffset? GetClock() =>
        CorrectedTimestamp - ClientTimestamp is { } offset && (offset != TimeSpan.Zero || CorrectedBoundMs is not null)
            ? new ClockOffset
            {
                Offset = offset,
                Bound = CorrectedBoundMs is { } boundMs ? TimeSpan.FromMilliseconds(boundMs) : null,
            }
            : null;

    /// <summary>Returns the payload as bytes: text as UTF-8, JSON as written, and binary data decoded from base64.</summary>
    /// <exception cref="FormatException">The payload is marked as base64 but is not valid base64.</exception>
    public byte[] GetBytes() => _encoded is not null ? _encoded.GetBytes()
        : Encoding == "base64" ? Convert.FromBase64String(Payload.GetString() ?? "")
        : System.Text.Encoding.UTF8.GetBytes(GetText());

    /// <summary>Returns the payload as a string: text as is, JSON as written, and binary data as base64.</summary>
    public string GetText() => _encoded is not null ? _encoded.GetText() : Payload.ValueKind switch
    {
        JsonValueKind.Undefined => "",
        JsonValueKind.String when Encoding is not null || !PayloadForm.IsJson(ContentType) => Payload.GetString()!,
        _ => Payload.GetRawText(),
    };

    /// <summary>Whether its sender gave it its id, and not the node.</summary>
    internal bool HasOwnId => _encoded?.HasId ?? (Id is not null && (IdIsExplicit || !DefaultMessageId.IsMatch(Id)));

    /// <summary>As <see cref="GetHeaders"/>, without decoding the rest.</summary>
    internal IReadOnlyList<MessageHeader> ReadHeaders() => _encoded?.ReadHeaders() ?? GetHeaders();

    /// <summary>The payload as it is stored: JSON as its sender wrote it, and not on one line.</summary>
    internal ReadOnlyMemory<byte> GetStoredPayload() => _encoded?.Payload ?? GetBytes();

    /// <summary>The last value of a header that is text; null if there is none. The name must be ASCII.</summary>
    internal string? FindHeader(string name) => _encoded is null ? Headers?.GetValueOrDefault(name) : _encoded.FindHeader(name);
}

/// <summary>
/// Copies a JSON payload verbatim. Reencoding it would fail on an unpaired surrogate such as <c>"\ud800"</c>, which JSON allows
/// but UTF-8 cannot represent.
/// </summary>
/// <remarks>It is public because an application's own source-generated JSON context must create it.</remarks>
public sealed class PayloadConverter : JsonConverter<JsonElement>
{
    public override JsonElement Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        JsonElement.ParseValue(ref reader);

    public override void Write(Utf8JsonWriter writer, JsonElement value, JsonSerializerOptions options)
    {
        if (value.ValueKind == JsonValueKind.Undefined)
        {
            writer.WriteNullValue();
        }
        else
        {
            writer.WriteRawValue(value.GetRawText(), skipInputValidation: true);
        }
    }
}

/// <summary>Represents a page of messages fetched from a topic.</summary>
public sealed record FetchAnswer
{
    /// <summary>Gets the messages, in offset order for one partition and in log order for several.</summary>
    public required IReadOnlyList<Message> Messages { get; init; }

    /// <summary>Gets the offset to fetch next, for a single-partition read.</summary>
    public long NextOffset { get; init; }

    /// <summary>Gets the end offset of the partition as known to the node, for a single-partition read.</summary>
    public long EndOffset { get; init; }

    /// <summary>Gets the cursor to fetch next, covering all partitions that were read.</summary>
    public string? Cursor { get; init; }

    /// <summary>
    /// Gets the ID of the cluster's history, which changes when the cluster is restored or recreated, or null if the cluster does
    /// not report one. <see cref="GetPosition"/> includes it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? History { get; init; }

    /// <summary>Gets false if the node reached its scan limit, so more messages might be available immediately.</summary>
    public bool? Complete { get; init; }

    /// <summary>
    /// Gets the position from which to continue backward after reading the last matching messages, if there might be more.
    /// </summary>
    public string? Before { get; init; }

    /// <summary>Gets the number of messages held in the reordering window of a timestamp-ordered read.</summary>
    public int Held { get; init; }

    /// <summary>
    /// Returns the position to fetch next. For a timestamp-ordered read, this is the position up to which everything was
    /// delivered; continue such a read with <see cref="Cursor"/>.
    /// </summary>
    /// <param name="partition">The partition, for a single-partition read.</param>
    public TopicPosition GetPosition(int? partition = null)
    {
        if (Cursor is not null)
        {
            var position = TopicPosition.Parse(Cursor);
            position.History = History;
            return position;
        }

        return new TopicPosition { [partition ?? 0] = NextOffset };
    }
}

/// <summary>Represents a page of batches fetched from a partition.</summary>
public sealed record BatchFetchAnswer
{
    /// <summary>Gets the batches in offset order.</summary>
    public required IReadOnlyList<FetchedBatch> Batches { get; init; }

    /// <summary>Gets the offset to fetch next.</summary>
    public required long NextOffset { get; init; }

    /// <summary>Gets the end offset of the partition as known to the node.</summary>
    public required long EndOffset { get; init; }
}
