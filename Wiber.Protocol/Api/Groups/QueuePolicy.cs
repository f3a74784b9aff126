using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>
/// Specifies how a queue runs and keeps its jobs. A worker's own option overrides it. In a request, null selects the default
/// or keeps the current value.
/// </summary>
public sealed record QueuePolicy
{
    // The time spans have other JSON names, so that the node rejects a field such as timeLimit instead of ignoring it.

    /// <summary>Gets <see cref="PauseMs"/> as a time span.</summary>
    [JsonIgnore]
    [JsonPropertyName("ignoredFirstPause")]
    public TimeSpan? FirstPause { get => ToTime(PauseMs); init => PauseMs = ToInt32(ToMs(value)); }

    /// <summary>Gets <see cref="PauseMsMax"/> as a time span.</summary>
    [JsonIgnore]
    [JsonPropertyName("ignoredLongestPause")]
    public TimeSpan? LongestPause { get => ToTime(PauseMsMax); init => PauseMsMax = ToInt32(ToMs(value)); }

    /// <summary>
    /// Gets <see cref="TimeLimitMs"/> as a time span. Zero and <see cref="Timeout.InfiniteTimeSpan"/> remove the limit.
    /// </summary>
    [JsonIgnore]
    [JsonPropertyName("ignoredTimeLimit")]
    public TimeSpan? TimeLimit
    {
        get => ToTime(TimeLimitMs);
        init => TimeLimitMs = value == Timeout.InfiniteTimeSpan ? 0 : ToMs(value);
    }

    /// <summary>
    /// Gets <see cref="RetentionMs"/> as a time span. Zero and <see cref="Timeout.InfiniteTimeSpan"/> keep the jobs.
    /// </summary>
    [JsonIgnore]
    [JsonPropertyName("ignoredRetention")]
    public TimeSpan? Retention
    {
        get => ToTime(RetentionMs);
        init => RetentionMs = value == Timeout.InfiniteTimeSpan ? 0 : ToMs(value);
    }

    /// <summary>
    /// Gets <see cref="StartWithinMs"/> as a time span. Zero and <see cref="Timeout.InfiniteTimeSpan"/> remove the deadline.
    /// </summary>
    [JsonIgnore]
    [JsonPropertyName("ignoredStartWithin")]
    public TimeSpan? StartWithin
    {
        get => ToTime(StartWithinMs);
        init => StartWithinMs = value == Timeout.InfiniteTimeSpan ? 0 : ToMs(value);
    }

    /// <summary>
    /// Gets the topic of a new queue's jobs. The default is the queue's name. Several queues can read one topic, and then share its
    /// retention. It is null in a response; see <see cref="QueueDescription.Topic"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Topic { get; init; }

    /// <summary>Gets the number of attempts before a job is dead, up to 1,000, or 0 for no limit. The default is 10.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Attempts { get; init; }

    /// <summary>Gets the first backoff in milliseconds, which doubles after each attempt. The default is 30 seconds.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PauseMs { get; init; }

    /// <summary>Gets the maximum backoff in milliseconds, up to one day. The default is 2 hours.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PauseMsMax { get; init; }

    /// <summary>Gets the time limit of an attempt in milliseconds, up to 7 days, or 0 for no limit. The default is 1 hour.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? TimeLimitMs { get; init; }

    /// <summary>
    /// Gets the age in milliseconds at which done jobs, their IDs and their records are deleted, or 0 to keep the jobs. The default
    /// is 7 days, but a topic that already exists keeps its retention. Unfinished and dead jobs never expire.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? RetentionMs { get; init; }

    /// <summary>Gets a value indicating whether workers store each job's output. The default is true.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? KeepOutput { get; init; }

    /// <summary>Gets the maximum number of running jobs across all workers, or 0 for no limit, which is the default.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? MaxRunning { get; init; }

    /// <summary>
    /// Gets the maximum rate at which all workers together start jobs, such as <c>30/m</c> or <c>100/15m</c>, or <c>0</c> for no limit,
    /// which is the default. Starts are spaced evenly, and retries count.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? RateLimit { get; init; }

    /// <summary>
    /// Gets how many milliseconds a job that can run may wait for a worker before it is dead, from a second to 366 days, or 0 for no
    /// deadline, which is the default. A pause, an outage of the cluster and a wait for the queue's limits do not count.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? StartWithinMs { get; init; }

    private static TimeSpan? ToTime(long? ms) => ms is { } value
        ? TimeSpan.FromTicks(long.CreateSaturating((Int128)value * TimeSpan.TicksPerMillisecond))
        : null;

    /// <summary>Rounds away from zero, which means no limit.</summary>
    private static long? ToMs(TimeSpan? time) => time is { Ticks: var ticks }
        ? (ticks / TimeSpan.TicksPerMillisecond) + Math.Sign(ticks % TimeSpan.TicksPerMillisecond)
        : null;

    /// <summary>A value that is too large stays so, and the node rejects it.</summary>
    private static int? ToInt32(long? ms) => ms is { } value ? int.CreateSaturating(value) : null;
}

/// <summary>Describes a queue.</summary>
public sealed record QueueDescription
{
    /// <summary>Gets the queue name.</summary>
    public required string Queue { get; init; }

    /// <summary>Gets the topic of its jobs.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the further topics of a queue that an earlier release created without a policy, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? OtherTopics { get; init; }

    /// <summary>Gets the policy, in which no value is null, except for the topic and the optional limits that are not set.</summary>
    public required QueuePolicy Policy { get; init; }

    /// <summary>Gets a value indicating whether the queue is paused.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Paused { get; init; }

    /// <summary>Gets a warning if the request skipped existing messages, or if the queue has no policy; otherwise null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; init; }
}
