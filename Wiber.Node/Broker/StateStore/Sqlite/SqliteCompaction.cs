using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>The tables of compacted topics. They stay empty until the cluster has <see cref="ClusterFeature.Compaction"/>.</summary>
internal static class SqliteCompactionTables
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS compacted_topic (
            topic INTEGER PRIMARY KEY, has_retention INTEGER NOT NULL, tombstone_retention_ms INTEGER NOT NULL,
            lag_ms INTEGER NOT NULL);
        CREATE TABLE IF NOT EXISTS compacted_partition (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, compacted_before INTEGER NOT NULL,
            expired_before INTEGER NOT NULL, expiring_before INTEGER NOT NULL, expiring_since_us INTEGER NOT NULL,
            PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS unindexed_tail (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, unindexed_from INTEGER NOT NULL, held_from INTEGER NOT NULL,
            PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS live_block (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, block INTEGER NOT NULL,
            visible INTEGER NOT NULL, latest INTEGER NOT NULL, tombstones INTEGER NOT NULL,
            latest_bytes INTEGER NOT NULL, superseded_bytes INTEGER NOT NULL,
            PRIMARY KEY (topic, partition, block)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS reclaim (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), requested_at INTEGER NOT NULL);
        """;

    /// <summary>Reads the columns of compacted_topic from an outer join.</summary>
    public static CompactionConfig? ReadConfig(SqliteDataReader row, int column) => row.IsDBNull(column)
        ? null
        : new CompactionConfig(row.GetBoolean(column), row.GetInt64(column + 1), row.GetInt64(column + 2));

    /// <summary>Reads the columns of compacted_partition from an outer join.</summary>
    public static CompactionProgress? ReadProgress(SqliteDataReader row, int column) => row.IsDBNull(column)
        ? null
        : new CompactionProgress(
            row.GetInt64(column), row.GetInt64(column + 1), row.GetInt64(column + 2), row.GetInt64(column + 3));

    /// <param name="connection">The file.</param>
    /// <param name="ofTopics">Excludes the rows of deleted topics.</param>
    public static List<LiveBlockRow> LoadBlocks(SqliteConnection connection, string ofTopics) => connection.ReadAll(
        $"SELECT * FROM live_block {ofTopics}",
        row => new LiveBlockRow(
            row.GetInt32(0),
            row.GetInt32(1),
            LiveBlock.Unpack(
                row.GetInt64(2), row.GetUInt64(3), row.GetUInt64(4), row.GetUInt64(5), row.GetInt64(6), row.GetInt32(7))));
}

/// <summary>Writes the changes of compacted topics, within the transaction of <see cref="SqliteDeltaWriter"/>.</summary>
internal sealed class SqliteCompactionWriter(StoreConnection connection)
{
    private const string OfPartition = "topic = ?1 AND partition = ?2";
    private const int BlocksPerFilter = BrokerLimits.OffsetsPerBlock / LiveBlock.Offsets;

    private readonly SqliteStatement _topic = connection.Prepare("INSERT OR REPLACE INTO compacted_topic VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _deleteTopic = connection.Prepare("DELETE FROM compacted_topic WHERE topic = ?");
    private readonly SqliteStatement _reclaim = connection.Prepare(
        "INSERT INTO reclaim VALUES (1, ?1) ON CONFLICT DO UPDATE SET requested_at = ?1 WHERE requested_at < ?1");

    private readonly SqliteStatement _block =
        connection.Prepare("INSERT OR REPLACE INTO live_block VALUES (?, ?, ?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _deleteBlock = connection.Prepare($"DELETE FROM live_block WHERE {OfPartition} AND block = ?3");

    private readonly SqliteStatement _partition =
        connection.Prepare("INSERT OR REPLACE INTO compacted_partition VALUES (?, ?, ?, ?, ?, ?)");

    private readonly SqliteStatement _tail = connection.Prepare("INSERT OR REPLACE INTO unindexed_tail VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _deleteTail = connection.Prepare($"DELETE FROM unindexed_tail WHERE {OfPartition}");

    private readonly SqliteStatement _deleteItems =
        connection.Prepare($"DELETE FROM offset_index WHERE {OfPartition} AND log_index > ?3 AND log_index < ?4");

    private readonly SqliteStatement _deleteSkipped =
        connection.Prepare($"DELETE FROM skipped WHERE {OfPartition} AND log_index >= ?3 AND log_index < ?4");

    private readonly SqliteStatement _deleteFilter = connection.Prepare(
        $"DELETE FROM field_filter WHERE {OfPartition} AND block = ?3 AND NOT EXISTS "
            + $"(SELECT 1 FROM live_block WHERE {OfPartition} AND block >= ?3 * ?4 AND block < (?3 + 1) * ?4)");

    /// <summary>Call it after the index items, skipped rows and filters of the change are written.</summary>
    public void Write(BrokerDelta delta)
    {
        WriteSettings(delta);
        WriteBlocks(delta.Compaction);
        foreach (EmptySpanRow span in delta.Compaction.EmptySpans)
        {
            _deleteItems.Bind(span.Topic).Bind(span.Partition).Bind(span.First.Value).Bind(span.End.Value).Run();
            _deleteSkipped.Bind(span.Topic).Bind(span.Partition).Bind(span.First.Value).Bind(span.End.Value).Run();
        }

        if (delta.ReclaimRequestedAt > LogIndex.Zero)
        {
            _reclaim.Bind(delta.ReclaimRequestedAt.Value).Run();
        }
    }

    private void WriteSettings(BrokerDelta delta)
    {
        foreach (int topic in delta.DeletedTopics)
        {
            _deleteTopic.Bind(topic).Run();
        }

        foreach (TopicRow row in delta.Topics)
        {
            if (row.Config.Compaction is { } config)
            {
                _topic.Bind(row.Topic).Bind(config.HasRetention ? 1L : 0L)
                    .Bind(config.TombstoneRetentionMs).Bind(config.LagMs).Run();
            }
            else
            {
                _deleteTopic.Bind(row.Topic).Run();
            }
        }

        foreach (PartitionRow row in delta.Partitions)
        {
            if (row.Compaction is { } progress)
            {
                _partition.Bind(row.Topic).Bind(row.Partition).Bind(progress.CompactedBefore)
                    .Bind(progress.ExpiredBefore).Bind(progress.ExpiringBefore).Bind(progress.ExpiringSinceUs).Run();
                if (row.Unindexed is { } tail)
                {
                    _tail.Bind(row.Topic).Bind(row.Partition).Bind(tail.From).Bind(tail.HeldFrom).Run();
                }
                else
                {
                    _deleteTail.Bind(row.Topic).Bind(row.Partition).Run();
                }
            }
        }
    }

    private void WriteBlocks(CompactionChanges changes)
    {
        HashSet<(int Topic, int Partition, long Block)> filters = [];
        foreach ((int topic, int partition, LiveBlock block) in changes.Blocks)
        {
            if (block.Visible == 0)
            {
                _deleteBlock.Bind(topic).Bind(partition).Bind(block.Number).Run();
                filters.Add((topic, partition, block.Number / BlocksPerFilter));
            }
            else
            {
                _block.Bind(topic).Bind(partition).Bind(block.Number).Bind(block.Visible).Bind(block.Latest)
                    .Bind(block.Tombstones).Bind(block.PackedLatestBytes).Bind(block.SupersededBytes).Run();
            }
        }

        // A filter is deleted only if none of its blocks is left, so all blocks are written first.
        foreach ((int topic, int partition, long block) in filters)
        {
            _deleteFilter.Bind(topic).Bind(partition).Bind(block).Bind(BlocksPerFilter).Run();
        }
    }
}
