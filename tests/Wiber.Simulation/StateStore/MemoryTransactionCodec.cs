using Wiber.Node.Broker.StateStore;

namespace Wiber.Simulation.StateStore;

/// <summary>The rows of transactions, as a part of <see cref="MemoryBrokerCodec"/>.</summary>
internal static class MemoryTransactionCodec
{
    public static void Write(BinaryWriter writer, MemoryBrokerContents contents)
    {
        writer.Write(contents.Transactions.Count);
        foreach ((TransactionRowKey key, byte[]? value) in contents.Transactions.Values
            .OrderBy(row => (row.Key.Kind, row.Key.Topic, row.Key.Partition, row.Key.Number)))
        {
            writer.Write((int)key.Kind);
            writer.Write(key.Topic);
            writer.Write(key.Partition);
            writer.Write(key.Number);
            writer.Write(value!.Length);
            writer.Write(value);
        }
    }

    public static void Read(BinaryReader reader, MemoryBrokerContents contents)
    {
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            var key = new TransactionRowKey(
                (TransactionRowKind)reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64());
            contents.Transactions.Add(key, new TransactionRow(key, reader.ReadBytes(reader.ReadInt32())));
        }
    }
}
