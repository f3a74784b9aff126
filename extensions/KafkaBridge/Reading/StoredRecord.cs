using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Confluent.Kafka;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Kafka.Reading;

/// <summary>A message of a Kafka cluster as Wiber's clients know messages: its id, sender and the like are apart from its headers.</summary>
internal sealed class StoredRecord
{
    private const long UsPerMs = 1_000;

    private static readonly long TimeMsMax = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    private readonly Message<byte[], byte[]> _message;

    public StoredRecord(ConsumeResult<byte[], byte[]> record)
    {
        _message = record.Message;
        Topic = record.Topic;
        Partition = record.Partition;
        Offset = record.Offset;
        TimestampUs = TimeMsOf(record) * UsPerMs;
        var headers = new List<MessageHeader>();
        foreach (IHeader header in (IEnumerable<IHeader>?)_message.Headers ?? [])
        {
            byte[]? value = header.GetValueBytes();
            if (!TryTakeOwn(header.Key, value))
            {
                headers.Add(MessageHeader.OfBytes(header.Key, value));
            }
        }

        Headers = [.. headers];
    }

    public string Topic { get; }

    public int Partition { get; }

    public long Offset { get; }

    public byte[]? Id { get; private set; }

    /// <summary>The id of a message whose sender gave it none.</summary>
    public string DefaultId => string.Create(CultureInfo.InvariantCulture, $"{Offset}.{Partition}");

    public byte[]? Sender { get; private set; }

    public byte[]? Recipient { get; private set; }

    public byte[]? ContentType { get; private set; }

    public byte[]? Key => _message.Key;

    public byte[]? Payload => _message.Value;

    /// <summary>All others.</summary>
    public MessageHeader[] Headers { get; }

    /// <summary>Its time, microseconds since 1970: its producer's, or the broker's if the topic is set to that.</summary>
    public long TimestampUs { get; }

    private bool HasOwnTime => _message.Timestamp.Type == TimestampType.CreateTime && IsTime(_message.Timestamp);

    /// <summary>
    /// Returns a record's Unix time in milliseconds, or 0 if it has none that is valid, such as one in nanoseconds.
    /// </summary>
    public static long TimeMsOf(ConsumeResult<byte[], byte[]> record) =>
        IsTime(record.Message.Timestamp) ? record.Message.Timestamp.UnixTimestampMs : 0;

    /// <summary>As it goes into an encoded batch; it refers to what this one holds.</summary>
    public MessageContent ToContent() => new()
    {
        Id = Id,
        Key = Key,
        Sender = Sender,
        Recipient = Recipient,
        ContentType = ContentType,
        ClientTimestampUs = HasOwnTime ? TimestampUs : null,
        Headers = Headers,
        Payload = Payload,
        TakesBytes = true,
    };

    /// <summary>As it goes into JSON, which has no limits for its size; the payload as bytes.</summary>
    public Message ToMessage()
    {
        DateTimeOffset time = DateTimeOffset.UnixEpoch.AddTicks(TimestampUs * TimeSpan.TicksPerMicrosecond);
        return new Message
        {
            Topic = Topic,
            Partition = Partition,
            Offset = Offset,
            Id = Text(Id) ?? DefaultId,
            IdIsExplicit = DefaultMessageId.IsMatch(Id),
            KeyBytes = Key is null ? null : new ReadOnlyMemory<byte>(Key),
            Sender = Text(Sender),
            Recipient = Text(Recipient),
            ContentType = Text(ContentType),
            Headers = MessageHeader.ToTexts(Headers),
            HeaderList = Headers,
            Payload = JsonSerializer.SerializeToElement(Convert.ToBase64String(Payload ?? [])),
            Encoding = "base64",
            IsPayloadNull = Payload is null,
            Timestamp = time,
            ClientTimestamp = HasOwnTime ? time : null,
            CorrectedTimestamp = time,
        };
    }

    private static bool IsTime(Timestamp timestamp) => timestamp.UnixTimestampMs >= 0 && timestamp.UnixTimestampMs <= TimeMsMax;

    private static string? Text(byte[]? utf8) => utf8 is null ? null : Encoding.UTF8.GetString(utf8);

    /// <summary>Takes the first header of each of the names that Wiber gives them, if its value can be such a field.</summary>
    private bool TryTakeOwn(string name, byte[]? value)
    {
        int bytesMax = name == OwnHeaders.ContentType ? MessageBatchLimits.ContentTypeBytesMax : MessageBatchLimits.IdBytesMax;
        if (value is null || value.Length == 0 || value.Length > bytesMax || !Utf8.IsValid(value) || value.Any(each => each < ' '))
        {
            return false;
        }

        switch (name)
        {
            case OwnHeaders.Id when Id is null:
                Id = value;
                return true;
            case OwnHeaders.Sender when Sender is null:
                Sender = value;
                return true;
            case OwnHeaders.Recipient when Recipient is null:
                Recipient = value;
                return true;
            case OwnHeaders.ContentType when ContentType is null:
                ContentType = value;
                return true;
            default:
                return false;
        }
    }
}
