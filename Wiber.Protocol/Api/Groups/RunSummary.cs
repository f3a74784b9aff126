using System.Text.Json.Serialization;

namespace Wiber.Client.Api.Groups;

/// <summary>
/// Describes a run: a job, the jobs that name it as their parent, and theirs. The counts include that first job.
/// </summary>
public sealed class RunSummary
{
    /// <summary>
    /// Gets the run's ID: <c>SCHEDULE@TIME</c> if a schedule started it, or else <c>QUEUE/ID</c> of its first job.
    /// </summary>
    public required string Id { get; init; }

    /// <summary>
    /// Gets the outcome: <c>running</c> while a job is unfinished, or else <c>dead</c> if a job is, <c>cancelled</c> if a job
    /// was, and otherwise <c>done</c>.
    /// </summary>
    public string State =>
        (Unfinished > 0 ? JobStatus.Running : Dead > 0 ? JobStatus.Dead : Cancelled > 0 ? JobStatus.Cancelled : JobStatus.Done)
            .ToName();

    /// <summary>Gets the number of jobs that have not ended.</summary>
    public long Unfinished { get; init; }

    /// <summary>Gets the number of jobs that succeeded.</summary>
    public long Done { get; init; }

    /// <summary>Gets the number of dead jobs.</summary>
    public long Dead { get; init; }

    /// <summary>Gets the number of jobs that were cancelled, have expired, or were deleted with their queue.</summary>
    public long Cancelled { get; init; }

    /// <summary>
    /// Gets the number of jobs that have been dead, including those that were then retried or cancelled.
    /// </summary>
    public long Died
    {
        // A test that creates a summary may set only Dead.
        get => Math.Max(field, Dead);
        init;
    }

    /// <summary>Gets when the run started.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>Gets when its last job ended, or null while a job is unfinished.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? EndedAt { get; init; }

    internal long Total => Unfinished + Done + Dead + Cancelled;

    /// <summary>Returns the counts that are not zero, as in "3 dead, 1998 done" or "3 cancelled, 1998 done (3 died)".</summary>
    public override string ToString() => string.Join(", ",
        new (long Count, string State)[] { (Dead, "dead"), (Cancelled, "cancelled"), (Unfinished, "unfinished"), (Done, "done") }
            .Where(each => each.Count > 0).Select(each => $"{each.Count} {each.State}")) + (Died > Dead ? $" ({Died} died)" : "");

    /// <summary>A job is a run before its first child starts, although the cluster stores none.</summary>
    internal static RunSummary OfChildless(QueueJob job) => new()
    {
        Id = ParentJob.NameOf(job.Queue, job.Id),
        Unfinished = job.HasEnded ? 0 : 1,
        Done = job.Status == JobStatus.Done ? 1 : 0,
        Dead = job.Status == JobStatus.Dead ? 1 : 0,
        Cancelled = job.Status > JobStatus.Dead ? 1 : 0,
        StartedAt = job.LastAttempt?.StartedAt ?? job.Since ?? default,
        EndedAt = !job.HasEnded ? null : job.LastAttempt?.StartedAt.AddMilliseconds(job.LastAttempt.DurationMs) ?? job.Since,
    };

    /// <summary>The time from the start to the end, or until now.</summary>
    internal TimeSpan Measure(DateTimeOffset now) => (EndedAt ?? now) - StartedAt is { Ticks: > 0 } time ? time : TimeSpan.Zero;
}
