using Microsoft.Data.Sqlite;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>The table of <see cref="TransactionRow"/>s. It is a part of <see cref="SqliteDeltaWriter"/>.</summary>
internal sealed class SqliteTransactions(StoreConnection connection)
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS transaction_state (
            kind INTEGER NOT NULL, topic INTEGER NOT NULL, partition INTEGER NOT NULL, number INTEGER NOT NULL,
            value BLOB NOT NULL,
            PRIMARY KEY (kind, topic, partition, number)) WITHOUT ROWID;
        """;

    private readonly SqliteStatement _put = connection.Prepare("INSERT OR REPLACE INTO transaction_state VALUES (?, ?, ?, ?, ?)");

    private readonly SqliteStatement _delete =
        connection.Prepare("DELETE FROM transaction_state WHERE kind = ? AND topic = ? AND partition = ? AND number = ?");

    public static List<TransactionRow> Load(SqliteConnection connection) => connection.ReadAll(
        "SELECT kind, topic, partition, number, value FROM transaction_state",
        row => new TransactionRow(
            new TransactionRowKey((TransactionRowKind)row.GetInt32(0), row.GetInt32(1), row.GetInt32(2), row.GetInt64(3)),
            row.GetFieldValue<byte[]>(4)));

    public void Write(IReadOnlyList<TransactionRow> rows)
    {
        foreach ((TransactionRowKey key, byte[]? value) in rows)
        {
            SqliteStatement statement =
                (value is null ? _delete : _put).Bind((long)key.Kind).Bind(key.Topic).Bind(key.Partition).Bind(key.Number);
            (value is null ? statement : statement.Bind(value)).Run();
        }
    }
}
