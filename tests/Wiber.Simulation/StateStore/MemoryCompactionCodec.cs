using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Simulation.StateStore;

/// <summary>Encodes the rows of compacted topics; a part of <see cref="MemoryBrokerCodec"/>.</summary>
internal static class MemoryCompactionCodec
{
    public static void Write(BinaryWriter writer, MemoryBrokerContents contents)
    {
        void WriteRows(IEnumerable<long[]> rows) => writer.WriteRows<IReadOnlyList<long>>(rows);

        WriteRows(contents.Topics.Values.Select(row => row.Config.Compaction is { } config
            ? [config.HasRetention ? 1 : 0, config.TombstoneRetentionMs, config.LagMs]
            : Array.Empty<long>()));
        WriteRows(contents.Partitions.Values.Select(row => row.Compaction is { } progress
            ? [progress.CompactedBefore, progress.ExpiredBefore, progress.ExpiringBefore, progress.ExpiringSinceUs]
            : Array.Empty<long>()));
        WriteRows(contents.Partitions.Values.Select(
            row => new[] { row.TimestampLead.Us, row.TimestampLead.From, row.TimestampLead.To }));
        WriteRows(contents.Partitions.Values.Select(row => row.Unindexed is { } tail ? [tail.From, tail.HeldFrom] : Array.Empty<long>()));
        writer.WriteRows(contents.Topics.Values.Where(row => row.Config.DeletesFinished).Select(row => row.Topic));
        writer.Write(contents.ReclaimRequestedAt.Value);
        writer.WriteRows(contents.Rewinds.All);
        writer.Write((long)contents.LiveBlocks.Count);
        writer.Write((long)contents.Keys.Count);
        contents.LiveBlocks.Values.ToList().ForEach(writer.WriteRow);
        contents.Keys.OrderBy(each => (each.Key.Topic, each.Key.High, each.Key.Low)).ToList().ForEach(writer.WriteRow);
    }

    public static void Read(BinaryReader reader, MemoryBrokerContents contents)
    {
        List<IReadOnlyList<long>> ReadRows() => reader.ReadRows<IReadOnlyList<long>>();

        foreach ((TopicRow row, IReadOnlyList<long> values) in contents.Topics.Values.ToArray().Zip(ReadRows()))
        {
            CompactionConfig? config =
                values is [var flag, var retentionMs, var lagMs] ? new(flag == 1, retentionMs, lagMs) : null;
            contents.Topics[row.Topic] = row with { Config = row.Config with { Compaction = config } };
        }

        foreach ((PartitionRow row, IReadOnlyList<long> values) in contents.Partitions.Values.ToArray().Zip(ReadRows()))
        {
            contents.Partitions[(row.Topic, row.Partition)] = row with
            {
                Compaction = values.Count == 4 ? new CompactionProgress(values[0], values[1], values[2], values[3]) : null,
            };
        }

        foreach ((PartitionRow row, IReadOnlyList<long> values) in contents.Partitions.Values.ToArray().Zip(ReadRows()))
        {
            contents.Partitions[(row.Topic, row.Partition)] =
                row with { TimestampLead = new(values[0], values[1], values[2]) };
        }

        foreach ((PartitionRow row, IReadOnlyList<long> values) in contents.Partitions.Values.ToArray().Zip(ReadRows()))
        {
            contents.Partitions[(row.Topic, row.Partition)] =
                row with { Unindexed = values is [var from, var heldFrom] ? new UnindexedTail(from, heldFrom) : null };
        }

        foreach (TopicRow row in reader.ReadRows<int>().Select(topic => contents.Topics[topic]))
        {
            contents.Topics[row.Topic] = row with { Config = row.Config with { DeletesFinished = true } };
        }

        contents.ReclaimRequestedAt = new LogIndex(reader.ReadUInt64());
        contents.Rewinds = new TimeRewinds([.. reader.ReadRows<TimeRewind>()]);
        (long blocks, long keys) = (reader.ReadInt64(), reader.ReadInt64());
        for (; blocks > 0; blocks--)
        {
            LiveBlockRow row = reader.ReadRow<LiveBlockRow>();
            contents.LiveBlocks.Add((row.Topic, row.Partition, row.Block.Number), row);
        }

        for (; keys > 0; keys--)
        {
            contents.Keys.Add(reader.ReadRow<KeyHash>(), reader.ReadRow<KeyPlace>());
        }
    }
}
