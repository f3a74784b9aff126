using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Api.Groups;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>
/// The rules of a queue, on a plain dictionary of jobs without any index or limit. Where the broker has a choice, such as which jobs
/// to lease, the model checks that the choice is allowed and then follows it.
/// </summary>
/// <param name="readTimeUs">Returns the timestamp of the last entry.</param>
/// <param name="isRead">Returns whether the queue has scanned a position, which it may do at any time.</param>
internal sealed partial class ModelQueue(Func<long> readTimeUs, Func<JobId, bool> isRead)
{
    private long _lastTurn;

    public SortedDictionary<JobId, ModelJob> Jobs { get; } = new(JobId.Order);

    /// <summary>The messages of the dead-letter topic, with their timestamps.</summary>
    public Dictionary<JobId, long> Letters { get; } = [];

    public ModelPolicy Policy { get; set; } = new();

    /// <summary>Whether the queue is undeclared, or has been.</summary>
    public bool WasUndeclared { get; set; }

    public bool IsPaused { get; set; }

    public int MaxRunning { get; set; }

    /// <summary>When the last job was leased under a rate limit.</summary>
    public long LastStartUs { get; set; }

    public (long Done, long Cancelled, long Expired) Totals { get; private set; }

    /// <summary>The jobs in the order of their positions, without those that continue as copies.</summary>
    public IEnumerable<ModelJob> Current => Jobs.Values.Where(job => job.Copy is null);

    public int RunningCount => Current.Count(job => job.Worker is not null);

    public int UncountedDeletions => Current.Count(IsUncounted);

    private long NowUs => readTimeUs();

    public bool IsUncounted(ModelJob job) => job.WasDeletedUnread && !isRead(job.Position);

    public ModelJob[] FindHeld(string worker) => [.. Current.Where(job => job.Worker == worker)];

    public void Start(JobId position, TestMessage message, long? dueUs, bool isDuplicate, bool isNoticed = true)
    {
        ModelJob? known = Jobs.Values.Where(job => message.Id is not null && job.Message.Id == message.Id && job.Original is null)
            .MaxBy(job => job.StartedUs);

        // The id of a deleted message stays taken for as long as the message would have stayed.
        Assert.True(known?.Removal == Removal.Deleted || isDuplicate == known is { Removal: null }, $"duplicate of {known}: {isDuplicate}");
        if (isDuplicate)
        {
            Assert.Equal(known!.Position, position);
            return;
        }

        var job = new ModelJob(position, message, NowUs) { HeaderDueUs = dueUs };
        if (isNoticed && dueUs is { } us)
        {
            (job.State, job.IsDelayed, job.Due) = (JobStatus.Postponed, true, (us, us));
        }

        Jobs.Add(position, job);
    }

    /// <summary>The jobs that the queue has read join the lines of their keys, in the order in which they were started.</summary>
    public void NoteScan()
    {
        foreach (ModelJob job in Current.Where(job => IsInLine(job) && job.Turn is null && isRead(job.Position))
            .OrderBy(job => job.StartedUs))
        {
            if (job is { Change: null, HeaderDueUs: { } dueUs } && dueUs > NowUs)
            {
                (job.State, job.IsDelayed, job.Due) = (JobStatus.Postponed, true, (dueUs, dueUs));
                continue;
            }

            if (job.First.MustWait)
            {
                Hold(job);
                continue;
            }

            Assert.True(FindBlocker(job, other => other.Turn is null) is null, $"{job} was read before an earlier job with its key");
            (job.Turn, job.WokeUnderDeadline) = (++_lastTurn, false);
        }
    }

    /// <summary>Takes a follow-up out of the line of its key until its run has ended. It keeps its attempts.</summary>
    public static void Hold(ModelJob job) =>
        (job.State, job.IsDelayed, job.IsHeld, job.Turn, job.Due) = (JobStatus.Postponed, true, true, null, (long.MaxValue, long.MaxValue));

    /// <summary>Ends up to a number of the delays that are due.</summary>
    public void Wake(long nowUs, int max)
    {
        foreach (ModelJob job in Current.Where(job => job.IsDelayed && job.Due.LatestUs <= nowUs)
            .OrderBy(job => job.Due.LatestUs).Take(max).ToArray())
        {
            Enqueue(job);
            job.WokeUnderDeadline = Policy.StartWithinMs > 0 && !isRead(job.Position);
        }
    }

    public void Lease(ModelJob job, string worker)
    {
        Assert.True(HasFreeSlot(), $"{job} was leased while the queue is paused or at its limit");
        Assert.True(IsDue(job, job.Due.EarliestUs), $"{job} was leased, but is not due");
        Assert.False(job.First.MustWait, $"{job} was leased with outdated counts of its run");
        Assert.True(FindBlocker(job) is null, $"{job} was leased before {FindBlocker(job)}, which has its key");
        (job.State, job.Worker, job.LeaseCount) = (JobStatus.Running, worker, job.LeaseCount + 1);
        LastStartUs = Policy.StartsEveryMs > 0 ? NowUs : LastStartUs;
        job.AwaitsLetter = (job.HasFailedForGood || job.Attempts >= Policy.Attempts) && !job.MustRun;
    }

    /// <summary>A job that a worker without other jobs must get, or null.</summary>
    public ModelJob? FindRunnable() => HasFreeSlot() ? Current.FirstOrDefault(CanRun) : null;

    public bool CanRun(ModelJob job) => IsDue(job, job.Due.LatestUs) && FindBlocker(job) is null;

    /// <summary>Counts the coming time toward the deadlines of the jobs that are due.</summary>
    public void CountWait(long ms)
    {
        foreach (ModelJob job in Current.Where(job => !IsPaused && IsDue(job, job.Due.EarliestUs)))
        {
            job.WaitedMs += ms;
        }
    }

    /// <summary>A cancellation comes too late for a job that succeeds.</summary>
    public void Acknowledge(ModelJob job)
    {
        job.Change = job.State == JobStatus.Cancelling ? null : job.Change;
        End(job, JobStatus.Done);
    }

    public void Release(ModelJob job) => Return(job, JobStatus.Waiting);

    public void Postpone(ModelJob job, long delayMs) => Return(job, JobStatus.Postponed, delayMs, delayMs);

    public void Fail(ModelJob job, bool isPermanent)
    {
        (job.Attempts, job.MustRun, job.IsLetterRejected, job.IsStarted) = (job.Attempts + 1, false, false, false);
        job.AwaitsLetter = (isPermanent || job.Attempts >= Policy.Attempts) && job.State != JobStatus.Cancelling;
        job.HasFailedForGood = job.AwaitsLetter;
        if (!job.AwaitsLetter)
        {
            long backoffMs = Math.Min(Policy.BackoffMs << (job.Attempts - 1), ModelPolicy.BackoffMsMax);
            Return(job, JobStatus.Retrying, backoffMs, backoffMs + (backoffMs / 5));
        }
    }

    /// <summary>Dead-letters a job. The dead letter is null if its message was removed.</summary>
    public void Bury(ModelJob job, JobId? letter)
    {
        (job.Letter, job.IsLetterExpired, job.HadLetter) = (letter, false, letter is not null);
        if (letter is null)
        {
            EndWithoutMessage(job);
        }
        else
        {
            End(job, JobStatus.Dead);
        }
    }

    public void RejectLetter(ModelJob job, long delayMs)
    {
        job.IsLetterRejected = true;
        Return(job, JobStatus.Retrying, delayMs, delayMs);
    }

    /// <summary>A crash counts as an attempt only if no other job can have caused it.</summary>
    public void Leave(string worker, bool hasCrashed)
    {
        ModelJob[] held = FindHeld(worker);
        if (hasCrashed && held is [{ IsStarted: true, State: JobStatus.Running } only])
        {
            (only.Attempts, only.MustRun) = (only.Attempts + 1, false);
        }

        Array.ForEach(held, Release);
    }

    private static bool IsInLine(ModelJob job) => job is { IsUnfinished: true, IsDelayed: false };

    private bool HasFreeSlot() => !IsPaused && (MaxRunning == 0 || RunningCount < MaxRunning)
        && NowUs - LastStartUs >= Policy.StartsEveryMs * 1_000;

    private bool IsDue(ModelJob job, long dueUs) =>
        job.State == JobStatus.Waiting || (job is { State: JobStatus.Retrying or JobStatus.Postponed, IsDelayed: false } && dueUs <= NowUs);

    private bool KeepsRecord(JobStatus state) =>
        Policy.IsDeclared && state is JobStatus.Retrying or JobStatus.Postponed or JobStatus.Dead;

    private ModelJob? FindBlocker(ModelJob job, Func<ModelJob, bool>? counts = null) => job.Message.Key is { } key
        ? Current.FirstOrDefault(other => IsInLine(other) && other.Message.Key == key && counts?.Invoke(other) != false
            && (other.Turn ?? long.MaxValue, other.StartedUs).CompareTo((job.Turn ?? long.MaxValue, job.StartedUs)) < 0)
        : null;

    /// <summary>Puts a job at the end of its key's line. Unless it was only delayed, it has all its attempts again.</summary>
    private void Enqueue(ModelJob job)
    {
        if (!job.IsDelayed)
        {
            (job.Attempts, job.MustRun, job.HasFailedForGood, job.IsLetterRejected) = (0, false, false, false);
        }

        Set(job, JobStatus.Waiting);
        job.WokeUnderDeadline = false;
        (job.Turn, job.EndedUs, job.IsSkipped) = (isRead(job.Position) ? ++_lastTurn : null, null, false);
        if (job is { Turn: not null, First.MustWait: true })
        {
            Hold(job);
        }
    }

    private void Return(ModelJob job, JobStatus state, long earliestMs = 0, long latestMs = 0)
    {
        if (job.State == JobStatus.Cancelling)
        {
            End(job, JobStatus.Cancelled);
        }
        else if (job.Removal is not null)
        {
            EndWithoutMessage(job);
        }
        else
        {
            Set(job, state);
            job.Due = (NowUs + (earliestMs * 1_000), NowUs + (latestMs * 1_000));
        }
    }

    private void EndWithoutMessage(ModelJob job)
    {
        job.Change = null;
        End(job, job.Removal == Removal.Trimmed ? JobStatus.Expired : JobStatus.Cancelled);
    }

    private void End(ModelJob job, JobStatus state)
    {
        Set(job, state);
        job.EndedUs = NowUs;
        Count(state, 1);
    }

    private void Set(ModelJob job, JobStatus state) =>
        (job.State, job.Worker, job.IsStarted, job.AwaitsLetter, job.IsDelayed, job.IsHeld, job.WaitedMs, job.KeepsRecord) =
            (state, null, false, false, false, false, 0, KeepsRecord(state) || (job.KeepsRecord && state == JobStatus.Waiting));

    private void Count(JobStatus state, int change) => Totals = state switch
    {
        JobStatus.Done => Totals with { Done = Totals.Done + change },
        JobStatus.Cancelled => Totals with { Cancelled = Totals.Cancelled + change },
        JobStatus.Expired => Totals with { Expired = Totals.Expired + change },
        _ => Totals,
    };
}

/// <summary>The policy of a declared queue, or the settings of the workers and the topics of an undeclared one.</summary>
internal sealed record ModelPolicy(bool IsDeclared = false, int Attempts = 1, int BackoffMs = 0, long RetentionMs = 0)
{
    public const int BackoffMsMax = 20_000;

    public int StartsEveryMs { get; init; }

    public int StartWithinMs { get; init; }

    public RetryBackoff Backoff => new(BackoffMs, BackoffMsMax);
}
