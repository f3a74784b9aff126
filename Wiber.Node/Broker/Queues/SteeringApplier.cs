using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Queues;

/// <summary>Applies the changes to a queue that do not come from its workers.</summary>
internal sealed class SteeringApplier(GroupStep step)
{
    public GroupOutcome Steer(SteerJobs command)
    {
        ConsumerGroup? group = step.Table.Find(command.Group);
        if (group?.Queue is not { } queue)
        {
            return GroupStep.Refuse(command, group is null ? GroupStatus.UnknownGroup : GroupStatus.NotQueue);
        }

        bool IsAhead(JobId id) => id.Offset >= group.FindOffset(id.Partition)?.NextToScan
            && id.Offset < step.Topics.FindBounds(id.Partition)?.EndOffset
            && queue.Ended.Find(id) is null;

        if (queue.Ended.CountRecords(JobPhase.CancelledAhead) >= QueueLimits.JobsPerQueue && command.Cancelled.Any(IsAhead))
        {
            return GroupStep.Refuse(command, GroupStatus.TooManyCancelled);
        }

        GroupEdit edit = step.Edit(group);
        var ledger = new JobLedger(step, edit);
        foreach (JobId id in command.Cancelled)
        {
            if (queue.Find(id) is { } job)
            {
                Cancel(edit, ledger, job);
            }
            else if (IsAhead(id) && ledger.FindRemoval(id) is null)
            {
                ledger.CancelAhead(id);
            }
            else
            {
                ledger.Discard(id);
            }
        }

        foreach (JobId id in command.Retried)
        {
            if (queue.Find(id) is { State.Holder: null } job)
            {
                Retry(edit, job);
            }
        }

        foreach (SentBackJob job in command.SentBack)
        {
            ledger.TrySendBack(job);
        }

        ledger.Complete();
        return GroupStep.Done(edit, GroupStatus.Steered);
    }

    public GroupOutcome Limit(LimitQueue command)
    {
        GroupEdit? edit;
        if (step.Table.Find(command.Group) is { } group)
        {
            if (group.Queue is null)
            {
                return GroupStep.Refuse(command, GroupStatus.NotQueue);
            }

            edit = step.Edit(group);
        }
        else if (step.TryFindIdle(command, isNewAllowed: command.MaxRunning > 0, out edit, out GroupOutcome? refusal))
        {
            step.AddIfNew(edit.Group);
            edit.SetQueue(true);
        }
        else
        {
            return refusal;
        }

        edit.SetMaxRunning(command.MaxRunning);
        GroupOutcome outcome = GroupStep.Done(edit, GroupStatus.Steered);
        step.RemoveIfVoid(edit.Group);
        return outcome;
    }

    /// <summary>
    /// Ends a job whose message was deleted, or after a compaction those in backoff, which would block their keys until it ends.
    /// The other jobs of removed messages end when they are leased or returned.
    /// </summary>
    public void EndRemoved(int topic, JobId? deleted)
    {
        foreach (ConsumerGroup group in FindQueues(topic))
        {
            GroupEdit edit = step.Edit(group);
            var ledger = new JobLedger(step, edit);
            Job?[] jobs = deleted is { } id ? [group.Queue!.Find(id)] : [.. group.Queue!.FindAvailable(topic)?.Retrying ?? []];
            foreach (Job? job in jobs)
            {
                if (job is { State.Holder: null } && ledger.FindRemoval(job.Id) is { } phase)
                {
                    ledger.End(job, phase);
                }
            }

            ledger.Complete();
            edit.Complete();
        }
    }

    /// <summary>Counts the unfinished jobs of a topic that is about to be deleted as cancelled.</summary>
    public void CancelTopic(int topic)
    {
        foreach (ConsumerGroup group in FindQueues(topic))
        {
            var reader = new QueueReader(step.Table, step.Topics, group, group.Queue!);
            long count = 0;
            for (var partition = new TopicPartition(topic, 0);
                step.Topics.FindBounds(partition) is { } bounds;
                partition = partition with { Partition = partition.Partition + 1 })
            {
                count += reader.CountUnfinished(partition, bounds.FirstOffset, bounds.EndOffset);
            }

            step.Edit(group).SetTotals(group.Totals with { Cancelled = group.Totals.Cancelled + count });
        }
    }

    private static void Cancel(GroupEdit edit, JobLedger ledger, Job job)
    {
        if (job.State.Holder is null)
        {
            ledger.End(job, JobPhase.Cancelled);
        }
        else if (job.State.Phase is not (JobPhase.Cancelling or JobPhase.Exhausted))
        {
            edit.UpdateJob(job, job.State with { Phase = JobPhase.Cancelling });
            edit.Concern(job.State.Holder);
        }
    }

    private void Retry(GroupEdit edit, Job job)
    {
        if (job.State.Phase is JobPhase.Retrying or JobPhase.Postponed)
        {
            edit.UpdateJob(job, job.State with { Phase = JobPhase.Waiting, TimeUs = step.TimestampUs });
        }

        // A job whose letter was rejected has failed for good, so its retry only stores the letter.
        if (job.State is { Attempts: > 0, Details.LetterError: "" } && step.Table.Supports(ClusterFeature.FailureDetails))
        {
            edit.UpdateJob(job, job.State with { Note = job.State.Details with { MustRun = true } });
        }
    }

    private ConsumerGroup[] FindQueues(int topic) => step.Table.Supports(ClusterFeature.JobControl)
        ? [.. step.Table.ReadersOf(topic).Where(group => group.Queue is not null).OrderBy(group => group.Name, StringComparer.Ordinal)]
        : [];
}
