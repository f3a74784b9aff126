using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Legacy;

// Scans, cancellations and retries before cluster version 8.
internal sealed partial class InMemoryLedger
{
    public override void Add(JobScan scan)
    {
        CancelRepeatedCopies(scan);
        long sequence = (long)Step.At.Value << SequenceBits;
        foreach (ScannedJobs run in scan.Runs)
        {
            var partition = new TopicPartition(scan.Topic, run.Partition);
            bool hasCancelled = Queue.Ended.CountAhead(partition) > 0;
            for (int i = 0; i < run.Count; i++)
            {
                var id = new JobId(partition, run.Offset + i);
                if (!hasCancelled || Queue.Ended.Find(id) is null)
                {
                    Edit.AddJob(id, new JobState(sequence++, run.Key, run.Kibibytes));
                }
            }
        }

        foreach (ScannedRange gap in scan.Gaps)
        {
            EndUnread(new TopicPartition(scan.Topic, gap.Partition), gap.From, gap.To, JobPhase.Cancelled);
        }

        foreach (ScannedRange range in scan.Ranges)
        {
            ScanTo(new TopicPartition(scan.Topic, range.Partition), range.To);
        }

        int unrecorded = scan.SentBackCount - scan.SentBack.Count(TrySendBack);
        if (unrecorded > 0)
        {
            Edit.SetDeadCount(Math.Max(0, Queue.DeadCount - unrecorded));
        }
    }

    public override GroupOutcome Steer(SteerJobs command)
    {
        bool IsAhead(JobId id) => id.Offset >= Edit.Group.FindOffset(id.Partition)?.NextToScan
            && id.Offset < Step.Topics.FindBounds(id.Partition)?.EndOffset
            && Queue.Ended.Find(id) is null;

        if (Queue.Ended.CountRecords(JobPhase.CancelledAhead) >= QueueLimits.JobsPerQueue && command.Cancelled.Any(IsAhead))
        {
            return GroupStep.Refuse(command, GroupStatus.TooManyCancelled);
        }

        foreach (JobId id in command.Cancelled)
        {
            if (Queue.Find(id) is { } job)
            {
                Cancel(job);
            }
            else if (IsAhead(id) && FindRemoval(id) is null)
            {
                CancelAhead(id);
            }
            else
            {
                Discard(id);
            }
        }

        foreach (JobId id in command.Retried)
        {
            if (Queue.Find(id) is { State.Holder: null } job)
            {
                Retry(job);
            }
        }

        foreach (SentBackJob job in command.SentBack)
        {
            TrySendBack(job);
        }

        Complete();
        return GroupStep.Done(Edit, GroupStatus.Steered);
    }

    public override void EndRemoved(int topic, JobId? deleted)
    {
        Job?[] jobs = deleted is { } id ? [Queue.Find(id)] : [.. Queue.FindAvailable(topic)?.Retrying ?? []];
        foreach (Job? job in jobs)
        {
            if (job is { State.Holder: null } && FindRemoval(job.Id) is { } phase)
            {
                End(job, phase);
            }
        }
    }

    /// <summary>
    /// A letter that is sent back again is not deduplicated once its first copy is deleted. The new copy runs only if the first
    /// was cancelled, has expired or is forgotten.
    /// </summary>
    private void CancelRepeatedCopies(JobScan scan)
    {
        foreach (SentBackJob job in scan.SentBack)
        {
            JobId copy = job.Original with { Offset = job.CopyOffset };
            if (Queue.Ended.Find(job.Original) is { Phase: JobPhase.SentBack, Details.Link: { } first }
                && first.Offset < copy.Offset
                && new JobFinder(Edit.Group, Queue).Find(first).Status is <= JobStatus.Dead and not JobStatus.Cancelling
                && copy.Offset >= Edit.Group.FindOffset(copy.Partition)?.NextToScan
                && copy.Offset < Step.Topics.FindBounds(copy.Partition)?.EndOffset
                && Queue.Ended.Find(copy) is null)
            {
                CancelAhead(copy);
            }
        }
    }

    private void Cancel(Job job)
    {
        if (job.State.Holder is null)
        {
            End(job, JobPhase.Cancelled);
        }
        else if (job.State.Phase is not (JobPhase.Cancelling or JobPhase.Exhausted))
        {
            Edit.UpdateJob(job, job.State with { Phase = JobPhase.Cancelling });
            Edit.Concern(job.State.Holder);
        }
    }

    private void Retry(Job job)
    {
        if (job.State.Phase is JobPhase.Retrying or JobPhase.Postponed)
        {
            Edit.UpdateJob(job, job.State with { Phase = JobPhase.Waiting, TimeUs = Step.TimestampUs });
        }

        // A job whose letter was rejected has failed for good, so its retry only stores the letter.
        if (job.State is { Attempts: > 0, Details.LetterError: "" } && Step.Table.Supports(ClusterFeature.FailureDetails))
        {
            Edit.UpdateJob(job, job.State with { Note = job.State.Details with { MustRun = true } });
        }
    }
}
