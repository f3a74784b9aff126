using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>Represents a request to commit offsets.</summary>
public sealed record GroupCommit
{
    /// <summary>
    /// Gets the member that owns the partitions, or null for a standalone consumer while the group has no members.
    /// </summary>
    public string? Member { get; init; }

    /// <summary>
    /// Gets the value from the member's join response, which fences replaced members, or null without a member.
    /// </summary>
    public long? JoinedAt { get; init; }

    /// <summary>Gets the offsets to commit.</summary>
    public required IReadOnlyList<CommitOffset> Offsets { get; init; }
}

/// <summary>Represents the offset at which a group resumes in a partition.</summary>
public sealed record CommitOffset
{
    public required string Topic { get; init; }

    /// <summary>Gets the topic number from the assignment, or null to accept whichever topic has the name.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? TopicNumber { get; init; }

    public required int Partition { get; init; }

    /// <summary>Gets the offset of the first unprocessed message. After processing offset 41, commit 42.</summary>
    public required long Offset { get; init; }

    /// <summary>
    /// Gets the offset at which the group started, if it skipped the earlier messages. These do not count as finished for
    /// <see cref="TopicSettings.DeleteFinished"/>. The default is the offset of the first commit, so specify 0 if the group skipped nothing.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? StartOffset { get; init; }

    /// <summary>Gets up to 256 bytes of text to store with the offset.</summary>
    public string? Metadata { get; init; }
}

/// <summary>Represents the result of an offset commit.</summary>
public sealed record CommitAnswer
{
    /// <summary>Gets the partitions for which the commit was rejected. The list is empty if all were accepted.</summary>
    public required IReadOnlyList<RefusedOffset> Refused { get; init; }

    /// <summary>
    /// Gets the current offsets of the partitions in which the commit had no effect because a later offset was already
    /// committed.
    /// </summary>
    public required IReadOnlyList<CommitOffset> Behind { get; init; }
}

/// <summary>Represents a partition for which a commit was rejected.</summary>
public sealed record RefusedOffset
{
    public required string Topic { get; init; }

    public required int Partition { get; init; }

    /// <summary>
    /// Gets the error code: <c>not_owner</c>, <c>unknown_partition</c> (also for a recreated topic), <c>offset_out_of_range</c>
    /// or <c>too_many_in_group</c>.
    /// </summary>
    public required string Code { get; init; }
}

/// <summary>
/// Specifies new offsets in a topic for a group without members. Set one of <see cref="To"/>, <see cref="Offset"/> and
/// <see cref="Time"/>.
/// </summary>
public sealed record GroupReset
{
    public required string Topic { get; init; }

    /// <summary>Gets the partition to reset, or null for all partitions.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Partition { get; init; }

    /// <summary>Gets the end to reset to: <c>earliest</c> or <c>latest</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? To { get; init; }

    /// <summary>Gets the offset to reset to.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Offset { get; init; }

    /// <summary>Gets the time to reset to. The group resumes at the first message stored at or after it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? Time { get; init; }
}
