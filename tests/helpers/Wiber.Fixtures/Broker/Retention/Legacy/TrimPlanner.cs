using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Simulation.StateStore;

namespace Wiber.Fixtures.Broker.Retention.Legacy;

/// <summary>
/// Builds the <see cref="TrimLog"/> entries that the leaders of cluster versions 1 and 2 proposed, from a state of its own. A message
/// lies no more than <see cref="BrokerLimits.LogBytesPerIndexItem"/> of log after an item of its partition's index, so only that many
/// bytes after the trimmed entries can have messages that need a cut.
/// </summary>
internal sealed class TrimPlanner
{
    private readonly TestLog _log;
    private readonly AppliedState _state;
    private readonly EntryApplier _applier;

    public TrimPlanner(TestLog log)
    {
        var store = new MemoryBrokerStore();
        _log = log;
        _state = new AppliedState(store.Load(), store, new ConsumerGroups());
        _applier = new EntryApplier(_state);
    }

    /// <summary>Plans the removal of the entries up to <paramref name="lastRemoved"/>, as a leader at <paramref name="applied"/> did.</summary>
    public TrimLog Plan(LogIndex lastRemoved, LogIndex applied)
    {
        Assert.True(_state.Applied.Index <= applied, "the planner cannot return to an earlier entry");
        while (_state.Applied.Index < applied)
        {
            _applier.Apply(_log[(int)_state.Applied.Index.Value]);
        }

        var found = new Dictionary<PartitionState, FirstMessage>();
        long bytes = 0;
        for (int position = (int)lastRemoved.Value; position < (int)applied.Value && bytes < BrokerLimits.LogBytesPerIndexItem; position++)
        {
            if (_log[position].Kind == EntryKind.Messages)
            {
                Look(_log[position], lastRemoved, found);
            }

            bytes += _log[position].Record.Length;
        }

        var cuts = new List<PartitionCut>();
        foreach (PartitionState partition in _state.Topics.ToArray().SelectMany(topic => topic.Partitions))
        {
            OffsetIndexItem? behind = partition.FindBehind(lastRemoved);
            if (found.TryGetValue(partition, out FirstMessage first))
            {
                PartitionRow row = partition.ToRow();
                cuts.Add(new PartitionCut(
                    partition.Topic,
                    partition.Partition,
                    first.Index,
                    (behind?.BaseOffset ?? row.EndOffset) - first.StoredCount,
                    (behind?.RecordBytesBefore ?? row.RecordBytes) - first.RecordBytes));
            }
            else if (behind is null && partition.ToRow() is var row && MayGrowWithoutItem(row, _state.LogBytes))
            {
                cuts.Add(new PartitionCut(
                    partition.Topic, partition.Partition, applied.Next, row.EndOffset, row.RecordBytes));
            }
        }

        return new TrimLog(lastRemoved, cuts);
    }

    /// <summary>The next entry, which may be applied before the command is, need not get an item.</summary>
    private static bool MayGrowWithoutItem(PartitionRow row, long logBytes) =>
        row.LastIndex > LogIndex.Zero && logBytes - row.LogBytesAtItem < BrokerLimits.LogBytesPerIndexItem;

    private void Look(LogEntry entry, LogIndex lastRemoved, Dictionary<PartitionState, FirstMessage> found)
    {
        Assert.True(MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _));

        // An entry of an earlier topic of the same name is none of the partition's.
        if (_state.Topics.Find(batch.Topic)?.FindPartition(batch.Partition) is not { } partition
            || partition.FindBehind(lastRemoved)?.Index <= entry.Index
            || !partition.TryFindSkipped(entry.Index, out SkippedPositions? skipped))
        {
            return;
        }

        int storedCount = skipped?.StoredCount(batch.Count) ?? batch.Count;
        if (found.TryGetValue(partition, out FirstMessage first))
        {
            found[partition] = first with
            {
                StoredCount = first.StoredCount + storedCount,
                RecordBytes = first.RecordBytes + entry.Record.Length,
            };
        }
        else if (storedCount > 0)
        {
            found.Add(partition, new FirstMessage(entry.Index, storedCount, entry.Record.Length));
        }
    }

    /// <summary>
    /// The first entry with a stored message, how many are stored from there to the next item of the index, and the bytes of the
    /// partition's records from there.
    /// </summary>
    private readonly record struct FirstMessage(LogIndex Index, long StoredCount, long RecordBytes);
}
