using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>
/// Reports that a group's attempt to process a message has started or failed. The cluster keeps the count, so it survives
/// consumer and leader changes. Reporting an attempt also commits all earlier messages of the partition.
/// </summary>
public sealed record GroupAttempt
{
    /// <summary>
    /// Gets the member that owns the partition, or null for a standalone consumer while the group has no members.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Member { get; init; }

    /// <summary>Gets the value from the member's join response, or null without a member.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? JoinedAt { get; init; }

    public required string Topic { get; init; }

    /// <summary>Gets the topic number from the assignment, or null to accept whichever topic has the name.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? TopicNumber { get; init; }

    public required int Partition { get; init; }

    /// <summary>Gets the offset of the message.</summary>
    public required long Offset { get; init; }

    /// <summary>
    /// Gets the attempt number, starting at 1, which makes the request idempotent. Null increments the count, and 0 resets it.
    /// With a <see cref="Reason"/>, 0 also marks the partition as <see cref="GroupPartition.Stuck"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Attempt { get; init; }

    /// <summary>
    /// Gets the reason for the failure, or null for an attempt that is starting. A started attempt counts even if the consumer
    /// crashes without reporting a result.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Reason { get; init; }

    /// <summary>Gets the maximum number of attempts before the message is dead-lettered, or null for no limit.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Attempts { get; init; }

    /// <summary>
    /// Gets the backoff after the first attempt in milliseconds, or null for 1,000. It doubles after each further attempt.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PauseMs { get; init; }

    /// <summary>Gets the maximum backoff in milliseconds, or null for 60,000.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PauseMsMax { get; init; }

    /// <summary>
    /// Gets the dead-letter topic, or null to append <c>.dead</c> to the topic name. With null, messages of a topic whose name
    /// already has that suffix are retried indefinitely.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? DeadTopic { get; init; }
}

/// <summary>Represents the result of reporting an attempt.</summary>
public sealed record AttemptAnswer
{
    /// <summary>Gets the number of attempts counted for the message.</summary>
    public required int Attempt { get; init; }

    /// <summary>
    /// Gets the backoff before the next attempt in milliseconds, 0 for an attempt that is starting, or null if the group has
    /// moved past the message.
    /// </summary>
    public int? PauseMs { get; init; }

    /// <summary>Gets the location of the dead letter, or null if the message was not dead-lettered.</summary>
    public DeadLetterPlace? Dead { get; init; }

    /// <summary>
    /// Gets why the dead-letter topic rejects the message, or null. After the last attempt, the letter is then stored in
    /// <c>TOPIC.fallback.dead</c>. If that fails too, the message stays unfinished, and is dead-lettered after a backoff.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? DeadLetterError { get; init; }
}

/// <summary>Represents the location of a dead letter.</summary>
public sealed record DeadLetterPlace
{
    public required string Topic { get; init; }

    public required int Partition { get; init; }

    public required long Offset { get; init; }
}
