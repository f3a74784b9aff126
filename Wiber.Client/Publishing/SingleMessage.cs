using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client.Publishing;

/// <summary>
/// Encodes messages for a <see cref="Transport.PublishConnection"/>. Stored they are the same to the byte as those that went as JSON: a
/// retry may go that way.
/// </summary>
internal static class SingleMessage
{
    /// <summary>Encodes a message. Returns false if it needs JSON; see <see cref="EncodedBody.TryAdd"/>.</summary>
    /// <param name="topic">Its topic.</param>
    /// <param name="message">The message.</param>
    /// <param name="identity">How this try is numbered.</param>
    /// <param name="batch">Where to encode it.</param>
    public static bool TryEncode(string topic, OutgoingMessage message, PublishIdentity identity, MessageBatchWriter batch)
    {
        if (!TopicName.TryValidate(topic, out _) || identity.Partition < 0)
        {
            return false;
        }

        batch.Begin(topic, identity.Partition ?? 0, identity.Producer, identity.Sequence);
        return EncodedBody.TryAdd(batch, message);
    }
}
