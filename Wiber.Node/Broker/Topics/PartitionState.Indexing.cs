using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Topics;

// Enables and disables compaction. Offsets before PlainFrom are recorded as in a compacted partition, and later ones as in a plain
// partition. The design is in docs/internals/archive.md.
internal sealed partial class PartitionState
{
    /// <summary>Whether the keys of new messages go to the key index, now or later.</summary>
    public bool TracksKeys => HasKeyIndex || _row.Unindexed is { HoldsKeys: true };

    /// <summary>The offset from which holes and aborted ranges, and not the live offsets, determine what is readable.</summary>
    public long PlainFrom => _live is null ? long.MinValue : _row.Unindexed?.From ?? long.MaxValue;

    /// <summary>Takes constant time. Existing messages are indexed later, by <see cref="IndexKeys"/>.</summary>
    public void StartCompaction(BrokerChanges changes)
    {
        changes.Note(this);
        lock (_gate)
        {
            long from = Math.Max(PlainFrom, _row.FirstOffset);
            _row = _row with
            {
                Compaction = _row.Compaction.GetValueOrDefault(),
                Unindexed = from < _row.EndOffset ? new UnindexedTail(from) : null,
            };
            _live ??= new LiveOffsets();
        }
    }

    /// <summary>Keeps the live offsets and the key index, so removed messages stay removed and indexing can resume.</summary>
    public void StopIndexing(BrokerChanges changes)
    {
        changes.Note(this);
        lock (_gate)
        {
            _row = _row with { Unindexed = new UnindexedTail(Math.Min(PlainFrom, _row.EndOffset)) };
        }

        // Earlier keys wait for an open transaction.
        for (int left = _heldKeys?.Count ?? 0; left > 0; left--)
        {
            HeldKeys keys = Dequeue();
            if (keys.Key.Number < PlainFrom)
            {
                Enqueue(keys);
            }
            else
            {
                changes.Transactions.Remove(keys);
            }
        }
    }

    /// <summary>The offsets whose keys the leader can read next; null if there are none.</summary>
    public OffsetRange? FindUnindexed()
    {
        lock (_gate)
        {
            return _row.Unindexed is { } tail && tail.From < Stable ? new OffsetRange(tail.From, Math.Min(tail.HeldFrom, Stable)) : null;
        }
    }

    /// <summary>Whether a chunk continues the index and has every retained message. An omitted message would become unreadable.</summary>
    public bool IsNextChunk(IndexKeys chunk) => FindUnindexed() is { } range
        && chunk.From == range.Start
        && chunk.To <= range.End
        && chunk.Messages.Count(each => IsPlainRetained(each.Place.Offset)) == CountRetained(chunk.From, chunk.To);

    /// <summary>Indexes a chunk. The last one also indexes the held keys, which completes the index.</summary>
    public void IndexChunk(IndexKeys chunk, IPartitionContext state)
    {
        state.Changes.Note(this);
        lock (_gate)
        {
            UnindexedTail tail = _row.Unindexed!;
            long heldFrom = tail.HoldsKeys || Stable - chunk.To > UnindexedTail.HoldDistance ? tail.HeldFrom : _row.EndOffset;
            AddPlain(chunk.Messages, state);
            if (chunk.To == heldFrom)
            {
                foreach (HeldKeys keys in _heldKeys ?? [])
                {
                    AddPlain(keys.Messages, state);
                }

                while (_heldKeys?.TryPeek(out HeldKeys? first) is true && first.Key.Number < Stable)
                {
                    state.Changes.Transactions.Remove(Dequeue());
                }
            }

            _row = _row with { Unindexed = chunk.To == heldFrom ? null : new UnindexedTail(chunk.To, heldFrom) };
            state.Topics.HoleCount -= _holes.RemoveBefore(Math.Min(PlainFrom, _row.EndOffset));
        }
    }

    /// <summary>The key of a message past the stable offset is indexed by <see cref="Decide"/>.</summary>
    private void AddPlain(IReadOnlyList<(KeyHash Key, KeyPlace Place)> messages, IPartitionContext state)
    {
        foreach ((KeyHash key, KeyPlace place) in messages.Where(each => IsPlainRetained(each.Place.Offset)))
        {
            bool isMark = key is { High: 0, Low: IndexKeys.KeylessMark or IndexKeys.SupersededMark };
            AddLatest(place, isMark || place.Offset >= Stable ? null : state.Keys.Replace(key, place), state.Changes);
            if (isMark && key.Low == IndexKeys.SupersededMark)
            {
                Supersede(place, state.Changes);
            }
        }
    }

    private bool IsPlainRetained(long offset) => offset >= Bounds.FirstOffset && !IsHole(offset);

    private long CountPlain(long from, long to)
    {
        from = Math.Max(from, PlainFrom);
        return from < to ? to - from - _holes.CountBetween(from, to) - CountAborted(from, to) : 0;
    }

    /// <summary>The size of the records from <see cref="PlainFrom"/> on, rounded up to an item of the offset index.</summary>
    private long CountPlainBytes() => Math.Max(_row.FirstOffset, PlainFrom) is var from && from < _row.EndOffset
        ? _row.RecordBytes - _index.FindOffset(from).RecordBytesBefore
        : 0;

    /// <summary>Moves an item of the offset index forward to <see cref="PlainFrom"/>; null if no message follows that.</summary>
    private OffsetIndexItem? FindPlainItem(OffsetIndexItem first) =>
        PlainFrom <= first.BaseOffset ? first : PlainFrom < _row.EndOffset ? _index.FindOffset(PlainFrom) : null;

    /// <summary>The offsets of a range that are not readable, in ascending order.</summary>
    private long[] FindRemoved(long from, long to) =>
        from >= PlainFrom ? FindHoles(from, to)
        : to <= PlainFrom ? _live!.FindGaps(from, to)
        : [.. _live!.FindGaps(from, PlainFrom), .. FindHoles(PlainFrom, to)];
}
