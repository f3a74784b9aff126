using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Topics;

/// <summary>Gathers what entries change until the next checkpoint. For the applying thread.</summary>
internal sealed class BrokerChanges
{
    /// <summary>Filters are larger than other rows and count for several.</summary>
    private const int FilterBytesPerRow = 128;

    /// <summary>
    /// Each changed partition costs a checkpoint about three rows, however few messages it received. Past this many partitions,
    /// the limits therefore grow by <see cref="RowsPerPartition"/>, so that several messages share that cost.
    /// </summary>
    private const int FewPartitions = 1_000;

    private const int RowsPerPartition = 8;

    private readonly ChangesId _id = new();
    private readonly List<TopicState> _topics = [];
    private readonly HashSet<int> _deletedTopics = [];
    private readonly List<PartitionState> _partitions = [];
    private readonly List<PartitionState> _trimmed = [];
    private readonly List<HoleRow> _holes = [];
    private readonly List<OffsetIndexRow> _offsetIndex = [];
    private readonly List<SkippedRow> _skipped = [];
    private readonly List<ProducerState> _producers = [];
    private readonly List<ProducerKey> _forgottenProducers = [];
    private readonly List<RecordProducer> _recordProducers = [];
    private readonly List<ProducerKey> _forgottenRecordProducers = [];
    private readonly List<FieldFilterRow> _fieldFilters = [];
    private readonly List<OpenBlock> _openBlocks = [];
    private int _batches;
    private int _filterBytes;

    /// <summary>The ids of messages stored since the last checkpoint.</summary>
    public Dictionary<MessageIdKey, MessagePlace> MessageIds { get; } = new(MessageIdComparer.Instance);

    /// <summary>What changed in the consumer groups.</summary>
    public GroupChanges Groups { get; } = new();

    public CompactionChanges Compaction { get; } = new();

    public TransactionChanges Transactions { get; } = new();

    public int PartitionCount => _partitions.Count;

    /// <summary>The unwritten rows that count against the limits, which bound their memory.</summary>
    public int Count =>
        MessageIds.Count + _topics.Count + _deletedTopics.Count + _partitions.Count + _holes.Count + _offsetIndex.Count
        + _skipped.Count + _producers.Count + _forgottenProducers.Count + _batches + _recordProducers.Count
        + _forgottenRecordProducers.Count + Groups.Count + _openBlocks.Count + Compaction.Count
        + Transactions.Count + (_filterBytes / FilterBytesPerRow)
        - (RowsPerPartition * Math.Max(0, _partitions.Count - FewPartitions));

    /// <summary>Rows of compacted topics are spread over many pages, so they wait for a larger transaction.</summary>
    public bool IsCheckpointDue => Count is >= BrokerLimits.ChangesPerCheckpoint and int count
        && (count - Compaction.Count >= BrokerLimits.ChangesPerCheckpoint || count >= BrokerLimits.ChangesMax * 3 / 4);

    public void Add(OffsetIndexRow item) => _offsetIndex.Add(item);

    public void Add(SkippedRow row) => _skipped.Add(row);

    public void Add(HoleRow row) => _holes.Add(row);

    public void Add(FieldFilterRow row)
    {
        _fieldFilters.Add(row);
        _filterBytes += row.Bits.Length;
    }

    /// <summary>There are so many more, or fewer, values in the blocks that are not full.</summary>
    public void NoteBlockValues(int count) => _filterBytes += count * sizeof(uint);

    public void Note(TopicState topic)
    {
        if (topic.NotedIn != _id)
        {
            topic.NotedIn = _id;
            _topics.Add(topic);
        }
    }

    /// <summary>The topic is gone: whatever was noted of it need not be written.</summary>
    public void Delete(TopicState topic) => _deletedTopics.Add(topic.Number);

    /// <summary>The partition changed, and something of it is no longer to be stored.</summary>
    public void NoteTrim(PartitionState partition)
    {
        Note(partition);
        if (partition.TrimNotedIn != _id)
        {
            partition.TrimNotedIn = _id;
            _trimmed.Add(partition);
        }
    }

    public void Note(PartitionState partition)
    {
        if (partition.NotedIn != _id)
        {
            partition.NotedIn = _id;
            _partitions.Add(partition);
        }
    }

    public void Note(OpenBlock block)
    {
        if (block.NotedIn != _id)
        {
            block.NotedIn = _id;
            _openBlocks.Add(block);
        }
    }

    public void Note(ProducerState producer)
    {
        if (producer.NotedIn != _id)
        {
            producer.NotedIn = _id;
            _producers.Add(producer);
        }
    }

    public void NoteBatch(ProducerState producer)
    {
        Note(producer);
        _batches++;
    }

    public void Forget(ProducerState producer) => _forgottenProducers.Add(producer.Key);

    public void Note(RecordProducer producer)
    {
        if (producer.NotedIn != _id)
        {
            producer.NotedIn = _id;
            _recordProducers.Add(producer);
        }
    }

    public void Forget(RecordProducer producer) => _forgottenRecordProducers.Add(producer.Key);

    /// <summary>Takes down what everything noted is now. Nothing may be added afterwards.</summary>
    public BrokerDelta Freeze(
        RollingHash applied,
        int clusterVersion,
        long logBytes,
        LogTrim trim,
        int nextTopic,
        ProducerHorizon horizon,
        GroupDelta groups,
        BatchJournal journal,
        RowBuffers buffers)
    {
        ForgetDeleted();
        _producers.RemoveAll(producer => producer.Forgotten);
        ArraySegment<ProducedBatch> batches = buffers.Take<ProducedBatch>(journal.Count);
        return new BrokerDelta(
            applied,
            clusterVersion,
            logBytes,
            trim,
            nextTopic,
            _topics.ConvertAll(topic => topic.ToRow()),
            [.. _deletedTopics],
            buffers.Convert(_partitions, partition => partition.ToRow()),
            _offsetIndex,
            _skipped,
            _holes,
            _trimmed.ConvertAll(partition => partition.ToTrim()),
            MessageIds,
            _forgottenProducers,
            buffers.Convert(_producers, producer => producer.Freeze(journal, ref batches)),
            horizon,
            _forgottenRecordProducers,
            [.. _recordProducers.Where(producer => !producer.IsForgotten).Select(producer => producer.ToRow())],
            groups,
            _fieldFilters,
            buffers.Convert([.. _openBlocks.Where(block => !block.IsEmpty)], block => block.Freeze()),
            Compaction)
        {
            Transactions = Transactions.Freeze(),
        };
    }

    /// <summary>What <see cref="Freeze"/> gave is in the store, and must no longer be used.</summary>
    public void Written()
    {
        _openBlocks.ForEach(block => block.Written());
        _producers.ForEach(producer => producer.Written());
    }

    private void ForgetDeleted()
    {
        if (_deletedTopics.Count == 0)
        {
            return;
        }

        Compaction.Forget(_deletedTopics);
        _topics.RemoveAll(topic => _deletedTopics.Contains(topic.Number));
        _partitions.RemoveAll(partition => _deletedTopics.Contains(partition.Topic));
        _trimmed.RemoveAll(partition => _deletedTopics.Contains(partition.Topic));
        _holes.RemoveAll(row => _deletedTopics.Contains(row.Topic));
        _offsetIndex.RemoveAll(row => _deletedTopics.Contains(row.Topic));
        _skipped.RemoveAll(row => _deletedTopics.Contains(row.Topic));
        _producers.RemoveAll(producer => _deletedTopics.Contains(producer.Partition.Topic));
        _forgottenProducers.RemoveAll(key => _deletedTopics.Contains(key.Topic));
        _recordProducers.RemoveAll(producer => _deletedTopics.Contains(producer.Key.Topic));
        _forgottenRecordProducers.RemoveAll(key => _deletedTopics.Contains(key.Topic));
        _fieldFilters.RemoveAll(row => _deletedTopics.Contains(row.Topic));
        _openBlocks.RemoveAll(block => _deletedTopics.Contains(block.Partition.Topic));
        foreach (MessageIdKey key in MessageIds.Keys)
        {
            if (_deletedTopics.Contains(key.Topic))
            {
                MessageIds.Remove(key);
            }
        }
    }
}

/// <summary>
/// Identifies a <see cref="BrokerChanges"/>. A reference to the changes themselves would keep megabytes of written rows in memory
/// for every idle partition and producer.
/// </summary>
internal sealed class ChangesId;
