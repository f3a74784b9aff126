using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Legacy;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

/// <summary>Applies the changes to a queue that do not come from its workers.</summary>
internal sealed class SteeringApplier(GroupStep step)
{
    public GroupOutcome Steer(SteerJobs command)
    {
        ConsumerGroup? group = step.Table.Find(command.Group);
        if (group?.Queue is null)
        {
            return GroupStep.Refuse(command, group is null ? GroupStatus.UnknownGroup : GroupStatus.NotQueue);
        }

        return LegacyJobs.OpenLedger(step, step.Edit(group)).Steer(command);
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

    public GroupOutcome Reset(GroupEdit edit, ResetOffsets command)
    {
        var jobs = new JobTransitions(step, edit)
        {
            Totals = new OutcomeTotals(0, edit.Group.Totals.Cancelled, 0, 0),
            SkippedBy = command.By,
        };
        int budget = step.Table.Bounds.RowsPerEntry;
        foreach (PartitionOffset offset in command.Offsets)
        {
            CommittedOffset known = edit.Group.FindOffset(offset.Partition) ?? new CommittedOffset(offset.Offset, "");
            edit.SetOffset(offset.Partition, known with { StartOffset = 0 }, isReset: true, keepsRows: true);
            budget = jobs.Reset(offset.Partition, offset.Offset, command.SkipsJobs, budget);
        }

        jobs.Complete();
        return GroupStep.Done(edit, budget > 0 ? GroupStatus.Reset : GroupStatus.Incomplete);
    }

    /// <summary>Applies a command of the leader's background work.</summary>
    public GroupOutcome Change(GroupCommand command, Action<JobTransitions> change)
    {
        if (step.Table.Find(command.Group) is not { Queue: not null } group)
        {
            return GroupStep.Refuse(command, GroupStatus.UnknownGroup);
        }

        Change(group, change);
        return new GroupOutcome(GroupStatus.Steered, group.Name);
    }

    public void Change(ConsumerGroup group, Action<JobTransitions> change)
    {
        var jobs = new JobTransitions(step, step.Edit(group));
        change(jobs);
        jobs.Complete();
        jobs.Edit.Complete();
    }

    /// <summary>Gives rows to the delayed jobs and the copies among messages that were just stored.</summary>
    public void NoteStored(int topic, IReadOnlyList<JobArrival> arrivals)
    {
        foreach (ConsumerGroup group in FindQueues(topic).Where(group => group.FindOffset(arrivals[0].Id.Partition) is not null))
        {
            Change(group, jobs => jobs.NoteStored(arrivals));
        }
    }

    /// <inheritdoc cref="JobLedger.EndRemoved"/>
    public void EndRemoved(int topic, JobId? deleted)
    {
        foreach (ConsumerGroup group in FindQueues(topic))
        {
            GroupEdit edit = step.Edit(group);
            JobLedger ledger = LegacyJobs.OpenLedger(step, edit);
            ledger.EndRemoved(topic, deleted);
            ledger.Complete();
            edit.Complete();
        }

        // Each delivery deletes a delayed message, which is never a letter.
        if (deleted is { } letter && step.Topics.FindName(topic) != PlannedDelivery.WaitingTopic)
        {
            bool HasLetters(JobRows rows) => rows.Count(JobList.ByLetter, JobRows.ScopeOf(letter.Partition)) > 0;
            foreach (ConsumerGroup group in Sort(
                step.Table.Queues.Where(each => each.Queue!.Policy is null && each.Queue.Rows.Values.Any(HasLetters))))
            {
                Change(group, jobs => jobs.EndWithLetter(letter));
            }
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
                count += group.Queue!.FindRows(topic)?.Count(JobList.Delayed, partition.Partition) ?? 0;
            }

            step.Edit(group).SetTotals(group.Totals with { Cancelled = group.Totals.Cancelled + count });
        }
    }

    private static ConsumerGroup[] Sort(IEnumerable<ConsumerGroup> groups) =>
        [.. groups.OrderBy(group => group.Name, StringComparer.Ordinal)];

    private ConsumerGroup[] FindQueues(int topic) =>
        step.Table.Supports(ClusterFeature.JobControl) ? Sort(step.Table.ReadersOf(topic).Where(group => group.Queue is not null)) : [];
}
