using Wiber.Client.Messages;

namespace Wiber.Node.Broker;

/// <summary>Makes a message that is to be stored of one that is.</summary>
internal static class StoredContent
{
    /// <summary>The message as its sender gave it, with another id and other headers.</summary>
    public static MessageContent With(in MessageView message, string? id, ReadOnlySpan<MessageHeader> headers) => new()
    {
        Id = id,
        Key = FieldOf(message, MessageFields.Key, message.Key),
        Sender = FieldOf(message, MessageFields.Sender, message.Sender),
        Recipient = FieldOf(message, MessageFields.Recipient, message.Recipient),
        ContentType = FieldOf(message, MessageFields.ContentType, message.ContentType),
        ClientTimestampUs = message.ClientTimestampUs,
        ClientClock = message.ClientClock,
        Headers = headers,
        Payload = message.IsPayloadNull ? default(MessageField) : message.Payload,
        TakesBytes = true,
    };

    private static MessageField FieldOf(in MessageView message, MessageFields field, ReadOnlySpan<byte> value) =>
        message.Has(field) ? value : default(MessageField);
}
