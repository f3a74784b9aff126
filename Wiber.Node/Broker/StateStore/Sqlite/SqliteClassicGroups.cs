using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// The table of what Kafka clients made of their groups, and reading and writing it: one row for each of these groups, beside that in
/// <c>consumer_group</c>. A rebalance changes all of it, so it is stored as a whole.
/// </summary>
internal sealed class SqliteClassicGroups(StoreConnection connection)
{
    public const string Tables =
        "CREATE TABLE IF NOT EXISTS classic_group (group_name TEXT PRIMARY KEY, state BLOB NOT NULL) WITHOUT ROWID;";

    private readonly SqliteStatement _put = connection.Prepare("INSERT OR REPLACE INTO classic_group VALUES (?, ?)");
    private readonly SqliteStatement _remove = connection.Prepare("DELETE FROM classic_group WHERE group_name = ?");

    /// <summary>Reads a <c>state</c>, which a group that is not one of Kafka clients has not.</summary>
    public static ClassicGroup? Read(SqliteDataReader row, int column) =>
        row.IsDBNull(column) ? null : ClassicGroupCodec.Decode(row.GetFieldValue<byte[]>(column));

    /// <summary>Sets what there is of a group; nothing, if it is not one of Kafka clients.</summary>
    public void Write(string group, ClassicGroup? state)
    {
        if (state is null)
        {
            _remove.Bind(group).Run();
        }
        else
        {
            _put.Bind(group).Bind(ClassicGroupCodec.Encode(state)).Run();
        }
    }
}
