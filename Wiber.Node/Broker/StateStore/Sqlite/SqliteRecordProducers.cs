using System.Buffers.Binary;
using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// The tables of producers that number their messages, and reading them. Release 0.1.0 does not have them; they stay empty as
/// long as one of its nodes may belong to the cluster.
/// </summary>
internal static class SqliteRecordProducerTables
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS producer_horizon (
            only_row INTEGER PRIMARY KEY CHECK (only_row = 1),
            raised_at INTEGER NOT NULL, raised_id INTEGER NOT NULL, deletion_id INTEGER NOT NULL);
        CREATE TABLE IF NOT EXISTS deleted_topics (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), items BLOB NOT NULL);
        CREATE TABLE IF NOT EXISTS cluster_history (
            only_row INTEGER PRIMARY KEY CHECK (only_row = 1),
            first_epoch INTEGER NOT NULL, epoch_shift INTEGER NOT NULL, restored_to INTEGER NOT NULL,
            parent_id INTEGER NOT NULL, parent_first_epoch INTEGER NOT NULL);
        CREATE TABLE IF NOT EXISTS partition_producers (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, forgotten_to INTEGER NOT NULL,
            PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS record_producer (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, producer_id INTEGER NOT NULL,
            epoch INTEGER NOT NULL, stored_count INTEGER NOT NULL, last_used INTEGER NOT NULL, last_used_us INTEGER NOT NULL,
            batches BLOB NOT NULL,
            PRIMARY KEY (topic, partition, producer_id)) WITHOUT ROWID;
        """;

    private const int BatchBytes = 16;

    public static ProducerHorizon LoadHorizon(SqliteConnection connection) => connection.ReadAll(
        "SELECT raised_at, raised_id, deletion_id, items FROM producer_horizon LEFT JOIN deleted_topics USING (only_row)",
        row => new ProducerHorizon(row.GetIndex(0), row.GetUInt64(1), row.GetUInt64(2), LoadHistory(connection))
        {
            Deleted = new DeletedTopics(row.IsDBNull(3) ? [] : row.GetFieldValue<byte[]>(3)),
        }).SingleOrDefault();

    /// <param name="connection">The file.</param>
    /// <param name="ofTopics">Leaves out what belongs to deleted topics.</param>
    public static List<RecordProducerRow> Load(SqliteConnection connection, string ofTopics) => connection.ReadAll(
        "SELECT topic, partition, producer_id, epoch, stored_count, last_used, last_used_us, batches "
            + $"FROM record_producer {ofTopics}",
        row => new RecordProducerRow(
            new ProducerKey(row.GetInt32(0), row.GetInt32(1), row.GetUInt64(2)),
            row.GetInt16(3),
            row.GetInt32(4),
            row.GetIndex(5),
            row.GetInt64(6),
            ReadBatches(row.GetFieldValue<byte[]>(7))));

    /// <summary>Batches one behind the other, little-endian: i32 first number, i32 last number, i64 base offset.</summary>
    public static byte[] ToBytes(IReadOnlyList<NumberedBatch> batches)
    {
        var bytes = new byte[batches.Count * BatchBytes];
        Span<byte> target = bytes;
        foreach (NumberedBatch batch in batches)
        {
            BinaryPrimitives.WriteInt32LittleEndian(target, batch.Numbers.First);
            BinaryPrimitives.WriteInt32LittleEndian(target[4..], batch.Numbers.Last);
            BinaryPrimitives.WriteInt64LittleEndian(target[8..], batch.BaseOffset);
            target = target[BatchBytes..];
        }

        return bytes;
    }

    private static ClusterHistory LoadHistory(SqliteConnection connection) => connection.ReadAll(
        "SELECT first_epoch, epoch_shift, restored_to, parent_id, parent_first_epoch FROM cluster_history",
        row => new ClusterHistory(row.GetInt32(0), row.GetInt32(1), row.GetIndex(2), row.GetUInt64(3), row.GetInt32(4)))
        .SingleOrDefault();

    private static NumberedBatch[] ReadBatches(ReadOnlySpan<byte> bytes)
    {
        var batches = new NumberedBatch[bytes.Length / BatchBytes];
        for (int position = 0; position < batches.Length; position++)
        {
            var numbers = new NumberRange(
                BinaryPrimitives.ReadInt32LittleEndian(bytes), BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]));
            batches[position] = new NumberedBatch(numbers, BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]));
            bytes = bytes[BatchBytes..];
        }

        return batches;
    }
}

/// <summary>
/// Writes what changed of producers that number their messages. A part of <see cref="SqliteDeltaWriter"/>, within its
/// transaction.
/// </summary>
internal sealed class SqliteRecordProducerWriter(StoreConnection connection)
{
    private readonly SqliteStatement _horizon =
        connection.Prepare("INSERT OR REPLACE INTO producer_horizon VALUES (1, ?, ?, ?)");

    private readonly SqliteStatement _deleted =
        connection.Prepare("INSERT INTO deleted_topics VALUES (1, ?1) ON CONFLICT DO UPDATE SET items = ?1 WHERE items != ?1");

    private readonly SqliteStatement _history =
        connection.Prepare("INSERT OR REPLACE INTO cluster_history VALUES (1, ?, ?, ?, ?, ?)");

    private readonly SqliteStatement _forgottenTo =
        connection.Prepare("INSERT OR REPLACE INTO partition_producers VALUES (?, ?, ?)");

    private readonly SqliteStatement _forget =
        connection.Prepare("DELETE FROM record_producer WHERE topic = ? AND partition = ? AND producer_id = ?");

    private readonly SqliteStatement _producer =
        connection.Prepare("INSERT OR REPLACE INTO record_producer VALUES (?, ?, ?, ?, ?, ?, ?, ?)");

    public void Write(BrokerDelta delta)
    {
        if (delta.Horizon != default)
        {
            _horizon.Bind(delta.Horizon.RaisedAt.Value).Bind(delta.Horizon.RaisedId).Bind(delta.Horizon.DeletionId).Run();
        }

        if (delta.Horizon.Deleted != default)
        {
            _deleted.Bind(delta.Horizon.Deleted.Bytes.Span).Run();
        }

        ClusterHistory history = delta.Horizon.History;
        if (history != default)
        {
            _history.Bind(history.FirstEpoch).Bind(history.EpochShift).Bind(history.RestoredTo.Value)
                .Bind(history.ParentId).Bind(history.ParentFirstEpoch).Run();
        }

        foreach (PartitionRow row in delta.Partitions)
        {
            if (row.ProducersForgottenTo > 0)
            {
                _forgottenTo.Bind(row.Topic).Bind(row.Partition).Bind(row.ProducersForgottenTo).Run();
            }
        }

        // One that was forgotten and came back is in both lists.
        foreach (ProducerKey key in delta.ForgottenRecordProducers)
        {
            Bind(_forget, key).Run();
        }

        foreach (RecordProducerRow row in delta.RecordProducers)
        {
            Bind(_producer, row.Key).Bind(row.Epoch).Bind(row.StoredCount).Bind(row.LastUsed.Value).Bind(row.LastUsedUs)
                .Bind(SqliteRecordProducerTables.ToBytes(row.Batches)).Run();
        }
    }

    private static SqliteStatement Bind(SqliteStatement statement, ProducerKey key) =>
        statement.Bind(key.Topic).Bind(key.Partition).Bind(key.ProducerId);
}
