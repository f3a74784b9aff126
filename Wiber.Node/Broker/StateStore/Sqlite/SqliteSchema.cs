using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore.Tries;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>The tables of the broker's lookups. Unsigned 64-bit numbers are stored as the signed number of the same
/// bits, but for sequences, which are compared, see <see cref="SqliteCommands.ToSortable"/>.</summary>
internal static class SqliteSchema
{
    /// <summary>That of release 0.1.0. What is older is made anew from the log.</summary>
    public const long FormatVersionMin = 3;

    /// <summary>The newest that this build knows.</summary>
    public const long FormatVersionMax = FormatVersionMin + ClusterVersion.Newest - ClusterVersion.First;

    private const string Tables = """
        CREATE TABLE meta (
            only_row INTEGER PRIMARY KEY CHECK (only_row = 1),
            format_version INTEGER NOT NULL, cluster TEXT NOT NULL, node TEXT NOT NULL,
            applied_index INTEGER NOT NULL, hash INTEGER NOT NULL, log_bytes INTEGER NOT NULL,
            trimmed_to INTEGER NOT NULL, trimmed_at INTEGER NOT NULL, next_topic INTEGER NOT NULL,
            flush_count INTEGER NOT NULL, clean INTEGER NOT NULL, boot TEXT NOT NULL);
        CREATE TABLE topic (
            topic INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, partitions INTEGER NOT NULL,
            retention_ms INTEGER NOT NULL, retention_bytes INTEGER NOT NULL, retention_messages INTEGER NOT NULL,
            message_bytes_max INTEGER NOT NULL, acks INTEGER NOT NULL, partitions_added_at INTEGER NOT NULL);
        CREATE TABLE deleted_topic (topic INTEGER PRIMARY KEY);
        CREATE TABLE partition (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, created_at INTEGER NOT NULL,
            first_offset INTEGER NOT NULL, end_offset INTEGER NOT NULL,
            last_index INTEGER NOT NULL, timestamp_us_max INTEGER NOT NULL, record_bytes INTEGER NOT NULL,
            entries_since_item INTEGER NOT NULL, bytes_since_item INTEGER NOT NULL, log_bytes_at_item INTEGER NOT NULL,
            PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        CREATE TABLE offset_index (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, log_index INTEGER NOT NULL,
            base_offset INTEGER NOT NULL, timestamp_us_before INTEGER NOT NULL, record_bytes_before INTEGER NOT NULL,
            PRIMARY KEY (topic, partition, log_index)) WITHOUT ROWID;
        CREATE TABLE skipped (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, log_index INTEGER NOT NULL, positions BLOB NOT NULL,
            PRIMARY KEY (topic, partition, log_index)) WITHOUT ROWID;
        CREATE TABLE deleted (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, offset INTEGER NOT NULL,
            PRIMARY KEY (topic, partition, offset)) WITHOUT ROWID;
        CREATE TABLE message_id (
            topic INTEGER NOT NULL, id BLOB NOT NULL, partition INTEGER NOT NULL, offset INTEGER NOT NULL,
            PRIMARY KEY (topic, id)) WITHOUT ROWID;
        CREATE TABLE producer (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, producer_id INTEGER NOT NULL, last_used INTEGER NOT NULL,
            PRIMARY KEY (topic, partition, producer_id)) WITHOUT ROWID;
        CREATE TABLE produced_batch (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, producer_id INTEGER NOT NULL, sequence INTEGER NOT NULL,
            log_index INTEGER NOT NULL, base_offset INTEGER NOT NULL, count INTEGER NOT NULL, stored_count INTEGER NOT NULL,
            fingerprint INTEGER NOT NULL,
            PRIMARY KEY (topic, partition, producer_id, sequence)) WITHOUT ROWID;
        CREATE TABLE field_filter (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, block INTEGER NOT NULL,
            timestamp_us_min INTEGER NOT NULL, timestamp_us_max INTEGER NOT NULL, bits BLOB NOT NULL,
            PRIMARY KEY (topic, partition, block)) WITHOUT ROWID;
        CREATE TABLE open_block (
            topic INTEGER NOT NULL, partition INTEGER NOT NULL, block INTEGER NOT NULL,
            timestamp_us_min INTEGER NOT NULL, timestamp_us_max INTEGER NOT NULL, field_values BLOB NOT NULL,
            PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        """;

    /// <summary>
    /// A file's version says what its cluster's is, so that an older build takes over a newer node's state as long as it may
    /// belong to the cluster, and refuses it from then on.
    /// </summary>
    public static long FormatOf(int clusterVersion) => FormatVersionMin + clusterVersion - ClusterVersion.First;

    /// <summary>The way back from <see cref="FormatOf"/>.</summary>
    public static int ClusterVersionOf(long formatVersion) => (int)(formatVersion - FormatVersionMin) + ClusterVersion.First;

    /// <summary>Makes the tables in an empty file.</summary>
    public static void Create(StoreConnection connection, string cluster, string node)
    {
        using SqliteTransaction transaction = connection.BeginTransaction();
        connection.Execute(Tables);
        connection.Execute(SqliteGroupTables.Tables);
        using (var insert = new SqliteStatement(connection, "INSERT INTO meta VALUES (1, ?, ?, ?, 0, 0, 0, 0, 0, 0, 0, 1, '')"))
        {
            insert.Bind(FormatOf(ClusterVersion.First)).Bind(cluster).Bind(node).Run();
        }

        transaction.Commit();
        Complete(connection);
    }

    /// <summary>
    /// Makes the tables that a file of an older build lacks. They change nothing for that build, and must hold no broker
    /// state as long as the file has its version.
    /// </summary>
    public static void Complete(StoreConnection connection)
    {
        connection.Execute(SqliteRecordProducerTables.Tables);
        connection.Execute(SqliteTransactions.Tables);
        connection.Execute(SqliteOwners.Tables);
        connection.Execute(SqliteClassicGroups.Tables);
        connection.Execute(SqliteKafkaMembers.Tables);
        connection.Execute(SqliteTokens.Tables);
        connection.Execute(SqliteSchedules.Tables);
        connection.Execute(SqliteCompactionTables.Tables);
        connection.Execute(TrieTables.Schema(TrieTables.Keys));
        connection.Execute(SqliteIds.Tables);
        connection.Execute(SqliteTopicOptions.Tables);
        connection.Execute(SqliteQueues.Tables);
        connection.Execute(SqliteJobRows.Tables);
        connection.Execute(SqliteRewinds.Tables);
        connection.Execute(SqliteGroupTables.StartTable);
        SqliteKeyWriter.Migrate(connection);
    }
}

/// <summary>The tables of consumer groups, and reading them. A part of <see cref="SqliteSchema"/>.</summary>
internal static class SqliteGroupTables
{
    public const string Tables = """
        CREATE TABLE consumer_group (group_name TEXT PRIMARY KEY, generation INTEGER NOT NULL) WITHOUT ROWID;
        CREATE TABLE group_member (
            group_name TEXT NOT NULL, member TEXT NOT NULL, client TEXT NOT NULL, session_timeout_ms INTEGER NOT NULL,
            topics TEXT NOT NULL, joined_at INTEGER NOT NULL, assigned_generation INTEGER NOT NULL,
            PRIMARY KEY (group_name, member)) WITHOUT ROWID;
        CREATE TABLE group_partition (
            group_name TEXT NOT NULL, topic INTEGER NOT NULL, partition INTEGER NOT NULL,
            owner TEXT NOT NULL, target TEXT NOT NULL, revoked_generation INTEGER NOT NULL,
            PRIMARY KEY (group_name, topic, partition)) WITHOUT ROWID;
        CREATE TABLE group_offset (
            group_name TEXT NOT NULL, topic INTEGER NOT NULL, partition INTEGER NOT NULL,
            offset INTEGER NOT NULL, metadata TEXT NOT NULL,
            PRIMARY KEY (group_name, topic, partition)) WITHOUT ROWID;
        """;

    /// <summary>Has a row for each <see cref="CommittedOffset.StartOffset"/> other than 0.</summary>
    public const string StartTable = """
        CREATE TABLE IF NOT EXISTS group_start (
            group_name TEXT NOT NULL, topic INTEGER NOT NULL, partition INTEGER NOT NULL, start_offset INTEGER NOT NULL,
            PRIMARY KEY (group_name, topic, partition)) WITHOUT ROWID;
        """;

    /// <summary>Between the names of topics; none of them has it.</summary>
    public const char TopicSeparator = ' ';

    public static GroupRows Load(SqliteConnection connection) => new(
        connection.ReadAll(
            "SELECT group_name, generation, state, paused, queue, dead_count, max_running, done, cancelled, expired, failure_streak, policy "
                + "FROM consumer_group LEFT JOIN queue_policy USING (group_name) LEFT JOIN group_totals USING (group_name) "
                + "LEFT JOIN classic_group USING (group_name) LEFT JOIN group_mode USING (group_name)",
            row => new GroupRow(
                row.GetString(0), row.GetInt64(1), SqliteClassicGroups.Read(row, 2), SqliteQueues.ReadMode(row, 3))),
        connection.ReadAll(
            "SELECT group_name, member, client, session_timeout_ms, topics, joined_at, assigned_generation, state "
                + "FROM group_member LEFT JOIN kafka_member USING (group_name, member)",
            row => new MemberRow(
                row.GetString(0),
                new GroupMember(
                    row.GetString(1),
                    row.GetString(2),
                    row.GetInt32(3),
                    row.GetString(4).Split(TopicSeparator, StringSplitOptions.RemoveEmptyEntries),
                    row.GetIndex(5),
                    row.GetInt64(6))
                {
                    Kafka = SqliteKafkaMembers.Read(row, 7),
                })),
        connection.ReadAll(
            "SELECT group_name, topic, partition, owner, target, revoked_generation FROM group_partition",
            row => new OwnershipRow(
                row.GetString(0),
                ReadPartition(row),
                new PartitionOwnership(row.GetString(3), ReadTarget(row), row.GetInt64(5)))),
        connection.ReadAll(
            "SELECT group_name, topic, partition, offset, metadata, ifnull(scan_offset, 0), ifnull(start_offset, 0) FROM group_offset "
                + "LEFT JOIN queue_scan USING (group_name, topic, partition) LEFT JOIN group_start USING (group_name, topic, partition)",
            row => new CommittedOffsetRow(
                row.GetString(0),
                ReadPartition(row),
                new CommittedOffset(row.GetInt64(3), row.GetString(4)) { ScanOffset = row.GetInt64(5), StartOffset = row.GetInt64(6) })))
    {
        Jobs = SqliteQueues.LoadJobs(connection),
    };

    private static TopicPartition ReadPartition(SqliteDataReader row) => new(row.GetInt32(1), row.GetInt32(2));

    private static string? ReadTarget(SqliteDataReader row) => row.GetString(4) is { Length: > 0 } target ? target : null;
}
