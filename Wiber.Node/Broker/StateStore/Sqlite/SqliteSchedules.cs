using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Stores each <see cref="StoredSchedule"/> in one row.</summary>
internal static class SqliteSchedules
{
    public const string Tables = "CREATE TABLE IF NOT EXISTS schedule (name TEXT PRIMARY KEY, state BLOB NOT NULL) WITHOUT ROWID;";

    /// <exception cref="BrokerStoreException">A row is corrupt.</exception>
    public static IReadOnlyList<StoredSchedule> Load(SqliteConnection connection) => connection.ReadAll(
        "SELECT name, state FROM schedule",
        row => StoredSchedule.Decode(row.GetFieldValue<byte[]>(1))
            ?? throw new BrokerStoreException($"cannot read schedule \"{row.GetString(0)}\" in the state store"));

    public static void Write(SqliteConnection connection, IReadOnlyList<ScheduleRow> rows)
    {
        if (rows.Count == 0)
        {
            return;
        }

        using var put = new SqliteStatement(connection, "INSERT OR REPLACE INTO schedule VALUES (?, ?)");
        using var delete = new SqliteStatement(connection, "DELETE FROM schedule WHERE name = ?");
        foreach ((string name, StoredSchedule? schedule) in rows)
        {
            (schedule is null ? delete.Bind(name) : put.Bind(name).Bind(schedule.Encode())).Run();
        }
    }
}
