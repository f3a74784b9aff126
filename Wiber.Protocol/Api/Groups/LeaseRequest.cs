using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>Represents a queue worker's request to report the results of its jobs and to lease more.</summary>
public sealed record LeaseRequest
{
    /// <summary>The most jobs that a worker holds: twice its usual prefetch, if it is distant and still reads the messages of its leases.</summary>
    internal const int HeldJobsMax = 4_000;

    internal const int OutputsMax = 1_000;
    internal const int ProgressMax = 256;

    /// <summary>Gets the value from the member's join response.</summary>
    public required long JoinedAt { get; init; }

    /// <summary>
    /// Gets the highest <see cref="LeaseResponse.Lease"/> that the member has received, or 0. The results apply only to jobs of
    /// that lease or earlier ones. Keep the value when you repeat a request whose outcome is unknown.
    /// </summary>
    public required long After { get; init; }

    /// <summary>Gets the maximum number of jobs to lease, up to 1,000. With 0, the request only reports results.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Max { get; init; }

    /// <summary>Gets the jobs that succeeded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<JobRange>? Acknowledged { get; init; }

    /// <summary>Gets the jobs that the member returns to the queue without counting an attempt.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<JobRange>? Released { get; init; }

    /// <summary>Gets the job of a <see cref="LeaseResponse.Alone"/> lease that is about to start.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<JobRange>? Started { get; init; }

    /// <summary>Gets the jobs that failed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<JobFailure>? Failed { get; init; }

    /// <summary>Gets the output of a job that the member holds. It is durable no later than the results.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JobOutput? Output { get; init; }

    /// <summary>Gets the <see cref="Output"/> of up to 1,000 jobs.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<JobOutput>? Outputs { get; init; }

    /// <summary>Gets the progress of up to 256 running jobs. It replaces the member's previous report.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<JobProgress>? Progress { get; init; }

    /// <inheritdoc cref="GroupAttempt.Attempts"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Attempts { get; init; }

    /// <inheritdoc cref="GroupAttempt.PauseMs"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PauseMs { get; init; }

    /// <inheritdoc cref="GroupAttempt.PauseMsMax"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PauseMsMax { get; init; }

    /// <inheritdoc cref="GroupAttempt.DeadTopic"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? DeadTopic { get; init; }

    /// <summary>Gets lines of a job in <see cref="GroupAssignment.Followed"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PrintedLines? Printed { get; init; }
}

/// <summary>Identifies jobs at consecutive offsets of a partition.</summary>
public sealed record JobRange
{
    public required string Topic { get; init; }

    /// <summary>Gets the topic number from the lease, or null to accept whichever topic has the name.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? TopicNumber { get; init; }

    public required int Partition { get; init; }

    /// <summary>Gets the offset of the first job.</summary>
    public required long Offset { get; init; }

    /// <summary>Gets the number of jobs, or null for one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Count { get; init; }

    /// <summary>
    /// Gets how long to postpone the jobs in milliseconds, up to 366 days. It is valid only in
    /// <see cref="LeaseRequest.Released"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long? DelayMs { get; init; }

    /// <summary>Gets the ID of a delayed message for a queue, which finds its job after it has left this position.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Id { get; init; }

    /// <summary>Gets when that delayed message is due.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? DeliverAt { get; init; }
}

/// <summary>Reports the progress of a running job. The leader keeps it in memory only.</summary>
public sealed record JobProgress
{
    internal const int CharsMax = 200;

    /// <summary>Gets the position of the job.</summary>
    public required JobRange Job { get; init; }

    /// <summary>Gets the progress, up to 200 characters.</summary>
    public required string Text { get; init; }
}

/// <summary>Reports that an attempt at a job failed.</summary>
public sealed record JobFailure
{
    /// <summary>
    /// Precedes the part of <see cref="Reason"/> that only the job's last error shows. Older nodes would reject a separate field.
    /// </summary>
    internal const string DetailSeparator = "\u001e\n";

    public required string Topic { get; init; }

    /// <summary>Gets the topic number from the lease, or null to accept whichever topic has the name.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? TopicNumber { get; init; }

    public required int Partition { get; init; }

    public required long Offset { get; init; }

    /// <summary>Gets the reason for the failure. A dead letter keeps its first 4,000 bytes.</summary>
    public required string Reason { get; init; }
}
