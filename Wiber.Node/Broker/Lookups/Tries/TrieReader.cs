using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Compaction;

namespace Wiber.Node.Broker.Lookups.Tries;

/// <summary>Looks up hashes in a trie. Its cache of summaries must always match the read transaction of the connection.</summary>
/// <param name="connection">The file.</param>
/// <param name="name">The trie, as for <see cref="TrieTables"/>.</param>
internal sealed class TrieReader(SqliteConnection connection, string name) : IDisposable
{
    private readonly SqliteStatement _summary = new(connection, $"SELECT has_children, fingerprints FROM {name}_head WHERE id = ?");
    private readonly SqliteStatement _tail = new(connection, $"SELECT tail FROM {name}_head WHERE id = ?");
    private readonly SqliteStatement _page = new(connection, $"SELECT entries FROM {name}_page WHERE id = ?");
    private readonly SummaryCache _cache = new();

    public KeyPlace? Find(KeyHash key)
    {
        for (int bits = TrieBucket.TopBits; ; bits += TrieBucket.BitsPerLevel)
        {
            var bucket = TrieBucket.Of(key.Topic, bits, key.High);
            (KeyPlace? place, bool hasChildren) = _cache.TryGet(bucket.Id, out BucketSummary summary)
                ? (Search(bucket, summary.Fingerprints, key), summary.HasChildren)
                : SearchUncached(bucket, key);
            if (place is not null || !hasChildren)
            {
                return place;
            }
        }
    }

    /// <summary>Starts the read transaction, which SQLite defers until the first read.</summary>
    public void Pin() => _page.Bind(0L).Run();

    /// <summary>Updates the cache with the buckets that a transaction has written, in the order of writing.</summary>
    public void Update(IReadOnlyList<BucketSummary> written)
    {
        foreach (BucketSummary summary in written)
        {
            _cache.Update(summary);
        }
    }

    public void Dispose() => Array.ForEach([_summary, _tail, _page], statement => statement.Dispose());

    private (KeyPlace? Place, bool HasChildren) SearchUncached(TrieBucket bucket, KeyHash key)
    {
        try
        {
            bool exists = _summary.Bind(bucket.Id).TryRead();
            bool hasChildren = exists && _summary.GetInt64(0) != 0;
            ReadOnlySpan<ushort> fingerprints = exists ? MemoryMarshal.Cast<byte, ushort>(_summary.GetBlob(1)) : [];
            if (_cache.Admits())
            {
                _cache.Add(new BucketSummary(bucket.Id, hasChildren, fingerprints.ToArray()));
            }

            return (Search(bucket, fingerprints, key), hasChildren);
        }
        finally
        {
            _summary.Reset();
        }
    }

    private KeyPlace? Search(TrieBucket bucket, ReadOnlySpan<ushort> fingerprints, KeyHash key)
    {
        int pages = TrieBucket.PagesOf(fingerprints.Length);
        for (int position; (position = fingerprints.LastIndexOf((ushort)key.Low)) >= 0; fingerprints = fingerprints[..position])
        {
            int page = Math.Min(position / TrieBucket.PageEntries, pages);
            SqliteStatement row = page < pages ? _page.Bind(bucket.PageId(page)) : _tail.Bind(bucket.Id);

            // The rows of a deleted topic are gone, while its summaries may still be cached.
            TrieEntry? entry = row.TryRead() ? TrieEntry.Cast(row.GetBlob(0))[position - (page * TrieBucket.PageEntries)] : null;
            row.Reset();
            if (entry is { } found && found.High == key.High && found.Low == key.Low)
            {
                return found.Place;
            }
        }

        return null;
    }
}
