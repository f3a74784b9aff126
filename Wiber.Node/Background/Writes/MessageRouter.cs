using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Writes;

/// <summary>Assigns the messages of a request to partitions. Thread-safe.</summary>
internal sealed class MessageRouter(MessageBroker broker, Func<CalendarTime> calendar)
{
    private uint _nextKeyless;

    /// <summary>Returns an empty batch, into which a protocol decodes a request.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">A partition that the topic has, or null to choose by key.</param>
    /// <param name="identity">The producer and the sequence number of the request, or null.</param>
    /// <param name="holdsJobs">Whether the messages are jobs of the topic's queue.</param>
    /// <param name="parent">The parent of those jobs, or null.</param>
    public RoutedBatch Begin(
        TopicMetadata topic, int? partition = null, (ulong ProducerId, ulong Sequence)? identity = null, bool holdsJobs = false,
        JobParent? parent = null) =>
        new(topic.Name, CreateRoute(topic, partition, identity?.Sequence), identity, topic.Config.MessageBytesMax)
        {
            Calendar = calendar,
            Parent = parent,
            DelaysInPlace = holdsJobs,
        };

    private static Func<MessageField, int> Follow(TopicMetadata topic, KeyRouter keys) => key => keys.Choose(topic.Name, topic.Config, key);

    private PartitionRoute CreateRoute(TopicMetadata topic, int? partition, ulong? sequence)
    {
        // A retry must go to the partition of its first attempt.
        ulong turn = sequence ?? Interlocked.Increment(ref _nextKeyless);
        int partitions = topic.Partitions.Count;
        return new PartitionRoute(partitions, partition, (int)(turn % (ulong)partitions))
        {
            KeyHash = topic.Config.KeyHash,
            Follow = topic.Config.FollowsKeys ? Follow(topic, new KeyRouter(broker)) : null,
        };
    }
}

/// <summary>Decides the partition of each message of a request.</summary>
/// <param name="Partitions">The topic's partition count.</param>
/// <param name="Chosen">The partition that the client chose for all messages, or null.</param>
/// <param name="Keyless">The partition of the messages without a key.</param>
internal readonly record struct PartitionRoute(int Partitions, int? Chosen, int Keyless)
{
    /// <summary>The partition count on which this node's choice depends, or 0 if the client chose.</summary>
    public int ChosenOutOf => Chosen is null ? Partitions : 0;

    public KeyHashKind KeyHash { get; init; }

    /// <summary>Replaces the hash in a topic that follows keys.</summary>
    public Func<MessageField, int>? Follow { get; init; }

    public int Of(in MessageField key) =>
        Chosen ?? (key.IsPresent ? Follow?.Invoke(key) ?? KeyPartition.Of(key, Partitions, KeyHash) : Keyless);
}
