using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

// Readers stop at the stable offset, and an aborted message is a deleted one. The design is in docs/internals/architecture.md.
internal sealed partial class PartitionState
{
    private const long NoOpenTransaction = long.MaxValue;

    // Each is null until a transaction needs it. A compacted partition needs aborted ranges only for message ids and lag.
    private List<OffsetRanges>? _undecided;
    private OffsetRanges? _aborted;
    private RangeTally? _tally;
    private Queue<HeldKeys>? _heldKeys;
    private long _firstUndecided = NoOpenTransaction;
    private long _heldKeyCount;

    // The base offset of a transactional entry between HoldEnd and AddUndecided.
    private long _appendingFrom = long.MaxValue;

    /// <summary>Outside the applying thread, the result may be outdated by a later entry.</summary>
    public bool HasOpenTransaction => _firstUndecided != NoOpenTransaction;

    /// <summary>The first offset of the oldest open transaction, or the end.</summary>
    public long StableOffset => Bounds.EndOffset;

    /// <summary>The number of messages in this partition's <see cref="HeldKeys"/>.</summary>
    public long HeldKeyCount => Volatile.Read(ref _heldKeyCount);

    private long Stable => Math.Min(_firstUndecided, _row.EndOffset);

    /// <summary>Keeps readers from the next entry. Call <see cref="AddUndecided"/> after it is appended.</summary>
    public void HoldEnd()
    {
        lock (_gate)
        {
            _firstUndecided = Stable;
            _appendingFrom = _row.EndOffset;
        }
    }

    /// <summary>Adds a range, which may be empty, to the offsets that an open transaction has written.</summary>
    public void AddUndecided(OffsetRanges written, OffsetRange range)
    {
        lock (_gate)
        {
            _appendingFrom = long.MaxValue;
            if (range.Start == range.End)
            {
                _firstUndecided = FindFirstUndecided();
                return;
            }

            if (written.Count == 0)
            {
                (_undecided ??= []).Add(written);
            }

            written.Extend(range);
        }
    }

    /// <summary>Marks the message that a held key replaces as superseded.</summary>
    public void Supersede(KeyPlace previous, BrokerChanges changes)
    {
        lock (_gate)
        {
            if (SupersedeLive(previous) is { } block)
            {
                changes.Compaction.Note(Topic, Partition, block);
            }
        }
    }

    /// <summary>Keeps the keys of an entry until the stable offset passes it.</summary>
    public void Hold(HeldKeys keys, TransactionChanges changes)
    {
        Enqueue(keys);
        changes.Note(keys);
    }

    /// <summary>A key's last message past the stable offset that was not aborted, or null. For the applying thread.</summary>
    public KeyPlace? FindHeld(KeyHash key, out bool isUndecided)
    {
        KeyPlace? last = null;
        foreach (HeldKeys keys in _heldKeys ?? Enumerable.Empty<HeldKeys>())
        {
            for (int i = 0; i < keys.Messages.Count; i++)
            {
                (KeyHash held, KeyPlace message) = keys.Messages[i];
                last = held == key && !IsHole(message.Offset) ? message : last;
            }
        }

        isUndecided = last is { } found && IsUndecided(found.Offset);
        return last;
    }

    /// <summary>Commits or aborts the offsets that a transaction has written, and advances the stable offset.</summary>
    public void Decide(OffsetRanges written, bool isCommit, LogIndex entry, IPartitionContext state)
    {
        state.Changes.Note(this);
        lock (_gate)
        {
            if (!isCommit)
            {
                Abort(written, state);
            }

            Invariant.Require(_undecided!.Remove(written));
            _firstUndecided = FindFirstUndecided();

            // Readers of a whole topic wait for this index to grow.
            _row = _row with { LastIndex = entry };
        }

        while (_heldKeys?.TryPeek(out HeldKeys? keys) is true && keys.Key.Number < Math.Min(_firstUndecided, PlainFrom))
        {
            state.Changes.Transactions.Remove(Dequeue());
            if (!IsHole(keys.Key.Number))
            {
                state.Keys.Add(this, keys, state.Changes);
            }
        }
    }

    /// <summary>The number of aborted offsets from one up to, but not including, another.</summary>
    public long CountAborted(long from, long to)
    {
        lock (_gate)
        {
            return from < to ? _aborted?.CountBetween(from, to) ?? 0 : 0;
        }
    }

    /// <summary>The stable offset at which readers have every message that is neither undecided nor aborted now.</summary>
    public long FindAcknowledgedEnd()
    {
        lock (_gate)
        {
            long end = Math.Min(_appendingFrom, _row.EndOffset);
            (long low, long high) = (Stable, end);
            while (low < high)
            {
                long middle = low + ((high - low) / 2);
                long uncommitted = CountAborted(middle, end) + _undecided!.Sum(written => written.CountBetween(middle, end));
                (low, high) = uncommitted < end - middle ? (middle + 1, high) : (low, middle);
            }

            return low;
        }
    }

    /// <summary>Where to begin copying all messages that may ever be read, including the undecided ones.</summary>
    public PartitionStart StartAtFirst()
    {
        lock (_gate)
        {
            return StartAt(0, FindBounds() with { EndOffset = _row.EndOffset, UnstableCount = 0 });
        }
    }

    /// <summary>Begins a read that passes the stable offset. From there on, it must check each match with <see cref="IsCommitted"/>.</summary>
    public PartitionStart StartPastStable(long offset, out long stableOffset)
    {
        lock (_gate)
        {
            stableOffset = Stable;
            return StartAt(offset, FindBounds().EndingAt(Math.Min(_appendingFrom, _row.EndOffset)));
        }
    }

    /// <summary>Whether a message exists, and is not in an open or aborted transaction.</summary>
    public bool IsCommitted(long offset)
    {
        lock (_gate)
        {
            return offset >= _row.FirstOffset && !IsUncommitted(offset) && !IsHole(offset);
        }
    }

    /// <summary>Deletes the rows of a partition whose topic was deleted. Reads in flight still need the ranges.</summary>
    public void RemoveTransactionRows(TransactionChanges changes)
    {
        foreach (OffsetRange range in _aborted?.All ?? [])
        {
            _tally!.Count--;
            changes.Remove(new AbortedRange(Topic, Partition, range));
        }

        foreach (HeldKeys keys in _heldKeys ?? [])
        {
            changes.Remove(keys);
        }
    }

    /// <summary>Restores aborted offsets or held keys, in ascending order.</summary>
    internal void Restore(TransactionRow row, RangeTally tally)
    {
        if (row.Key.Kind == TransactionRowKind.Aborted)
        {
            AddAborted([AbortedRange.Read(row)], tally);
        }
        else
        {
            Enqueue(HeldKeys.Read(row));
        }
    }

    internal void Restore(OffsetRanges undecided)
    {
        (_undecided ??= []).Add(undecided);
        _firstUndecided = Math.Min(_firstUndecided, undecided[0].Start);
    }

    private void Enqueue(HeldKeys keys)
    {
        (_heldKeys ??= new Queue<HeldKeys>()).Enqueue(keys);
        Volatile.Write(ref _heldKeyCount, _heldKeyCount + keys.Messages.Count);
    }

    private HeldKeys Dequeue()
    {
        HeldKeys keys = _heldKeys!.Dequeue();
        Volatile.Write(ref _heldKeyCount, _heldKeyCount - keys.Messages.Count);
        return keys;
    }

    private void Abort(OffsetRanges written, IPartitionContext state)
    {
        // A client that aborts in a loop keeps extending one range.
        bool isAdjacent = written.Count == 1 && _aborted is [.., var last] && last.End == written[0].Start;
        if (isAdjacent)
        {
            _aborted!.Extend(written[0]);
        }
        else
        {
            AddAborted([.. written.All], state.Ranges);
        }

        foreach (OffsetRange range in written.All)
        {
            state.Changes.Transactions.Note(new AbortedRange(Topic, Partition, isAdjacent ? _aborted![^1] : range));
            if (IsCompacted)
            {
                RemoveLive(range.Start, range.End, static block => block.Visible, state.Changes);
            }
        }
    }

    private void AddAborted(OffsetRange[] ranges, RangeTally tally)
    {
        (_aborted ??= new OffsetRanges()).Merge(ranges);
        _tally = tally;
        tally.Count += ranges.Length;
    }

    private void RemoveAbortedBefore(long offset, TransactionChanges changes)
    {
        foreach (OffsetRange range in _aborted?.RemoveBefore(offset) ?? [])
        {
            _tally!.Count--;
            changes.Remove(new AbortedRange(Topic, Partition, range));
        }
    }

    private long FindFirstUndecided() => _undecided is [_, ..] ? _undecided.Min(each => each[0].Start) : NoOpenTransaction;

    private bool IsUncommitted(long offset) =>
        _aborted?.Contains(offset) is true || (offset >= _firstUndecided && IsUndecided(offset));

    private bool IsUndecided(long offset) => _undecided?.Exists(written => written.Contains(offset)) is true;

    /// <summary>The offsets of a range that were deleted or aborted, in ascending order.</summary>
    private long[] FindHoles(long from, long to) => _aborted?.CountBetween(from, to) > 0
        ? [.. _holes.Between(from, to).Concat(_aborted.Between(from, to)).Order()]
        : _holes.Between(from, to);

    /// <summary>The first offset at or after one that was neither deleted nor aborted.</summary>
    private long SkipHoles(long offset)
    {
        offset = _holes.SkipFrom(offset);
        while (_aborted?.SkipFrom(offset) is { } next && next > offset)
        {
            offset = _holes.SkipFrom(next);
        }

        return offset;
    }

    /// <summary>The last offset from which this many messages can be read; the first offset if there are fewer.</summary>
    private long CountBackFromStable(long count)
    {
        (long low, long high) = (Math.Max(_row.FirstOffset, Math.Min(PlainFrom, Stable)), Stable);
        while (low < high)
        {
            long middle = high - ((high - low) / 2);
            (low, high) = CountRetained(middle, Stable) >= count ? (middle, high) : (low, middle - 1);
        }

        return low;
    }
}
