namespace Wiber.Client.Backups;

/// <summary>Describes a range of a partition whose messages a salvage or a repair could not recover.</summary>
/// <param name="topic">The topic.</param>
/// <param name="partition">The partition.</param>
/// <param name="firstOffset">The first offset.</param>
/// <param name="lastOffset">The last offset, if it is known.</param>
/// <param name="messages">The number of messages, if it is known.</param>
public sealed class LostOffsets(string topic, int partition, long firstOffset, long? lastOffset, long? messages)
{
    /// <summary>Gets the topic.</summary>
    public string Topic { get; } = topic;

    /// <summary>Gets the partition.</summary>
    public int Partition { get; } = partition;

    /// <summary>Gets the first lost offset.</summary>
    public long FirstOffset { get; } = firstOffset;

    /// <summary>
    /// Gets the last lost offset, or null if the end of the log may be missing. The partition may then have had any number of further
    /// messages, and a restored cluster reuses their offsets.
    /// </summary>
    public long? LastOffset { get; } = lastOffset;

    /// <summary>Gets the number of lost messages, without those that were already deleted, or null if it is unknown.</summary>
    public long? Messages { get; } = messages;

    /// <inheritdoc/>
    public override string ToString() => LastOffset is null
        ? $"{Topic}/{Partition}: lost any messages from offset {FirstOffset} on (count unknown)"
        : $"{Topic}/{Partition}: lost offsets {FirstOffset} to {LastOffset} (count {Messages})";
}
