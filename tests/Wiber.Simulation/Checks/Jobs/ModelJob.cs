using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Jobs;

/// <summary>A job as <see cref="ModelQueue"/> expects it.</summary>
internal class ModelJob(JobId position, JobContent message, long startedUs)
{
    /// <summary>The <see cref="DelayedUntilUs"/> of a job that waits for its run.</summary>
    public const long HeldUs = long.MaxValue;

    public JobId Position => position;

    public JobContent Message => message;

    public long StartedUs { get; } = startedUs;

    /// <summary>Its position in the log among all jobs.</summary>
    public long Order { get; init; } = startedUs;

    public JobStatus State { get; set; } = JobStatus.Waiting;

    public bool IsUnfinished => State < JobStatus.Done;

    public bool IsDead => State == JobStatus.Dead && Copy is null;

    /// <summary>How it counts in its run.</summary>
    public RunOutcome Outcome => State switch
    {
        < JobStatus.Done => RunOutcome.Unfinished,
        JobStatus.Done => RunOutcome.Done,
        JobStatus.Dead => RunOutcome.Dead,
        _ => RunOutcome.Cancelled,
    };

    /// <summary>Whether a user can still cancel it.</summary>
    public bool IsOpen => IsUnfinished || State == JobStatus.Dead;

    /// <summary>Its position in the line of its key, or null if it is delayed or the queue has not read it.</summary>
    public long? Turn { get; set; }

    public bool IsDelayed { get; set; }

    public long? DelayedUntilUs => IsDelayed ? Due.LatestUs : null;

    /// <summary>Whether it waits for its run. Such a job is also delayed, without a time.</summary>
    public bool IsHeld { get; set; }

    /// <summary>Whether it was started after a run that is still kept. A copy has the value of <see cref="First"/>.</summary>
    public bool IsFollowUp { get; set; }

    /// <summary>Whether it is a follow-up that has no counts, or whose run has run a job again since it got them.</summary>
    public bool MustWait { get; set; }

    /// <summary>The time that a leader has seen it wait for a worker or its key since its state last changed.</summary>
    public long WaitedMs { get; set; }

    public int LeaseCount { get; set; }

    /// <summary>The time in its message. A scan before that time delays the job, unless it was retried by hand or is a copy.</summary>
    public long? HeaderDueUs { get; set; }

    /// <summary>When a retrying, postponed or delayed job is due. It is a range, because a backoff has jitter.</summary>
    public (long EarliestUs, long LatestUs) Due { get; set; }

    /// <summary>The number of failed attempts.</summary>
    public int Attempts { get; set; }

    public string? Worker { get; set; }

    /// <summary>The entry that has leased it.</summary>
    public LogIndex Lease { get; set; }

    /// <summary>Whether it was leased as a suspect of a crash.</summary>
    public bool IsAlone { get; set; }

    /// <summary>Whether its worker has reported the start, so that a crash can count as an attempt.</summary>
    public bool IsStarted { get; set; }

    /// <summary>Whether it has no attempts left, and its worker has yet to store the dead letter.</summary>
    public bool AwaitsLetter { get; set; }

    /// <summary>Whether its last failure was permanent or used its last attempt.</summary>
    public bool HasFailedForGood { get; set; }

    public bool IsLetterRejected { get; set; }

    /// <summary>Whether it was retried by hand, and so runs even without attempts left.</summary>
    public bool MustRun { get; set; }

    /// <summary>
    /// The user who cancelled or retried it, and when, or null if it need not show that. A reset has several entries, and so times.
    /// </summary>
    public (string By, long? AtUs)? Change { get; set; }

    /// <summary>When it ended, or null if it has not.</summary>
    public long? EndedUs { get; set; }

    /// <summary>When it was cancelled while it was dead.</summary>
    public long? DiscardedUs { get; set; }

    /// <summary>Whether a reset cancelled it, which another reset can undo.</summary>
    public bool IsSkipped { get; set; }

    /// <summary>How its message was removed, or null if it exists.</summary>
    public Removal? Removal { get; set; }

    /// <summary>Whether its message was deleted before the queue read it. The queue counts it as waiting until it reads that far.</summary>
    public bool WasDeletedUnread { get; set; }

    /// <summary>Whether its delay ended under a deadline. The queue then keeps that time, even before it has read the job.</summary>
    public bool WokeUnderDeadline { get; set; }

    /// <summary>Whether its message was older than the retention when retention ran.</summary>
    public bool IsPastRetention { get; set; }

    /// <summary>Whether it has ended and lost its message, so that it is no longer within the policy.</summary>
    public bool MayBeForgotten { get; set; }

    public JobId? Letter { get; set; }

    public bool IsLetterExpired { get; set; }

    /// <summary>Whether a client has read a letter of this job, and can send that back although the job has continued.</summary>
    public bool HadLetter { get; set; }

    /// <summary>The copy as which the job continues after its letter was sent back.</summary>
    public ModelJob? Copy { get; set; }

    /// <summary>The job that this one is a copy of.</summary>
    public ModelJob? Original { get; set; }

    public ModelJob First => Original?.First ?? this;

    public ModelJob Current => Copy?.Current ?? this;

    public ModelRecord? Record { get; set; }

    /// <summary>Whether it has waited with this record for a retry or a person in a declared queue, and has not ended since.</summary>
    public bool KeepsRecord { get; set; }

    public static string Describe(JobId position) => $"{position.Partition.Partition}/{position.Offset}";

    public override string ToString() => $"{Describe(position)} {State}";
}

internal sealed record JobContent(string Payload, string? Id, string? Key);

/// <summary>The record of a job's last recorded attempt.</summary>
internal sealed record ModelRecord(string Output, long StoredUs, bool IsPastRetention = false);

/// <summary>How a message was removed.</summary>
internal enum Removal
{
    Deleted,
    Trimmed,
}
