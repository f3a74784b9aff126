
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Broker.Jobs;

// The upkeep of rows, and the messages and records that jobs keep from retention.
internal sealed partial class JobQueries
{
    /// <summary>The calendar time at which the next delayed job of each queue is due.</summary>
    public (string Queue, long DueUs)[] ListNextDelays() => Read(() => (
        from queue in Table.Queues
        let dueUs = queue.Queue!.Rows.Values.Min(rows => rows.FindFirst(JobList.ByDelay)?.Order)
        where dueUs is not null
        orderby dueUs, queue.Name
        select (queue.Name, dueUs.Value)).ToArray());

    /// <summary>Whether a command would change a row.</summary>
    public bool HasUpkeep(MaintainQueue command) =>
        Read(() => Table.Find(command.Group) is { Queue: not null } group && new QueueUpkeep(Topics, Table.Bounds, group).List(command).Any());

    /// <summary>The queues that have rows, by name, each with the topics of its rows.</summary>
    public (string Queue, int[] Topics)[] ListWithRows() => Read(() => Table.Queues
        .Where(group => group.Queue!.Rows.Values.Any(rows => JobRows.All.Any(list => rows.Count(list) > 0)))
        .OrderBy(group => group.Name, StringComparer.Ordinal)
        .Select(group => (group.Name, group.Queue!.Rows.Keys.ToArray())).ToArray());

    /// <inheritdoc cref="KeptByJobs.ListMessages"/>
    public KeptMessages ListKeptJobs(PartitionState partition, long to) =>
        Read(() => new KeptByJobs(Table, Topics).ListMessages(partition, to));

    /// <inheritdoc cref="KeptByJobs.FindRecords"/>
    public (long First, long Front)? FindKeptRecords(PartitionState records) =>
        Read(() => new KeptByJobs(Table, Topics).FindRecords(records));
}
