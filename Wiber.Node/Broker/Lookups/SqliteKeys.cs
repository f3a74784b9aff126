using System.Buffers;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Compaction;

namespace Wiber.Node.Broker.Lookups;

/// <summary>
/// Looks up keys in the trie of <see cref="KeyBucket"/> rows. Its cache of summaries must always match the read transaction of
/// the connection.
/// </summary>
internal sealed class SqliteKeyReader(SqliteConnection connection) : IDisposable
{
    public const string Select = "SELECT has_children, entries FROM key_bucket WHERE id = ?";

    /// <summary>16 MiB, in which the top five levels of a topic do not collide.</summary>
    private const int CacheSlots = 1 << 18;

    private readonly SqliteStatement _select = new(connection, Select);
    private BucketSummary[]? _cache;

    public KeyPlace? Find(KeyHash key)
    {
        for (int bits = KeyBucket.TopBits; ; bits += KeyBucket.BitsPerLevel)
        {
            long id = KeyBucket.Of(key.Topic, bits, key.High).Id;
            ref BucketSummary summary = ref SlotOf(id);
            if ((summary.Id != id || summary.MayContain(key.Low)) && Read(id, key, ref summary) is { } place)
            {
                return place;
            }

            if (!summary.HasChildren)
            {
                return null;
            }
        }
    }

    /// <summary>Starts the read transaction, which SQLite defers until the first read.</summary>
    public void Pin() => _select.Bind(0L).Run();

    /// <summary>Caches the summaries of the buckets that a transaction has written.</summary>
    public void Update(IReadOnlyList<BucketSummary> written)
    {
        foreach (BucketSummary summary in written)
        {
            SlotOf(summary.Id) = summary;
        }
    }

    public void Dispose() => _select.Dispose();

    private ref BucketSummary SlotOf(long id) =>
        ref (_cache ??= new BucketSummary[CacheSlots])[((ulong)id + LogHash.Mix(0, (ulong)KeyBucket.TopicOf(id))) % CacheSlots];

    private KeyPlace? Read(long id, KeyHash key, ref BucketSummary summary)
    {
        bool exists = _select.Bind(id).TryRead();
        ReadOnlySpan<KeyEntry> entries = exists ? KeyEntry.Cast(_select.GetBlob(1)) : [];
        if (summary.Id != id)
        {
            summary = new BucketSummary(id, exists && _select.GetInt64(0) != 0, entries);
        }

        KeyPlace? place = entries.BinarySearch(KeyEntry.Of(key, default)) is >= 0 and int found ? entries[found].Place : null;
        _select.Reset();
        return place;
    }
}

/// <summary>
/// Writes keys into the trie of <see cref="KeyBucket"/> rows, within the transaction of <see cref="SqliteDeltaWriter"/>. After
/// messages were trimmed or tombstones expired, it also sweeps the table once for stale entries, a part per transaction.
/// </summary>
internal sealed class SqliteKeyWriter(SqliteConnection connection) : IDisposable
{
    // A step grows with the transaction, so that the table does not grow faster than it is swept.
    private const int EntriesPerStep = 4096;
    private const int EntriesPerNewKey = 2;

    private readonly SqliteStatement _select = new(connection, SqliteKeyReader.Select);
    private readonly SqliteStatement _delete = new(connection, "DELETE FROM key_bucket WHERE id >= ? AND id < ?");
    private readonly SqliteStatement _next = new(connection, "SELECT id FROM key_bucket WHERE id > ? ORDER BY id LIMIT 1");

    private readonly SqliteStatement _save = new(
        connection, "INSERT INTO key_bucket VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET has_children = ?2, entries = ?3");

    private readonly SqliteStatement _latest =
        new(connection, "SELECT latest FROM live_block WHERE topic = ? AND partition = ? AND block = ?");

    private readonly List<BucketSummary> _written = [];

    // It is unknown whether an earlier process completed its sweep.
    private (int Rounds, long After) _sweep = (HasRemovedKeys(connection) ? 1 : 0, 0);
    private (int Rounds, long After) _nextSweep;

    /// <summary>The buckets to which the last call added keys. A sweep only removes keys, so summaries remain valid.</summary>
    public IReadOnlyList<BucketSummary> Written => _written;

    /// <summary>Call it after the live blocks of the change are written.</summary>
    public void Write(BrokerDelta delta)
    {
        _written.Clear();
        foreach (int topic in delta.DeletedTopics)
        {
            _delete.Bind(KeyBucket.FirstIdOf(topic)).Bind(KeyBucket.FirstIdOf(topic + 1L)).Run();
        }

        var topics = new Dictionary<int, List<KeyEntry>>();
        foreach ((KeyHash key, KeyPlace place) in delta.Compaction.Keys)
        {
            (CollectionsMarshal.GetValueRefOrAddDefault(topics, key.Topic, out _) ??= []).Add(KeyEntry.Of(key, place));
        }

        foreach ((int topic, List<KeyEntry> entries) in topics)
        {
            entries.Sort();
            Distribute(topic, KeyBucket.TopBits, CollectionsMarshal.AsSpan(entries));
        }

        // A sweep that has begun must look at its first rows again.
        _nextSweep = delta.Trims.Any(trim => trim.IsCompacted) ? (_sweep.After == 0 ? 1 : 2, _sweep.After) : _sweep;
        Sweep(EntriesPerStep + (EntriesPerNewKey * delta.Compaction.Keys.Count));
    }

    /// <summary>The transaction is committed. Otherwise its part of the sweep is repeated.</summary>
    public void Committed() => _sweep = _nextSweep;

    public void Dispose() => Array.ForEach([_select, _delete, _next, _save, _latest], statement => statement.Dispose());

    private static bool HasRemovedKeys(SqliteConnection connection) => connection.ExecuteScalar(
        "SELECT EXISTS (SELECT 1 FROM compacted_partition JOIN partition USING (topic, partition) "
            + "WHERE expired_before > 0 OR first_offset > 0)") is not 0L;

    /// <summary>Merges sorted entries, of which the newer one wins, and returns their number.</summary>
    private static int Merge(ReadOnlySpan<KeyEntry> older, ReadOnlySpan<KeyEntry> newer, Span<KeyEntry> target)
    {
        (int count, int position) = (0, 0);
        foreach (KeyEntry entry in newer)
        {
            for (; position < older.Length && older[position].CompareTo(entry) is <= 0 and int order; position++)
            {
                if (order < 0)
                {
                    target[count++] = older[position];
                }
            }

            target[count++] = entry;
        }

        older[position..].CopyTo(target[count..]);
        return count + older.Length - position;
    }

    /// <summary>Adds sorted entries to the buckets of one level.</summary>
    private void Distribute(int topic, int bits, ReadOnlySpan<KeyEntry> entries)
    {
        while (!entries.IsEmpty)
        {
            KeyBucket bucket = KeyBucket.Of(topic, bits, entries[0].High);
            int count = 1;
            while (count < entries.Length && KeyBucket.Of(topic, bits, entries[count].High) == bucket)
            {
                count++;
            }

            (KeyEntry[] merged, int total, bool hasChildren) = Load(bucket.Id, entries[..count]);
            if (total > bucket.Capacity)
            {
                Distribute(topic, bits + KeyBucket.BitsPerLevel, merged.AsSpan(0, total));
                (total, hasChildren) = (0, true);
            }

            Save(bucket.Id, hasChildren, merged.AsSpan(0, total));
            _written.Add(new BucketSummary(bucket.Id, hasChildren, merged.AsSpan(0, total)));
            ArrayPool<KeyEntry>.Shared.Return(merged);
            entries = entries[count..];
        }
    }

    /// <summary>Reads a bucket into a rented array, and merges newer entries into it.</summary>
    private (KeyEntry[] Entries, int Count, bool HasChildren) Load(long id, ReadOnlySpan<KeyEntry> newer)
    {
        bool exists = _select.Bind(id).TryRead();
        bool hasChildren = exists && _select.GetInt64(0) != 0;
        ReadOnlySpan<KeyEntry> stored = exists ? KeyEntry.Cast(_select.GetBlob(1)) : [];
        KeyEntry[] entries = ArrayPool<KeyEntry>.Shared.Rent(stored.Length + newer.Length);
        int count = Merge(stored, newer, entries);
        _select.Reset();
        return (entries, count, hasChildren);
    }

    private void Save(long id, bool hasChildren, ReadOnlySpan<KeyEntry> entries)
    {
        if (entries.IsEmpty && !hasChildren)
        {
            _delete.Bind(id).Bind(id + 1).Run();
        }
        else
        {
            _save.Bind(id).Bind(hasChildren ? 1L : 0L).Bind(MemoryMarshal.AsBytes(entries)).Run();
        }
    }

    private void Sweep(int entriesLeft)
    {
        while (_nextSweep.Rounds > 0 && entriesLeft > 0)
        {
            long? id = _next.Bind(_nextSweep.After).TryRead() ? _next.GetInt64(0) : null;
            _next.Reset();
            _nextSweep = id is null ? (_nextSweep.Rounds - 1, 0) : (_nextSweep.Rounds, id.Value);
            entriesLeft -= 1 + (id is null ? 0 : RemoveStale(id.Value));
        }
    }

    /// <summary>
    /// Keeps the entries of a bucket whose messages are the latest of their keys, and returns how many it had. Removing an entry
    /// can expose an older one in a child, which is stale too, and which lookups ignore for the same reason.
    /// </summary>
    private int RemoveStale(long id)
    {
        (KeyEntry[] entries, int count, bool hasChildren) = Load(id, []);
        int kept = 0;
        foreach (KeyEntry entry in entries.AsSpan(0, count))
        {
            _latest.Bind(KeyBucket.TopicOf(id)).Bind((long)entry.Partition).Bind(entry.Offset / LiveBlock.Offsets);
            if (_latest.TryRead() && (unchecked((ulong)_latest.GetInt64(0)) & LiveBlock.BitOf(entry.Offset)) != 0)
            {
                entries[kept++] = entry;
            }

            _latest.Reset();
        }

        if (kept < count)
        {
            Save(id, hasChildren, entries.AsSpan(0, kept));
        }

        ArrayPool<KeyEntry>.Shared.Return(entries);
        return count;
    }
}
