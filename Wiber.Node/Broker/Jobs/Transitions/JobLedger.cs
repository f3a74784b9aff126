using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

/// <summary>
/// Changes the jobs of a queue within one entry, counts each job once, and moves the offsets. <see cref="JobTransitions"/> does
/// this from <see cref="ClusterFeature.JobRows"/> on.
/// </summary>
internal abstract class JobLedger(GroupStep step, GroupEdit edit)
{
    /// <summary>The low bits of <see cref="JobState.Sequence"/> number the jobs of one entry; the others are its index.</summary>
    protected const int SequenceBits = 12;

    public GroupStep Step => step;

    public GroupEdit Edit => edit;

    public JobQueue Queue => edit.Group.Queue!;

    public OutcomeTotals Totals { get; set; } = edit.Group.Totals;

    /// <summary>The scan offset of each partition that the entry has changed.</summary>
    protected SortedDictionary<TopicPartition, long> ScanOffsets { get; } = [];

    public void CountFailure() => Totals = Totals with { FailureStreak = Totals.FailureStreak + 1 };

    /// <summary>A crash counts as an attempt only if no other job can have caused it, so an innocent job is never dead-lettered.</summary>
    public virtual JobState CountCrash(JobState state, JobNote note, bool wasOnlyJob)
    {
        bool wasStarted = state.Phase == JobPhase.Started;
        note = note with { Crashes = note.Crashes + 1 };
        if (!wasStarted || !wasOnlyJob)
        {
            return state with { IsSuspect = state.IsSuspect || wasStarted, Note = note };
        }

        CountFailure();
        return state with { Attempts = state.Attempts + 1, Note = note with { Error = JobNote.CrashError, MustRun = false } };
    }

    /// <summary>Returns the part of a failure's note that this ledger stores.</summary>
    public virtual JobNote? ToStored(JobNote note) => note;

    /// <summary>How a job ends whose message no longer exists, or null if it exists.</summary>
    public JobPhase? FindRemoval(JobId id) =>
        id.Offset < step.Topics.FindBounds(id.Partition)?.FirstOffset ? JobPhase.Expired
        : step.Topics.CountRetained(id.Partition, id.Offset, id.Offset + 1) == 0 ? JobPhase.Cancelled
        : null;

    /// <summary>Gives a job to a member, or changes the state of a job that stays with its holder.</summary>
    public abstract void Assign(Job job, JobState state);

    /// <summary>Makes a job wait instead of being leased if it may not run, and returns whether it did.</summary>
    public virtual bool TryDefer(Job job) => false;

    /// <summary>Ends a job that succeeded.</summary>
    public abstract void Acknowledge(Job job);

    /// <summary>Ends a job as dead, cancelled or expired.</summary>
    public abstract void End(Job job, JobPhase phase, JobId? letter = null);

    /// <summary>Takes a job from its holder. It ends instead of waiting if it was cancelled or its message was removed.</summary>
    public abstract void Return(Job job, JobState state);

    /// <summary>Applies a scan, unless it is outdated or the queue lacks the capacity.</summary>
    public bool TryAdd(JobScan scan)
    {
        bool IsNext(ScannedRange range) =>
            edit.Group.FindOffset(new TopicPartition(scan.Topic, range.Partition))?.NextToScan == range.From
            && range.To <= step.Topics.FindBounds(new TopicPartition(scan.Topic, range.Partition))?.EndOffset;

        if (scan.JobCount > step.Table.FindJobCapacity(Queue) || !scan.Ranges.All(IsNext))
        {
            return false;
        }

        Add(scan);
        return true;
    }

    /// <summary>Adds the jobs of a scan that starts at the scan offsets.</summary>
    public abstract void Add(JobScan scan);

    /// <summary>Brings up to this many due jobs of each of a member's topics into memory.</summary>
    public abstract void LoadDue(GroupMember member, int count);

    /// <summary>Cancels and retries jobs, and notes those that were sent back.</summary>
    public abstract GroupOutcome Steer(SteerJobs command);

    /// <summary>
    /// Ends a job whose message was deleted, or after a compaction those in backoff, which would block their keys until it ends.
    /// The other jobs of removed messages end when they are leased or returned.
    /// </summary>
    public abstract void EndRemoved(int topic, JobId? deleted);

    /// <summary>Ends the jobs that retention is about to remove. A running job can still succeed.</summary>
    public abstract void Expire(TopicPartition partition, long firstOffset);

    /// <summary>Stores the offsets and totals. Call it once, after all changes.</summary>
    public void Complete()
    {
        foreach ((TopicPartition partition, long scanOffset) in ScanOffsets)
        {
            long first = Math.Min(Queue.FindFirstUnfinished(partition) ?? scanOffset, scanOffset);
            edit.SetOffset(partition, new CommittedOffset(first, "") { ScanOffset = scanOffset }, keepsRows: true);
        }

        StoreTotals();
    }

    protected virtual void StoreTotals()
    {
        bool isResolved = Totals.Cancelled > edit.Group.Totals.Cancelled && Queue is { ErrorChars: 0, RetryingCount: 0 };
        edit.SetTotals(isResolved ? Totals with { FailureStreak = 0 } : Totals);
    }

    /// <summary>Counts a death as one failure in the streak, however many attempts it took.</summary>
    protected void CountDeath(int attempts) => Totals = Totals with { FailureStreak = Math.Max(0, Totals.FailureStreak - attempts) + 1 };
}
