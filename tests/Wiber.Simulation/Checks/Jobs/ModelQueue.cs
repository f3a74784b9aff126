using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Jobs;

/// <summary>
/// The reference model of jobs: the rules of a queue, on a plain dictionary without any index or limit. Where the broker has a choice,
/// such as which jobs to lease, the model checks that the choice is allowed and then follows it. The unit tests drive it with random
/// operations, and <see cref="QueueChecker"/> with the log of a simulated cluster.
/// </summary>
/// <param name="readTimeUs">Returns the timestamp of the last entry.</param>
/// <param name="isRead">Returns whether the queue has scanned a position, which it may do at any time.</param>
internal sealed partial class ModelQueue(Func<long> readTimeUs, Func<JobId, bool> isRead)
{
    private long _lastTurn;

    public SortedDictionary<JobId, ModelJob> Jobs { get; } = new(JobId.Order);

    /// <summary>The messages of the dead-letter topic, with their timestamps.</summary>
    public Dictionary<JobId, long> Letters { get; } = [];

    /// <summary>Called after a job has ended.</summary>
    public Action<ModelJob>? Ended { get; set; }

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

    public void Start(JobId position, JobContent message, long? dueUs, bool isDuplicate, bool isNoticed = true)
    {
        ModelJob? known = Jobs.Values.Where(job => message.Id is not null && job.Message.Id == message.Id && job.Original is null)
            .MaxBy(job => job.StartedUs);

        // The id of a deleted message stays taken for as long as the message would have stayed.
        Check.That(known?.Removal == Removal.Deleted || isDuplicate == known is { Removal: null }, $"duplicate of {known}: {isDuplicate}");
        if (isDuplicate)
        {
            Check.That(known!.Position == position, $"the duplicate of {known} is at {position}");
            return;
        }

        var job = new ModelJob(position, message, NowUs) { HeaderDueUs = dueUs };
        if (isNoticed && dueUs is { } us)
        {
            Delay(job, us);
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
                Delay(job, dueUs);
                continue;
            }

            if (job.First.MustWait)
            {
                Hold(job);
                continue;
            }

            JoinLine(job, isScanned: true);
            job.WokeUnderDeadline = false;
        }
    }

    /// <summary>Puts a job at the end of its key's line. A scan follows the order of the log, across partitions.</summary>
    public void JoinLine(ModelJob job, bool isScanned)
    {
        Check.That(!isScanned || FindBlocker(job, other => other.Turn is null) is null, $"{job} was read before an earlier job with its key");
        job.Turn = ++_lastTurn;
    }

    public static void Delay(ModelJob job, long dueUs) =>
        (job.State, job.IsDelayed, job.IsHeld, job.Due) = (JobStatus.Postponed, true, false, (dueUs, dueUs));

    /// <summary>Takes a follow-up out of the line of its key until its run has ended. It keeps its attempts.</summary>
    public static void Hold(ModelJob job) =>
        (job.State, job.IsDelayed, job.IsHeld, job.Turn, job.Due) = (JobStatus.Postponed, true, true, null, (ModelJob.HeldUs, ModelJob.HeldUs));

    /// <summary>Ends up to a number of the delays that are due.</summary>
    public void Wake(long nowUs, int max)
    {
        foreach (ModelJob job in Current.Where(job => job.IsDelayed && job.Due.LatestUs <= nowUs)
            .OrderBy(job => job.Due.LatestUs).Take(max).ToArray())
        {
            Wake(job);
        }
    }

    public void Wake(ModelJob job)
    {
        Enqueue(job);
        job.WokeUnderDeadline = Policy.StartWithinMs > 0 && !isRead(job.Position);
    }

    public void Lease(ModelJob job, string worker)
    {
        Check.That(HasFreeSlot(), $"{job} was leased while the queue is paused or at its limit");
        Check.That(IsDue(job, job.Due.EarliestUs), $"{job} was leased, but is not due");
        Check.That(!job.First.MustWait, $"{job} was leased with outdated counts of its run");
        Check.That(FindBlocker(job) is null, $"{job} was leased before {FindBlocker(job)}, which has its key");
        (job.State, job.Worker, job.LeaseCount) = (JobStatus.Running, worker, job.LeaseCount + 1);
        LastStartUs = Policy.StartsEveryMs > 0 ? NowUs : LastStartUs;
    }

    /// <summary>Whether a worker must dead-letter a job that it has leased, instead of running it.</summary>
    public bool IsExhausted(ModelJob job) => (job.HasFailedForGood || job.Attempts >= Policy.Attempts) && !job.MustRun;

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

    /// <summary>After its last attempt, a job stays with its worker until its dead letter is stored. A limit of 0 is none.</summary>
    public void Fail(ModelJob job, int attemptsMax)
    {
        if (job.AwaitsLetter)
        {
            return;
        }

        (job.Attempts, job.MustRun, job.IsLetterRejected, job.IsStarted, job.IsAlone) = (job.Attempts + 1, false, false, false, false);
        job.AwaitsLetter = attemptsMax > 0 && job.Attempts >= attemptsMax && job.State != JobStatus.Cancelling;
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
        if (letter is null && job.Removal is not null)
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
    /// <param name="worker">The worker.</param>
    /// <param name="hasCrashed">Whether its session has expired.</param>
    /// <param name="isReturned">Selects the jobs that this entry returns, or null for all.</param>
    public void Leave(string worker, bool hasCrashed, Predicate<ModelJob>? isReturned = null)
    {
        ModelJob[] held = FindHeld(worker);
        if (hasCrashed && held is [{ IsStarted: true, State: JobStatus.Running } only])
        {
            (only.Attempts, only.MustRun) = (only.Attempts + 1, false);
        }

        Array.ForEach(isReturned is null ? held : Array.FindAll(held, isReturned), Release);
    }

    public void End(ModelJob job, JobStatus state)
    {
        Set(job, state);
        job.EndedUs = NowUs;
        Count(state, 1);
        Ended?.Invoke(job);
    }

    private static bool IsInLine(ModelJob job) => job is { IsUnfinished: true, IsDelayed: false };

    private bool HasFreeSlot() => !IsPaused && (MaxRunning == 0 || RunningCount < MaxRunning)
        && NowUs - LastStartUs >= Policy.StartsEveryMs * 1_000;

    private bool IsDue(ModelJob job, long dueUs) =>
        job.State == JobStatus.Waiting || (job is { State: JobStatus.Retrying or JobStatus.Postponed, IsDelayed: false } && dueUs <= NowUs);

    private bool KeepsRecord(JobStatus state) =>
        Policy.IsDeclared && state is JobStatus.Retrying or JobStatus.Postponed or JobStatus.Dead;

    private ModelJob? FindBlocker(ModelJob job, Func<ModelJob, bool>? counts = null) => job.Message.Key is { } key
        ? Current.FirstOrDefault(other => IsInLine(other) && other.Message.Key == key && other.Position.Partition.Topic == job.Position.Partition.Topic
            && counts?.Invoke(other) != false
            && (other.Turn ?? long.MaxValue, other.Order).CompareTo((job.Turn ?? long.MaxValue, job.Order)) < 0)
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

    private void Set(ModelJob job, JobStatus state)
    {
        job.KeepsRecord = KeepsRecord(state) || (job.KeepsRecord && state == JobStatus.Waiting);
        (job.State, job.Worker, job.Lease, job.WaitedMs) = (state, null, LogIndex.Zero, 0);
        job.IsStarted = job.IsAlone = job.AwaitsLetter = job.IsDelayed = job.IsHeld = false;
    }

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
