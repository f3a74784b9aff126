using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>The table that extends <c>group_member</c> for KIP-848 consumers.</summary>
internal sealed class SqliteKafkaMembers(StoreConnection connection)
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS kafka_member (
            group_name TEXT NOT NULL, member TEXT NOT NULL, state BLOB NOT NULL, PRIMARY KEY (group_name, member)) WITHOUT ROWID;
        """;

    private readonly SqliteStatement _put = connection.Prepare("INSERT OR REPLACE INTO kafka_member VALUES (?, ?, ?)");
    private readonly SqliteStatement _remove = connection.Prepare("DELETE FROM kafka_member WHERE group_name = ? AND member = ?");

    /// <summary>Reads the <c>state</c> column from an outer join.</summary>
    public static KafkaMember? Read(SqliteDataReader row, int column) =>
        row.IsDBNull(column) ? null : KafkaMember.Decode(row.GetFieldValue<byte[]>(column));

    public void Write(string group, string member, KafkaMember? state)
    {
        if (state is null)
        {
            _remove.Bind(group).Bind(member).Run();
        }
        else
        {
            _put.Bind(group).Bind(member).Bind(state.Encode()).Run();
        }
    }
}
