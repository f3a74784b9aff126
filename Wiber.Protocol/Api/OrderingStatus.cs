namespace Wiber.Client.Api;

/// <summary>Represents the combined buffer state and counters of a node's timestamp-ordered reads.</summary>
public sealed record OrderingStatus
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the number of open reads.</summary>
    public required int Readers { get; init; }

    /// <summary>Gets the number of messages held back.</summary>
    public required int Held { get; init; }

    /// <summary>Gets the maximum number of messages that can be held back.</summary>
    public required int HeldMax { get; init; }

    /// <summary>Gets the fraction of that capacity in use, from 0 to 1.</summary>
    public required double Utilization { get; init; }

    /// <summary>Gets the size of the held messages in bytes.</summary>
    public required long HeldBytes { get; init; }

    /// <summary>Gets the number of messages that are ready for their readers.</summary>
    public required int Deliverable { get; init; }

    /// <summary>Gets the number of messages delivered.</summary>
    public required long Delivered { get; init; }

    /// <summary>Gets the number of messages delivered after a message that arrived later.</summary>
    public required long Reordered { get; init; }

    /// <summary>Gets the number of messages that arrived too late to be ordered.</summary>
    public required long Late { get; init; }

    /// <summary>Gets the average time since the leader accepted the held messages, in milliseconds.</summary>
    public required double AverageAgeMs { get; init; }

    /// <summary>Gets the time since the leader accepted the oldest held message, in milliseconds.</summary>
    public required double OldestAgeMs { get; init; }

    /// <summary>Gets up to 100 of the held messages, in delivery order.</summary>
    public required IReadOnlyList<HeldMessage> Next { get; init; }
}

/// <summary>Represents a message that a timestamp-ordered read is holding back.</summary>
public sealed record HeldMessage
{
    /// <summary>Gets the topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the partition.</summary>
    public required int Partition { get; init; }

    /// <summary>Gets the offset within the partition.</summary>
    public required long Offset { get; init; }

    /// <summary>Gets the message ID.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the time at which the leader accepted the message.</summary>
    public required DateTimeOffset Timestamp { get; init; }

    /// <summary>Gets the timestamp by which the message is ordered.</summary>
    public required DateTimeOffset CorrectedTimestamp { get; init; }
}

/// <summary>Represents the messages that a node's timestamp-ordered reads were forced to release.</summary>
public sealed record ForcedMessages
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the number of messages released.</summary>
    public required int Forced { get; init; }

    /// <summary>Gets up to 100 of the released messages, in delivery order.</summary>
    public required IReadOnlyList<HeldMessage> Messages { get; init; }
}
