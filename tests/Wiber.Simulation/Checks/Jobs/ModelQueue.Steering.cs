using Wiber.Node.Broker.Model;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Jobs;

// Cancellations, retries and resets.
internal sealed partial class ModelQueue
{
    public void Cancel(ModelJob job, string by)
    {
        if (job is { State: JobStatus.Running, AwaitsLetter: false })
        {
            (job.State, job.IsAlone, job.IsStarted) = (JobStatus.Cancelling, false, false);
            Sign(job, by);
        }
        else if (job is { Worker: null, IsOpen: true })
        {
            job.DiscardedUs = job.State == JobStatus.Dead ? NowUs : null;
            End(job, JobStatus.Cancelled);
            Sign(job, by);
        }
    }

    /// <summary>A dead job stays dead in an undeclared queue, or without its message.</summary>
    public void Retry(ModelJob job, string by)
    {
        if (job.IsHeld)
        {
            return;
        }

        if (job.IsDelayed || (Policy.IsDeclared && job is { State: JobStatus.Dead, Removal: null, EndedUs: not null }))
        {
            job.First.MustWait |= job.First.IsFollowUp && job.State == JobStatus.Dead;
            RemoveLetter(job);
            Enqueue(job);
            Sign(job, by);
        }
        else if (job is { State: JobStatus.Retrying or JobStatus.Postponed } or { State: JobStatus.Waiting, Attempts: > 0 })
        {
            Set(job, JobStatus.Waiting);
            job.MustRun = job is { Attempts: > 0, IsLetterRejected: false };
            Sign(job, by);
        }
    }

    /// <summary>
    /// Continues a job that has a letter as the copy of that letter. If the job has continued already, it must not run twice, so the
    /// copy is cancelled.
    /// </summary>
    public ModelJob SendBack(ModelJob job, JobId position)
    {
        var copy = new ModelJob(position, job.Message, NowUs) { Original = job };
        Jobs.Add(position, copy);
        if (job is { IsUnfinished: true, HasFailedForGood: true, MustRun: false, Copy: null })
        {
            End(job, JobStatus.Dead);
            (job.Copy, job.KeepsRecord) = (copy, false);
        }
        else if (job.Letter is null)
        {
            End(copy, JobStatus.Cancelled);
        }
        else
        {
            Count(job.State, -1);
            (job.Copy, job.Letter, job.KeepsRecord) = (copy, null, false);
        }

        return copy;
    }

    public void Sign(ModelJob job, string by) => job.Change = (by, NowUs);

    /// <summary>A reset starts the totals again, except that of the cancelled jobs, which stay cancelled.</summary>
    public void ResetTotals() => Totals = (0, Totals.Cancelled, 0);

    /// <summary>Runs a job again, unless it is delayed, was cancelled by hand, or has no message.</summary>
    public void Rewind(ModelJob job)
    {
        Count(JobStatus.Cancelled, job is { IsSkipped: true, Removal: null } ? -1 : 0);
        if (job is { Removal: null, IsDelayed: false } and ({ State: not JobStatus.Cancelled } or { IsSkipped: true }))
        {
            RemoveLetter(job);
            Enqueue(job);
            (job.Change, job.KeepsRecord) = (null, false);
        }
        else if (job.Removal is not null)
        {
            (job.WasDeletedUnread, job.Change, job.IsSkipped) = (job.IsSkipped, job.IsSkipped ? null : job.Change, false);
        }
    }

    /// <param name="job">A job before the offset of a reset that skips jobs.</param>
    /// <param name="wasRead">Whether the queue had read it before the reset.</param>
    /// <param name="by">The operator.</param>
    public void Skip(ModelJob job, bool wasRead, string by)
    {
        if (IsInLine(job))
        {
            End(job, JobStatus.Cancelled);
            (job.IsSkipped, job.Change) = (true, (by, null));
        }

        job.IsSkipped |= job.WasDeletedUnread && !wasRead;
    }

    /// <summary>The jobs go with their topic, and the unfinished ones count as cancelled.</summary>
    public void DeleteTopic()
    {
        Count(JobStatus.Cancelled, Current.Count(job => job.IsUnfinished));
        Jobs.Clear();
    }

    /// <summary>A new queue with the same name runs every message again.</summary>
    public void DeleteQueue()
    {
        ModelJob[] retained = [.. Jobs.Values.Where(job => job.Removal != Removal.Trimmed)];
        Jobs.Clear();
        (Totals, IsPaused, MaxRunning) = (default, false, 0);
        foreach (ModelJob old in retained)
        {
            var job = new ModelJob(old.Position, old.Message, old.StartedUs) { Record = old.Record, HeaderDueUs = old.HeaderDueUs };
            Jobs.Add(job.Position, job);
            if (old.Removal is { } removal)
            {
                RemoveMessage(job, removal);
            }
        }
    }

    private void RemoveLetter(ModelJob job)
    {
        if (job.Letter is { } letter)
        {
            if (Policy.IsDeclared)
            {
                Letters.Remove(letter);
            }

            job.Letter = null;
        }
    }
}
