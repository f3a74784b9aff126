using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Api.Json;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Reading;

/// <summary>Writes stored messages as JSON, straight from the log's bytes.</summary>
internal static class MessageJsonWriter
{
    /// <param name="json">Where to write it.</param>
    /// <param name="topic">The topic's name.</param>
    /// <param name="stored">The message.</param>
    /// <param name="isLate">An ordered read could not put it where it belongs.</param>
    public static void Write(Utf8JsonWriter json, string topic, StoredMessage stored, bool isLate = false)
    {
        MessageView message = stored.Open();
        Span<byte> scratch = stackalloc byte[MessageId.BytesMax];
        json.WriteStartObject();
        json.WriteString("topic"u8, topic);
        json.WriteNumber("partition"u8, stored.Partition);
        json.WriteNumber("offset"u8, stored.Offset);
        json.WriteString("id"u8, stored.Id(message, scratch));
        if (message.Has(MessageFields.Id) && DefaultMessageId.IsMatch(message.Id))
        {
            json.WriteBoolean("idIsExplicit"u8, true);
        }

        WriteContent(json, message);
        json.WriteString("timestamp"u8, JsonText.Time(stored.TimestampUs));
        JsonText.WriteMilliseconds(json, "timestampBoundMs"u8, stored.BoundUs);
        JsonText.WriteTime(json, "clientTimestamp"u8, message.ClientTimestampUs);
        var corrected = CorrectedTime.Of(stored, message);
        json.WriteString("correctedTimestamp"u8, JsonText.Time(corrected.TimestampUs));
        JsonText.WriteMilliseconds(json, "correctedBoundMs"u8, corrected.BoundUs);
        if (isLate)
        {
            json.WriteBoolean("late"u8, true);
        }

        json.WriteString("hlc"u8, StoredMessageFrame.ToText(stored.HybridTime));
        json.WriteNumber("term"u8, stored.Term.Value);
        json.WriteEndObject();
    }

    /// <summary>Writes the fields that do not depend on where and when a message is stored.</summary>
    public static void WriteContent(Utf8JsonWriter json, in MessageView message)
    {
        WriteKey(json, message);
        WriteField(json, "sender"u8, message, MessageFields.Sender, message.Sender);
        WriteField(json, "recipient"u8, message, MessageFields.Recipient, message.Recipient);
        HeadersJsonWriter.Write(json, message);
        WriteField(json, "contentType"u8, message, MessageFields.ContentType, message.ContentType);
        PayloadJson.Write(json, message);
    }

    /// <summary>Writes null for a field that the message does not have.</summary>
    public static void WriteField(
        Utf8JsonWriter json, ReadOnlySpan<byte> name, in MessageView message, MessageFields field, ReadOnlySpan<byte> value)
    {
        if (message.Has(field))
        {
            json.WriteString(name, value);
        }
        else
        {
            json.WriteNull(name);
        }
    }

    private static void WriteKey(Utf8JsonWriter json, in MessageView message)
    {
        if (message.IsKeyText)
        {
            WriteField(json, "key"u8, message, MessageFields.Key, message.Key);
            return;
        }

        json.WriteNull("key"u8);
        json.WriteBase64String("keyBase64"u8, message.Key);
    }
}
