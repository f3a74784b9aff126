using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>
/// Chooses the partitions of the keys of one request. In a compacted topic, a key stays where its newest message is, because
/// compaction works within a partition. It remembers each choice, so that two messages of a key keep their order.
/// </summary>
internal sealed class KeyRouter(MessageBroker broker)
{
    private readonly Dictionary<(string Topic, KeyHash Key), int?> _found = [];

    public int Choose(string topic, TopicConfig config, MessageField key)
    {
        int hashed = KeyPartition.Of(key, config.Partitions, config.KeyHash);
        if (!config.FollowsKeys)
        {
            return hashed;
        }

        byte[] bytes = new byte[key.MeasureBytes()];
        if (!key.TryWrite(bytes))
        {
            return hashed;
        }

        (string, KeyHash) name = (topic, KeyHash.Of(0, bytes));
        if (!_found.TryGetValue(name, out int? found))
        {
            _found[name] = found = broker.ListLatest(topic, bytes, out _) is [var newest, ..] ? newest.Partition : null;
        }

        // If the partition is newer than the settings, the batch is rejected for its partition count, and is retried.
        return found < config.Partitions ? found.Value : hashed;
    }
}
