using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Reading;

/// <summary>One attempt to read towards newer messages.</summary>
internal sealed class ForwardRead
{
    /// <summary>Bytes to take from the log at a time, where only some of it may match.</summary>
    public const int FilteredReadBytes = 256 * 1024;

    private const int ReadBytesMin = 64 * 1024;
    private const int ReadBytesMax = 1024 * 1024;

    private readonly TopicRead _read;
    private readonly ReadBudget _budget = new();
    private readonly Dictionary<PartitionCursor, BlockSkipper>? _skippers;
    private readonly IReadOnlyList<PartitionCursor> _cursors;
    private readonly LogScanner _scanner;
    private readonly List<StoredMessage> _messages = [];
    private int _bytesLeft;

    /// <param name="log">Where the entries are.</param>
    /// <param name="store">Where the filters of blocks are.</param>
    /// <param name="read">What to read.</param>
    /// <param name="cursors">From where.</param>
    /// <param name="last">The last entry to look at.</param>
    public ForwardRead(
        ILogReader log, IBrokerStore store, TopicRead read, IReadOnlyList<PartitionCursor> cursors, LogIndex last)
    {
        _read = read;
        _cursors = cursors;
        _bytesLeft = read.BytesMax;

        if (read.Filter.IsNone && cursors is [var only])
        {
            only.Want(only.Next, until: only.Next + read.MessagesMax);
        }

        BlockProbe probe = read.Filter.ToProbe(read.Rewinds);
        if (!probe.IsIdle)
        {
            _skippers = cursors.ToDictionary(
                cursor => cursor, cursor => new BlockSkipper(store, cursor.Partition, probe, _budget));
        }

        // What matches of a filtered read is copied (EntryMatcher), the rest is only passed over.
        _scanner = read.Filter.IsNone
            ? new LogScanner(log, cursors, last, PieceBytes(read.BytesMax), read.Memory is { } memory ? memory.Take : null)
            {
                CachesBlocks = true,
            }
            : new LogScanner(
                log, cursors, last, FilteredReadBytes, new ReusedMemory().Take, _skippers is null ? null : SkipBlocks);
    }

    public IReadOnlyList<StoredMessage> Messages => _messages;

    /// <summary>Everything was looked at.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Bytes to take from the log at a time, where everything in it is wanted.</summary>
    /// <param name="bytesMax">How much is wanted.</param>
    public static int PieceBytes(int bytesMax) => Math.Clamp(bytesMax, ReadBytesMin, ReadBytesMax);

    /// <summary>Runs; false if nothing was found because it was removed meanwhile.</summary>
    /// <exception cref="ArchiveCorruptException">The first message that is wanted is corrupt.</exception>
    public bool TryRun()
    {
        try
        {
            return Scan();
        }
        catch (ArchiveCorruptException) when (_messages.Count > 0)
        {
            // The next read starts at the corrupt block, and reports it.
            return true;
        }
        finally
        {
            _read.Memory?.ReturnLast();
        }
    }

    private bool Scan()
    {
        var matcher = new EntryMatcher(_read, _budget);
        Func<StoredMessage, bool> take = _read.SkipsTransactions ? TryTakeCommitted : TryTake;
        long scanned = 0;
        while (!_budget.IsSpent && _messages.Count < _read.MessagesMax && _bytesLeft > 0)
        {
            if (!_scanner.MoveNext())
            {
                IsComplete = !_scanner.IsCutShort;
                return IsComplete || _messages.Count > 0;
            }

            PartitionCursor cursor = _scanner.Cursor;
            if (!matcher.TakeAll(_scanner, take))
            {
                if (_messages[^1].Place.Index == _scanner.Entry.Index)
                {
                    cursor.Want(_messages[^1].Offset + 1);
                }

                return true;
            }

            cursor.Want(cursor.ScanOffset);
            SkipBlocks(cursor);
            _budget.SpendLogBytes(_scanner.BytesScanned - scanned);
            scanned = _scanner.BytesScanned;
        }

        IsComplete = _cursors.All(cursor => cursor.IsDone);
        return true;
    }

    /// <summary>
    /// Passes over blocks that have no match, as far as the budget reaches. Of many partitions only the one that the log would be
    /// read for next is worth asking for: so each read gets on, however many there are.
    /// </summary>
    private bool SkipBlocks(PartitionCursor cursor)
    {
        long from = cursor.Next;
        if (_skippers is not null && !cursor.IsDone)
        {
            _skippers[cursor].Skip(cursor, cursor.Bounds.EndOffset);
        }

        return cursor.Next > from;
    }

    /// <summary>A match in an open transaction ends the read of its partition, which keeps the matches in order.</summary>
    private bool TryTakeCommitted(StoredMessage message)
    {
        PartitionCursor cursor = _scanner.Cursor;
        if (message.Offset >= cursor.UnstableFrom && !cursor.Partition.IsCommitted(message.Offset))
        {
            cursor.EndAt(message.Offset);
        }

        return message.Offset >= cursor.Bounds.EndOffset || TryTake(message);
    }

    private bool TryTake(StoredMessage message)
    {
        if (_messages.Count > 0 && (_messages.Count == _read.MessagesMax || message.Bytes > _bytesLeft))
        {
            return false;
        }

        _messages.Add(message);
        _read.Memory?.Keep();
        _bytesLeft -= message.Bytes;
        return true;
    }
}

/// <summary>How far a read is in one of its partitions, within the bounds that were taken at its start.</summary>
internal sealed class PartitionCursor
{
    private long _wantedUntil = long.MaxValue;
    private bool _hasPassed;

    /// <param name="partition">The partition.</param>
    /// <param name="start">Where it begins, and within which bounds.</param>
    public PartitionCursor(PartitionState partition, PartitionStart start)
    {
        Partition = partition;
        Bounds = start.Bounds;
        Next = Math.Clamp(start.Offset, Bounds.FirstOffset, Bounds.EndOffset);
        ScanIndex = start.Item.Index;
        ScanOffset = start.Item.BaseOffset;
    }

    public PartitionState Partition { get; }

    public PartitionBounds Bounds { get; private set; }

    /// <summary>The stable offset, if <see cref="Bounds"/> may reach past it.</summary>
    public long UnstableFrom { get; init; } = long.MaxValue;

    /// <summary>The next offset wanted.</summary>
    public long Next { get; private set; }

    /// <summary>The next log entry that may hold something wanted.</summary>
    public LogIndex ScanIndex { get; private set; }

    /// <summary>The offset of the first message that is stored in that entry or behind it.</summary>
    public long ScanOffset { get; private set; }

    /// <summary>Whether <see cref="ScanOffset"/> is exact. If not, it is a lower bound, and the scanner looks it up.</summary>
    public bool IsAnchored { get; private set; } = true;

    /// <summary>Nothing more is wanted.</summary>
    public bool IsDone => Next >= Bounds.EndOffset;

    public void EndAt(long offset) => Bounds = Bounds.EndingAt(Math.Min(offset, Bounds.EndOffset));

    /// <summary>Goes over an entry of the partition.</summary>
    public void Pass(LogIndex index, PartitionEntry entry)
    {
        (ScanIndex, ScanOffset, IsAnchored) = (index.Next, entry.EndOffset, true);
        _hasPassed = true;
    }

    /// <summary>Wants nothing before an entry, whose offset is not known.</summary>
    public void SkipTo(LogIndex index)
    {
        if (index > ScanIndex)
        {
            (ScanIndex, IsAnchored) = (index, false);
        }
    }

    /// <summary>Sets the offset of the first message that is stored at or after <see cref="ScanIndex"/>.</summary>
    public void Anchor(long offset)
    {
        (ScanOffset, IsAnchored) = (offset, true);
        Want(offset);
    }

    /// <summary>Lets the next read of the partition start where this one ended.</summary>
    public void LeaveHint()
    {
        if (_hasPassed && IsAnchored && ScanOffset <= Next)
        {
            Partition.NoteReadEnd(ScanIndex, ScanOffset);
        }
    }

    /// <summary>Wants nothing before an offset.</summary>
    public void Want(long offset) => Next = Math.Max(Next, Math.Min(offset, Bounds.EndOffset));

    /// <summary>
    /// Wants nothing before an offset, and knows of no other reason to read on from <paramref name="until"/> than to look there.
    /// </summary>
    public void Want(long offset, long until)
    {
        Want(offset);
        _wantedUntil = until;
    }

    /// <summary>The last entry worth reading together with the next one.</summary>
    /// <param name="last">The last entry there is.</param>
    public LogIndex FindReadEnd(LogIndex last) =>
        _wantedUntil < Bounds.EndOffset && Partition.FindAtOrBehind(_wantedUntil) is { } item && item.Index > ScanIndex
            ? LogIndex.Min(item.Index.Previous, last)
            : last;

    /// <summary>
    /// Goes on at a later point of the offset index, if there is one in front of the next message wanted. One that does not fit
    /// lies behind what was removed meanwhile.
    /// </summary>
    public void Jump()
    {
        long wanted = Math.Max(Next, ScanOffset);
        if (Partition.FindNearest(wanted) is var (item, message)
            && item.Index > ScanIndex
            && item.BaseOffset >= ScanOffset
            && item.BaseOffset <= message)
        {
            (ScanIndex, ScanOffset, IsAnchored) = (item.Index, item.BaseOffset, true);
        }
    }
}
