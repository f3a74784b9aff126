using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Model;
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
        Read(() => Table.Find(command.Group) is { Queue: not null } group && new QueueUpkeep(Topics, Table, group).List(command).Any());

    /// <summary>The queues that have jobs in rows or in memory, by name, each with the topics of its rows.</summary>
    public (string Queue, int[] Topics)[] ListWithRows() => Read(() => Table.Queues
        .Where(group => group.Queue!.Count > 0 || group.Queue.Rows.Values.Any(rows => JobRows.All.Any(list => rows.Count(list) > 0)))
        .OrderBy(group => group.Name, StringComparer.Ordinal)
        .Select(group => (group.Name, group.Queue!.Rows.Keys.ToArray())).ToArray());

    /// <summary>
    /// Shortens a trim to the work of one entry; the caller repeats it for the rest. A trim moves the scan offsets of queues, which
    /// reads each row that it passes, and writes an outcome between two rows that are not adjacent.
    /// </summary>
    public TrimPartitions Shorten(TrimPartitions trim) => Read(() =>
    {
        // Each queue has a budget of its own, so that one queue cannot keep the trim from advancing.
        var spent = new Dictionary<ConsumerGroup, int>();

        // Each row is read here, and twice when the entry is applied, so a trim passes fewer rows than other entries may read.
        const int WriteCost = 4;
        int budget = WriteCost * Table.Bounds.RowsPerEntry;

        long FindCut(ConsumerGroup group, TopicPartition partition, long to)
        {
            long next = Math.Max(group.FindOffset(partition)!.Value.NextToScan, Topics.FindBounds(partition)?.FirstOffset ?? 0);
            IEnumerable<JobSpan> rows = group.Queue!.FindRows(partition.Topic)?.List(new JobId(partition, next), JobRows.All) ?? [];
            foreach (JobSpan row in rows.TakeWhile(row => row.Id.Offset < to))
            {
                if (spent.GetValueOrDefault(group) >= budget)
                {
                    return Math.Min(next, to);
                }

                (spent[group], next) = (spent.GetValueOrDefault(group) + (row.Id.Offset > next ? WriteCost : 1), row.End);
            }

            return to;
        }

        PartitionBeginning Cut(PartitionBeginning wanted)
        {
            var partition = new TopicPartition(wanted.Topic, wanted.Partition);
            return wanted with
            {
                FirstOffset = Table.ListQueuesOf(partition).Aggregate(wanted.FirstOffset, (to, group) => FindCut(group, partition, to)),
            };
        }

        return trim with { Beginnings = [.. trim.Beginnings.Select(Cut)] };
    });

    /// <summary>The entries of a trim. Apply each before reading the next.</summary>
    public IEnumerable<TrimPartitions> Split(TrimPartitions trim)
    {
        // A part that repeats has not advanced, as before an open transaction, so neither will the whole.
        for (TrimPartitions? previous = null;
            Shorten(trim) is var part && !part.Beginnings.SequenceEqual(trim.Beginnings)
                && previous?.Beginnings.SequenceEqual(part.Beginnings) != true;
            previous = part)
        {
            yield return part;
        }

        yield return trim;
    }

    /// <inheritdoc cref="KeptByJobs.ListMessages"/>
    public KeptMessages ListKeptJobs(PartitionState partition, long to) =>
        Read(() => new KeptByJobs(Table, Topics).ListMessages(partition, to));

    /// <inheritdoc cref="KeptByJobs.FindRecords"/>
    public (long First, long Front)? FindKeptRecords(PartitionState records) =>
        Read(() => new KeptByJobs(Table, Topics).FindRecords(records));
}
