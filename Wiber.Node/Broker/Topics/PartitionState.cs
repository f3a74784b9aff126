using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

/// <summary>
/// A partition: how far it goes and how its messages are found in the log. The applying thread changes it, any thread asks; each
/// entry becomes visible as a whole.
/// </summary>
internal sealed partial class PartitionState
{
    private readonly Lock _gate = new();
    private readonly OffsetIndex _index = new();
    private readonly SkippedTable _skipped = new();
    private readonly HoleSet _holes = new();
    private PartitionRow _row;
    private ReadHints? _hints;

    // Entries up to here are not the partition's, or not any more.
    private LogIndex _trimmedTo;

    public PartitionState(string topicName, PartitionRow row)
    {
        TopicName = topicName;
        Topic = row.Topic;
        Partition = row.Partition;
        CreatedAt = row.CreatedAt;
        _row = row;
        _trimmedTo = row.CreatedAt;
        _live = row.Compaction is null ? null : new LiveOffsets();
    }

    /// <summary>The topic's number.</summary>
    public int Topic { get; }

    public string TopicName { get; }

    public int Partition { get; }

    /// <summary>
    /// The entry that made it. Entries before it may name its topic and partition and are of an earlier topic of that name.
    /// </summary>
    public LogIndex CreatedAt { get; }

    /// <summary>For the applying thread only.</summary>
    public ProducerTable Producers { get; } = new();

    /// <summary>For the applying thread only.</summary>
    public RecordProducerTable RecordProducers { get; } = new();

    /// <inheritdoc cref="PartitionRow.ProducersForgottenTo"/>
    public ulong ProducersForgottenTo
    {
        get
        {
            lock (_gate)
            {
                return _row.ProducersForgottenTo;
            }
        }
    }

    /// <summary>The changes that this partition was noted in. For the applying thread only.</summary>
    public ChangesId? NotedIn { get; set; }

    /// <summary>What the store does not have yet of the block being filled, if anything. For the applying thread only.</summary>
    public OpenBlock? OpenBlock { get; set; }

    /// <summary>The changes that a trim of this partition was noted in. For the applying thread only.</summary>
    public ChangesId? TrimNotedIn { get; set; }

    /// <summary>The offset that the next message gets. Readers stop at <see cref="StableOffset"/>.</summary>
    public long EndOffset => Bounds.HighWatermark;

    public PartitionBounds Bounds
    {
        get
        {
            lock (_gate)
            {
                return FindBounds();
            }
        }
    }

    /// <summary>The first entry that holds a message of the partition, or nothing if it has no messages.</summary>
    public LogIndex? FirstEntry
    {
        get
        {
            lock (_gate)
            {
                return _row.FirstOffset < _row.EndOffset ? _index.FindOffset(_row.FirstOffset).Index : null;
            }
        }
    }

    /// <summary>
    /// Bytes of the records that its messages are in; a little more where retention left only a part behind a point of the index.
    /// </summary>
    public long KeptBytes
    {
        get
        {
            lock (_gate)
            {
                return (_live?.Bytes ?? 0) + CountPlainBytes();
            }
        }
    }

    /// <summary>Messages that were deleted and still leave a hole.</summary>
    public int HoleCount
    {
        get
        {
            lock (_gate)
            {
                return _holes.Count;
            }
        }
    }

    public PartitionMetadata Describe()
    {
        lock (_gate)
        {
            long count = _live is not null ? _live.Count + CountPlain(_row.FirstOffset, _row.EndOffset) - CountRetained(Stable, _row.EndOffset)
                : _undecided is null && _aborted is null ? _row.EndOffset - _row.FirstOffset - _holes.Count
                : CountRetained(_row.FirstOffset, Stable);
            return new PartitionMetadata(Partition, _row.FirstOffset, Stable, count)
            {
                UnstableCount = _row.EndOffset - Stable,
            };
        }
    }

    /// <summary>The partition as it is to be stored.</summary>
    public PartitionRow ToRow()
    {
        lock (_gate)
        {
            return _row;
        }
    }

    /// <summary>What is no longer to be stored of it.</summary>
    public PartitionTrim ToTrim()
    {
        lock (_gate)
        {
            return new PartitionTrim(Topic, Partition, _trimmedTo, _row.FirstOffset, IsCompacted && !HoldsDelayed);
        }
    }

    /// <summary>Records that <see cref="RecordProducers"/> has removed a producer.</summary>
    public void Forget(RecordProducer producer, BrokerChanges changes)
    {
        NoteForgotten(producer.Key.ProducerId, changes);
        changes.Forget(producer);
    }

    /// <summary>Producers with ids up to this one may not be known here any more.</summary>
    public void NoteForgotten(ulong producerId, BrokerChanges changes)
    {
        changes.Note(this);
        lock (_gate)
        {
            _row = _row with { ProducersForgottenTo = Math.Max(_row.ProducersForgottenTo, producerId) };
        }
    }

    /// <summary>Takes the entry in: its messages get the offsets from <see cref="EndOffset"/> on.</summary>
    /// <param name="entry">A messages entry for this partition.</param>
    /// <param name="storedCount">Its messages without the skipped ones.</param>
    /// <param name="skippedPositions">The messages that are not stored, if there are any.</param>
    /// <param name="state">The state before this entry.</param>
    public void Append(LogEntry entry, int storedCount, SkippedPositions? skippedPositions, IPartitionContext state)
    {
        BrokerChanges changes = state.Changes;
        changes.Note(this);
        lock (_gate)
        {
            AddIfDelayed(entry, storedCount, state);
            if (IsItemDue(entry, state))
            {
                var item = new OffsetIndexItem(_row.EndOffset, entry.Index, _row.TimestampUsMax, _row.RecordBytes);
                _index.Add(item);
                changes.Add(new OffsetIndexRow(Topic, Partition, item));
                _row = _row with { EntriesSinceItem = 0, BytesSinceItem = 0, LogBytesAtItem = state.LogBytes };
            }

            if (skippedPositions is not null)
            {
                _skipped.Add(entry.Index, skippedPositions);
                changes.Add(new SkippedRow(Topic, Partition, entry.Index, skippedPositions));
            }

            _row = _row with
            {
                EndOffset = _row.EndOffset + storedCount,
                LastIndex = entry.Index,
                TimestampUsMax = storedCount > 0 ? Math.Max(_row.TimestampUsMax, entry.Header.TimestampUs) : _row.TimestampUsMax,
                RecordBytes = _row.RecordBytes + entry.Record.Length,
                EntriesSinceItem = _row.EntriesSinceItem + 1,
                BytesSinceItem = _row.BytesSinceItem + entry.Record.Length,
            };
        }
    }

    /// <summary>Lets go of the messages in entries up to one, because the log does.</summary>
    /// <param name="lastRemoved">The entry.</param>
    /// <param name="cut">Where the partition begins behind it, unless its index says so.</param>
    /// <param name="changes">Where to note what must be stored.</param>
    /// <returns>How many messages and holes went.</returns>
    public RemovedMessages Trim(LogIndex lastRemoved, PartitionCut? cut, BrokerChanges changes)
    {
        lock (_gate)
        {
            if (lastRemoved <= _trimmedTo)
            {
                return default;
            }

            _trimmedTo = lastRemoved;
            bool hadSkipped = _skipped.RemoveThrough(lastRemoved);
            OffsetIndexItem? removed = _index.RemoveThrough(lastRemoved);
            if (hadSkipped || removed is not null)
            {
                changes.NoteTrim(this);
            }

            // Every message lies behind an item, so without an item no message goes.
            if (removed is null)
            {
                return default;
            }

            bool isCutNeeded = cut is not null
                && _row.LastIndex > lastRemoved
                && (_index.First is not { } first || cut.Value.BaseOffset < first.BaseOffset);
            if (isCutNeeded)
            {
                Invariant.Require(cut!.Value.Index > lastRemoved && cut.Value.BaseOffset <= _row.EndOffset);
                var item = new OffsetIndexItem(
                    cut.Value.BaseOffset, cut.Value.Index, removed.Value.TimestampUsBefore, cut.Value.RecordBytesBefore);
                _index.AddFirst(item);
                changes.Add(new OffsetIndexRow(Topic, Partition, item));
            }

            return BeginAt(Math.Max(_row.FirstOffset, _index.First?.BaseOffset ?? _row.EndOffset), changes);
        }
    }

    /// <summary>
    /// Lets go of the messages before an offset. What of the index leads to them goes too; the log keeps them until nobody needs
    /// anything in front of them.
    /// </summary>
    /// <param name="firstOffset">The offset; past the stable offset, it is that.</param>
    /// <param name="changes">Where to note what must be stored.</param>
    /// <returns>How many messages and holes went.</returns>
    public RemovedMessages TrimTo(long firstOffset, BrokerChanges changes)
    {
        lock (_gate)
        {
            firstOffset = Math.Min(firstOffset, Stable);
            if (firstOffset <= _row.FirstOffset)
            {
                return default;
            }

            // What lies between the item and the offset is read over.
            LogIndex lastRemoved =
                firstOffset < _row.EndOffset ? _index.FindOffset(firstOffset).Index.Previous : _row.LastIndex;
            _trimmedTo = LogIndex.Max(_trimmedTo, lastRemoved);
            _skipped.RemoveThrough(_trimmedTo);
            _index.RemoveThrough(_trimmedTo);
            changes.NoteTrim(this);
            return BeginAt(firstOffset, changes);
        }
    }

    /// <summary>Deletes a message.</summary>
    /// <param name="offset">An offset that the partition has and that is no hole.</param>
    /// <param name="changes">Where to note what must be stored.</param>
    public void Delete(long offset, BrokerChanges changes)
    {
        lock (_gate)
        {
            Invariant.Require(offset >= _row.FirstOffset && offset < _row.EndOffset);
            if (offset < PlainFrom)
            {
                RemoveLive(offset, offset + 1, static block => block.Visible, changes);
                return;
            }

            _holes.Add(offset);
            changes.Add(new HoleRow(Topic, Partition, offset));
        }
    }

    internal void Restore(OffsetIndexItem item) => _index.Add(item);

    internal void Restore(SkippedRow stored) => _skipped.Add(stored.Index, stored.Skipped);

    internal void Restore(HoleRow stored)
    {
        Invariant.Require(stored.Offset >= _row.FirstOffset && stored.Offset < _row.EndOffset);
        if (stored.Offset >= PlainFrom)
        {
            _holes.Add(stored.Offset);
        }
    }

    private RemovedMessages BeginAt(long firstOffset, BrokerChanges changes)
    {
        Invariant.Require(firstOffset >= _row.FirstOffset);
        long count = CountPlain(_row.FirstOffset, firstOffset);
        RemoveAbortedBefore(firstOffset, changes.Transactions);
        _row = _row with { FirstOffset = firstOffset };
        if (IsCompacted)
        {
            count += RemoveLive(0, firstOffset, static block => block.Visible, changes);
        }

        return new RemovedMessages(count, _holes.RemoveBefore(firstOffset));
    }

    private PartitionBounds FindBounds() =>
        new(_row.FirstOffset, Stable, _row.LastIndex) { UnstableCount = _row.EndOffset - Stable };

    private bool IsItemDue(LogEntry entry, IPartitionContext state) =>
        _index.IsEmpty
        || _row.EntriesSinceItem >= BrokerLimits.EntriesPerIndexItem
        || _row.BytesSinceItem >= BrokerLimits.PartitionBytesPerIndexItem
        || (state.LogBytes - _row.LogBytesAtItem >= BrokerLimits.LogBytesPerIndexItem
            && (!state.Has(ClusterFeature.Archive)
                || _index.Last.TimestampUsBefore <= entry.Header.TimestampUs - FindSparseSpanUs(entry.Header.TimestampUs, state)));

    /// <summary>Compaction advances by whole spans and prunes the index itself, so a compacted partition keeps short spans.</summary>
    private long FindSparseSpanUs(long nowUs, IPartitionContext state)
    {
        if (PlainFrom == long.MaxValue || !state.Has(ClusterFeature.GeometricIndex) || _index.FindOldestUs() is not { } oldestUs)
        {
            return BrokerLimits.SparseIndexItemUs;
        }

        long spanMs = (nowUs - oldestUs) / 1_000 / BrokerLimits.SparseItemsPerAge;
        if (spanMs * 1_000 > BrokerLimits.SparseIndexItemUs && state.Topics.Find(Topic)?.Config.RetentionMs is > 0 and long retentionMs)
        {
            spanMs = Math.Min(spanMs, retentionMs / BrokerLimits.SparseItemsPerRetention);
        }

        return Math.Clamp(spanMs * 1_000, BrokerLimits.SparseIndexItemUs, BrokerLimits.SparseIndexItemUsMax);
    }
}

/// <summary>What went when a partition was trimmed.</summary>
/// <param name="Count">Messages that could be read.</param>
/// <param name="HoleCount">Messages that had been deleted before.</param>
internal readonly record struct RemovedMessages(long Count, int HoleCount);
