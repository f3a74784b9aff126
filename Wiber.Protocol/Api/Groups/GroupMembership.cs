using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>Represents a request to join a consumer group.</summary>
public sealed record GroupJoin
{
    /// <summary>Gets the topics to consume. They do not have to exist yet.</summary>
    public required IReadOnlyList<string> Topics { get; init; }

    /// <summary>
    /// Gets how long the member can go without a heartbeat before its partitions are reassigned: 1,000 to 300,000 milliseconds,
    /// or null for 10,000.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? SessionTimeoutMs { get; init; }

    /// <summary>Gets the display name of the consumer, such as its host and process.</summary>
    public string? Client { get; init; }

    /// <summary>Gets a value indicating whether the member leases single jobs from an existing queue instead of owning partitions.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Queue { get; init; }

    /// <summary>Gets <c>earliest</c>, <c>latest</c> or null. It has no effect, because its declaration determines where a queue starts.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? From { get; init; }
}

/// <summary>Represents the heartbeat of a group member.</summary>
public sealed record GroupHeartbeat
{
    /// <summary>Gets the value from the member's join response.</summary>
    public required long JoinedAt { get; init; }

    /// <summary>Gets the latest generation that the member knows.</summary>
    public required long Generation { get; init; }

    /// <summary>Gets the revoked partitions that the member has released.</summary>
    public IReadOnlyList<PartitionRef>? Released { get; init; }
}

/// <summary>Represents the partitions assigned to a group member.</summary>
public sealed record GroupAssignment
{
    public required string Group { get; init; }

    public required string Member { get; init; }

    /// <summary>
    /// Gets the log index of the join. It distinguishes this member from earlier ones with the same name, and accompanies all
    /// its requests.
    /// </summary>
    public required long JoinedAt { get; init; }

    /// <summary>Gets the generation, which increases whenever the members or their assignments change.</summary>
    public required long Generation { get; init; }

    /// <summary>Gets the session timeout in milliseconds.</summary>
    public required int SessionTimeoutMs { get; init; }

    /// <summary>Gets the assigned partitions.</summary>
    public required IReadOnlyList<AssignedPartition> Partitions { get; init; }

    /// <summary>Gets a value indicating whether the group is a queue, whose members have no partitions.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Queue { get; init; }

    /// <summary>Gets a value indicating whether the group is paused.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Paused { get; init; }

    /// <summary>
    /// Gets the cancelled jobs that a queue's member still holds, or null. Stop each one, then report it in
    /// <see cref="LeaseRequest.Released"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public IReadOnlyList<JobRange>? Cancelled { get; init; }

    /// <summary>Gets the policy of a queue, or null. The worker enforces its time limit and keeps the output.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public QueuePolicy? Policy { get; init; }

    /// <summary>Gets the jobs of the queue that clients follow, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<FollowedJob>? Followed { get; init; }
}

/// <summary>Represents a partition assigned to a member.</summary>
public sealed record AssignedPartition
{
    public required string Topic { get; init; }

    /// <summary>Gets the topic number, which changes if the topic is deleted and recreated.</summary>
    public required int TopicNumber { get; init; }

    public required int Partition { get; init; }

    /// <summary>
    /// Gets the offset of the first unprocessed message, or null if nothing is committed and the consumer chooses where to
    /// start.
    /// </summary>
    public long? Offset { get; init; }

    /// <summary>Gets the metadata stored with the offset.</summary>
    public string? Metadata { get; init; }

    /// <summary>
    /// Gets the number of attempts recorded for the message at the offset, or 0 if there were none or they are not counted. See
    /// <see cref="GroupAttempt"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Attempts { get; init; }

    /// <summary>Gets a value indicating whether the member must finish processing, commit, and release the partition.</summary>
    public bool Revoking { get; init; }

    /// <summary>Gets the topic and partition.</summary>
    [JsonIgnore]
    public PartitionRef Ref => new(Topic, Partition);
}

/// <summary>Identifies a partition of a topic.</summary>
public readonly record struct PartitionRef(string Topic, int Partition);
