using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// The tables of queues and paused groups. They extend those of <see cref="SqliteGroupTables"/>, and are empty otherwise.
/// </summary>
internal sealed class SqliteQueues(StoreConnection connection)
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
        CREATE TABLE IF NOT EXISTS queue_job_note (
            group_name TEXT NOT NULL, topic INTEGER NOT NULL, partition INTEGER NOT NULL, offset INTEGER NOT NULL, note BLOB NOT NULL,
            PRIMARY KEY (group_name, topic, partition, offset)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS group_totals (
            group_name TEXT PRIMARY KEY, max_running INTEGER NOT NULL, done INTEGER NOT NULL, cancelled INTEGER NOT NULL,
            expired INTEGER NOT NULL, failure_streak INTEGER NOT NULL) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS queue_policy (group_name TEXT PRIMARY KEY, policy BLOB NOT NULL) WITHOUT ROWID;
        """;

    private const string OfPartition = "WHERE group_name = ? AND topic = ? AND partition = ?";

    private readonly SqliteStatement _mode = connection.Prepare("INSERT OR REPLACE INTO group_mode VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _scan = connection.Prepare("INSERT OR REPLACE INTO queue_scan VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _job =
        connection.Prepare("INSERT OR REPLACE INTO queue_job VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");

    private readonly SqliteStatement _note = connection.Prepare("INSERT OR REPLACE INTO queue_job_note VALUES (?, ?, ?, ?, ?)");
    private readonly SqliteStatement _totals = connection.Prepare("INSERT OR REPLACE INTO group_totals VALUES (?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _policy = connection.Prepare("INSERT OR REPLACE INTO queue_policy VALUES (?, ?)");

    private readonly SqliteStatement _removePolicy = connection.Prepare("DELETE FROM queue_policy WHERE group_name = ?");
    private readonly SqliteStatement _removeNote = connection.Prepare($"DELETE FROM queue_job_note {OfPartition} AND offset = ?");
    private readonly SqliteStatement _removeTotals = connection.Prepare("DELETE FROM group_totals WHERE group_name = ?");
    private readonly SqliteStatement _removeMode = connection.Prepare("DELETE FROM group_mode WHERE group_name = ?");
    private readonly SqliteStatement _removeScan = connection.Prepare($"DELETE FROM queue_scan {OfPartition}");
    private readonly SqliteStatement _removeJob = connection.Prepare($"DELETE FROM queue_job {OfPartition} AND offset = ?");

    /// <summary>Reads the columns of <c>group_mode</c>, <c>group_totals</c> and <c>queue_policy</c> from an outer join.</summary>
    public static GroupMode ReadMode(SqliteDataReader row, int column)
    {
        long At(int i) => row.IsDBNull(column + i) ? 0 : row.GetInt64(column + i);

        StoredPolicy? policy = StoredPolicy.Decode(row.GetValue(column + 8) as byte[]);
        return new GroupMode(At(0) != 0, At(1) != 0, At(2), (int)At(3), new OutcomeTotals(At(4), At(5), At(6), At(7)), policy);
    }

    public static IReadOnlyList<JobRow> LoadJobs(SqliteConnection connection) => connection.ReadAll(
        "SELECT * FROM queue_job LEFT JOIN queue_job_note USING (group_name, topic, partition, offset)",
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
                Note = row.IsDBNull(13) ? null : JobNote.Decode((byte[])row.GetValue(13)),
            }));

    public void WriteMode(string group, GroupMode mode)
    {
        (mode.Policy is { } policy ? _policy.Bind(group).Bind(policy.Encode()) : _removePolicy.Bind(group)).Run();
        if (mode == default)
        {
            _removeMode.Bind(group).Run();
        }
        else
        {
            _mode.Bind(group).Bind(mode.IsPaused ? 1 : 0).Bind(mode.IsQueue ? 1 : 0).Bind(mode.DeadCount).Run();
        }

        if (mode.MaxRunning == 0 && mode.Totals == default)
        {
            _removeTotals.Bind(group).Run();
        }
        else
        {
            (long done, long cancelled, long expired, long failureStreak) = mode.Totals;
            _totals.Bind(group).Bind(mode.MaxRunning).Bind(done).Bind(cancelled).Bind(expired).Bind(failureStreak).Run();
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
            WriteNote(group, id, null);
        }

        foreach ((string group, JobId id, JobState state) in delta.Changed.Jobs)
        {
            Bind(_job, group, id.Partition).Bind(id.Offset).Bind(state.Sequence).Bind(state.Key).Bind(state.Kibibytes)
                .Bind((long)state.Phase).Bind(state.Attempts).Bind(state.IsSuspect ? 1 : 0).Bind(state.Holder ?? "")
                .Bind(state.Lease.Value).Bind(state.TimeUs).Run();
            WriteNote(group, id, state.Note);
        }
    }

    private static SqliteStatement Bind(SqliteStatement statement, string group, TopicPartition partition) =>
        statement.Bind(group).Bind(partition.Topic).Bind(partition.Partition);

    private void WriteNote(string group, JobId id, JobNote? note)
    {
        if (note is null)
        {
            Bind(_removeNote, group, id.Partition).Bind(id.Offset).Run();
        }
        else
        {
            Bind(_note, group, id.Partition).Bind(id.Offset).Bind(note.Encode()).Run();
        }
    }
}
