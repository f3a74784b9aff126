using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.StateMachine;

internal sealed partial class MessageBroker
{
    /// <summary>Makes a batch of one message conditional.</summary>
    public byte[] AddCondition(ReadOnlySpan<byte> body, long expectedOffset)
    {
        Invariant.Require(MessageBatchReader.TryOpen(body, out MessageBatchReader batch, out _) && batch.MoveNext());
        return BatchCondition.Add(body, expectedOffset, FindWitness(batch, expectedOffset));
    }

    private ulong FindWitness(in MessageBatchReader batch, long expectedOffset)
    {
        if (_state.Topics.Find(batch.Topic) is not { Partitions.Count: > 1 } topic)
        {
            return KeyWitness.None;
        }

        List<KeyPlace> latest = FindLatest(topic, batch.Current.Key);
        int partition = batch.Partition;
        if (latest.TrueForAll(each => each.Partition == partition))
        {
            return KeyWitness.None;
        }

        // A message is missing if an open transaction hides it, or if it was just removed.
        StoredMessage[] messages = [.. latest.Select(each => FindMessage(topic.Name, each.Partition, each.Offset)).OfType<StoredMessage>()];
        bool matches = messages.Length == latest.Count
            && messages.MaxBy(each => each.Entry.Index.Value) is var newest
            && (expectedOffset < 0 ? newest.Open().IsPayloadNull : (newest.Partition, newest.Offset) == (partition, expectedOffset));
        return matches ? KeyWitness.Of(latest) : KeyWitness.None;
    }
}
