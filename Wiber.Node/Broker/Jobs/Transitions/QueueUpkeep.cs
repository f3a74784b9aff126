using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

/// <summary>
/// Finds the work of <see cref="MaintainQueue"/>. The state machine does each chore before it asks for the next, and the leader
/// asks before proposing, so that an idle queue writes nothing to the log.
/// </summary>
internal sealed class QueueUpkeep(ITopicPartitions topics, GroupTable table, ConsumerGroup group)
{
    private bool IsDeclared => group.Queue!.Policy is not null;

    public IEnumerable<(Chore Chore, JobId Id)> List(MaintainQueue command) => group.Queue!.Rows.Values.SelectMany(rows =>
        rows.List(JobList.ByDelay, through: command.CalendarUs).Select(due => (Chore.Wake, due.Id))
            .Concat(command.ExpiredUs == 0 ? [] : ListRemoved(rows).Concat(ListAged(rows, command.ExpiredUs)).Concat(ListExcess(rows))));

    /// <summary>The unfinished jobs whose message is gone, and in an undeclared queue the dead ones whose letter is.</summary>
    private IEnumerable<(Chore, JobId)> ListRemoved(JobRows rows)
    {
        foreach (JobList list in JobRows.Unfinished)
        {
            foreach (TopicPartition partition in rows.ListPartitions(list))
            {
                long first = topics.FindBounds(partition)?.FirstOffset ?? 0;
                foreach (JobSpan row in first > 0 ? rows.List(new JobId(partition, 0), list).TakeWhile(row => row.End <= first) : [])
                {
                    yield return (Chore.Expire, row.Id);
                }
            }
        }

        // The end of a job can bring the next one of its key into memory after the trim.
        foreach (TopicPartition partition in group.Offsets.Keys.Where(partition => partition.Topic == rows.Topic).Order().ToArray())
        {
            long first = topics.FindBounds(partition)?.FirstOffset ?? 0;
            IEnumerable<Job> removed = group.Queue!.FindInPartition(partition)?.TakeWhile(job => job.Id.Offset < first) ?? [];
            foreach (Job job in removed.Where(job => job.State.Holder is null).ToArray())
            {
                yield return (Chore.Expire, job.Id);
            }
        }

        foreach (long scope in IsDeclared ? [] : rows.ListScopes(JobList.ByLetter))
        {
            long? first = topics.FindBounds(JobRows.PartitionOf(scope))?.FirstOffset;
            foreach ((_, JobId id) in rows.List(JobList.ByLetter, scope, through: (first - 1) ?? long.MaxValue))
            {
                yield return (first is null ? Chore.Cancel : Chore.Expire, id);
            }
        }
    }

    /// <summary>
    /// A row must not wait for a front that does not pass it. The front does not move in another topic of a declared queue, and it
    /// stops before a deleted message until the next message expires.
    /// </summary>
    private IEnumerable<(Chore, JobId)> ListAged(JobRows rows, long expiredUs)
    {
        bool isForeign = group.Queue!.Policy is { } policy && policy.Topic != topics.FindName(rows.Topic);

        // Without an age limit, only the front shows whether a job has expired.
        bool freesDeleted = IsDeclared && topics.ExpiresByAge(rows.Topic) && table.Supports(ClusterFeature.DeletedJobRetention);
        return rows.List(JobList.ByEnd, through: expiredUs)
            .TakeWhile(ended => isForeign
                || ended.Id.Offset < topics.FindFront(ended.Id.Partition)
                || (freesDeleted && topics.CountRetained(ended.Id.Partition, ended.Id.Offset, ended.Id.Offset + 1) == 0))
            .Select(ended => (Chore.FreeMessage, ended.Id));
    }

    /// <summary>
    /// Forgetting an outcome makes all earlier done jobs unknown, so a declared queue waits until retention has passed them.
    /// </summary>
    private IEnumerable<(Chore, JobId)> ListExcess(JobRows rows) =>
        from partition in rows.Count(JobList.Outcomes) > table.Bounds.OutcomesKept ? rows.ListPartitions(JobList.Outcomes) : []
        from row in rows.List(new JobId(partition, 0), JobList.Outcomes).TakeWhile(row =>
            rows.Count(JobList.Outcomes) > table.Bounds.OutcomesKept
            && row.End <= FindScanOffset(partition)
            && (row.End <= topics.FindFront(partition) || (!IsDeclared && topics.CountRetained(partition, row.Id.Offset, row.End) == 0)))
        select (Chore.Forget, row.Id);

    private long? FindScanOffset(TopicPartition partition) => group.FindOffset(partition)?.NextToScan;
}

/// <summary>What <see cref="QueueUpkeep"/> finds to do with a row.</summary>
internal enum Chore
{
    /// <summary>End its delay.</summary>
    Wake,

    Expire,
    Cancel,

    /// <summary>Keep only the outcome, because the job ended longer ago than the retention.</summary>
    FreeMessage,

    /// <summary>Remove the outcome.</summary>
    Forget,
}
