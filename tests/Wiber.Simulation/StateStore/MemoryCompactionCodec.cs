using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Simulation.StateStore;

/// <summary>Encodes the rows of compacted topics; a part of <see cref="MemoryBrokerCodec"/>.</summary>
internal static class MemoryCompactionCodec
{
    public static void Write(BinaryWriter writer, MemoryBrokerContents contents)
    {
        void WriteRows(IEnumerable<long[]> rows) =>
            writer.WriteAll([.. rows], (long[] row) => writer.WriteAll(row, writer.Write));

        WriteRows(contents.Topics.Values.Select(row => row.Config.Compaction is { } config
            ? [config.HasRetention ? 1 : 0, config.TombstoneRetentionMs, config.LagMs]
            : Array.Empty<long>()));
        WriteRows(contents.Partitions.Values.Select(row => row.Compaction is { } progress
            ? [progress.CompactedBefore, progress.ExpiredBefore, progress.ExpiringBefore, progress.ExpiringSinceUs]
            : Array.Empty<long>()));
        WriteRows(contents.Partitions.Values.Select(
            row => new[] { row.TimestampLead.Us, row.TimestampLead.From, row.TimestampLead.To }));
        WriteRows(contents.Partitions.Values.Select(row => row.Unindexed is { } tail ? [tail.From, tail.HeldFrom] : Array.Empty<long>()));
        writer.WriteAll([.. contents.Topics.Values.Where(row => row.Config.DeletesFinished)], (TopicRow row) => writer.Write(row.Topic));
        writer.Write(contents.ReclaimRequestedAt.Value);
        writer.Write((long)contents.LiveBlocks.Count);
        writer.Write((long)contents.Keys.Count);
        foreach ((int topic, int partition, LiveBlock block) in contents.LiveBlocks.Values)
        {
            writer.Write(topic);
            writer.Write(partition);
            writer.Write(block.Number);
            writer.Write(block.Visible);
            writer.Write(block.Latest);
            writer.Write(block.Tombstones);
            writer.Write(block.PackedLatestBytes);
            writer.Write(block.SupersededBytes);
        }

        foreach ((KeyHash key, KeyPlace place) in contents.Keys.OrderBy(each => (each.Key.Topic, each.Key.High, each.Key.Low)))
        {
            writer.Write(key.Topic);
            writer.Write(key.High);
            writer.Write(key.Low);
            writer.Write(place.Partition);
            writer.Write(place.Offset);
            writer.Write(place.Bytes);
        }
    }

    public static void Read(BinaryReader reader, MemoryBrokerContents contents)
    {
        List<List<long>> ReadRows() => reader.ReadAll(() => reader.ReadAll(reader.ReadInt64));

        foreach ((TopicRow row, List<long> values) in contents.Topics.Values.ToArray().Zip(ReadRows()))
        {
            CompactionConfig? config =
                values is [var flag, var retentionMs, var lagMs] ? new(flag == 1, retentionMs, lagMs) : null;
            contents.Topics[row.Topic] = row with { Config = row.Config with { Compaction = config } };
        }

        foreach ((PartitionRow row, List<long> values) in contents.Partitions.Values.ToArray().Zip(ReadRows()))
        {
            contents.Partitions[(row.Topic, row.Partition)] = row with
            {
                Compaction = values.Count == 4 ? new CompactionProgress(values[0], values[1], values[2], values[3]) : null,
            };
        }

        foreach ((PartitionRow row, List<long> values) in contents.Partitions.Values.ToArray().Zip(ReadRows()))
        {
            contents.Partitions[(row.Topic, row.Partition)] =
                row with { TimestampLead = new(values[0], values[1], values[2]) };
        }

        foreach ((PartitionRow row, List<long> values) in contents.Partitions.Values.ToArray().Zip(ReadRows()))
        {
            contents.Partitions[(row.Topic, row.Partition)] =
                row with { Unindexed = values is [var from, var heldFrom] ? new UnindexedTail(from, heldFrom) : null };
        }

        foreach (TopicRow row in reader.ReadAll(() => contents.Topics[reader.ReadInt32()]))
        {
            contents.Topics[row.Topic] = row with { Config = row.Config with { DeletesFinished = true } };
        }

        contents.ReclaimRequestedAt = new LogIndex(reader.ReadUInt64());
        (long blocks, long keys) = (reader.ReadInt64(), reader.ReadInt64());
        for (; blocks > 0; blocks--)
        {
            var row = new LiveBlockRow(reader.ReadInt32(), reader.ReadInt32(), LiveBlock.Unpack(
                reader.ReadInt64(), reader.ReadUInt64(), reader.ReadUInt64(), reader.ReadUInt64(),
                reader.ReadInt64(), reader.ReadInt32()));
            contents.LiveBlocks.Add((row.Topic, row.Partition, row.Block.Number), row);
        }

        for (; keys > 0; keys--)
        {
            contents.Keys.Add(
                new KeyHash(reader.ReadInt32(), reader.ReadUInt64(), reader.ReadUInt64()),
                new KeyPlace(reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt32()));
        }
    }
}
