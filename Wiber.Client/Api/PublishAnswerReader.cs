using System.Text.Json;

namespace Wiber.Client.Api;

/// <summary>
/// Parses the response to a publish of several messages: a JSON array, or one object per line. The next batch waits for this, and the
/// serializer is slow for a type with required members. The topic repeats, so it is decoded only when it changes.
/// </summary>
internal sealed class PublishAnswerReader
{
    private string? _topic;

    /// <exception cref="JsonException">The response is not a list of results.</exception>
    public static List<PublishAnswer> Read(ReadOnlySpan<byte> body)
    {
        try
        {
            return new PublishAnswerReader().ReadAll(body.Trim("\r\n\t "u8));
        }
        catch (Exception error) when (error is InvalidOperationException or FormatException)
        {
            throw new JsonException(error.Message, error);
        }
    }

    private List<PublishAnswer> ReadAll(ReadOnlySpan<byte> rest)
    {
        var answers = new List<PublishAnswer>();
        bool isArray = rest.StartsWith("["u8);
        while (rest.Length > 0)
        {
            int end = isArray ? -1 : rest.IndexOf((byte)'\n');
            var json = new Utf8JsonReader(end < 0 ? rest : rest[..end]);
            if (isArray)
            {
                json.Read();
            }

            // The reader throws if anything follows the array or the object.
            while (json.Read())
            {
                if (json.TokenType != JsonTokenType.EndArray)
                {
                    answers.Add(ReadOne(ref json));
                }
            }

            rest = end < 0 ? [] : rest[(end + 1)..];
        }

        return answers;
    }

    private PublishAnswer ReadOne(ref Utf8JsonReader json)
    {
        if (json.TokenType != JsonTokenType.StartObject)
        {
            throw new JsonException("a result must be a JSON object");
        }

        (string? topic, int? partition, long? offset, string? id, bool isDuplicate) = (null, null, null, null, false);
        (DateTimeOffset? timestamp, DateTimeOffset? deliverAt) = (null, null);
        (bool isCancelled, bool payloadDiffers, bool isNotQueued, bool isSuperseded) = (false, false, false, false);
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            if (TryEnter(ref json, "topic"u8))
            {
                topic = _topic = _topic is not null && json.ValueTextEquals(_topic) ? _topic : json.GetString();
            }
            else if (TryEnter(ref json, "partition"u8))
            {
                partition = json.GetInt32();
            }
            else if (TryEnter(ref json, "offset"u8))
            {
                offset = json.TokenType == JsonTokenType.Null ? null : json.GetInt64();
            }
            else if (TryEnter(ref json, "id"u8))
            {
                id = json.GetString();
            }
            else if (TryEnter(ref json, "duplicate"u8))
            {
                isDuplicate = json.GetBoolean();
            }
            else if (TryEnter(ref json, "timestamp"u8))
            {
                timestamp = ReadTime(ref json);
            }
            else if (TryEnter(ref json, "deliverAt"u8))
            {
                deliverAt = ReadTime(ref json);
            }
            else if (TryEnter(ref json, "cancelled"u8))
            {
                isCancelled = json.GetBoolean();
            }
            else if (TryEnter(ref json, "payloadDiffers"u8))
            {
                payloadDiffers = json.GetBoolean();
            }
            else if (TryEnter(ref json, "superseded"u8))
            {
                isSuperseded = json.GetBoolean();
            }
            else if (TryEnter(ref json, "notQueued"u8))
            {
                isNotQueued = json.GetBoolean();
            }
            else
            {
                json.Skip();
            }
        }

        return new PublishAnswer
        {
            Topic = topic ?? throw new JsonException("a result has no topic"),
            Partition = partition ?? throw new JsonException("a result has no partition"),
            Offset = offset,
            Id = id,
            Duplicate = isDuplicate,
            Cancelled = isCancelled,
            PayloadDiffers = payloadDiffers,
            NotQueued = isNotQueued,
            Superseded = isSuperseded,
            Timestamp = timestamp,
            DeliverAt = deliverAt,
        };
    }

    /// <summary>Moves to the value if the current property has this name.</summary>
    private static bool TryEnter(ref Utf8JsonReader json, ReadOnlySpan<byte> name) => json.ValueTextEquals(name) && json.Read();

    private static DateTimeOffset? ReadTime(ref Utf8JsonReader json)
    {
        if (json.TokenType == JsonTokenType.Null)
        {
            return null;
        }

        return TimestampConverter.TryRead(ref json, out DateTimeOffset time)
            ? time
            : throw new JsonException($"\"{json.GetString()}\" is not an RFC 3339 timestamp");
    }
}
