using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Legacy;

/// <summary>
/// Before cluster version 3, the generated id of a delayed message was shorter, and the leader renewed a waiting message by copying it. A
/// message keeps that id if a delivery or a renewal has already used it, so that a repeated delivery is a duplicate.
/// </summary>
internal sealed class ShortDelayedIds(MessageBroker broker)
{
    /// <summary>The offsets, by id, of the copies in the last entry that has any.</summary>
    private readonly Dictionary<string, long> _copies = [];
    private LogIndex _copiedAt;

    /// <summary>Returns the id for a waiting message whose sender specified none.</summary>
    public string Choose(StoredMessage waiting, in MessageView message, string topic, int senderHeaders)
    {
        string shortId = MessageId.ToString(message, waiting.Entry.Index, waiting.Position);
        string id = broker.GenerateDelayedId(message, waiting.Entry.Index, waiting.Position, waiting.TimestampUs);
        return id != shortId && (HasCopy(shortId, waiting) || WasDelivered(shortId, waiting, topic, senderHeaders)) ? shortId : id;
    }

    /// <summary>Each renewal starts at the front of the topic, so the last one covers all originals that are left.</summary>
    public void NoteCopy(StoredMessage stored, string? id)
    {
        if (!DefaultMessageId.IsMatch(id))
        {
            return;
        }

        if (_copiedAt != stored.Entry.Index)
        {
            _copiedAt = stored.Entry.Index;
            _copies.Clear();
        }

        _copies[id] = stored.Offset;
    }

    private bool HasCopy(string shortId, StoredMessage original) =>
        _copies.TryGetValue(shortId, out long offset)
        && broker.FindMessage(PlannedDelivery.WaitingTopic, 0, offset) is { } copy
        && copy.Open().Payload.SequenceEqual(original.Open().Payload);

    /// <summary>A mirrored message can have the same id, but has more headers.</summary>
    private bool WasDelivered(string shortId, StoredMessage waiting, string topic, int senderHeaders) =>
        broker.MayPredateHistories(waiting.Entry.Index)
        && broker.FindMessageById(topic, shortId) is { } found
        && found.Entry.Index > waiting.Entry.Index
        && found.Open().Headers.ToArray().Length == senderHeaders
        && found.Open().Payload.SequenceEqual(waiting.Open().Payload);
}
