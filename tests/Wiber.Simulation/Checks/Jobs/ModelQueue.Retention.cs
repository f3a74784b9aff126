using Wiber.Node.Broker.Model;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Jobs;

// What the removal of messages, letters and records does to jobs, and which of them retention may and must remove.
internal sealed partial class ModelQueue
{
    /// <summary>The planner may reuse a search for a thousandth of the retention.</summary>
    private const long RetentionSlackUs = 1_000_000;

    /// <summary>A running job outlives its message, because it can still succeed.</summary>
    public void RemoveMessage(ModelJob job, Removal removal)
    {
        job.Removal = removal;
        if (job is { Worker: null, IsUnfinished: true })
        {
            job.WasDeletedUnread = removal == Removal.Deleted
                && job is { IsDelayed: false, Change: null, WokeUnderDeadline: false } && !isRead(job.Position);
            EndWithoutMessage(job);
        }
    }

    /// <summary>In an undeclared queue, a dead job ends with its letter.</summary>
    public void DeleteLetter(ModelJob job)
    {
        Letters.Remove(job.Letter!.Value);
        job.Letter = null;
        if (job.State == JobStatus.Dead && !Policy.IsDeclared)
        {
            job.Change = null;
            End(job, JobStatus.Cancelled);
        }
    }

    /// <summary>Notes what is old enough for the retention that is about to run. A later policy does not make it younger.</summary>
    public void BeginRetention()
    {
        foreach (ModelJob job in Jobs.Values)
        {
            job.IsPastRetention |= HasExpired(job.StartedUs);
            job.Record = job.Record is { } record && HasExpired(record.StoredUs) ? record with { IsPastRetention = true } : job.Record;
        }
    }

    /// <summary>Checks that retention may remove the message of a job, and removes it.</summary>
    public void ExpireMessage(ModelJob job)
    {
        Check.That(job.Removal is not null || job.IsPastRetention, $"retention removed the message of {job} early");
        Check.That(job.Removal is not null || !KeepsMessage(job), $"retention removed the message that {job} keeps");
        RemoveMessage(job, Removal.Trimmed);
    }

    /// <summary>A job that is due is about to replace its record.</summary>
    public void ExpireRecord(ModelJob job)
    {
        Check.That(job.Record!.IsPastRetention, $"retention removed the record of {job} early");
        Check.That(!job.KeepsRecord, $"retention removed the record that {job} keeps");
        job.Record = null;
    }

    public void ExpireLetter(JobId letter)
    {
        Check.That(!Policy.IsDeclared && HasExpired(Letters[letter]), $"retention removed letter {letter.Offset} early");
        Letters.Remove(letter);
        if (Current.FirstOrDefault(job => job.Letter == letter) is { } owner)
        {
            (owner.Letter, owner.IsLetterExpired) = (null, true);
        }
    }

    /// <summary>Checks that a declared queue may remove the letter of a job, and removes it.</summary>
    public void FreeLetter(ModelJob job)
    {
        Check.That(
            Policy.IsDeclared && job.State == JobStatus.Cancelled && HasExpired(job.EndedUs ?? job.DiscardedUs ?? job.StartedUs),
            $"retention removed the letter of {job} early");
        DeleteLetter(job);
    }

    /// <summary>Ends the dead jobs whose letters have expired, and notes which jobs have left the policy.</summary>
    public void Maintain()
    {
        foreach (ModelJob job in Current.Where(job => job is { State: JobStatus.Dead, IsLetterExpired: true } && !Policy.IsDeclared))
        {
            job.Change = null;
            End(job, JobStatus.Expired);
        }

        foreach (ModelJob job in Jobs.Values)
        {
            job.MayBeForgotten |= job.Removal is not null && !job.Current.IsOpen;
        }
    }

    /// <summary>Checks, after retention has done all its work, that a declared queue keeps only the jobs that it must.</summary>
    public void CheckNothingIsOverdue()
    {
        // Jobs with a row give up their messages in the order in which they ended, so one that retention has not reached delays the later ones.
        long heldFromUs = Jobs.Values.Where(job => !IsReached(job)).Min(job => job.Copy?.StartedUs ?? job.EndedUs) ?? long.MaxValue;
        foreach (ModelJob job in Policy.IsDeclared ? Current.Where(job => !job.IsOpen && IsReached(job)) : [])
        {
            bool isMessageOverdue = (job.Removal is null || (job.Letter is not null && !WasUndeclared))
                && !((job.EndedUs ?? job.DiscardedUs) >= heldFromUs)
                && HasExpired(Math.Max(job.StartedUs, job.EndedUs ?? job.DiscardedUs ?? 0) + RetentionSlackUs);
            Check.That(!isMessageOverdue, $"retention keeps the message or the letter of {job}");
            Check.That(job.Record is not { } record || !HasExpired(record.StoredUs + RetentionSlackUs), $"retention keeps the record of {job}");
        }
    }

    /// <summary>
    /// Whether the queue may report a job as unknown. In an undeclared queue, the loss of a later job's outcome also covers the done
    /// jobs before it.
    /// </summary>
    public bool MayBeUnknown(ModelJob job) => job.MayBeForgotten || (job.Copy is { } copy
        ? MayBeUnknown(copy)
        : job.State == JobStatus.Done && Jobs.Values.Any(later =>
            later is { MayBeForgotten: true, Removal: Removal.Deleted } && later.Position.Partition == job.Position.Partition
            && later.Position.Offset > job.Position.Offset && WasUndeclared));

    /// <summary>Retention stops at an unread job, and at a done job whose record shows that it ended recently.</summary>
    private bool IsReached(ModelJob job) => isRead(job.Position) && !Jobs.Values.Any(done =>
        done is { State: JobStatus.Done, Removal: null, Record: { } record } && !HasExpired(record.StoredUs + RetentionSlackUs)
        && done.Position.Partition == job.Position.Partition && done.Position.Offset <= job.Position.Offset);

    private bool KeepsMessage(ModelJob job) => Policy.IsDeclared && job.Copy is null && job.State switch
    {
        JobStatus.Dead => true,
        JobStatus.Cancelled => job is { IsSkipped: false, EndedUs: { } endedUs } && !HasExpired(endedUs),
        _ => job.IsUnfinished,
    };

    private bool HasExpired(long timeUs) => NowUs - timeUs >= Policy.RetentionMs * 1_000;
}
