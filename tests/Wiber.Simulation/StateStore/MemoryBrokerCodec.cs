using System.Text;
using Wiber.Node;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;

namespace Wiber.Simulation.StateStore;

/// <summary>Writes the rows of a store in memory as bytes; equal rows give equal bytes.</summary>
internal static class MemoryBrokerCodec
{
    public static byte[] Encode(MemoryBrokerContents contents)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream, Encoding.UTF8);
        writer.WriteRow((contents.Applied, contents.ClusterVersion, contents.LogBytes, contents.Trim, contents.NextTopic));
        writer.WriteRows(contents.Topics.Values);
        writer.WriteRows(contents.Partitions.Values);
        writer.WriteRows(contents.OffsetIndex.Values);
        writer.WriteRows(contents.Skipped.Values);
        writer.WriteRows(contents.Holes);
        writer.WriteRows(contents.MessageIds.OrderBy(each => each.Key, KeyOrder));
        writer.WriteRows(contents.Producers.Values);
        writer.WriteRow(contents.Horizon);
        writer.WriteRows(contents.RecordProducers.Values);
        writer.WriteRows(contents.Owners.Values
            .OrderBy(row => (row.Key.Resource, row.Key.IsQuota)).ThenBy(row => row.Key.Name, StringComparer.Ordinal));
        writer.WriteRows(contents.Transactions.Values
            .OrderBy(row => (row.Key.Kind, row.Key.Topic, row.Key.Partition, row.Key.Number)));
        writer.WriteRows(contents.Schedules.Values);
        writer.WriteRows(contents.FieldFilters.Values);
        writer.WriteRows(contents.OpenBlocks.Values);
        MemoryCompactionCodec.Write(writer, contents);
        writer.WriteRow(contents.Groups.ToRows());
        writer.WriteRows(contents.JobRows);
        return stream.ToArray();
    }

    /// <exception cref="InvalidSnapshotException">The bytes are not what <see cref="Encode"/> wrote.</exception>
    public static MemoryBrokerContents Decode(byte[] bytes)
    {
        try
        {
            using var stream = new MemoryStream(bytes);
            using var reader = new BinaryReader(stream, Encoding.UTF8);
            MemoryBrokerContents contents = Read(reader);
            return stream.Position == stream.Length
                ? contents
                : throw new InvalidSnapshotException("the snapshot holds more than a broker's state");
        }
        catch (Exception exception) when (exception is IOException or ArgumentException or InvariantException)
        {
            throw new InvalidSnapshotException($"the snapshot is not of a store in memory: {exception.Message}", exception);
        }
    }

    public static readonly Comparer<MessageIdKey> KeyOrder = Comparer<MessageIdKey>.Create(static (x, y) =>
        x.Topic != y.Topic ? x.Topic.CompareTo(y.Topic) : x.Id.AsSpan().SequenceCompareTo(y.Id));

    private static MemoryBrokerContents Read(BinaryReader reader)
    {
        var contents = new MemoryBrokerContents
        {
            Applied = reader.ReadRow<RollingHash>(),
            ClusterVersion = reader.ReadInt32(),
            LogBytes = reader.ReadInt64(),
            Trim = reader.ReadRow<LogTrim>(),
            NextTopic = reader.ReadInt32(),
        };
        ReadTable(reader, contents.Topics, row => row.Topic);
        ReadTable(reader, contents.Partitions, row => (row.Topic, row.Partition));
        ReadTable(reader, contents.OffsetIndex, row => (row.Topic, row.Partition, row.Item.Index));
        ReadTable(reader, contents.Skipped, row => (row.Topic, row.Partition, row.Index));
        contents.Holes.UnionWith(reader.ReadRows<(int, int, long)>());
        reader.ReadRows<KeyValuePair<MessageIdKey, MessagePlace>>().ForEach(row => contents.MessageIds.Add(row.Key, row.Value));
        ReadTable(reader, contents.Producers, row => (row.Key.Topic, row.Key.Partition, row.Key.ProducerId));
        contents.Horizon = reader.ReadRow<ProducerHorizon>();
        ReadTable(reader, contents.RecordProducers, row => (row.Key.Topic, row.Key.Partition, row.Key.ProducerId));
        ReadTable(reader, contents.Owners, row => row.Key);
        ReadTable(reader, contents.Transactions, row => row.Key);
        ReadTable(reader, contents.Schedules, row => row.Name);
        ReadTable(reader, contents.FieldFilters, row => (row.Topic, row.Partition, row.Block));
        ReadTable(reader, contents.OpenBlocks, row => (row.Topic, row.Partition));
        MemoryCompactionCodec.Read(reader, contents);
        contents.Groups.Put(reader.ReadRow<GroupRows>());
        contents.JobRows.UnionWith(reader.ReadRows<JobRowEntry>());
        return contents;
    }

    private static void ReadTable<TKey, TRow>(BinaryReader reader, IDictionary<TKey, TRow> table, Func<TRow, TKey> keyOf) =>
        reader.ReadRows<TRow>().ForEach(row => table.Add(keyOf(row), row));
}
