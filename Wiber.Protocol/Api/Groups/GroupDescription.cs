using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>Describes a consumer group.</summary>
public sealed record GroupDescription
{
    public required string Group { get; init; }

    /// <summary>
    /// Gets the kind of group: <c>wiber</c>, <c>queue</c>, or <c>kafka</c> for Kafka clients.
    /// </summary>
    public string? Kind { get; init; }

    /// <summary>Gets the group state: <c>empty</c>, <c>rebalancing</c> or <c>stable</c>.</summary>
    public required string State { get; init; }

    /// <summary>Gets the generation, which increases whenever the members or their assignments change.</summary>
    public required long Generation { get; init; }

    /// <summary>Gets the number of messages that were removed before the group finished them, since its last reset.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Expired { get; init; }

    /// <summary>Gets the sum of the <see cref="GroupPartition.Lag"/> of all partitions.</summary>
    public required long Lag { get; init; }

    /// <summary>Gets a value indicating whether the group is paused.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Paused { get; init; }

    /// <summary>Gets the job counts of a queue, or null for other kinds of group.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public QueueJobs? Jobs { get; init; }

    public required IReadOnlyList<GroupMemberDescription> Members { get; init; }

    public required IReadOnlyList<GroupPartition> Partitions { get; init; }

    /// <summary>The state that front ends show.</summary>
    internal string DisplayState => Jobs is null
        ? DescribeState(State, Paused, Partitions.Any(each => each.Stuck))
        : StatusOf(Paused, Jobs.Failing, Lag > 0, Members.Count > 0);

    internal static string DescribeState(string state, bool isPaused, bool isFailing) => isPaused ? "paused" : isFailing ? "failing" : state;

    /// <summary>Returns the display name of a member, which may have left.</summary>
    internal string NameOf(string member) => WorkerName.Of(member, Members.FirstOrDefault(each => each.Member == member)?.Client);

    /// <summary>
    /// The first that applies: <c>paused</c>, <c>failing</c>, <c>idle</c> without due jobs, <c>unattended</c> without workers, or
    /// <c>active</c>.
    /// </summary>
    internal static string StatusOf(bool isPaused, bool isFailing, bool hasJobs, bool hasWorkers) =>
        isPaused ? "paused" : isFailing ? "failing" : !hasJobs ? "idle" : hasWorkers ? "active" : "unattended";
}

/// <summary>Counts the jobs of a queue by state.</summary>
public sealed record QueueJobs
{
    /// <summary>Gets the number of unfinished jobs that are neither running nor retrying.</summary>
    public required long Waiting { get; init; }

    /// <summary>Gets the number of postponed and delayed jobs, which <see cref="Waiting"/> includes.</summary>
    public long Postponed { get; init; }

    /// <summary>Gets the number of jobs that workers have leased.</summary>
    public required int Running { get; init; }

    /// <summary>Gets the number of jobs that failed and wait for their next attempt.</summary>
    public required int Retrying { get; init; }

    /// <summary>Gets the number of dead jobs that have not been retried or cancelled.</summary>
    public required long Dead { get; init; }

    /// <summary>
    /// Gets a value indicating whether the queue holds as many runnable jobs in memory as it can, and reads no more until some finish.
    /// </summary>
    public bool Full { get; init; }

    /// <summary>Gets the number of jobs that succeeded since the last reset.</summary>
    public long Done { get; init; }

    /// <summary>Gets the number of jobs that were cancelled, or whose messages were deleted or compacted away.</summary>
    public long Cancelled { get; init; }

    /// <summary>Gets the number of jobs whose messages retention removed before they finished.</summary>
    public long Expired { get; init; }

    /// <summary>Gets the limit of running jobs across all workers, or null if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int? MaxRunning { get; init; }

    /// <summary>Gets when the last waiting job can start if the rate limit is holding the jobs, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? RateLimitedUntil { get; init; }

    /// <summary>Gets the policy of a queue, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public QueuePolicy? Policy { get; init; }

    /// <summary>Gets a value indicating whether the queue has a dead job, or a job that keeps failing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Failing { get; init; }

    /// <summary>The jobs in the state <c>waiting</c>, which front ends show beside the postponed ones.</summary>
    internal long Ready => Waiting - Postponed;
}

/// <summary>Represents the consumer groups of a cluster.</summary>
internal sealed record GroupList
{
    public required IReadOnlyList<GroupSummary> Groups { get; init; }
}

/// <summary>Summarizes a consumer group.</summary>
public sealed record GroupSummary
{
    public required string Group { get; init; }

    /// <summary>
    /// Gets the kind of group: <c>wiber</c>, <c>queue</c>, or <c>kafka</c> for Kafka clients.
    /// </summary>
    public string? Kind { get; init; }

    /// <summary>Gets the group state: <c>empty</c>, <c>rebalancing</c> or <c>stable</c>.</summary>
    public required string State { get; init; }

    public required long Generation { get; init; }

    public required int MemberCount { get; init; }

    /// <summary>Gets the number of partitions with a committed offset.</summary>
    public required int OffsetCount { get; init; }

    /// <summary>Gets the number of unprocessed messages, or null from a Kafka cluster.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Lag { get; init; }

    /// <summary>Gets a value indicating whether a queue is <see cref="QueueJobs.Failing"/>, or a group has a stuck partition.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Failing { get; init; }

    /// <summary>Gets a value indicating whether the group is paused.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Paused { get; init; }

    /// <inheritdoc cref="GroupDescription.DisplayState"/>
    internal string DisplayState => Kind == "queue"
        ? GroupDescription.StatusOf(Paused, Failing, Lag > 0, MemberCount > 0)
        : GroupDescription.DescribeState(State, Paused, Failing);
}

/// <summary>Describes a member of a consumer group.</summary>
public sealed record GroupMemberDescription
{
    public required string Member { get; init; }

    /// <summary>Gets the display name that the member reported.</summary>
    public string? Client { get; init; }

    public required IReadOnlyList<string> Topics { get; init; }

    public required int SessionTimeoutMs { get; init; }

    /// <summary>Gets the number of assigned partitions.</summary>
    public required int PartitionCount { get; init; }

    /// <summary>Gets the number of assigned partitions that are being revoked.</summary>
    public required int RevokingCount { get; init; }

    /// <summary>Gets the number of jobs that a queue's member has leased.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Running { get; init; }
}

/// <summary>Describes a partition that a group consumes or has a committed offset in.</summary>
public sealed record GroupPartition
{
    public required string Topic { get; init; }

    public required int Partition { get; init; }

    /// <summary>Gets the committed offset, or null if there is none.</summary>
    public long? Offset { get; init; }

    /// <summary>
    /// Gets a value indicating whether this partition of a Kafka cluster has no reachable leader. Its end offset and lag are then
    /// 0.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Offline { get; init; }

    /// <summary>Gets the offset after the last message.</summary>
    public required long EndOffset { get; init; }

    /// <summary>Gets the number of messages between the group's position and the end of the partition.</summary>
    /// <remarks>On Kafka, it is the number of offsets, or 0 if none of them has a message.</remarks>
    public required long Lag { get; init; }

    /// <summary>Gets the part of <see cref="Lag"/> that cannot be read until an open transaction ends.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Blocked { get; init; }

    /// <summary>Gets a value indicating whether the message at <see cref="Offset"/> keeps failing, and blocks the partition.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Stuck { get; init; }

    /// <summary>Gets the member that the partition is assigned to, or null.</summary>
    public string? Member { get; init; }

    /// <summary>Gets a value indicating whether the partition is being revoked from that member.</summary>
    public bool Revoking { get; init; }
}
