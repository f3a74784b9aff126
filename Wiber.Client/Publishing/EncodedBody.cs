using System.Net;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client.Publishing;

/// <summary>The messages of a publish as one encoded batch, for who takes no JSON.</summary>
internal static class EncodedBody
{
    /// <summary>Encodes them; the partition in the batch has no meaning.</summary>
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
            if (messages[i].IsDelayed)
            {
                throw new WiberApiException(
                    WiberErrorCodes.NeedsWiber, null, "delayed delivery requires a Wiber cluster; Kafka does not support it");
            }

            if (!SingleMessage.TryReadPayload(messages[i], out OutgoingMessage message))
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

    private static WiberApiException Refused(MessageBatchProblem problem) => problem.Error
        is MessageBatchError.PayloadTooLarge or MessageBatchError.BatchTooLarge or MessageBatchError.TooManyMessages
        ? new WiberApiException("too_large", (int)HttpStatusCode.RequestEntityTooLarge, problem.ToString())
        : new WiberApiException("invalid_message", (int)HttpStatusCode.BadRequest, problem.ToString());
}
