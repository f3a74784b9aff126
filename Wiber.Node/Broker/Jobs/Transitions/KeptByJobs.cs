using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Broker.Jobs.Transitions;

/// <summary>The messages and records that jobs keep from retention.</summary>
internal sealed class KeptByJobs(GroupTable table, ITopicPartitions topics)
{
    /// <summary>The messages that jobs need from a partition's front up to an offset, or up to an earlier one if they are many.</summary>
    public KeptMessages ListMessages(PartitionState partition, long to)
    {
        var from = new JobId(new TopicPartition(partition.Topic, partition.Partition), partition.Front);
        return Keep(from.Offset, to, table.ReadersOf(partition.Topic).Select(group =>
            group.Queue?.ListKept(from).Select(job => new KeptMessage(job.Id.Offset, job.State.Kibibytes)) ?? []));
    }

    /// <summary>The first record that a job keeps in a partition, and the front of those records; null if no job keeps one.</summary>
    public (long First, long Front)? FindRecords(PartitionState records)
    {
        long scope = ScopeOf(records);
        JobRows[] holders = FindRecordHolders(records);
        return holders.Length == 0
            ? null
            : (holders.Min(rows => rows.FindFirst(JobList.ByRecord, scope)!.Value.Order),
                holders.Min(rows => rows[JobMark.RecordFront, scope]));
    }

    /// <summary>Moves the front of the records up to an offset, and returns those that it passes and that jobs keep.</summary>
    public KeptMessages AdvanceRecordFront(PartitionState records, long from, long to)
    {
        long scope = ScopeOf(records);
        JobRows[] holders = FindRecordHolders(records);
        KeptMessages kept = Keep(
            from, to, holders.Select(rows => rows.List(JobList.ByRecord, scope, from).Select(each => new KeptMessage(each.Order, 0))));
        Array.ForEach(holders, rows => rows[JobMark.RecordFront, scope] = Math.Max(kept.To, rows[JobMark.RecordFront, scope]));
        return kept;
    }

    private static long ScopeOf(PartitionState partition) => JobRows.ScopeOf(new TopicPartition(partition.Topic, partition.Partition));

    private JobRows[] FindRecordHolders(PartitionState records) =>
        records.TopicName.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal)
        && topics.FindTopic(records.TopicName[..^JobOutput.TopicSuffix.Length]) is { Topic: var topic }
            ? [.. table.ReadersOf(topic).Select(group => group.Queue?.FindRows(topic)).OfType<JobRows>()
                .Where(rows => rows.Count(JobList.ByRecord, ScopeOf(records)) > 0)]
            : [];

    /// <param name="from">The first offset.</param>
    /// <param name="to">The end.</param>
    /// <param name="byQueue">The messages of each queue, in ascending order.</param>
    private KeptMessages Keep(long from, long to, IEnumerable<IEnumerable<KeptMessage>> byQueue)
    {
        int max = table.Bounds.RowsReadPerEntry;
        KeptMessage[] kept =
        [
            .. byQueue.SelectMany(messages => messages.TakeWhile(message => message.Offset < to).Take(max + 1))
                .OrderBy(message => message.Offset).ThenByDescending(message => message.Kibibytes)
                .DistinctBy(message => message.Offset),
        ];
        return kept.Length > max ? new(from, kept[max].Offset, kept[..max]) : new(from, to, kept);
    }
}
