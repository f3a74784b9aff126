using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Node.Broker.Topics;

// The partition's part of the state digest. No entry is applied meanwhile, so it needs no lock.
internal sealed partial class PartitionState
{
    public long DigestRows => (long)_index.Count + _skipped.Count + _holes.Count + (_aborted?.Count ?? 0) + (_live?.BlockCount ?? 0)
        + Producers.All.Count + RecordProducers.All.Count;

    public DigestHash Hash(DigestSlice slice)
    {
        // Without this shift, the first slice would have the first rows of all partitions.
        slice = slice with { Number = (int)(((long)slice.Number + Topic + Partition) % slice.Count) };
        DigestHash hash = Hash(_row).Add(Stable, _heldKeyCount, _index.Checksum, _live?.Count ?? 0, _live?.Bytes ?? 0)
            .Add(slice.Hash(_index, _index.Count, static (items, at) => items[at].Hash()))
            .Add(slice.Hash(_skipped, _skipped.Count, static (rows, at) => Hash(rows[at].Positions).Add((long)rows[at].Entry.Value)))
            .Add(slice.Hash(_holes, _holes.Count, static (holes, at) => new DigestHash(holes[at])))
            .Add(slice.Hash(_aborted, _aborted?.Count ?? 0, static (ranges, at) => DigestHash.Of(ranges![at].Start, ranges[at].End)))
            .Add(slice.Hash(_live, _live?.BlockCount ?? 0, static (live, at) => Hash(live![at])));
        return slice.Number == 0 ? hash.Add(DigestHash.Sum(Producers.All, Hash)).Add(DigestHash.Sum(RecordProducers.All, Hash)) : hash;
    }

    private static DigestHash Hash(in PartitionRow row)
    {
        DigestHash hash = DigestHash.Of((long)row.CreatedAt.Value, row.FirstOffset, row.EndOffset, (long)row.LastIndex.Value)
            .Add(row.TimestampUsMax, row.RecordBytes, (long)row.ProducersForgottenTo)
            .Add(row.TimestampLead.Us, row.TimestampLead.From, row.TimestampLead.To);
        hash = row.Unindexed is { } tail ? hash.Add(tail.From, tail.HeldFrom) : hash;
        return row.Compaction is { } progress
            ? hash.Add(progress.CompactedBefore, progress.ExpiredBefore, progress.ExpiringBefore, progress.ExpiringSinceUs)
            : hash;
    }

    private static DigestHash Hash(SkippedPositions positions) => DigestHash.Of().AddBytes(positions.ToBytes());

    private static DigestHash Hash(LiveBlock block) => DigestHash.Of(
        block.Number, (long)block.Visible, (long)block.Latest, (long)block.Tombstones, block.PackedLatestBytes, block.SupersededBytes);

    /// <summary>A partition can remember millions of batches, so this covers only the newest one of each producer.</summary>
    private static DigestHash Hash(ProducerState producer)
    {
        ProducedBatch batch = producer.Window.Newest;
        return DigestHash.Of((long)producer.ProducerId, producer.Window.Count)
            .Add((long)batch.Sequence, (long)batch.Index.Value, batch.BaseOffset, batch.Count, batch.StoredCount, batch.Fingerprint);
    }

    private static DigestHash Hash(RecordProducer producer)
    {
        RecordProducerRow row = producer.ToRow();
        return DigestHash.Of((long)row.Key.ProducerId, row.Epoch, row.StoredCount, row.LastUsedUs)
            .Add(DigestHash.Sum(row.Batches, batch => DigestHash.Of(batch.Numbers.First, batch.Numbers.Last, batch.BaseOffset)));
    }
}
