using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Simulation.StateStore;

/// <summary>
/// Writes what a store in memory has of producers that number their messages as bytes; a part of <see cref="MemoryBrokerCodec"/>.
/// </summary>
internal static class MemoryRecordProducerCodec
{
    public static void Write(BinaryWriter writer, MemoryBrokerContents contents)
    {
        writer.Write(contents.Horizon.RaisedAt.Value);
        writer.Write(contents.Horizon.RaisedId);
        writer.Write(contents.Horizon.DeletionId);
        writer.Write(contents.Horizon.History.FirstEpoch);
        writer.Write(contents.Horizon.History.EpochShift);
        writer.Write(contents.Horizon.History.RestoredTo.Value);
        writer.Write(contents.Horizon.History.ParentId);
        writer.Write(contents.Horizon.History.ParentFirstEpoch);
        writer.Write(contents.Horizon.Deleted.Bytes.Length);
        writer.Write(contents.Horizon.Deleted.Bytes.Span);
        writer.WriteAll(contents.RecordProducers.Values, row =>
        {
            writer.Write(row.Key.Topic);
            writer.Write(row.Key.Partition);
            writer.Write(row.Key.ProducerId);
            writer.Write(row.Epoch);
            writer.Write(row.StoredCount);
            writer.Write(row.LastUsed.Value);
            writer.Write(row.LastUsedUs);
            writer.WriteAll(row.Batches, batch =>
            {
                writer.Write(batch.Numbers.First);
                writer.Write(batch.Numbers.Last);
                writer.Write(batch.BaseOffset);
            });
        });
    }

    public static void Read(BinaryReader reader, MemoryBrokerContents contents)
    {
        contents.Horizon = new ProducerHorizon(
            new LogIndex(reader.ReadUInt64()),
            reader.ReadUInt64(),
            reader.ReadUInt64(),
            new ClusterHistory(
                reader.ReadInt32(),
                reader.ReadInt32(),
                new LogIndex(reader.ReadUInt64()),
                reader.ReadUInt64(),
                reader.ReadInt32()))
        {
            Deleted = new DeletedTopics(reader.ReadBytes(reader.ReadInt32())),
        };
        foreach (RecordProducerRow row in reader.ReadAll(() => ReadProducer(reader)))
        {
            contents.RecordProducers.Add((row.Key.Topic, row.Key.Partition, row.Key.ProducerId), row);
        }
    }

    private static RecordProducerRow ReadProducer(BinaryReader reader) => new(
        new ProducerKey(reader.ReadInt32(), reader.ReadInt32(), reader.ReadUInt64()),
        reader.ReadInt16(),
        reader.ReadInt32(),
        new LogIndex(reader.ReadUInt64()),
        reader.ReadInt64(),
        reader.ReadAll(() => new NumberedBatch(new NumberRange(reader.ReadInt32(), reader.ReadInt32()), reader.ReadInt64())));
}
