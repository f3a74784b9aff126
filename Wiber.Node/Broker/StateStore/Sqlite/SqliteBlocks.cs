using System.Buffers.Binary;
using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Indexes;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Writes what readers pass over blocks of messages by, within the transaction that writes a change.</summary>
internal sealed class SqliteBlockWriter : IDisposable
{
    private const string OfPartition = "WHERE topic = ? AND partition = ?";

    private readonly SqliteStatement _fieldFilter;
    private readonly SqliteStatement _trimFieldFilters;
    private readonly SqliteStatement _findOpenBlock;
    private readonly SqliteStatement _openBlock;
    private readonly SqliteStatement _closeBlock;

    public SqliteBlockWriter(SqliteConnection connection)
    {
        _fieldFilter = new SqliteStatement(connection, "INSERT INTO field_filter VALUES (?, ?, ?, ?, ?, ?)");
        _trimFieldFilters = new SqliteStatement(connection, $"DELETE FROM field_filter {OfPartition} AND block < ?");
        _findOpenBlock = new SqliteStatement(connection, SqliteOpenBlock.Select);
        _openBlock = new SqliteStatement(connection, "INSERT OR REPLACE INTO open_block VALUES (?, ?, ?, ?, ?, ?)");
        _closeBlock = new SqliteStatement(connection, $"DELETE FROM open_block {OfPartition} AND block <= ?");
    }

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

    public void Dispose()
    {
        SqliteStatement[] all = [_fieldFilter, _trimFieldFilters, _findOpenBlock, _openBlock, _closeBlock];
        foreach (SqliteStatement statement in all)
        {
            statement.Dispose();
        }
    }
}

/// <summary>
/// Looks up blocks of messages on a connection of its own, so that readers keep nobody else from writing or applying. Any thread
/// may ask, one after the other, also when the file is closed: then nothing is known.
/// </summary>
internal sealed class SqliteBlockLookup : IDisposable
{
    private readonly Lock _gate = new();
    private readonly SqliteConnection _connection;
    private readonly SqliteStatement _filters;
    private bool _isDisposed;

    public SqliteBlockLookup(SqliteConnection connection)
    {
        _connection = connection;
        _filters = new SqliteStatement(
            connection,
            "SELECT block, timestamp_us_min, timestamp_us_max, bits FROM field_filter "
                + "WHERE topic = ? AND partition = ? AND block BETWEEN ? AND ?");
    }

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
            _filters.Dispose();
            _connection.Dispose();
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
