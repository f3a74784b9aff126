using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Topics;

/// <summary>
/// The block of a partition that messages are being added to: what the store does not have of it yet. A partition has one only
/// while something of it waits to be written, so idle partitions take no memory. For the applying thread.
/// </summary>
internal sealed class OpenBlock
{
    private uint[] _values = [];
    private int _count;
    private uint[] _writing = [];

    public OpenBlock(PartitionState partition, long block, bool isContinued)
    {
        Partition = partition;
        Block = block;
        IsContinued = isContinued;
    }

    public PartitionState Partition { get; }

    /// <summary>The block's number: its offsets divided by <see cref="BrokerLimits.OffsetsPerBlock"/>.</summary>
    public long Block { get; private set; }

    /// <summary>The store has, or is being given, the beginning of the block.</summary>
    public bool IsContinued { get; private set; }

    /// <summary>The earliest time of the block's messages since this was made; what the store has may be earlier.</summary>
    public long TimestampUsMin { get; private set; } = long.MaxValue;

    public long TimestampUsMax { get; private set; } = long.MinValue;

    /// <summary>Hashes of the values that no checkpoint took yet, with repetitions.</summary>
    public ReadOnlySpan<uint> Values => _values.AsSpan(0, _count);

    /// <summary>Hashes of this block that are being written, so that the store may have them or not.</summary>
    public ReadOnlySpan<uint> Writing => _writing;

    /// <summary>The changes that this block was noted in.</summary>
    public ChangesId? NotedIn { get; set; }

    /// <summary>No message has come since the last checkpoint took it.</summary>
    public bool IsEmpty { get; private set; } = true;

    /// <summary>Takes the fields of the block's next message in.</summary>
    public void Add(in MessageView message, long timestampUs)
    {
        AddTime(timestampUs);
        Add(message, MessageFields.Sender, message.Sender);
        Add(message, MessageFields.Recipient, message.Recipient);
        Add(message, MessageFields.Key, message.Key);
        MessageHeaderReader headers = message.Headers;
        while (headers.MoveNext())
        {
            Add(FieldHash.OfHeader(headers.Name, headers.Value));
        }
    }

    /// <summary>Takes the time of messages in that have no such fields.</summary>
    public void AddTime(long timestampUs)
    {
        IsEmpty = false;
        TimestampUsMin = Math.Min(TimestampUsMin, timestampUs);
        TimestampUsMax = Math.Max(TimestampUsMax, timestampUs);
    }

    /// <summary>The block is full: goes on with the next one.</summary>
    public void MoveToNext()
    {
        Block++;
        IsContinued = false;
        TimestampUsMin = long.MaxValue;
        TimestampUsMax = long.MinValue;
        _writing = [];
        _count = 0;
        IsEmpty = true;
    }

    /// <summary>What came since the last time, to be written.</summary>
    public OpenBlockRow Freeze()
    {
        Invariant.Require(_writing.Length == 0 && !IsEmpty);
        _writing = Values.ToArray();
        var row = new OpenBlockRow(
            Partition.Topic, Partition.Partition, Block, IsContinued, TimestampUsMin, TimestampUsMax, _writing);
        IsContinued = true;
        IsEmpty = true;
        _values = [];
        _count = 0;
        return row;
    }

    /// <summary>What was frozen is in the store.</summary>
    public void Written()
    {
        _writing = [];

        // The partition may have another one by now.
        if (IsEmpty && Partition.OpenBlock == this)
        {
            Partition.OpenBlock = null;
        }
    }

    private void Add(in MessageView message, MessageFields field, ReadOnlySpan<byte> value)
    {
        if (message.Has(field))
        {
            Add(FieldHash.Of(field, value));
        }
    }

    private void Add(uint value)
    {
        if (_count == _values.Length)
        {
            Array.Resize(ref _values, Math.Max(16, 2 * _count));
        }

        _values[_count++] = value;
    }
}

/// <summary>
/// Makes the filters by which readers pass over blocks of messages: gathers the field values of each message that is stored, and
/// makes a filter of them when the block is full. For the applying thread.
/// </summary>
internal sealed class BlockFilterBuilder(IBrokerStore store)
{
    private readonly FieldValueSet _set = new();

    /// <summary>Takes the stored messages of an entry in.</summary>
    /// <param name="partition">Their partition.</param>
    /// <param name="batch">The entry's messages.</param>
    /// <param name="skipped">Those that are not stored, if there are any.</param>
    /// <param name="stored">Those that are.</param>
    /// <param name="changes">Where to note what must be stored.</param>
    /// <exception cref="BrokerStoreException">The beginning of the block cannot be read back.</exception>
    public void Add(
        PartitionState partition,
        MessageBatchReader batch,
        SkippedPositions? skipped,
        StoredMessages stored,
        BrokerChanges changes)
    {
        long offset = stored.BaseOffset;
        OpenBlock block = Open(partition, offset, changes);
        int added = -block.Values.Length;
        while (batch.MoveNext())
        {
            if (skipped?.Contains(batch.Position) is true)
            {
                continue;
            }

            block.Add(batch.Current, stored.TimestampUs);
            MoveTo(block, ++offset, changes);
        }

        changes.NoteBlockValues(added + block.Values.Length);
    }

    /// <summary>Takes stored messages in that have no values to filter by. They need not be looked at.</summary>
    /// <param name="partition">Their partition.</param>
    /// <param name="stored">The messages.</param>
    /// <param name="changes">Where to note what must be stored.</param>
    /// <exception cref="BrokerStoreException">The beginning of the block cannot be read back.</exception>
    public void Add(PartitionState partition, StoredMessages stored, BrokerChanges changes)
    {
        OpenBlock block = Open(partition, stored.BaseOffset, changes);
        int added = -block.Values.Length;
        for (long offset = stored.BaseOffset; offset < stored.EndOffset;)
        {
            block.AddTime(stored.TimestampUs);
            offset = Math.Min(stored.EndOffset, (block.Block + 1) * BrokerLimits.OffsetsPerBlock);
            MoveTo(block, offset, changes);
        }

        changes.NoteBlockValues(added + block.Values.Length);
    }

    /// <summary>Whether adding messages closes a block whose start is in the store.</summary>
    public static bool MayReadStore(PartitionState partition, long count) => partition.OpenBlock is not { IsContinued: false }
        && (partition.EndOffset % BrokerLimits.OffsetsPerBlock) + count >= BrokerLimits.OffsetsPerBlock;

    private static OpenBlock Open(PartitionState partition, long offset, BrokerChanges changes)
    {
        OpenBlock block = partition.OpenBlock ??= new OpenBlock(
            partition, offset / BrokerLimits.OffsetsPerBlock, isContinued: offset % BrokerLimits.OffsetsPerBlock != 0);
        Invariant.Require(block.Block == offset / BrokerLimits.OffsetsPerBlock);
        changes.Note(block);
        return block;
    }

    /// <summary>Closes the block if the next message belongs to another one.</summary>
    private void MoveTo(OpenBlock block, long offset, BrokerChanges changes)
    {
        if (offset % BrokerLimits.OffsetsPerBlock == 0)
        {
            changes.Add(Close(block));
            block.MoveToNext();
        }
    }

    private FieldFilterRow Close(OpenBlock block)
    {
        PartitionState partition = block.Partition;
        OpenBlockRow? begun = block.IsContinued ? store.FindOpenBlock(partition.Topic, partition.Partition) : null;

        // Before the first checkpoint of the block is written, the store may still have an older one.
        begun = begun?.Block == block.Block ? begun : null;
        _set.Reset(block.Values.Length + block.Writing.Length + (begun?.Values.Length ?? 0));
        _set.Add(begun?.Values);
        _set.Add(block.Writing);
        _set.Add(block.Values);
        return new FieldFilterRow(
            partition.Topic,
            partition.Partition,
            block.Block,
            Math.Min(block.TimestampUsMin, begun?.TimestampUsMin ?? long.MaxValue),
            Math.Max(block.TimestampUsMax, begun?.TimestampUsMax ?? long.MinValue),
            FieldFilter.Build(_set.Values));
    }
}

/// <summary>Messages of an entry that were stored: their offsets follow each other.</summary>
/// <param name="BaseOffset">The offset of the first one.</param>
/// <param name="Count">How many there are.</param>
/// <param name="TimestampUs">Their time.</param>
internal readonly record struct StoredMessages(long BaseOffset, int Count, long TimestampUs)
{
    public long EndOffset => BaseOffset + Count;
}
