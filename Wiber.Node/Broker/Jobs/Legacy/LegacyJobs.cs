using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows.Legacy;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Legacy;

/// <summary>The only way into the rules of clusters before <see cref="ClusterFeature.JobRows"/>.</summary>
internal static class LegacyJobs
{
    /// <summary>Chooses the ledger for an entry's cluster version.</summary>
    public static JobLedger OpenLedger(GroupStep step, GroupEdit edit) =>
        step.Table.Supports(ClusterFeature.JobRows) ? new JobTransitions(step, edit) : new InMemoryLedger(step, edit);

    /// <summary>Gives rows to the dead jobs that the older rules have forgotten.</summary>
    public static GroupOutcome Restore(GroupStep step, RestoreDeadJobs command) =>
        new SteeringApplier(step).Change(command, jobs => new RowAdoption(jobs).Restore(command));

    /// <summary>Moves the jobs of every queue to rows, when the cluster gains <see cref="ClusterFeature.JobRows"/>.</summary>
    public static void AdoptRows(GroupStep step)
    {
        foreach (ConsumerGroup group in step.Table.Queues.OrderBy(group => group.Name, StringComparer.Ordinal).ToArray())
        {
            new SteeringApplier(step).Change(group, jobs =>
            {
                ILookup<bool, JobSpan> byHorizon = group.Queue!.Ended.Records.Select(each => new JobSpan(each.Key, each.Value))
                    .OrderBy(record => record.Id, JobId.Order).ToLookup(record => record.Id.Offset == EndedJobs.HorizonOffset);
                jobs.Edit.SetDeadCount(Math.Max(0, group.Queue.DeadCount - group.Queue.Ended.CountRecords(JobPhase.Dead)));
                jobs.Edit.RemoveRecords(byHorizon.SelectMany(records => records).Select(record => record.Id));
                new RowAdoption(jobs).Adopt(
                    [.. byHorizon[false]],
                    byHorizon[true].ToDictionary(record => record.Id.Partition, record => record.State.Details.End));
            });
        }
    }
}
