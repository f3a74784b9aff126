using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Lookups;

/// <summary>
/// The tables of queues and paused groups. They extend those of <see cref="SqliteGroupTables"/>, and are empty otherwise.
/// </summary>
internal sealed class SqliteQueues(SqliteConnection connection) : IDisposable
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS group_mode (
            group_name TEXT PRIMARY KEY, paused INTEGER NOT NULL, queue INTEGER NOT NULL,
            dead_count INTEGER NOT NULL) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS queue_scan (
            group_name TEXT NOT NULL, topic INTEGER NOT NULL, partition INTEGER NOT NULL, scan_offset INTEGER NOT NULL,
            PRIMARY KEY (group_name, topic, partition)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS queue_job (
            group_name TEXT NOT NULL, topic INTEGER NOT NULL, partition INTEGER NOT NULL, offset INTEGER NOT NULL,
            sequence INTEGER NOT NULL, key_hash INTEGER NOT NULL, kibibytes INTEGER NOT NULL, phase INTEGER NOT NULL,
            attempts INTEGER NOT NULL, suspect INTEGER NOT NULL, holder TEXT NOT NULL, lease INTEGER NOT NULL,
            time_us INTEGER NOT NULL,
            PRIMARY KEY (group_name, topic, partition, offset)) WITHOUT ROWID;
        """;

    private const string OfPartition = "WHERE group_name = ? AND topic = ? AND partition = ?";

    private readonly SqliteStatement _mode = new(connection, "INSERT OR REPLACE INTO group_mode VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _scan = new(connection, "INSERT OR REPLACE INTO queue_scan VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _job =
        new(connection, "INSERT OR REPLACE INTO queue_job VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");

    private readonly SqliteStatement _removeMode = new(connection, "DELETE FROM group_mode WHERE group_name = ?");
    private readonly SqliteStatement _removeScan = new(connection, $"DELETE FROM queue_scan {OfPartition}");
    private readonly SqliteStatement _removeJob = new(connection, $"DELETE FROM queue_job {OfPartition} AND offset = ?");

    /// <summary>Reads the columns of <c>group_mode</c> from an outer join.</summary>
    public static GroupMode ReadMode(SqliteDataReader row, int column) =>
        row.IsDBNull(column)
            ? default : new GroupMode(row.GetBoolean(column), row.GetBoolean(column + 1), row.GetInt64(column + 2));

    public static IReadOnlyList<JobRow> LoadJobs(SqliteConnection connection) => connection.ReadAll(
        "SELECT * FROM queue_job",
        row => new JobRow(
            row.GetString(0),
            new JobId(new TopicPartition(row.GetInt32(1), row.GetInt32(2)), row.GetInt64(3)),
            new JobState(row.GetInt64(4), row.GetInt64(5), row.GetInt32(6))
            {
                Phase = (JobPhase)row.GetByte(7),
                Attempts = row.GetInt32(8),
                IsSuspect = row.GetBoolean(9),
                Holder = row.GetString(10) is { Length: > 0 } holder ? holder : null,
                Lease = new LogIndex(unchecked((ulong)row.GetInt64(11))),
                TimeUs = row.GetInt64(12),
            }));

    public void WriteMode(string group, GroupMode mode)
    {
        if (mode == default)
        {
            _removeMode.Bind(group).Run();
        }
        else
        {
            _mode.Bind(group).Bind(mode.IsPaused ? 1 : 0).Bind(mode.IsQueue ? 1 : 0).Bind(mode.DeadCount).Run();
        }
    }

    public void WriteScanOffset(string group, TopicPartition partition, long scanOffset)
    {
        if (scanOffset == 0)
        {
            Bind(_removeScan, group, partition).Run();
        }
        else
        {
            Bind(_scan, group, partition).Bind(scanOffset).Run();
        }
    }

    public void WriteJobs(GroupDelta delta)
    {
        foreach ((string group, JobId id) in delta.Removed.Jobs)
        {
            Bind(_removeJob, group, id.Partition).Bind(id.Offset).Run();
        }

        foreach ((string group, JobId id, JobState state) in delta.Changed.Jobs)
        {
            Bind(_job, group, id.Partition).Bind(id.Offset).Bind(state.Sequence).Bind(state.Key).Bind(state.Kibibytes)
                .Bind((long)state.Phase).Bind(state.Attempts).Bind(state.IsSuspect ? 1 : 0).Bind(state.Holder ?? "")
                .Bind(state.Lease.Value).Bind(state.TimeUs).Run();
        }
    }

    public void Dispose()
    {
        SqliteStatement[] all = [_mode, _scan, _job, _removeMode, _removeScan, _removeJob];
        foreach (SqliteStatement statement in all)
        {
            statement.Dispose();
        }
    }

    private static SqliteStatement Bind(SqliteStatement statement, string group, TopicPartition partition) =>
        statement.Bind(group).Bind(partition.Topic).Bind(partition.Partition);
}
