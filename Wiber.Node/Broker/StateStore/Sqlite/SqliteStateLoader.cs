using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Reads the broker's whole state but for the message ids.</summary>
internal static class SqliteStateLoader
{
    // Rows of deleted topics go step by step, see SqliteTopicSweep.
    private const string OfTopics = "WHERE topic IN (SELECT topic FROM topic)";

    public static BrokerState Load(SqliteConnection connection)
    {
        (RollingHash applied, int clusterVersion, long logBytes, LogTrim trim, int nextTopic) = connection.ReadAll(
            "SELECT applied_index, hash, format_version, log_bytes, trimmed_to, trimmed_at, next_topic FROM meta",
            row => (
                ReadHash(row, 0),
                SqliteSchema.ClusterVersionOf(row.GetInt64(2)),
                row.GetInt64(3),
                new LogTrim(row.GetIndex(4), row.GetIndex(5)),
                row.GetInt32(6)))[0];
        return new BrokerState(
            applied,
            clusterVersion,
            logBytes,
            trim,
            nextTopic,
            SqliteTopicOptions.Complete(
                connection, connection.ReadAll("SELECT * FROM topic LEFT JOIN compacted_topic USING (topic)", ReadTopic)),
            SqliteTopicOptions.Complete(connection, connection.ReadAll(
                "SELECT partition.*, ifnull(forgotten_to, 0), compacted_before, expired_before, expiring_before, "
                    + "expiring_since_us, unindexed_from, held_from FROM partition LEFT JOIN unindexed_tail USING (topic, partition) "
                    + "LEFT JOIN partition_producers USING (topic, partition) "
                    + $"LEFT JOIN compacted_partition USING (topic, partition) {OfTopics}",
                ReadPartition)),
            connection.ReadAll(
                "SELECT topic, partition, base_offset, log_index, timestamp_us_before, record_bytes_before "
                    + $"FROM offset_index {OfTopics}",
                row => new OffsetIndexRow(
                    row.GetInt32(0),
                    row.GetInt32(1),
                    new OffsetIndexItem(row.GetInt64(2), row.GetIndex(3), row.GetInt64(4), row.GetInt64(5)))),
            connection.ReadAll(
                $"SELECT topic, partition, log_index, positions FROM skipped {OfTopics}",
                row => new SkippedRow(
                    row.GetInt32(0),
                    row.GetInt32(1),
                    row.GetIndex(2),
                    SkippedPositions.FromBytes(row.GetFieldValue<byte[]>(3)))),
            connection.ReadAll(
                $"SELECT topic, partition, offset FROM deleted {OfTopics}",
                row => new HoleRow(row.GetInt32(0), row.GetInt32(1), row.GetInt64(2))),
            LoadProducers(connection),
            SqliteRecordProducerTables.LoadHorizon(connection),
            SqliteRecordProducerTables.Load(connection, OfTopics),
            SqliteGroupTables.Load(connection),
            SqliteCompactionTables.LoadBlocks(connection, OfTopics))
        {
            Owners = SqliteOwners.Load(connection),
            Transactions = SqliteTransactions.Load(connection),
            Tokens = SqliteTokens.Load(connection),
            Schedules = SqliteSchedules.Load(connection),
            Rewinds = SqliteRewinds.Load(connection),
            ReclaimRequestedAt =
                connection.ReadAll("SELECT requested_at FROM reclaim", row => row.GetIndex(0)).SingleOrDefault(),
        };
    }

    /// <summary>What entry the state is after.</summary>
    public static RollingHash LoadApplied(SqliteConnection connection) =>
        connection.ReadAll("SELECT applied_index, hash FROM meta", row => ReadHash(row, 0))[0];

    private static RollingHash ReadHash(SqliteDataReader row, int column) =>
        new(row.GetIndex(column), row.GetUInt64(column + 1));

    private static TopicRow ReadTopic(SqliteDataReader row) => new(
        row.GetInt32(0),
        row.GetString(1),
        new TopicConfig(
            row.GetInt32(2), row.GetInt64(3), row.GetInt64(4), row.GetInt64(5), row.GetInt32(6), (TopicAcks)row.GetByte(7))
        {
            Compaction = SqliteCompactionTables.ReadConfig(row, 9),
        },
        row.GetIndex(8));

    private static PartitionRow ReadPartition(SqliteDataReader row) => new(
        row.GetInt32(0),
        row.GetInt32(1),
        row.GetIndex(2),
        row.GetInt64(3),
        row.GetInt64(4),
        row.GetIndex(5),
        row.GetInt64(6),
        row.GetInt64(7),
        row.GetInt32(8),
        row.GetInt64(9),
        row.GetInt64(10),
        row.GetUInt64(11))
    {
        Compaction = SqliteCompactionTables.ReadProgress(row, 12),
        Unindexed = row.IsDBNull(16) ? null : new UnindexedTail(row.GetInt64(16), row.GetInt64(17)),
    };

    private static List<ProducerRow> LoadProducers(SqliteConnection connection)
    {
        Dictionary<ProducerKey, (List<ProducedBatch> Resident, int EvictedCount)> batches = LoadBatches(connection);
        return connection.ReadAll(
            $"SELECT topic, partition, producer_id, last_used FROM producer {OfTopics}",
            row =>
            {
                ProducerKey key = ReadKey(row);
                return batches.TryGetValue(key, out (List<ProducedBatch> Resident, int EvictedCount) window)
                    ? new ProducerRow(key, row.GetIndex(3), 0, window.Resident, EvictedCount: window.EvictedCount)
                    : new ProducerRow(key, row.GetIndex(3), 0, []);
            });
    }

    /// <summary>Only counts the batches that a window would evict, because there can be one per message.</summary>
    private static Dictionary<ProducerKey, (List<ProducedBatch> Resident, int EvictedCount)> LoadBatches(SqliteConnection connection)
    {
        using SqliteCommand command = connection.CreateCommand();
        command.CommandText = "SELECT topic, partition, producer_id, sequence, log_index, base_offset, count, stored_count, fingerprint "
            + $"FROM produced_batch {OfTopics} ORDER BY topic DESC, partition DESC, producer_id DESC, sequence DESC";
        using SqliteDataReader row = command.ExecuteReader();
        Dictionary<ProducerKey, (List<ProducedBatch> Resident, int EvictedCount)> batches = [];
        while (row.Read())
        {
            ProducerKey key = ReadKey(row);
            if (!batches.TryGetValue(key, out (List<ProducedBatch> Resident, int EvictedCount) window))
            {
                batches[key] = ([ReadBatch(row)], 0);
            }
            else if (window.Resident[0].Sequence - SqliteCommands.FromSortable(row.GetInt64(3)) < BrokerLimits.SequencesPerProducer)
            {
                window.Resident.Add(ReadBatch(row));
            }
            else
            {
                batches[key] = (window.Resident, window.EvictedCount + 1);
            }
        }

        return batches;
    }

    private static ProducerKey ReadKey(SqliteDataReader row) =>
        new(row.GetInt32(0), row.GetInt32(1), row.GetUInt64(2));

    private static ProducedBatch ReadBatch(SqliteDataReader row) => new(
        SqliteCommands.FromSortable(row.GetInt64(3)),
        row.GetIndex(4),
        row.GetInt64(5),
        row.GetInt32(6),
        row.GetInt32(7),
        (uint)row.GetInt64(8));
}
