using System.Text;
using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>The table of <see cref="OwnerRow"/>s. A name is a blob, because a transactional id may contain a zero byte.</summary>
internal static class SqliteOwners
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS owner (
            resource INTEGER NOT NULL, is_quota INTEGER NOT NULL, name BLOB NOT NULL, owner TEXT NOT NULL, value INTEGER NOT NULL,
            PRIMARY KEY (resource, is_quota, name)) WITHOUT ROWID;
        """;

    public static List<OwnerRow> Load(SqliteConnection connection) => connection.ReadAll(
        "SELECT resource, is_quota, name, owner, value FROM owner",
        row => new OwnerRow(
            new OwnerKey((OwnedResource)row.GetByte(0), row.GetBoolean(1), Encoding.UTF8.GetString(row.GetFieldValue<byte[]>(2))),
            row.GetString(3),
            row.GetInt64(4)));

    public static void Write(SqliteConnection connection, IReadOnlyList<OwnerRow> rows)
    {
        if (rows.Count == 0)
        {
            return;
        }

        using var put = new SqliteStatement(connection, "INSERT OR REPLACE INTO owner VALUES (?, ?, ?, ?, ?)");
        using var delete = new SqliteStatement(connection, "DELETE FROM owner WHERE resource = ? AND is_quota = ? AND name = ?");
        foreach ((OwnerKey key, string? owner, long value) in rows)
        {
            SqliteStatement statement = (owner is null ? delete : put)
                .Bind((long)key.Resource).Bind(key.IsQuota ? 1L : 0L).Bind(Encoding.UTF8.GetBytes(key.Name));
            (owner is null ? statement : statement.Bind(owner).Bind(value)).Run();
        }
    }
}
