using Microsoft.Data.Sqlite;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore.Legacy;
using Wiber.Node.Broker.StateStore.Tries;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// Message ids are stored as hashes in a trie. Without <see cref="ClusterFeature.IdTrie"/>, they go into the B-tree
/// <c>message_id</c>, which older builds read. Those rows stay there until their messages are removed.
/// </summary>
internal static class SqliteIds
{
    /// <summary>The key is part of the file, so it moves with every snapshot and backup.</summary>
    public static readonly string Tables = $"""
        {TrieTables.Schema(TrieTables.Ids)}
        CREATE TABLE IF NOT EXISTS id_hash (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), key BLOB NOT NULL);
        INSERT OR IGNORE INTO id_hash VALUES (1, randomblob(16));
        """;

    public static SipHash LoadHash(SqliteConnection connection) => new((byte[])connection.ExecuteScalar("SELECT key FROM id_hash")!);

    public static KeyHash HashOf(this SipHash hash, int topic, ReadOnlySpan<byte> id)
    {
        (ulong high, ulong low) = hash.Compute(id);
        return new KeyHash(topic, high, low);
    }
}

/// <summary>Looks up message ids, within the read transaction of <see cref="SqliteApplierLookup"/>.</summary>
internal sealed class SqliteIdReader(StoreConnection connection)
{
    /// <summary>Enough for three full levels, which hold about 35 million ids.</summary>
    private const int FilterBytesMax = 44 * 1024 * 1024;

    private readonly SipHash _hash = SqliteIds.LoadHash(connection);
    private readonly SqliteIdRowReader _rows = new(connection);
    private readonly TrieReader _trie = new(connection, TrieTables.Ids, FilterBytesMax);

    public MessagePlace? Find(int topic, ReadOnlySpan<byte> id) => _trie.Find(_hash.HashOf(topic, id)) is { } found
        ? new MessagePlace(found.Partition, found.Bytes, found.Offset)
        : _rows.Find(topic, id);

    /// <inheritdoc cref="IBrokerStore.ExcludeMessageIds"/>
    public void Exclude(int topic, MessageBatchReader batch, Span<bool> excluded)
    {
        if (_rows.HasRows(topic))
        {
            return;
        }

        Span<KeyHash> keys = stackalloc KeyHash[Math.Min(batch.Count, TrieReader.ProbesMax)];
        for (int start = 0; start < batch.Count; start += keys.Length)
        {
            int count = 0;
            while (count < keys.Length && batch.MoveNext())
            {
                keys[count++] = _hash.HashOf(topic, batch.Current.Id);
            }

            _trie.Exclude(keys[..count], excluded[start..]);
        }
    }

    /// <summary>Call it when the read transaction ends.</summary>
    public void Update(IReadOnlyList<BucketSummary> written)
    {
        _trie.Update(written);
        _rows.Update();
    }
}

/// <summary>Writes message ids, within the transaction of <see cref="SqliteDeltaWriter"/>.</summary>
internal sealed class SqliteIdWriter
{
    private readonly SipHash _hash;
    private readonly SqliteIdRowWriter _rows;
    private readonly SqliteStatement _bounds;
    private readonly SqliteStatement _visible;
    private readonly SqliteIdSweep _rowSweep;
    private readonly TrieBatch _batch = new();
    private readonly Dictionary<(int Topic, int Partition), (long First, long ExpiredBefore)> _partitions = [];

    public SqliteIdWriter(StoreConnection connection)
    {
        _hash = SqliteIds.LoadHash(connection);
        _rows = new SqliteIdRowWriter(connection);
        _bounds = connection.Prepare(
            "SELECT first_offset, ifnull(expired_before, 0) FROM partition LEFT JOIN compacted_partition USING (topic, partition) "
                + "WHERE topic = ? AND partition = ?");
        _visible = connection.Prepare("SELECT visible FROM live_block WHERE topic = ? AND partition = ? AND block = ?");
        bool wasTrimmed = connection.ExecuteScalar(
            "SELECT EXISTS (SELECT 1 FROM partition WHERE first_offset > 0) "
                + "OR EXISTS (SELECT 1 FROM compacted_partition WHERE expired_before > 0)") is not 0L;
        _rowSweep = new SqliteIdSweep(connection, wasTrimmed);
        Trie = new TrieWriter(connection, TrieTables.Ids, IsStale, wasTrimmed);
    }

    public TrieWriter Trie { get; }

    public bool IsSweeping => Trie.IsSweeping || _rowSweep.IsSweeping;

    /// <inheritdoc cref="TrieWriter.Sweep()"/>
    public void Sweep()
    {
        // The bounds may be from a transaction that was rolled back.
        _partitions.Clear();
        _rowSweep.Step(hasTrims: false, newRows: 0);
        Trie.Sweep();
    }

    /// <summary>Call it after the partitions and live blocks of the change are written.</summary>
    public void Write(BrokerDelta delta)
    {
        _batch.Reset(delta.MessageIds.Count);
        if (!ClusterFeature.IdTrie.IsIn(delta.ClusterVersion))
        {
            _rows.Write(delta);
        }
        else
        {
            foreach ((MessageIdKey key, MessagePlace place) in delta.MessageIds)
            {
                // An id needs no size, so that field of the entry holds the checksum.
                var stored = new KeyPlace(place.Partition, place.Offset, place.Checksum);
                _batch.Add(key.Topic, TrieEntry.Of(_hash.HashOf(key.Topic, key.Id), stored));
            }
        }

        _partitions.Clear();
        _rowSweep.Step(delta.Trims.Count > 0, delta.MessageIds.Count - _batch.Count);
        Trie.Write(delta.DeletedTopics, _batch, delta.Trims.Count > 0);
    }

    public void Committed()
    {
        _rowSweep.Committed();
        Trie.Committed();
    }

    /// <summary>The permanent cases of <see cref="Topics.PartitionState.RemembersId"/>.</summary>
    private bool IsStale(int topic, TrieEntry entry)
    {
        if (!_partitions.TryGetValue((topic, entry.Partition), out (long First, long ExpiredBefore) bounds))
        {
            Invariant.Require(_bounds.Bind(topic).Bind((long)entry.Partition).TryRead());
            _partitions[(topic, entry.Partition)] = bounds = (_bounds.GetInt64(0), _bounds.GetInt64(1));
            _bounds.Reset();
        }

        return entry.Offset < bounds.First || (entry.Offset < bounds.ExpiredBefore && !IsVisible(topic, entry));
    }

    private bool IsVisible(int topic, TrieEntry entry)
    {
        long visible = _visible.Bind(topic).Bind((long)entry.Partition).Bind(entry.Offset / LiveBlock.Offsets).ReadInt64() ?? 0;
        return (unchecked((ulong)visible) & LiveBlock.BitOf(entry.Offset)) != 0;
    }
}
