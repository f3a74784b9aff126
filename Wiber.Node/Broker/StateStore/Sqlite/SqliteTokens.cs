using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Stores the <see cref="TokenState"/> in one row.</summary>
internal static class SqliteTokens
{
    public const string Tables =
        "CREATE TABLE IF NOT EXISTS tokens (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), state BLOB NOT NULL);";

    /// <exception cref="BrokerStoreException">The row is corrupt.</exception>
    public static TokenState Load(SqliteConnection connection)
    {
        try
        {
            return connection.ReadAll("SELECT state FROM tokens", row => TokenCodec.DecodeState(row.GetFieldValue<byte[]>(0)))
                .SingleOrDefault(TokenState.Empty);
        }
        catch (FormatException error)
        {
            throw new BrokerStoreException($"cannot read the tokens in the state store: {error.Message}", error);
        }
    }

    public static void Write(SqliteConnection connection, TokenState? changed)
    {
        if (changed is not null)
        {
            using var put = new SqliteStatement(connection, "INSERT OR REPLACE INTO tokens VALUES (1, ?)");
            put.Bind(TokenCodec.Encode(changed)).Run();
        }
    }
}
