using Wiber.Client.Api;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Rows.Legacy;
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

        return JobLedgers.Open(step, step.Edit(group)).Steer(command);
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

    /// <summary>Moves the jobs of every queue to rows, when the cluster gains <see cref="ClusterFeature.JobRows"/>.</summary>
    public void AdoptRows()
    {
        foreach (ConsumerGroup group in Sort(step.Table.Queues))
        {
            Change(group, jobs =>
            {
                ILookup<bool, JobSpan> byHorizon = group.Queue!.Ended.Records.Select(each => new JobSpan(each.Key, each.Value))
                    .OrderBy(record => record.Id, JobId.Order).ToLookup(record => record.Id.Offset == EndedJobs.HorizonOffset);
                jobs.Edit.SetDeadCount(Math.Max(0, group.Queue.DeadCount - group.Queue.Ended.CountRecords(JobPhase.Dead)));
                jobs.Edit.RemoveRecords(byHorizon.SelectMany(records => records).Select(record => record.Id));
                jobs.Adopt(
                    [.. byHorizon[false]],
                    byHorizon[true].ToDictionary(record => record.Id.Partition, record => record.State.Details.End));
            });
        }
    }

    /// <inheritdoc cref="JobLedger.EndRemoved"/>
    public void EndRemoved(int topic, JobId? deleted)
    {
        foreach (ConsumerGroup group in FindQueues(topic))
        {
            GroupEdit edit = step.Edit(group);
            JobLedger ledger = JobLedgers.Open(step, edit);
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
