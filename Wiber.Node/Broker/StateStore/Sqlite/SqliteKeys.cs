using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore.Tries;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Writes the key index of compacted topics, within the transaction of <see cref="SqliteDeltaWriter"/>.</summary>
internal sealed class SqliteKeyWriter
{
    private readonly SqliteStatement _latest;
    private readonly TrieBatch _batch = new();

    public SqliteKeyWriter(StoreConnection connection)
    {
        _latest = connection.Prepare("SELECT latest FROM live_block WHERE topic = ? AND partition = ? AND block = ?");
        bool hasRemovedKeys = connection.ExecuteScalar(
            "SELECT EXISTS (SELECT 1 FROM compacted_partition JOIN partition USING (topic, partition) "
                + "WHERE expired_before > 0 OR first_offset > 0)") is not 0L;
        Trie = new TrieWriter(connection, TrieTables.Keys, IsStale, hasRemovedKeys);
    }

    public TrieWriter Trie { get; }

    /// <summary>
    /// Converts the table <c>key_bucket</c>, if the file has it. It is a trie with the same entries, in which a row with a higher
    /// id has the older ones.
    /// </summary>
    public static void Migrate(StoreConnection connection)
    {
        if (connection.ExecuteScalar("SELECT 1 FROM sqlite_master WHERE name = 'key_bucket'") is null)
        {
            return;
        }

        using SqliteTransaction transaction = connection.BeginTransaction();
        var trie = new TrieWriter(connection, TrieTables.Keys, (_, _) => false, mayHaveStale: false);
        using (var rows = new SqliteStatement(connection, "SELECT id >> 32, entries FROM key_bucket ORDER BY id DESC"))
        {
            for (var batch = new TrieBatch(); rows.TryRead(); trie.Write([], batch, hasRemovals: false))
            {
                ReadOnlySpan<TrieEntry> entries = TrieEntry.Cast(rows.GetBlob(1));
                batch.Reset(entries.Length);
                foreach (TrieEntry entry in entries)
                {
                    batch.Add((int)rows.GetInt64(0), entry);
                }
            }
        }

        connection.Execute("DROP TABLE key_bucket");
        transaction.Commit();
    }

    /// <summary>Call it after the live blocks of the change are written.</summary>
    public void Write(BrokerDelta delta)
    {
        _batch.Reset(delta.Compaction.Keys.Count);
        foreach ((KeyHash key, KeyPlace place) in delta.Compaction.Keys)
        {
            _batch.Add(key.Topic, TrieEntry.Of(key, place));
        }

        Trie.Write(delta.DeletedTopics, _batch, delta.Trims.Any(trim => trim.IsCompacted));
    }

    private bool IsStale(int topic, TrieEntry entry)
    {
        long latest = _latest.Bind(topic).Bind((long)entry.Partition).Bind(entry.Offset / LiveBlock.Offsets).ReadInt64() ?? 0;
        return (unchecked((ulong)latest) & LiveBlock.BitOf(entry.Offset)) == 0;
    }
}
