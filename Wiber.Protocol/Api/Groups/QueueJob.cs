using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>Describes a job of a queue. The position of its message identifies it.</summary>
public sealed class QueueJob
{
    /// <summary>The header of a delayed job: its due time in calendar time, as decimal microseconds since 1970.</summary>
    internal const string DueHeader = "wiber-job-due";

    private int _attempts;

    /// <summary>Gets the queue name.</summary>
    public required string Queue { get; init; }

    public required string Topic { get; init; }

    /// <summary>Gets the topic number, which changes if the topic is deleted and recreated.</summary>
    public int TopicNumber { get; init; }

    public int Partition { get; init; }

    public long Offset { get; init; }

    /// <summary>
    /// Gets the state. An unfinished job is <c>waiting</c>, <c>running</c>, <c>cancelling</c>, <c>retrying</c> or
    /// <c>postponed</c>, which includes delayed jobs. A job ends as <c>done</c>, <c>dead</c>, <c>cancelled</c> or <c>expired</c>.
    /// The state is <c>unknown</c> if the queue will not run the message and has no record of its outcome.
    /// </summary>
    public required string State { get; init; }

    /// <summary>Gets the message ID, or null if the message was removed.</summary>
    public string? Id { get; init; }

    /// <summary>Gets the message key as text, or null.</summary>
    public string? Key { get; init; }

    /// <summary>Gets the first 200 bytes of the payload as text, or null if the message was removed.</summary>
    public string? Preview { get; init; }

    /// <summary>Gets up to 4 KiB of the payload if the job has an error and <see cref="Preview"/> is truncated; otherwise null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? LongPreview { get; init; }

    /// <summary>Gets the number of attempts, including a running one. A job that is done has it only with kept output.</summary>
    [JsonIgnore]
    public int Attempts { get => _attempts; init => _attempts = value; }

    /// <summary>Gets the member that holds the job, or else the one whose attempt failed last, or null.</summary>
    public string? Worker { get; init; }

    /// <summary>Gets when a running job was leased, an unsuccessful job ended, or any other job was published.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Gets when a retrying, postponed or delayed job can run.</summary>
    public DateTimeOffset? NextRetry { get; init; }

    /// <summary>Gets the reason for the last failure, or null.</summary>
    public string? LastError { get; init; }

    /// <summary>Gets the display name of <see cref="Worker"/>, by default HOST/PID, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Client { get; init; }

    /// <summary>Gets when the last failure occurred, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? FailedAt { get; init; }

    /// <summary>Gets the latest progress or line of output of a running job, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Progress { get; init; }

    /// <summary>Gets the last attempt whose output was kept, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JobAttempt? LastAttempt { get; init; }

    /// <summary>Gets the caller that last cancelled or retried the job by hand, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ChangedBy { get; init; }

    /// <summary>Gets when the job was last cancelled or retried by hand, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? ChangedAt { get; init; }

    /// <summary>Gets the ID of the run that the job was started in, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Parent { get; init; }

    /// <summary>Gets the ID of the run that a postponed job waits for, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? WaitsFor { get; init; }

    /// <summary>Gets the <see cref="QueueJobs.RateLimitedUntil"/> of the queue if this job is waiting, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? RateLimitedUntil { get; init; }

    /// <summary>
    /// Gets the run that begins with this job, or null if it is neither a parent nor was started by a schedule.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RunSummary? Run { get; init; }

    /// <summary>For a job that was started after a run, the depth of that run, from 1; otherwise null.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal int? FollowUpLevel { get; set; }

    /// <summary>Null for a state of a later release, which counts as unfinished.</summary>
    internal JobStatus? Status => JobStatusNames.Parse(State);

    /// <summary>The time for a table: the job's latest known event.</summary>
    internal DateTimeOffset? Time => Status switch
    {
        JobStatus.Done => LastAttempt?.StartedAt,
        JobStatus.Waiting or JobStatus.Retrying => FailedAt,
        _ => null,
    } ?? Since;

    /// <summary>The current or last worker for display, with its host and process if they are known.</summary>
    internal string? WorkerLabel =>
        Worker is null ? LastAttempt is { } last ? $"{last.Host}/{last.ProcessId}" : null
        : WorkerName.Of(Worker, Client) is var name && (Client is null || Client == name) ? name
        : $"{name} ({Client})";

    /// <summary>Null if the queue keeps no attempts. JSON omits it then, because earlier clients reject null.</summary>
    [JsonInclude]
    [JsonPropertyName("attempts")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal int? RecordedAttempts
    {
        get => Status is JobStatus.Done or JobStatus.Unknown && _attempts == 0 ? null : _attempts;
        set => _attempts = value ?? 0;
    }

    internal bool HasEnded => Status >= JobStatus.Done;

    /// <summary>Whether an unfinished job has a failed attempt.</summary>
    internal bool HasFailed => Attempts > (Status == JobStatus.Running ? 1 : 0);

    /// <summary>Cancelling a dead job discards its dead letter.</summary>
    internal bool CanCancel => !HasEnded || Status == JobStatus.Dead;

    internal bool CanRetry => Status is JobStatus.Retrying or JobStatus.Postponed or JobStatus.Dead && WaitsFor is null;

    /// <summary>Returns the job's position, which cancels, retries or awaits it.</summary>
    public JobRange ToRange() => Topic == PlannedDelivery.WaitingTopic && NextRetry is not null
        ? new() { Topic = Topic, Partition = Partition, Offset = Offset, Id = Id, DeliverAt = NextRetry }
        : new() { Topic = Topic, TopicNumber = TopicNumber, Partition = Partition, Offset = Offset };

    /// <summary>Returns one line for a table: what the job waits for, its progress, or its last error.</summary>
    internal string? DescribeLatest(int errorCharsMax = JobError.SummaryCharsMax) =>
        WaitsFor is not null ? $"waits for run {WaitsFor}"
        : RateLimitedUntil is not null && LastError is null ? "waits for the rate limit"
        : Progress ?? (LastError is null ? null : JobError.Summarize(LastError, errorCharsMax));
}

/// <summary>Represents a page of a queue's jobs.</summary>
public sealed class JobPage
{
    /// <summary>The maximum number of jobs in a page, and in one request about given jobs.</summary>
    internal const int JobsMax = 1_000;

    public required IReadOnlyList<QueueJob> Jobs { get; init; }

    /// <summary>Gets the cursor of the next page, or null after the last page. A page that has a cursor can be empty.</summary>
    public string? Next { get; init; }

    /// <summary>Gets the run whose jobs are listed across queues, or null in a page of one queue.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RunSummary? Run { get; init; }

    /// <summary>Gets a notice that a search omits queues that the caller sees but may not read, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; init; }

    /// <summary>The outputs of those jobs that have one, or null if they were not requested.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<JobOutput>? Outputs { get; set; }

    /// <summary>The index of each job in the request of a watch; otherwise null.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<int>? Indexes { get; set; }
}
