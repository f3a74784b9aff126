using System.Text.Json.Serialization;

namespace Wiber.Client.Api;

/// <summary>Represents work that is not done, or that will stop soon, as a node reports it.</summary>
public sealed record WorkProblem
{
    internal const string DeadJobs = "dead_jobs";
    internal const string DeadRun = "dead_run";
    internal const string UnclearLetters = "unclear_letters";
    internal const string FailingJobs = "failing_jobs";
    internal const string FailingWorker = "failing_worker";
    internal const string StalledGroup = "stalled_group";
    internal const string ExpiringWork = "expiring_work";
    internal const string ExpiringToken = "expiring_token";

    /// <summary>The minutes without a commit after which a Kafka group is stalled: the default of <c>max.poll.interval.ms</c>.</summary>
    internal const int StalledMinutes = 5;

    /// <summary>
    /// Gets the kind: <c>dead_jobs</c>, <c>failing_jobs</c>, <c>failing_worker</c>, <c>stalled_group</c>, <c>expiring_work</c>,
    /// <c>expiring_token</c>, <c>unclear_letters</c>, or <c>dead_run</c> for a schedule's part of a queue's dead jobs. A newer node can
    /// report other kinds.
    /// </summary>
    public required string Kind { get; init; }

    /// <summary>Gets the name of the queue, group or token.</summary>
    public required string Name { get; init; }

    /// <summary>Gets the number of dead or failing jobs, of letters or expiring messages, or of a worker's failed attempts.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Count { get; init; }

    /// <summary>Gets the latest error of the jobs as one line, or null if it is unknown or the token may not read the topic.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Error { get; init; }

    /// <summary>
    /// Gets up to three of the largest causes of a queue's dead jobs, or null if they are still being counted or the token may not
    /// read the topic.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<JobCause>? Causes { get; init; }

    /// <summary>
    /// Gets the ID or handle of the job with the latest error, or null if it is unknown or the token may not read the topic.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Job { get; init; }

    /// <summary>Gets the time at which that job failed, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? FailedAt { get; init; }

    /// <summary>Gets the schedule of the dead run, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Schedule { get; init; }

    /// <summary>Gets the ID of the dead run, or null if there is none or the token may not read the schedule's topic.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Run { get; init; }

    /// <summary>Gets the display name of the failing worker, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Worker { get; init; }

    /// <summary>Gets the topic of the unclear letters, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Topic { get; init; }

    /// <summary>Gets the time at which the token expires, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? ExpiresAt { get; init; }
}
