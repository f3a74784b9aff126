using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Topics;

// Removes the messages around those that jobs still need. A hole for each would be unbounded state, so the start of the partition
// records its live offsets, like that of a partition whose compaction was disabled.
internal sealed partial class PartitionState
{
    /// <summary>The offset before which retention has removed all messages other than those that jobs need.</summary>
    public long Front
    {
        get
        {
            lock (_gate)
            {
                return Math.Max(_row.Compaction?.Front ?? 0, _row.FirstOffset);
            }
        }
    }

    /// <summary>Whether <see cref="AdvanceFront"/> can move the front to an offset.</summary>
    public bool CanAdvanceFront(long to) => to > Front && !TracksKeys;

    /// <summary>Removes the messages from the front up to an offset, and their ids, except for those that are kept.</summary>
    public void AdvanceFront(KeptMessages kept, IPartitionContext state)
    {
        lock (_gate)
        {
            long front = Front;
            RecordLive(Math.Max(kept.To, PlainFrom), state, (from, bytes) => Keep(kept.Messages, from, bytes, state.Changes));
            _row = _row with { Compaction = _row.Compaction!.Value.WithFront(kept.To) };
            Thin(kept with { From = front }, state.Changes);
        }
    }

    /// <summary>Removes the live messages of a range, except for those that are kept.</summary>
    public void Thin(KeptMessages kept, BrokerChanges changes)
    {
        Dictionary<long, ulong> bits = kept.Messages.GroupBy(message => message.Offset / LiveBlock.Offsets)
            .ToDictionary(block => block.Key, block => block.Aggregate(0UL, (mask, message) => mask | LiveBlock.BitOf(message.Offset)));
        lock (_gate)
        {
            RemoveLive(kept.From, kept.To, block => block.Visible & ~bits.GetValueOrDefault(block.Number), changes);
            PruneIndex(changes);
            changes.NoteTrim(this);
        }
    }

    /// <summary>Removes one message if it exists, without leaving a hole.</summary>
    public void Remove(long offset, IPartitionContext state)
    {
        lock (_gate)
        {
            if (offset >= Stable || !IsPlainRetained(offset) || (offset >= PlainFrom && TracksKeys))
            {
                return;
            }

            if (offset >= PlainFrom)
            {
                RecordLive(offset + 1, state, (from, bytes) => KeepAll(from, offset, bytes, state.Changes));
            }
            else
            {
                RemoveLive(offset, offset + 1, static block => block.Visible, state.Changes);
            }
        }
    }

    private void Keep(IEnumerable<KeptMessage> kept, long from, long averageBytes, BrokerChanges changes)
    {
        foreach ((long offset, int kibibytes) in kept.Where(message => message.Offset >= from && IsPlainRetained(message.Offset)))
        {
            long bytes = kibibytes == 0 ? averageBytes : Math.Clamp(averageBytes, (kibibytes - 1) * 1024L, kibibytes * 1024L);
            AddWaiting(offset, bytes, changes);
        }
    }

    /// <summary>Works in whole blocks, because the first removal can pass all messages of the partition.</summary>
    private void KeepAll(long from, long to, long averageBytes, BrokerChanges changes)
    {
        for (long number = from / LiveBlock.Offsets; number * LiveBlock.Offsets < to; number++)
        {
            LiveBlock block = default(LiveBlock) with { Number = number };
            ulong bits = FindHoles(block.FirstOffset, block.FirstOffset + LiveBlock.Offsets)
                .Aggregate(block.Mask(from, to), static (left, hole) => left & ~LiveBlock.BitOf(hole));
            if (bits != 0)
            {
                changes.Compaction.Note(Topic, Partition, _live!.Add(number, bits, (int)Math.Max(averageBytes, 1)));
            }
        }
    }

    /// <summary>Moves <see cref="PlainFrom"/> forward.</summary>
    /// <param name="to">The new value.</param>
    /// <param name="state">Receives the changes.</param>
    /// <param name="keep">Adds the passed messages that stay, given the first passed offset and their average size.</param>
    private void RecordLive(long to, IPartitionContext state, Action<long, long> keep)
    {
        state.Changes.Note(this);
        long from = Math.Max(PlainFrom, _row.FirstOffset);
        if (from < to)
        {
            OffsetIndexItem first = _index.FindOffset(from);
            OffsetIndexItem? end = _index.FindAtOrBehind(to);
            long averageBytes = ((end?.RecordBytesBefore ?? _row.RecordBytes) - first.RecordBytesBefore)
                / ((end?.BaseOffset ?? _row.EndOffset) - first.BaseOffset);
            _row = _row with { Compaction = _row.Compaction.GetValueOrDefault(), Unindexed = new UnindexedTail(from) };
            _live ??= new LiveOffsets();
            keep(from, averageBytes);
        }

        _row = _row with { Unindexed = new UnindexedTail(to) };
        state.Topics.HoleCount -= _holes.RemoveBefore(to);
    }
}

/// <summary>The messages that jobs need among the offsets from one up to, but not including, another, in ascending order.</summary>
internal sealed record KeptMessages(long From, long To, IReadOnlyList<KeptMessage> Messages);

/// <summary>A message and its size, rounded up; 0 if the size is not known.</summary>
internal readonly record struct KeptMessage(long Offset, int Kibibytes);
