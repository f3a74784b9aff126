using System.Net;
using Wiber.Client.Messages;
using Wiber.Client.Transport;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Publishing;

/// <summary>
/// Encodes the messages of a publish as one batch. A node stores the same bytes as for their JSON form, so a retry may use
/// either.
/// </summary>
internal static class EncodedBody
{
    /// <summary>Smaller requests gain too little, and only JSON has the node's fast path.</summary>
    private const int MessagesMin = 64;

    private const int PayloadBytesMin = 64 * 1024;

    /// <summary>Encodes a large request for a node. Returns false if the request is to be sent as JSON.</summary>
    public static bool TryEncode(string topic, IReadOnlyList<OutgoingMessage> messages, MessageBatchWriter batch)
    {
        if ((messages.Count < MessagesMin && messages.Sum(message => (long)message.Payload.Length) < PayloadBytesMin)
            || !TopicName.TryValidate(topic, out _))
        {
            return false;
        }

        batch.Begin(topic);
        for (int i = 0; i < messages.Count; i++)
        {
            if (!TryAdd(batch, messages[i]))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Encodes a message for a <see cref="PublishConnection"/>. Returns false if it needs JSON.</summary>
    public static bool TryEncode(string topic, OutgoingMessage message, PublishIdentity identity, MessageBatchWriter batch)
    {
        if (!TopicName.TryValidate(topic, out _) || identity.Partition < 0)
        {
            return false;
        }

        batch.Begin(topic, identity.Partition ?? 0, identity.Producer, identity.Sequence);
        return TryAdd(batch, message);
    }

    /// <summary>Adds messages without checking their payloads against their content types.</summary>
    /// <exception cref="ArgumentException">A message exceeds a limit.</exception>
    public static void AddAll(MessageBatchWriter batch, IReadOnlyList<OutgoingMessage> messages)
    {
        for (int i = 0; i < messages.Count; i++)
        {
            if (!batch.TryAdd(messages[i].ToContent(), out MessageBatchError error))
            {
                throw new ArgumentException(new MessageBatchProblem(error, i).ToString(), nameof(messages));
            }
        }
    }

    /// <summary>
    /// Adds a message to a batch. Returns false if it needs JSON: it is delayed or conditional, its time would be rounded
    /// differently, or it is invalid, which nodes explain.
    /// </summary>
    private static bool TryAdd(MessageBatchWriter batch, OutgoingMessage message) =>
        message is { Clock: null, IsDelayed: false, ExpectedOffset: null }
        && message.FindContradiction() is null
        && !(message.Timestamp < DateTimeOffset.UnixEpoch)
        && TryReadPayload(message, out OutgoingMessage stored)
        && batch.TryAdd(stored.ToContent(), out _);

    /// <summary>Encodes a request for the Kafka bridge, which does not accept JSON.</summary>
    /// <exception cref="ArgumentException">A payload is not what its content type says.</exception>
    /// <exception cref="WiberApiException">
    /// What a node would say: the topic's name or a message breaks a limit, or all together are too much. And a message is to be delivered
    /// later.
    /// </exception>
    public static PublishBody Of(string topic, IReadOnlyList<OutgoingMessage> messages)
    {
        if (!TopicName.TryValidate(topic, out string fault))
        {
            throw new WiberApiException(WiberErrorCodes.InvalidTopic, (int)HttpStatusCode.BadRequest, fault);
        }

        var batch = new MessageBatchWriter(headroomBytes: BatchFrame.HeaderBytes);
        batch.Begin(topic);
        for (int i = 0; i < messages.Count; i++)
        {
            if (messages[i].IsDelayed || messages[i].ExpectedOffset is not null)
            {
                string feature = messages[i].IsDelayed ? "delayed delivery" : "conditional publishing";
                throw new WiberApiException(
                    WiberErrorCodes.NeedsWiber, null, $"{feature} requires a Wiber cluster; Kafka does not support it");
            }

            if (!TryReadPayload(messages[i], out OutgoingMessage message))
            {
                // It says what is wrong with the payload.
                PublishBody.Of(messages[i]);
            }

            if (!batch.TryAdd(message.ToContent(), out MessageBatchError error))
            {
                throw Refused(new MessageBatchProblem(error, i) { IsWide = true });
            }
        }

        return new PublishBody(batch.Frame(), BatchFrame.MediaType);
    }

    /// <summary>Returns the message with its payload as it is stored, and whether the payload matches its content type.</summary>
    private static bool TryReadPayload(OutgoingMessage message, out OutgoingMessage stored)
    {
        stored = message;
        ReadOnlySpan<byte> payload = message.Payload.Span;
        bool fits = message.IsPayloadNull || PayloadForm.Fits(message.ContentType, payload);
        if (fits && !message.IsPayloadNull && PayloadForm.IsJson(message.ContentType)
            && (payload.ContainsAny("\r\n"u8) || payload.Trim(" \t"u8).Length < payload.Length))
        {
            // In a JSON body, the value would be on one line and without the white space around it.
            stored = message with { Payload = PublishBody.OneLine(payload).AsMemory().Trim(" \t"u8) };
        }

        return fits || message.IsCopy;
    }

    private static WiberApiException Refused(MessageBatchProblem problem) => problem.Error
        is MessageBatchError.PayloadTooLarge or MessageBatchError.BatchTooLarge or MessageBatchError.TooManyMessages
        ? new WiberApiException("too_large", (int)HttpStatusCode.RequestEntityTooLarge, problem.ToString())
        : new WiberApiException("invalid_message", (int)HttpStatusCode.BadRequest, problem.ToString());
}
