using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>The table of <see cref="TimeRewinds"/>.</summary>
internal static class SqliteRewinds
{
    public const string Tables =
        "CREATE TABLE IF NOT EXISTS time_rewind (number INTEGER PRIMARY KEY, to_us INTEGER NOT NULL, by_us INTEGER NOT NULL);";

    public static TimeRewinds Load(SqliteConnection connection) => new([.. connection.ReadAll(
        "SELECT to_us, by_us FROM time_rewind ORDER BY number", row => new TimeRewind(row.GetInt64(0), row.GetInt64(1)))]);

    public static void Write(SqliteConnection connection, TimeRewinds rewinds)
    {
        if (rewinds.All.IsEmpty)
        {
            return;
        }

        using var insert = new SqliteStatement(connection, "INSERT OR IGNORE INTO time_rewind VALUES (?, ?, ?)");
        foreach ((int number, TimeRewind rewind) in rewinds.All.Index())
        {
            insert.Bind(number).Bind(rewind.ToUs).Bind(rewind.ByUs).Run();
        }
    }
}
