using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>
/// Describes the failed jobs of a queue whose errors differ only in timestamps, GUIDs, and each job's own ID, key and payload values.
/// </summary>
public sealed record JobCause
{
    /// <summary>Gets the ID for <see cref="JobFilter.Cause"/>. A later release may group errors differently.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the queue name.</summary>
    public required string Queue { get; init; }

    /// <summary>Gets the error as one line, with an ellipsis for each such value.</summary>
    public required string Text { get; init; }

    /// <summary>Gets the file and line that raised the error, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Location { get; init; }

    /// <summary>Gets the number of jobs.</summary>
    public long Count { get; init; }

    /// <summary>Gets the earliest of the jobs' last failures, or null if it is unknown.</summary>
    public DateTimeOffset? FirstFailedAt { get; init; }

    /// <summary>Gets the latest failure, or null if it is unknown.</summary>
    public DateTimeOffset? LastFailedAt { get; init; }

    /// <summary>Gets the ID or handle of an example: the job that failed last. It is null in a <see cref="WorkProblem"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Job { get; init; }

    /// <summary>Gets the whole error of <see cref="Job"/>, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Error { get; init; }

    /// <summary>Gets the value for <see cref="JobFilter.AsOf"/> that excludes the jobs that failed after they were counted.</summary>
    public long AsOf { get; init; }

    /// <summary>Returns the count and the text, as in "1200 × the database is offline".</summary>
    public override string ToString() => FormattableString.Invariant($"{Count} × {Text}");

    /// <summary>Adds the jobs of the same cause.</summary>
    internal JobCause Add(JobCause other) => (other.AsOf >= AsOf ? other : this) with
    {
        Count = Count + other.Count,
        FirstFailedAt = FirstFailedAt is null || other.FirstFailedAt < FirstFailedAt ? other.FirstFailedAt : FirstFailedAt,
    };
}

/// <summary>Represents failed jobs by cause.</summary>
public sealed class JobCauseList
{
    /// <summary>Gets the causes, the largest first.</summary>
    public required IReadOnlyList<JobCause> Causes { get; init; }

    /// <summary>Gets the number of failed jobs. It exceeds the sum of <see cref="Causes"/> if there are more than 10,000 causes.</summary>
    public long Count { get; init; }

    /// <summary>
    /// Gets the filter that selects exactly the counted jobs, and no job that fails later. Set its <see cref="JobFilter.Cause"/> to
    /// select the jobs of one cause.
    /// </summary>
    [JsonIgnore]
    public JobFilter Filter { get; internal set; }

    /// <summary>Gets a notice that the count omits queues that the caller sees but may not read, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; init; }

    /// <summary>The ID of the selected run. A schedule's name could select a newer run in the next request.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? Run { get; set; }

    /// <summary>The cursor of the next page, or null.</summary>
    [JsonInclude]
    internal string? Next { get; set; }
}
