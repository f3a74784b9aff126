using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Broker.Groups.Queues.Model;

/// <summary>
/// The rules of a queue, on a plain dictionary of jobs. It has no scan offset, no index and no limit. Where the broker has a choice,
/// such as which jobs to lease, the model checks that the choice is allowed and then follows it.
/// </summary>
internal sealed class ModelQueue(Func<long> readTimeUs)
{
    public SortedDictionary<JobId, ModelJob> Jobs { get; } = new(JobId.Order);

    public ModelPolicy Policy { get; set; } = new();

    public bool IsPaused { get; set; }

    public int MaxRunning { get; set; }

    public (long Done, long Cancelled, long Expired) Totals { get; private set; }

    /// <summary>The jobs in the order of their positions, without those that continue as copies.</summary>
    public IEnumerable<ModelJob> Current => Jobs.Values.Where(job => job.Copy is null);

    private long NowUs => readTimeUs();

    public ModelJob[] FindHeld(string worker) => [.. Current.Where(job => job.Worker == worker)];

    public void Start(JobId position, TestMessage message, bool isDuplicate)
    {
        ModelJob? known = Jobs.Values.Where(job => message.Id is not null && job.Message.Id == message.Id && job.Original is null)
            .MaxBy(job => job.StartedUs);

        // The id of a deleted message stays taken for as long as the message would have stayed.
        Assert.True(known?.Removal == Removal.Deleted || isDuplicate == known is { Removal: null }, $"duplicate of {known}: {isDuplicate}");
        if (isDuplicate)
        {
            Assert.Equal(known!.Position, position);
        }
        else
        {
            Jobs.Add(position, new ModelJob(position, message, NowUs));
        }
    }

    public void Lease(ModelJob job, string worker)
    {
        Assert.True(HasFreeSlot(), $"{job} was leased while the queue is paused or at its limit");
        Assert.True(IsDue(job, job.Due.EarliestUs), $"{job} was leased before it was due");
        Assert.True(FindBlocker(job) is null, $"{job} was leased before {FindBlocker(job)}, which has its key");
        (job.State, job.Worker) = (JobStatus.Running, worker);
        job.AwaitsLetter = job.Attempts >= Policy.Attempts && !job.MustRun;
    }

    /// <summary>A job that a worker without other jobs must get, or null.</summary>
    public ModelJob? FindRunnable() =>
        HasFreeSlot() ? Current.FirstOrDefault(job => IsDue(job, job.Due.LatestUs) && FindBlocker(job) is null) : null;

    public void Acknowledge(ModelJob job) => End(job, JobStatus.Done);

    public void Release(ModelJob job) => Return(job, JobStatus.Waiting);

    public void Postpone(ModelJob job, long delayMs) => Return(job, JobStatus.Postponed, delayMs, delayMs);

    public void Fail(ModelJob job, bool isPermanent)
    {
        (job.Attempts, job.MustRun, job.IsLetterRejected, job.IsStarted) = (job.Attempts + 1, false, false, false);
        if ((isPermanent || job.Attempts >= Policy.Attempts) && job.State != JobStatus.Cancelling)
        {
            job.AwaitsLetter = true;
        }
        else
        {
            long backoffMs = Math.Min(Policy.BackoffMs << (job.Attempts - 1), ModelPolicy.BackoffMsMax);
            Return(job, JobStatus.Retrying, backoffMs, backoffMs + (backoffMs / 5));
        }
    }

    /// <summary>Ends a job that awaits its letter. Without a message, there is no letter.</summary>
    public void Bury(ModelJob job, JobId? letter)
    {
        job.Letter = letter;
        End(job, letter is null ? FindEndWithoutMessage(job) : JobStatus.Dead);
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

    public void Cancel(ModelJob job)
    {
        if (job is { State: JobStatus.Running, AwaitsLetter: false })
        {
            job.State = JobStatus.Cancelling;
        }
        else if (job is { Worker: null, IsUnfinished: true } or { State: JobStatus.Dead })
        {
            End(job, JobStatus.Cancelled);
        }
    }

    public void Retry(ModelJob job)
    {
        if (job is { Worker: null, IsUnfinished: true })
        {
            job.State = JobStatus.Waiting;
            job.MustRun |= job is { Attempts: > 0, IsLetterRejected: false };
        }
    }

    /// <summary>Continues a job, which is dead or was cancelled when it was, as the copy of its letter.</summary>
    public void SendBack(ModelJob job, JobId position)
    {
        Count(job.State, -1);
        job.Letter = null;
        job.Copy = new ModelJob(position, job.Message, NowUs) { Original = job };
        Jobs.Add(position, job.Copy);
    }

    /// <summary>A running job outlives its message, because it can still succeed.</summary>
    public void RemoveMessage(ModelJob job, Removal removal)
    {
        job.Removal = removal;
        if (job is { Worker: null, IsUnfinished: true })
        {
            End(job, FindEndWithoutMessage(job));
        }
    }

    /// <summary>Checks that retention may remove the message of a job.</summary>
    public void Expire(ModelJob job)
    {
        Assert.True(job.Removal is not null || HasExpired(job.StartedUs), $"retention removed {job} early");
        Assert.False(Policy.IsDeclared && job.IsUnfinished && job.Removal is null, $"retention removed {job} from a declared queue");
        RemoveMessage(job, Removal.Trimmed);
    }

    public void ExpireRecord(ModelJob job)
    {
        Assert.True(HasExpired(job.Record!.Value.StoredUs), $"retention removed the record of {job} early");
        job.Record = null;
    }

    /// <summary>A new queue with the same name runs every message again.</summary>
    public void Recreate()
    {
        ModelJob[] retained = [.. Jobs.Values.Where(job => job.Removal != Removal.Trimmed)];
        Jobs.Clear();
        (Totals, IsPaused, MaxRunning) = (default, false, 0);
        foreach (ModelJob old in retained)
        {
            var job = new ModelJob(old.Position, old.Message, old.StartedUs) { Original = old.Original, Record = old.Record };
            Jobs.Add(job.Position, job);
            if (old.Removal is { } removal)
            {
                RemoveMessage(job, removal);
            }
        }
    }

    private static JobStatus FindEndWithoutMessage(ModelJob job) =>
        job.Removal == Removal.Trimmed ? JobStatus.Expired : JobStatus.Cancelled;

    private bool HasExpired(long timeUs) => Policy.RetentionMs > 0 && NowUs - timeUs >= Policy.RetentionMs * 1_000;

    private bool HasFreeSlot() => !IsPaused && (MaxRunning == 0 || Current.Count(job => job.Worker is not null) < MaxRunning);

    private bool IsDue(ModelJob job, long dueUs) =>
        job.State == JobStatus.Waiting || (job.State is JobStatus.Retrying or JobStatus.Postponed && dueUs <= NowUs);

    private ModelJob? FindBlocker(ModelJob job) => job.Message.Key is { } key
        ? Current.FirstOrDefault(other => other.IsUnfinished && other.Message.Key == key && other.StartedUs < job.StartedUs)
        : null;

    private void Return(ModelJob job, JobStatus state, long earliestMs = 0, long latestMs = 0)
    {
        if (job.State == JobStatus.Cancelling || job.Removal is not null)
        {
            End(job, job.State == JobStatus.Cancelling ? JobStatus.Cancelled : FindEndWithoutMessage(job));
            return;
        }

        (job.State, job.Worker, job.IsStarted, job.AwaitsLetter) = (state, null, false, false);
        job.Due = (NowUs + (earliestMs * 1_000), NowUs + (latestMs * 1_000));
    }

    private void End(ModelJob job, JobStatus state)
    {
        (job.State, job.Worker, job.IsStarted, job.AwaitsLetter) = (state, null, false, false);
        Count(state, 1);
    }

    private void Count(JobStatus state, int change) => Totals = state switch
    {
        JobStatus.Done => Totals with { Done = Totals.Done + change },
        JobStatus.Cancelled => Totals with { Cancelled = Totals.Cancelled + change },
        JobStatus.Expired => Totals with { Expired = Totals.Expired + change },
        _ => Totals,
    };
}

/// <summary>The policy of a declared queue, or the settings of the workers and the topic of an undeclared one.</summary>
internal sealed record ModelPolicy(bool IsDeclared = false, int Attempts = 1, int BackoffMs = 0, long RetentionMs = 0)
{
    public const int BackoffMsMax = 20_000;

    public RetryBackoff Backoff => new(BackoffMs, BackoffMsMax);
}
