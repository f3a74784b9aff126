using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

// What time and retention do to rows.
internal sealed partial class JobTransitions
{
    private const long RecheckUs = TimeSpan.MicrosecondsPerHour;

    public void Maintain(MaintainQueue command)
    {
        var upkeep = new QueueUpkeep(Step.Topics, Step.Table, Edit.Group);
        foreach ((Chore chore, JobId id) in upkeep.List(command).Take(Bounds.RowsPerEntry))
        {
            JobSpan job = Queue.FindSpan(id)!.Value;
            switch (chore)
            {
                case Chore.Wake:
                    Wake(job, job.State.Note);
                    break;
                case Chore.Expire or Chore.Cancel:
                    End(job, chore == Chore.Expire ? JobPhase.Expired : JobPhase.Cancelled);
                    break;
                case Chore.FreeMessage:
                    FreeMessage(job);
                    break;
                case Chore.Forget:
                    // Without its row, any other job would count as done.
                    RaiseHorizon(id.Partition, job.State.Phase == JobPhase.Done ? 0 : job.End);
                    RemoveRow(job);
                    break;
            }
        }
    }

    /// <summary>
    /// Ends the backoff of retrying jobs, or the wait of jobs for a run. Those then run like any delayed job that is due, because
    /// one entry can number only a limited number of jobs.
    /// </summary>
    public void MakeDue(IEnumerable<JobId> jobs)
    {
        foreach (JobSpan job in jobs.Select(id => Queue.FindSpan(id)).OfType<JobSpan>())
        {
            if (job.State.IsHeld)
            {
                Move(job, job.State with { Phase = JobPhase.Delayed, TimeUs = JobState.ElapsedUs });
            }
            else if (job.State.Phase == JobPhase.Retrying && job.State.TimeUs > Step.TimestampUs)
            {
                Replace(job, job.State with { TimeUs = Step.TimestampUs });
            }
        }
    }

    /// <summary>
    /// A job that was sent back keeps its message, which has its id, until its copy has ended. A job that was cancelled when it was
    /// dead also frees its letter.
    /// </summary>
    private void FreeMessage(JobSpan job)
    {
        if (job.State.Phase == JobPhase.SentBack
            && new JobFinder(Edit.Group, Queue).Find(job.Id).Status is < JobStatus.Done or JobStatus.Dead)
        {
            Move(job, job.State with { TimeUs = Step.TimestampUs + RecheckUs });
            return;
        }

        if (job.State.Phase == JobPhase.Cancelled && Step.Table.Supports(ClusterFeature.LetterRetention))
        {
            RemoveLetter(job);
        }

        Move(job, job.State with { Note = job.State.Details with { End = job.End } });
        RemoveMessageIfFree(job.Id);
    }
}
