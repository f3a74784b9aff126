using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>Represents the jobs that a queue leased to a worker, and the outcome of the results that the worker reported.</summary>
public sealed record LeaseResponse
{
    /// <summary>
    /// Gets the leased jobs: messages of one topic, oldest first, at most one per key. Ignore them unless <see cref="Lease"/> is
    /// greater than that of every earlier response.
    /// </summary>
    public required IReadOnlyList<Message> Messages { get; init; }

    /// <summary>Gets the number of the lease, or the request's <see cref="LeaseRequest.After"/> if there are no jobs.</summary>
    public required long Lease { get; init; }

    /// <summary>Gets the topic of the jobs, or null if there are none.</summary>
    public string? Topic { get; init; }

    /// <summary>Gets the number of that topic, which changes if the topic is deleted and recreated.</summary>
    public int? TopicNumber { get; init; }

    /// <summary>Gets the number of the next attempt at each of <see cref="Messages"/>, starting at 1.</summary>
    public required IReadOnlyList<int> Attempts { get; init; }

    /// <summary>
    /// Gets a value indicating whether the only job is suspected of crashing workers. Report it in
    /// <see cref="LeaseRequest.Started"/> before you run it; a crash after that counts as an attempt.
    /// </summary>
    public bool Alone { get; init; }

    /// <summary>Gets a value indicating whether the queue is paused.</summary>
    public bool Paused { get; init; }

    /// <summary>
    /// Gets a value indicating whether the queue limits its running jobs or its rate. Every leased job counts against the
    /// limit, so lease only for free slots.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Limited { get; init; }

    /// <summary>Gets the outcome of each reported failure, and the jobs that were dead-lettered because of crashes.</summary>
    public required IReadOnlyList<FailedJob> Failed { get; init; }

    /// <summary>Gets the acknowledged or started jobs that are unfinished and that the member does not hold.</summary>
    public required IReadOnlyList<JobRange> Refused { get; init; }

    /// <summary>
    /// For each of <see cref="Messages"/>, the run that it waited for as it was when the wait ended; null if none waited.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<RunSummary?>? Runs { get; set; }
}

/// <summary>Represents the outcome of a failed attempt at a job.</summary>
public sealed record FailedJob
{
    public required string Topic { get; init; }

    public required int Partition { get; init; }

    public required long Offset { get; init; }

    /// <summary>Gets the number of attempts counted for the job.</summary>
    public required int Attempt { get; init; }

    /// <summary>Gets the backoff in milliseconds before the job is leased again, or null if it will not be retried.</summary>
    public int? PauseMs { get; init; }

    /// <summary>Gets the location of the dead letter, or null if the job was not dead-lettered.</summary>
    public DeadLetterPlace? Dead { get; init; }

    /// <summary>Gets the last error of a job that did not run because its attempts exceed a lowered limit, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? LastError { get; init; }

    /// <inheritdoc cref="AttemptAnswer.DeadLetterError"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? DeadLetterError { get; init; }
}
