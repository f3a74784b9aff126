using System.Text.Json.Serialization;

namespace Wiber.Client.Api;

/// <summary>Describes a topic as known to one node.</summary>
public sealed record TopicDescription
{
    /// <summary>Kafka reports only offsets, which include transaction markers, aborted messages and gaps.</summary>
    internal const long UnknownCount = -1;

    /// <summary>Gets the topic name.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the partitions.</summary>
    public required IReadOnlyList<PartitionDescription> Partitions { get; init; }

    /// <summary>Gets the number of readable messages across all partitions, or -1 on Kafka, which does not count them.</summary>
    public long MessageCount { get; init; }

    /// <summary>Gets the size of those messages before compression in bytes, or null from a Kafka cluster.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Bytes { get; init; }

    /// <summary>
    /// Gets the estimated part of <see cref="DiskBytes"/> that holds readable messages, or null from a Kafka cluster.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? LiveBytes { get; init; }

    /// <summary>
    /// Gets the space that the topic takes in the responding node's log and archive, or null from a Kafka cluster.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? DiskBytes { get; init; }

    /// <summary>Gets the rest of <see cref="DiskBytes"/>, which a reclaim frees, or null from a Kafka cluster.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ReclaimableBytes { get; init; }

    /// <summary>Gets the age in milliseconds after which messages are removed, or 0 for no limit.</summary>
    public long RetentionMs { get; init; }

    /// <summary>
    /// Gets the size limit per partition, or 0 for no limit. The oldest messages are removed once the later ones hold this many
    /// bytes.
    /// </summary>
    public long RetentionBytes { get; init; }

    /// <summary>Gets the number of most recent messages retained per partition, or 0 for no limit.</summary>
    public long RetentionMessages { get; init; }

    /// <inheritdoc cref="TopicSettings.DeleteFinished"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool DeleteFinished { get; init; }

    /// <summary>Gets the queue or group that keeps the most messages of a topic with <see cref="DeleteFinished"/>, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HeldBy { get; init; }

    /// <summary>
    /// Gets the number of messages that no existing queue or group receives, in a topic with <see cref="DeleteFinished"/>. They stay,
    /// and so do the later messages of their partitions.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long UnclaimedCount { get; init; }

    /// <summary>Gets the maximum payload size in bytes.</summary>
    public int MessageBytesMax { get; init; }

    /// <summary>Gets the acknowledgement level of publishes that do not specify one.</summary>
    public required string Acks { get; init; }

    /// <summary>Gets one of the <see cref="CleanupPolicies"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? CleanupPolicy { get; init; }

    /// <summary>
    /// Gets the minimum time in milliseconds that a tombstone stays after compaction, or null without compaction.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? TombstoneRetentionMs { get; init; }

    /// <summary>Gets the minimum age in milliseconds of a message that compaction removes, or null without compaction.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? CompactionLagMs { get; init; }

    /// <summary>Gets the key hash, <c>murmur2</c> or <c>crc32</c>, or null for the default, <c>crc32c</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? KeyHash { get; init; }

    /// <summary>Gets the configs that Kafka clients have set on a Wiber topic and that no other property has, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyDictionary<string, string>? KafkaConfigs { get; init; }
}

/// <summary>Represents the topics of a cluster.</summary>
internal sealed record TopicList
{
    /// <summary>Gets the topics.</summary>
    public required IReadOnlyList<TopicDescription> Topics { get; init; }
}

/// <summary>
/// Specifies the settings of a topic. A null value means the default when creating a topic, and no change when altering one.
/// </summary>
public record TopicSettings
{
    /// <summary>
    /// Gets the number of partitions, from 1 to 256, across which messages are distributed by key. It can be increased later
    /// but never decreased.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Partitions { get; init; }

    /// <summary>Gets the age in milliseconds after which messages are removed, or 0 for no limit.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? RetentionMs { get; init; }

    /// <summary>
    /// Gets the size limit per partition, or 0 for no limit. The oldest messages are removed once the later ones hold this many
    /// bytes.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? RetentionBytes { get; init; }

    /// <summary>Gets the number of most recent messages retained per partition, or 0 for no limit.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? RetentionMessages { get; init; }

    /// <summary>
    /// Gets a value indicating whether messages are deleted once every queue and group of the topic has finished them, and not before.
    /// Retention limits then only specify how many finished messages stay.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? DeleteFinished { get; init; }

    /// <summary>Gets the maximum payload size in bytes, up to 1 MiB.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? MessageBytesMax { get; init; }

    /// <summary>
    /// Gets the acknowledgement level of publishes that do not specify one: <c>quorum</c>, <c>leader</c> or <c>none</c>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Acks { get; init; }

    /// <summary>
    /// Gets one of the <see cref="CleanupPolicies"/>. Enabling compaction also compacts the existing messages.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? CleanupPolicy { get; init; }

    /// <summary>Gets the minimum time in milliseconds that a tombstone stays after compaction. The default is one day.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? TombstoneRetentionMs { get; init; }

    /// <summary>Gets the minimum age in milliseconds of a message that compaction removes. The default is 0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? CompactionLagMs { get; init; }

    /// <summary>
    /// Gets the hash that maps keys to partitions: <c>crc32c</c> (the default), <c>murmur2</c> (Kafka's Java producer) or
    /// <c>crc32</c> (librdkafka).
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? KeyHash { get; init; }
}

/// <summary>Specifies a topic to create.</summary>
public sealed record NewTopic : TopicSettings
{
    /// <summary>Initializes a new instance without settings.</summary>
    public NewTopic()
    {
    }

    internal NewTopic(TopicSettings settings)
        : base(settings)
    {
    }

    /// <summary>Gets the topic name: 1 to 249 characters from <c>A-Z a-z 0-9 . _ : -</c>.</summary>
    public required string Topic { get; init; }
}

/// <summary>Describes a partition of a topic.</summary>
public sealed record PartitionDescription
{
    /// <summary>Gets the zero-based partition number.</summary>
    public required int Partition { get; init; }

    /// <summary>
    /// Gets a value indicating whether this partition of a Kafka cluster has no reachable leader. Its offsets are then 0.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Offline { get; init; }

    /// <summary>Gets the first readable offset.</summary>
    public long FirstOffset { get; init; }

    /// <summary>Gets the offset that the next message will have, or the first offset of the oldest open transaction.</summary>
    public long EndOffset { get; init; }

    /// <summary>Gets the offset that the next message will have while a transaction is open; otherwise, null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? HighWatermark { get; init; }

    /// <summary>Gets the number of readable messages, or -1 on Kafka, which does not count them.</summary>
    public long MessageCount { get; init; }
}
