using System.Buffers.Binary;
using Wiber.Client.Messages;

namespace Wiber.Node.Broker.Model;

/// <summary>What a topic's makers can decide about it.</summary>
/// <param name="Partitions">1 to <see cref="BrokerLimits.PartitionsPerTopic"/>. They may become more, never fewer.</param>
/// <param name="RetentionMs">Messages older than this may be removed; 0 keeps them.</param>
/// <param name="RetentionBytes">
/// Bytes of log records kept of each partition; what is older than those may be removed. 0 keeps all.
/// </param>
/// <param name="RetentionMessages">Messages kept of each partition; 0 keeps all.</param>
/// <param name="MessageBytesMax">The largest payload, 1 to <see cref="MessageBatchLimits.PayloadBytesMax"/>.</param>
/// <param name="Acks">What publishers wait for unless they say otherwise.</param>
internal sealed record TopicConfig(
    int Partitions, long RetentionMs, long RetentionBytes, long RetentionMessages, int MessageBytesMax, TopicAcks Acks)
{
    /// <summary>The most that <see cref="RetentionMs"/> can be, so that it can be counted in microseconds.</summary>
    public const long RetentionMsMax = long.MaxValue / 1000;

    /// <summary>Bytes of the encoded form.</summary>
    public const int Bytes = 33;

    /// <summary>One partition, kept for ever.</summary>
    public static readonly TopicConfig Default = new(1, 0, 0, 0, MessageBatchLimits.PayloadBytesMax, TopicAcks.Quorum);

    /// <summary>Null unless the topic is compacted. It is not a part of the encoded form.</summary>
    public CompactionConfig? Compaction { get; init; }

    /// <summary>
    /// Whether messages are removed once all groups have finished them, and not before. Retention limits then only delay that.
    /// Requires <see cref="ClusterFeature.GroupRetention"/>. It is not a part of the encoded form.
    /// </summary>
    public bool DeletesFinished { get; init; }

    /// <summary>Maps keys to partitions. It is not a part of the encoded form.</summary>
    public KeyHashKind KeyHash { get; init; }

    /// <summary>The configs that Kafka clients have set. They are not a part of the encoded form.</summary>
    public KafkaConfigs Kafka { get; init; } = KafkaConfigs.None;

    /// <summary>Whether the key hash or a Kafka config is set.</summary>
    public bool HasOptions => KeyHash != KeyHashKind.Crc32C || Kafka.Text.Length > 0;

    /// <summary>Whether a key's value can be in another partition than its hash selects, so that a write must look it up.</summary>
    public bool FollowsKeys => Compaction is not null && Partitions > 1;

    /// <summary>Whether something is removed by its age or amount.</summary>
    public bool HasRetention =>
        (RetentionMs > 0 || RetentionBytes > 0 || RetentionMessages > 0) && Compaction is not { HasRetention: false };

    /// <summary>Whether every value is within its limits.</summary>
    public bool IsValid =>
        Partitions is >= 1 and <= BrokerLimits.PartitionsPerTopic
        && RetentionMs is >= 0 and <= RetentionMsMax
        && RetentionBytes >= 0
        && RetentionMessages >= 0
        && MessageBytesMax is >= 1 and <= MessageBatchLimits.PayloadBytesMax
        && Acks <= TopicAcks.None
        && Compaction is not { IsValid: false }
        && Enum.IsDefined(KeyHash)
        && Kafka.IsValid;

    /// <summary>
    /// Whether the topic can change to the compaction of another configuration without <see cref="ClusterFeature.CompactionChanges"/>.
    /// </summary>
    public bool AllowsCompactionOf(TopicConfig next, bool isEmpty) =>
        Compaction is null ? next.Compaction is null || isEmpty : next.Compaction is not null;

    /// <summary>Reads what <see cref="Write"/> wrote; it need not be valid.</summary>
    public static TopicConfig Read(ReadOnlySpan<byte> source) => new(
        BinaryPrimitives.ReadInt32LittleEndian(source),
        BinaryPrimitives.ReadInt64LittleEndian(source[4..]),
        BinaryPrimitives.ReadInt64LittleEndian(source[12..]),
        BinaryPrimitives.ReadInt64LittleEndian(source[20..]),
        BinaryPrimitives.ReadInt32LittleEndian(source[28..]),
        (TopicAcks)source[32]);

    /// <summary>The fields in the order of the parameters, little-endian.</summary>
    public void Write(Span<byte> target)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target, Partitions);
        BinaryPrimitives.WriteInt64LittleEndian(target[4..], RetentionMs);
        BinaryPrimitives.WriteInt64LittleEndian(target[12..], RetentionBytes);
        BinaryPrimitives.WriteInt64LittleEndian(target[20..], RetentionMessages);
        BinaryPrimitives.WriteInt32LittleEndian(target[28..], MessageBytesMax);
        target[32] = (byte)Acks;
    }
}

/// <summary>
/// When a message counts as sent, unless the client asks for something else. The numbers are in the log: never change one.
/// </summary>
internal enum TopicAcks : byte
{
    /// <summary>When it is on the disks of a majority.</summary>
    Quorum = 0,

    /// <summary>When it is on the leader's disk.</summary>
    Leader = 1,

    /// <summary>When the leader has taken it.</summary>
    None = 2,
}

/// <summary>A topic as shown to users.</summary>
/// <param name="Number">Its number, which no other topic ever has, not even a later one of the same name.</param>
/// <param name="Name">Its name.</param>
/// <param name="Config">What was decided about it.</param>
/// <param name="Partitions">Its partitions, by their numbers.</param>
internal sealed record TopicMetadata(
    int Number, string Name, TopicConfig Config, IReadOnlyList<PartitionMetadata> Partitions);

/// <summary>A partition as shown to users.</summary>
/// <param name="Partition">From 0.</param>
/// <param name="FirstOffset">The first message.</param>
/// <param name="EndOffset">The stable offset: the first one of the oldest open transaction, or the end.</param>
/// <param name="MessageCount">Messages that can be read.</param>
internal readonly record struct PartitionMetadata(int Partition, long FirstOffset, long EndOffset, long MessageCount)
{
    /// <inheritdoc cref="PartitionBounds.UnstableCount"/>
    public long UnstableCount { get; init; }
}
