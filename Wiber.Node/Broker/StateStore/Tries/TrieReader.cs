using System.Runtime.InteropServices;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Tries;

/// <summary>Looks up hashes in a trie. Its caches must always match the read transaction of the connection.</summary>
/// <param name="connection">The file.</param>
/// <param name="name">The trie, as for <see cref="TrieTables"/>.</param>
/// <param name="filterBytesMax">The memory for Bloom filters, which pay off if most lookups find nothing; 0 disables them.</param>
/// <param name="summaryBytesMax">The memory for summaries. The default holds about fifteen million entries.</param>
internal sealed class TrieReader(
    StoreConnection connection, string name, int filterBytesMax = 0, int summaryBytesMax = 32 * 1024 * 1024)
{
    /// <summary>The maximum number of keys per call of <see cref="Exclude"/>.</summary>
    public const int ProbesMax = 64;

    private readonly SqliteStatement _summary = connection.Prepare($"SELECT has_children, fingerprints FROM {name}_head WHERE id = ?");
    private readonly SqliteStatement _tail = connection.Prepare($"SELECT tail FROM {name}_head WHERE id = ?");
    private readonly SqliteStatement _page = connection.Prepare($"SELECT entries FROM {name}_page WHERE id = ?");
    private readonly BucketCache<BucketSummary> _summaries = new(summaryBytesMax, each => each.Fingerprints.Length * sizeof(ushort));
    private readonly BucketCache<BucketFilter>? _filters = filterBytesMax == 0 ? null : new(filterBytesMax, each => each.Bytes);
    private readonly BucketFilter[] _probed = new BucketFilter[ProbesMax];

    public KeyPlace? Find(KeyHash key)
    {
        for (int bits = TrieBucket.TopBits; ; bits += TrieBucket.BitsPerLevel)
        {
            var bucket = TrieBucket.Of(key.Topic, bits, key.High);
            if (_filters is not null && _filters.TryGet(bucket.Id, out BucketFilter filter) && !filter.MayContain((ushort)key.Low))
            {
                if (filter.HasChildren)
                {
                    continue;
                }

                return null;
            }

            (KeyPlace? place, bool hasChildren) = SearchBucket(bucket, key);
            if (place is not null || !hasChildren)
            {
                return place;
            }
        }
    }

    /// <summary>
    /// Marks the keys that the cached filters prove absent. Each loop does one step for all keys, so that their cache misses overlap.
    /// </summary>
    public void Exclude(ReadOnlySpan<KeyHash> keys, Span<bool> excluded)
    {
        Span<int> pending = stackalloc int[keys.Length];
        for (int position = 0; position < pending.Length; position++)
        {
            pending[position] = position;
        }

        for (int bits = TrieBucket.TopBits; _filters is not null && !pending.IsEmpty; bits += TrieBucket.BitsPerLevel)
        {
            int cached = 0;
            foreach (int position in pending)
            {
                if (_filters.TryGet(TrieBucket.Of(keys[position].Topic, bits, keys[position].High).Id, out _probed[cached]))
                {
                    pending[cached++] = position;
                }
            }

            int descending = 0;
            for (int i = 0; i < cached; i++)
            {
                if (!_probed[i].MayContain((ushort)keys[pending[i]].Low))
                {
                    excluded[pending[i]] = !_probed[i].HasChildren;
                    pending[descending] = pending[i];
                    descending += _probed[i].HasChildren ? 1 : 0;
                }
            }

            pending = pending[..descending];
        }
    }

    /// <summary>Starts the read transaction, which SQLite defers until the first read.</summary>
    public void Pin() => _page.Bind(0L).Run();

    /// <summary>Updates the caches with the buckets that a transaction has written, in the order of writing.</summary>
    public void Update(IReadOnlyList<BucketSummary> written)
    {
        foreach (BucketSummary summary in written)
        {
            if (_summaries.TryGet(summary.Id, out _) || (IsSearchedOften(TrieBucket.FromId(summary.Id)) && _summaries.Admits()))
            {
                _summaries.Set(summary.Id, summary);
            }

            if (_filters is not null
                && (_filters.TryGet(summary.Id, out BucketFilter filter) ? !filter.TryUpdate(summary) : _filters.Admits()))
            {
                _filters.Set(summary.Id, new BucketFilter(summary.HasChildren, summary.Fingerprints));
            }
        }
    }

    /// <summary>Below the second level, too few absent keys pass a bucket's filter to justify caching its summary.</summary>
    private bool IsSearchedOften(TrieBucket bucket) =>
        _filters is null || bucket.Bits <= TrieBucket.TopBits + TrieBucket.BitsPerLevel;

    private void OfferFilter(TrieBucket bucket, bool hasChildren, ReadOnlySpan<ushort> fingerprints)
    {
        if (_filters is not null && !_filters.TryGet(bucket.Id, out _) && _filters.Admits())
        {
            _filters.Set(bucket.Id, new BucketFilter(hasChildren, fingerprints));
        }
    }

    private (KeyPlace? Place, bool HasChildren) SearchBucket(TrieBucket bucket, KeyHash key)
    {
        if (_summaries.TryGet(bucket.Id, out BucketSummary summary))
        {
            OfferFilter(bucket, summary.HasChildren, summary.Fingerprints);
            return (Search(bucket, summary.Fingerprints, key), summary.HasChildren);
        }

        try
        {
            bool exists = _summary.Bind(bucket.Id).TryRead();
            bool hasChildren = exists && _summary.GetInt64(0) != 0;
            ReadOnlySpan<ushort> fingerprints = exists ? MemoryMarshal.Cast<byte, ushort>(_summary.GetBlob(1)) : [];
            OfferFilter(bucket, hasChildren, fingerprints);
            KeyPlace? place = Search(bucket, fingerprints, key);
            if ((place is not null || IsSearchedOften(bucket)) && _summaries.Admits())
            {
                _summaries.Set(bucket.Id, new BucketSummary(bucket.Id, hasChildren, fingerprints.ToArray()));
            }

            return (place, hasChildren);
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
