using Wiber.Client.Api.Groups;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

// The rows of jobs: their checkpoints, their upkeep, and the messages and records that they keep from retention.
internal sealed partial class ConsumerGroups
{
    /// <summary>Reading a row costs a fraction of changing one.</summary>
    private int KeptPerEntry => 16 * Bounds.RowsPerEntry;

    public JobBounds Bounds { get; init; } = JobBounds.Default;

    /// <summary>Whether any queue exists. For the applying thread.</summary>
    public bool HasQueues => _table.Queues.Count > 0;

    /// <inheritdoc cref="JobRowTable.Freeze"/>
    public JobRowDelta FreezeRows() => Read(_ => _table.JobRows.Freeze());

    public void RowsWritten()
    {
        lock (_gate)
        {
            _table.JobRows.Written();
        }
    }

    /// <summary>Replaces the store and the groups. Readers wait if they could combine the old groups with the new store's rows.</summary>
    public void ReplaceStore(Action replace)
    {
        if (!Read(_ => HasRuns || _table.Queues.Any(group => group.Queue!.Rows.Count > 0)))
        {
            replace();
            return;
        }

        lock (_gate)
        {
            replace();
        }
    }

    /// <inheritdoc cref="SteeringApplier.AdoptRows"/>
    public ulong AdoptRows(LogEntry entry, GroupChanges changes) =>
        Change(entry.Index, changes, applier => applier.Steering.AdoptRows(), entry.Header.TimestampUs);

    /// <inheritdoc cref="SteeringApplier.NoteStored"/>
    public void NoteStored(int topic, IReadOnlyList<JobArrival> arrivals, LogEntry entry, GroupChanges changes) =>
        Change(entry.Index, changes, applier => applier.Steering.NoteStored(topic, arrivals), entry.Header.TimestampUs);

    /// <summary>The calendar time at which the next delayed job of each queue is due.</summary>
    public (string Queue, long DueUs)[] ListNextDelays() => Read(_ => (
        from queue in _table.Queues
        let dueUs = queue.Queue!.Rows.Values.Min(rows => rows.FindFirst(JobList.ByDelay)?.Order)
        where dueUs is not null
        orderby dueUs, queue.Name
        select (queue.Name, dueUs.Value)).ToArray());

    /// <summary>Whether a command would change a row.</summary>
    public bool HasUpkeep(MaintainQueue command) =>
        Read(_ => _table.Find(command.Group) is { Queue: not null } group && new QueueUpkeep(_topics, Bounds, group).List(command).Any());

    /// <summary>The queues that have rows, by name, each with the topics of its rows.</summary>
    public (string Queue, int[] Topics)[] ListWithRows() => Read(_ => _table.Queues
        .Where(group => group.Queue!.Rows.Values.Any(rows => JobRows.All.Any(list => rows.Count(list) > 0)))
        .OrderBy(group => group.Name, StringComparer.Ordinal)
        .Select(group => (group.Name, group.Queue!.Rows.Keys.ToArray())).ToArray());

    /// <summary>
    /// Like <see cref="FindFinished(IReadOnlyList{TopicState})"/>, but a queue counts with its scan offset, because the jobs before
    /// it keep only their own messages. It is 0 unless the topic belongs to a declared queue.
    /// </summary>
    public Dictionary<int, long[]> FindScanned(IReadOnlyList<TopicState> topics) => ReadByTopic<long[]>(topics, (topic, readers) =>
    {
        bool isOwned = _table.Supports(ClusterFeature.JobRows) && readers.Any(group => group.Queue?.Policy?.Topic == topic.Name);
        return
        [
            .. topic.Partitions.Select(each => !isOwned || CountUnclaimed(each, readers) > 0
                ? 0
                : readers.Min(group => group.Queue is null ? OffsetOf(group, each).Offset : OffsetOf(group, each).NextToScan)),
        ];
    });

    /// <summary>The messages that jobs need from a partition's front up to an offset, or up to an earlier one if they are many.</summary>
    public KeptMessages ListKeptJobs(PartitionState partition, long to) => Read(_ =>
    {
        var from = new JobId(new TopicPartition(partition.Topic, partition.Partition), partition.Front);
        return Keep(from.Offset, to, _table.ReadersOf(partition.Topic).Select(group =>
            group.Queue?.ListKept(from).Select(job => new KeptMessage(job.Id.Offset, job.State.Kibibytes)) ?? []));
    });

    /// <summary>The first record that a job keeps in a partition, and the front of those records; null if no job keeps one.</summary>
    public (long First, long Front)? FindKeptRecords(PartitionState records) => Read<(long, long)?>(_ =>
    {
        long scope = ScopeOf(records);
        JobRows[] holders = FindRecordHolders(records);
        return holders.Length == 0
            ? null
            : (holders.Min(rows => rows.FindFirst(JobList.ByRecord, scope)!.Value.Order),
                holders.Min(rows => rows[JobMark.RecordFront, scope]));
    });

    /// <summary>Moves the front of the records up to an offset, and returns those that it passes and that jobs keep.</summary>
    public KeptMessages AdvanceRecordFront(PartitionState records, long from, long to)
    {
        lock (_gate)
        {
            long scope = ScopeOf(records);
            JobRows[] holders = FindRecordHolders(records);
            KeptMessages kept = Keep(
                from, to, holders.Select(rows => rows.List(JobList.ByRecord, scope, from).Select(each => new KeptMessage(each.Order, 0))));
            Array.ForEach(holders, rows => rows[JobMark.RecordFront, scope] = Math.Max(kept.To, rows[JobMark.RecordFront, scope]));
            return kept;
        }
    }

    private static long ScopeOf(PartitionState partition) => JobRows.ScopeOf(new TopicPartition(partition.Topic, partition.Partition));

    private JobRows[] FindRecordHolders(PartitionState records) =>
        records.TopicName.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal)
        && _topics.FindTopic(records.TopicName[..^JobOutput.TopicSuffix.Length]) is { Topic: var topic }
            ? [.. _table.ReadersOf(topic).Select(group => group.Queue?.FindRows(topic)).OfType<JobRows>()
                .Where(rows => rows.Count(JobList.ByRecord, ScopeOf(records)) > 0)]
            : [];

    /// <param name="from">The first offset.</param>
    /// <param name="to">The end.</param>
    /// <param name="byQueue">The messages of each queue, in ascending order.</param>
    private KeptMessages Keep(long from, long to, IEnumerable<IEnumerable<KeptMessage>> byQueue)
    {
        KeptMessage[] kept =
        [
            .. byQueue.SelectMany(messages => messages.TakeWhile(message => message.Offset < to).Take(KeptPerEntry + 1))
                .OrderBy(message => message.Offset).ThenByDescending(message => message.Kibibytes).DistinctBy(message => message.Offset),
        ];
        return kept.Length > KeptPerEntry ? new(from, kept[KeptPerEntry].Offset, kept[..KeptPerEntry]) : new(from, to, kept);
    }
}
