using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// Returns, in log order, the entries with messages that the cursors of one topic want: first those in the archive, then those in
/// the log. It reads no entries of other partitions. It holds no lock, so it ends early if what it was about to read is removed.
/// </summary>
internal sealed class LogScanner
{
    private readonly ILogReader _log;
    private readonly IReadOnlyList<PartitionCursor> _cursors;
    private readonly PartitionCursor?[] _byPartition;
    private readonly byte[] _topic;
    private readonly LogIndex _last;
    private readonly Func<PartitionCursor, bool>? _skip;
    private readonly Func<int, byte[]>? _allocate;
    private IReadOnlyList<LogEntry> _entries = [];
    private int _nextEntry;
    private ArchiveScanner? _archived;
    private LogIndex _archivedThrough;
    private bool _hasStarted;
    private LogIndex _next = new(1);

    /// <param name="log">Where the entries are.</param>
    /// <param name="cursors">Partitions of one topic, at least one. The scanner moves them.</param>
    /// <param name="last">The last entry to look at; it is applied.</param>
    /// <param name="readBytes">Bytes to take from the log at a time.</param>
    /// <param name="allocate">
    /// Gives the memory to read the log into, so that an <see cref="Entry"/> is good for as long as that; without it, into memory
    /// that stays.
    /// </param>
    /// <param name="skip">
    /// Moves a cursor, for which the log would be read next, over what it need not see; false if there is nothing like that.
    /// </param>
    public LogScanner(
        ILogReader log,
        IReadOnlyList<PartitionCursor> cursors,
        LogIndex last,
        int readBytes,
        Func<int, byte[]>? allocate = null,
        Func<PartitionCursor, bool>? skip = null)
    {
        _log = log;
        _cursors = cursors;
        _last = last;
        ReadBytes = readBytes;
        _skip = skip;
        _allocate = allocate;
        _topic = Encoding.ASCII.GetBytes(cursors[0].Partition.TopicName);
        _byPartition = new PartitionCursor?[cursors.Max(cursor => cursor.Partition.Partition) + 1];
        foreach (PartitionCursor cursor in cursors)
        {
            _byPartition[cursor.Partition.Partition] = cursor;
        }
    }

    /// <summary>Bytes to take from the log at a time.</summary>
    public int ReadBytes { private get; set; }

    /// <summary>The entry that <see cref="MoveNext"/> went to.</summary>
    public LogEntry Entry { get; private set; } = null!;

    /// <summary>The cursor of its partition. It has passed the entry.</summary>
    public PartitionCursor Cursor { get; private set; } = null!;

    /// <summary>What of the entry can be read: at least one message.</summary>
    public PartitionEntry Messages { get; private set; }

    /// <summary>Bytes of all entries looked at.</summary>
    public long BytesScanned { get; private set; }

    /// <summary>Whether archive blocks always come from the cache, because the next small read is likely to need the same one.</summary>
    public bool CachesBlocks { private get; init; }

    /// <summary>
    /// Whether the scan skips the audit until the node has run its own, because a state that lags the archive can fail it. A
    /// restored leader has such a state until it has supplied its followers. The node that stores the copy audits it.
    /// </summary>
    public bool IsForCopy { private get; init; }

    /// <summary>The scan ended before its end, because what it was about to read was removed.</summary>
    public bool IsCutShort { get; private set; }

    /// <summary>
    /// Goes to the next entry with messages that a cursor wants; false behind the last one, or if something was removed.
    /// </summary>
    /// <exception cref="ArchiveCorruptException">Archived messages are corrupt or missing.</exception>
    public bool MoveNext()
    {
        if (!_hasStarted)
        {
            _hasStarted = true;
            IsCutShort = !TryStart();
        }

        return !IsCutShort && (MoveNextInArchive() || (!IsCutShort && MoveNextInLog()));
    }

    /// <summary>A batch of the entry, for reading its messages.</summary>
    public MessageBatchReader OpenBatch() => Open(Entry);

    private static MessageBatchReader Open(LogEntry entry)
    {
        bool opened = MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _);
        Invariant.Require(opened);
        return batch;
    }

    /// <summary>Assigns the cursors that start before the log to the archive; false if their entries were removed.</summary>
    private bool TryStart()
    {
        _archivedThrough = _log.PreviousIndex;
        ArchiveView archive = _log.Archive;
        foreach (PartitionCursor cursor in _cursors)
        {
            cursor.Jump();
            if (cursor.IsDone || cursor.ScanIndex > _archivedThrough)
            {
                continue;
            }

            if (archive.Through == LogIndex.Zero || !cursor.Partition.TryFindSkipped(cursor.ScanIndex, out _))
            {
                return false;
            }

            _archived ??= new ArchiveScanner(
                Audit(archive), LogIndex.Min(_archivedThrough, _last), block => ReadBlock(archive, block), _skip)
            {
                SkipsAudit = IsForCopy && archive.NeedsAudit,
            };
            _archived.Add(cursor);
        }

        return true;
    }

    /// <summary>Until the node has audited the whole archive, each read audits its own partitions.</summary>
    private ArchiveView Audit(ArchiveView archive) => archive.NeedsAudit && !IsForCopy
        ? archive with { Gaps = [.. _cursors.SelectMany(cursor => new ArchiveAudit(_log, archive).FindIn(cursor.Partition))] }
        : archive;

    /// <summary>Several cursors have several blocks open at once, which the caller's single buffer cannot hold.</summary>
    private IReadOnlyList<ArchivedEntry> ReadBlock(ArchiveView archive, BlockLocation block) =>
        _cursors.Count == 1 && _allocate is not null && !CachesBlocks
            ? block.File.ReadEntries(block.Slot, _allocate)
            : archive.Cache.Read(block);

    private bool MoveNextInArchive()
    {
        if (_archived is null)
        {
            return false;
        }

        try
        {
            while (!IsCutShort && _archived.MoveNext())
            {
                ArchivedEntry archived = _archived.Entry;
                BytesScanned += archived.Entry.Record.Length;
                if (Pass(archived.Entry, _archived.Cursor, archived.BaseOffset, archived.Removed.IsEmpty ? null : archived.RemovedOffsets))
                {
                    return true;
                }
            }
        }
        catch (ObjectDisposedException)
        {
            // The file was merged or rewritten. The next attempt finds its replacement.
            IsCutShort = true;
        }

        _archived = null;
        if (!IsCutShort)
        {
            LeaveArchive();
        }

        return false;
    }

    /// <summary>Moves the cursors past the entries that the archive omits.</summary>
    private void LeaveArchive()
    {
        LogIndex through = LogIndex.Min(_archivedThrough, _last);
        foreach (PartitionCursor cursor in _cursors)
        {
            cursor.SkipTo(through.Next);
            if (cursor.Bounds.LastIndex <= through)
            {
                cursor.Want(cursor.Bounds.EndOffset);
            }
        }
    }

    private bool MoveNextInLog()
    {
        while (!IsCutShort && (_nextEntry < _entries.Count || ReadMore()))
        {
            LogEntry entry = _entries[_nextEntry++];
            BytesScanned += entry.Record.Length;
            if (FindCursor(entry) is { } cursor && Pass(entry, cursor, cursor.ScanOffset, removed: null))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Reads on where the first of the cursors that are not done needs it; false if none does.</summary>
    private bool ReadMore()
    {
        do
        {
            foreach (PartitionCursor cursor in _cursors)
            {
                cursor.Jump();
                IsCutShort |= !TryAnchor(cursor);
            }

            PartitionCursor? first = FindFirst();
            while (first is not null && _skip?.Invoke(first) is true)
            {
                first.Jump();
                first = FindFirst();
            }

            if (IsCutShort || first is null || LogIndex.Max(first.ScanIndex, _next) > _last)
            {
                return false;
            }

            LogIndex from = LogIndex.Max(first.ScanIndex, _next);
            if (_log.Read(from, LogIndex.Max(first.FindReadEnd(_last), from), FindTags(), ReadBytes, _allocate) is not { } read)
            {
                IsCutShort = true;
                return false;
            }

            (_entries, _nextEntry, _next) = (read.Entries, 0, read.Through.Next);
        }
        while (_entries.Count == 0);

        return true;
    }

    /// <summary>Looks up the offset at which a cursor enters the log, if it is not known; false if entries were removed.</summary>
    private bool TryAnchor(PartitionCursor cursor)
    {
        if (cursor.IsAnchored || cursor.IsDone || cursor.ScanIndex > _last)
        {
            return true;
        }

        if (LogOffsets.Find(_log, cursor.Partition, cursor.ScanIndex) is not { } offset)
        {
            return false;
        }

        cursor.Anchor(offset);
        return true;
    }

    /// <summary>Selects the partitions from the lowest to the highest one whose cursor is not done.</summary>
    private TagRange FindTags()
    {
        (int low, int high) = (int.MaxValue, 0);
        foreach (PartitionCursor cursor in _cursors)
        {
            int partition = cursor.Partition.Partition;
            (low, high) = cursor.IsDone ? (low, high) : (Math.Min(low, partition), Math.Max(high, partition));
        }

        return new TagRange(EntryTag.Of(_topic, low), EntryTag.Of(_topic, high));
    }

    /// <summary>The cursor that is not done and needs the earliest entry.</summary>
    private PartitionCursor? FindFirst()
    {
        PartitionCursor? first = null;
        foreach (PartitionCursor cursor in _cursors)
        {
            if (!cursor.IsDone && (first is null || cursor.ScanIndex < first.ScanIndex))
            {
                first = cursor;
            }
        }

        return first;
    }

    private PartitionCursor? FindCursor(LogEntry entry)
    {
        if (entry.Kind != EntryKind.Messages)
        {
            return null;
        }

        MessageBatchReader batch = Open(entry);
        return batch.Partition < _byPartition.Length
            && _byPartition[batch.Partition] is { IsDone: false } cursor
            && entry.Index >= cursor.ScanIndex
            && batch.Topic.SequenceEqual(_topic)
                ? cursor
                : null;
    }

    /// <summary>Moves a cursor past an entry; returns whether the entry has a message that the cursor wants.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="cursor">The cursor of its partition.</param>
    /// <param name="baseOffset">The offset of its first stored message.</param>
    /// <param name="removed">The offsets that the archive has erased; null if there are none.</param>
    private bool Pass(LogEntry entry, PartitionCursor cursor, long baseOffset, IEnumerable<long>? removed)
    {
        if (!cursor.Partition.TryFindEntry(entry.Index, Open(entry).Count, baseOffset, out PartitionEntry messages))
        {
            IsCutShort = true;
            return false;
        }

        Entry = entry;
        Cursor = cursor;
        Messages = removed is null ? messages : messages with { Holes = [.. messages.Holes.Union(removed).Order()] };
        cursor.Pass(entry.Index, messages);

        // The scan can jump over removed messages to an entry past the stable offset.
        if (cursor.ScanOffset > cursor.Next && messages.BaseOffset < cursor.Bounds.EndOffset && Messages.HasMessages)
        {
            return true;
        }

        cursor.Want(cursor.ScanOffset);
        return false;
    }
}

/// <summary>Finds the blocks of a partition that may hold a match, a row of blocks at a time.</summary>
internal sealed class BlockSkipper(IBrokerStore store, PartitionState partition, BlockProbe probe, ReadBudget budget)
{
    private const int BlocksPerRow = 128;

    private readonly bool[] _excluded = new bool[BlocksPerRow];
    private long _row = -1;

    /// <summary>
    /// Moves a cursor to the next message that may match, or to <paramref name="end"/> if none in front of it does, and tells it
    /// how far it goes on like that. If the budget does not reach so far, it is moved as far as it does.
    /// </summary>
    public void Skip(PartitionCursor cursor, long end)
    {
        long from = Find(cursor.Next, end);
        cursor.Want(from, FindEnd(from, end));
    }

    /// <summary>
    /// The first offset from one on that may match; <paramref name="end"/> if none in front of it does. If the budget does not
    /// reach so far, the offset that it does reach.
    /// </summary>
    private long Find(long from, long end)
    {
        long block = from / BrokerLimits.OffsetsPerBlock;
        long lastBlock = (end - 1) / BrokerLimits.OffsetsPerBlock;
        for (; from < end && block <= lastBlock; block++)
        {
            if (budget.IsSpent || !IsExcluded(block, lastBlock))
            {
                return Math.Max(from, block * BrokerLimits.OffsetsPerBlock);
            }
        }

        return end;
    }

    /// <summary>
    /// The first offset behind one, whose block may hold a match, from which on a block does not; <paramref name="end"/> if there
    /// is none in front of it. It looks no further than it knows already.
    /// </summary>
    private long FindEnd(long from, long end)
    {
        long block = from / BrokerLimits.OffsetsPerBlock;
        do
        {
            block++;
        }
        while (block / BlocksPerRow == _row && !_excluded[block % BlocksPerRow]);

        return Math.Min(end, block * BrokerLimits.OffsetsPerBlock);
    }

    private bool IsExcluded(long block, long lastBlock)
    {
        long row = block / BlocksPerRow;
        if (row != _row)
        {
            Array.Clear(_excluded);
            store.ExcludeBlocks(partition.Topic, partition.Partition, row * BlocksPerRow, probe, _excluded);
            budget.SpendBlocks((int)Math.Min(BlocksPerRow, lastBlock + 1 - (row * BlocksPerRow)));
            _row = row;
        }

        return _excluded[block % BlocksPerRow];
    }
}

/// <summary>
/// Memory that one read takes pieces of the log into, each over the one before: pieces of that size are expensive to get and to
/// give back, and a filtered read goes through many.
/// </summary>
internal sealed class ReusedMemory
{
    private byte[] _bytes = [];

    /// <summary>At least so many bytes, with anything in them. What was given before is not good any more.</summary>
    public byte[] Take(int bytes)
    {
        if (_bytes.Length < bytes)
        {
            _bytes = GC.AllocateUninitializedArray<byte>(bytes);
        }

        return _bytes;
    }
}

/// <summary>
/// Memory that one read takes pieces of the log into, to keep those with something in them until its answer is written. It is used
/// again by later reads: new memory of that size costs more than what is read into it.
/// </summary>
internal sealed class RentedMemory : IDisposable
{
    private readonly List<byte[]> _kept = [];
    private byte[]? _last;

    /// <summary>At least so many bytes, with anything in them. What was given before is not good any more, unless it is kept.</summary>
    public byte[] Take(int bytes)
    {
        ReturnLast();
        return _last = BufferPool.Shared.Rent(bytes);
    }

    /// <summary>Keeps what was taken last.</summary>
    public void Keep()
    {
        if (_last is not null)
        {
            _kept.Add(_last);
            _last = null;
        }
    }

    /// <summary>Gives back what was taken last, unless it is kept.</summary>
    public void ReturnLast()
    {
        if (_last is not null)
        {
            BufferPool.Shared.Return(_last);
            _last = null;
        }
    }

    /// <summary>Gives everything back: nobody may look at it any more.</summary>
    public void Dispose()
    {
        Keep();
        _kept.ForEach(piece => BufferPool.Shared.Return(piece));
        _kept.Clear();
    }
}
