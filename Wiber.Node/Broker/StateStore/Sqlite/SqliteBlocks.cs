using System.Buffers.Binary;
using Wiber.Node.Broker.Indexes;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Writes what readers pass over blocks of messages by, within the transaction that writes a change.</summary>
internal sealed class SqliteBlockWriter(StoreConnection connection)
{
    private const string OfPartition = "WHERE topic = ? AND partition = ?";

    private readonly SqliteStatement _fieldFilter = connection.Prepare("INSERT INTO field_filter VALUES (?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _trimFieldFilters = connection.Prepare($"DELETE FROM field_filter {OfPartition} AND block < ?");
    private readonly SqliteStatement _findOpenBlock = connection.Prepare(SqliteOpenBlock.Select);
    private readonly SqliteStatement _openBlock = connection.Prepare("INSERT OR REPLACE INTO open_block VALUES (?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _closeBlock = connection.Prepare($"DELETE FROM open_block {OfPartition} AND block <= ?");

    public void Write(BrokerDelta delta)
    {
        foreach (FieldFilterRow row in delta.FieldFilters)
        {
            _fieldFilter.Bind(row.Topic).Bind(row.Partition).Bind(row.Block)
                .Bind(row.TimestampUsMin).Bind(row.TimestampUsMax).Bind(row.Bits).Run();
        }

        foreach (OpenBlockRow added in delta.OpenBlocks)
        {
            OpenBlockRow row = added.After(SqliteOpenBlock.Find(_findOpenBlock, added.Topic, added.Partition));
            _openBlock.Bind(row.Topic).Bind(row.Partition).Bind(row.Block)
                .Bind(row.TimestampUsMin).Bind(row.TimestampUsMax).Bind(SqliteOpenBlock.ToBytes(row.Values)).Run();
        }

        // The block after a full one may not have begun.
        foreach (FieldFilterRow row in delta.FieldFilters)
        {
            _closeBlock.Bind(row.Topic).Bind(row.Partition).Bind(row.Block).Run();
        }

        foreach (PartitionTrim trim in delta.Trims)
        {
            _trimFieldFilters.Bind(trim.Topic).Bind(trim.Partition).Bind(trim.FirstOffset / BrokerLimits.OffsetsPerBlock).Run();
        }
    }
}

/// <summary>
/// Looks up blocks of messages on a connection of its own, so that readers keep nobody else from writing or applying. Any thread
/// may ask, one after the other, also when the file is closed: then nothing is known.
/// </summary>
internal sealed class SqliteBlockLookup(StoreConnection connection) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly SqliteStatement _filters = connection.Prepare(
        "SELECT block, timestamp_us_min, timestamp_us_max, bits FROM field_filter "
        + "WHERE topic = ? AND partition = ? AND block BETWEEN ? AND ?");
    private bool _isDisposed;

    public void Exclude(int topic, int partition, long firstBlock, BlockProbe probe, Span<bool> excluded)
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            _filters.Bind(topic).Bind(partition).Bind(firstBlock).Bind(firstBlock + excluded.Length - 1);
            while (_filters.TryRead())
            {
                // The bits lie on pages of their own: they are fetched only for blocks of the right time.
                bool mayMatch = probe.MayMatchTime(_filters.GetInt64(1), _filters.GetInt64(2))
                    && (probe.Values.Length == 0 || probe.MayMatchFields(_filters.GetBlob(3)));
                excluded[(int)(_filters.GetInt64(0) - firstBlock)] = !mayMatch;
            }

            _filters.Reset();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            connection.Dispose();
        }
    }
}

/// <summary>The row of a block that is not full, in its table.</summary>
internal static class SqliteOpenBlock
{
    public const string Select =
        "SELECT block, timestamp_us_min, timestamp_us_max, field_values FROM open_block WHERE topic = ? AND partition = ?";

    /// <summary>Runs <see cref="Select"/>.</summary>
    public static OpenBlockRow? Find(SqliteStatement select, int topic, int partition)
    {
        OpenBlockRow? found = null;
        if (select.Bind(topic).Bind(partition).TryRead())
        {
            found = new OpenBlockRow(
                topic,
                partition,
                select.GetInt64(0),
                false,
                select.GetInt64(1),
                select.GetInt64(2),
                FromBytes(select.GetBlob(3)));
        }

        select.Reset();
        return found;
    }

    public static byte[] ToBytes(uint[] values)
    {
        var bytes = new byte[values.Length * sizeof(uint)];
        for (int position = 0; position < values.Length; position++)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(position * sizeof(uint)), values[position]);
        }

        return bytes;
    }

    private static uint[] FromBytes(ReadOnlySpan<byte> bytes)
    {
        var values = new uint[bytes.Length / sizeof(uint)];
        for (int position = 0; position < values.Length; position++)
        {
            values[position] = BinaryPrimitives.ReadUInt32LittleEndian(bytes[(position * sizeof(uint))..]);
        }

        return values;
    }
}
