using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Wiber.Node.Broker.StateStore.Tries;

/// <summary>
/// Writes entries into a trie, within the transaction of <c>SqliteDeltaWriter</c>. After messages were removed, it also
/// sweeps the trie once for stale entries, a part per transaction.
/// </summary>
/// <param name="connection">The file.</param>
/// <param name="name">The trie, as for <see cref="TrieTables"/>.</param>
/// <param name="isStale">Whether an entry of a topic will never count again.</param>
/// <param name="mayHaveStale">Whether to start with a sweep, because an earlier process may not have completed its own.</param>
internal sealed class TrieWriter(StoreConnection connection, string name, Func<int, TrieEntry, bool> isStale, bool mayHaveStale)
{
    // A step grows with the transaction, so that the trie does not grow faster than it is swept.
    private const int SweptPerStep = 16 * 1024;
    private const int SweptPerNewEntry = 2;

    /// <summary>The cost of reading or writing the head of a bucket, in entries.</summary>
    private const int SweptPerBucket = 32;

    /// <summary>A bucket is rewritten when one entry in this many is superseded within the bucket.</summary>
    private const int RepeatsDivisor = 3;

    private readonly TrieTables _tables = new(connection, name);
    private readonly List<BucketSummary> _written = [];

    // The bucket that is being changed. Its entries are copied before a child is changed.
    private readonly List<TrieEntry> _entries = [];
    private readonly HashSet<UInt128> _seen = [];

    private (int Rounds, long After) _sweep = (mayHaveStale ? 1 : 0, 0);
    private (int Rounds, long After) _nextSweep;

    /// <summary>The buckets that the last transaction changed, in the order of the changes.</summary>
    public IReadOnlyList<BucketSummary> Written => _written;

    public bool IsSweeping => _sweep.Rounds > 0;

    /// <summary>Continues the sweep in a transaction that adds nothing.</summary>
    public void Sweep() => Write([], new TrieBatch(), hasRemovals: false);

    /// <summary>Call it after the rows are written that decide which entries are stale.</summary>
    /// <param name="deletedTopics">The topics whose entries to delete.</param>
    /// <param name="added">The new entries, with different hashes.</param>
    /// <param name="hasRemovals">Whether the change may have made entries stale.</param>
    public void Write(IReadOnlyList<int> deletedTopics, TrieBatch added, bool hasRemovals)
    {
        _written.Clear();
        foreach (int topic in deletedTopics)
        {
            _tables.DeleteTopic(topic);
        }

        foreach ((int topic, ReadOnlyMemory<TrieEntry> entries) in added.Topics)
        {
            Distribute(topic, TrieBucket.TopBits, entries.Span);
        }

        // A sweep that has begun must look at its first rows again.
        _nextSweep = hasRemovals ? (_sweep.After == 0 ? 1 : 2, _sweep.After) : _sweep;
        for (int left = SweptPerStep + (SweptPerNewEntry * added.Count); _nextSweep.Rounds > 0 && left > 0;)
        {
            TrieBucket? next = _tables.FindNext(_nextSweep.After);
            _nextSweep = next is null ? (_nextSweep.Rounds - 1, 0) : (_nextSweep.Rounds, next.Value.Id);
            int written = _written.Count;
            left -= next is null ? 0 : Sweep(next.Value);
            left -= SweptPerBucket * (1 + _written.Count - written);
        }
    }

    /// <summary>The transaction is committed. Otherwise its part of the sweep is repeated.</summary>
    public void Committed() => _sweep = _nextSweep;

    private static int CountRepeats(ReadOnlySpan<ushort> stored, ReadOnlySpan<ushort> added)
    {
        FingerprintSet known = default;
        foreach (ushort fingerprint in stored)
        {
            known.Add(fingerprint);
        }

        int repeats = 0;
        foreach (ushort fingerprint in added)
        {
            repeats += known.Contains(fingerprint) ? 1 : 0;
        }

        return repeats;
    }

    /// <summary>Appends entries to the buckets of one level. Below the top, they all have the same parent.</summary>
    private void Distribute(int topic, int bits, ReadOnlySpan<TrieEntry> entries)
    {
        int buckets = 1 << (bits == TrieBucket.TopBits ? bits : TrieBucket.BitsPerLevel);
        int NumberOf(in TrieEntry entry) => (int)(entry.High >> (64 - bits)) & (buckets - 1);

        // A counting sort, after which each position is the end of its bucket.
        Span<int> positions = stackalloc int[buckets];
        foreach (ref readonly TrieEntry entry in entries)
        {
            positions[NumberOf(entry)]++;
        }

        for (int number = 0, sum = 0; number < buckets; number++)
        {
            (positions[number], sum) = (sum, sum + positions[number]);
        }

        TrieEntry[] sorted = ArrayPool<TrieEntry>.Shared.Rent(entries.Length);
        foreach (ref readonly TrieEntry entry in entries)
        {
            sorted[positions[NumberOf(entry)]++] = entry;
        }

        for (int number = 0, start = 0; number < buckets; start = positions[number++])
        {
            if (start < positions[number])
            {
                Append(TrieBucket.Of(topic, bits, sorted[start].High), sorted.AsSpan(start..positions[number]));
            }
        }

        ArrayPool<TrieEntry>.Shared.Return(sorted);
    }

    private void Append(TrieBucket bucket, ReadOnlySpan<TrieEntry> added)
    {
        _entries.Clear();
        (BucketSummary summary, int repeats) = _tables.ReadHead(bucket, added.Length, _entries);
        _entries.AddRange(added);
        int count = summary.Fingerprints.Length;
        int before = count - added.Length;
        for (int i = 0; i < added.Length; i++)
        {
            summary.Fingerprints[before + i] = added[i].Fingerprint;
        }

        repeats += CountRepeats(summary.Fingerprints.AsSpan(0, before), summary.Fingerprints.AsSpan(before));
        if (count <= bucket.Capacity && repeats < (double)count / RepeatsDivisor)
        {
            Save(bucket, summary with { UnchangedCount = before }, repeats);
            return;
        }

        _tables.PrependPages(bucket, TrieBucket.PagesOf(before), _entries);
        RemoveSuperseded();

        // A bucket that stays almost full would be rewritten by every append.
        Replace(bucket, summary.HasChildren, movesDown: _entries.Count > bucket.Capacity - (bucket.Capacity / RepeatsDivisor));
    }

    /// <summary>Removes the stale entries of a bucket, and returns how many entries it had.</summary>
    private int Sweep(TrieBucket bucket)
    {
        _entries.Clear();
        BucketSummary summary = _tables.ReadHead(bucket, 0, _entries).Summary;
        int count = summary.Fingerprints.Length;
        _tables.PrependPages(bucket, TrieBucket.PagesOf(count), _entries);
        RemoveSuperseded();

        // A stale entry may hide an older one with the same hash, which must not reappear. Only a leaf can have none below it.
        bool IsStale(TrieEntry entry) => isStale(bucket.Topic, entry);
        bool movesDown = summary.HasChildren && _entries.Exists(IsStale);
        if (!summary.HasChildren)
        {
            _entries.RemoveAll(IsStale);
        }

        _tables.DeleteSparePages(bucket, movesDown ? 0 : _entries.Count);
        if (movesDown || _entries.Count < count)
        {
            Replace(bucket, summary.HasChildren, movesDown);
        }

        return count;
    }

    private void RemoveSuperseded()
    {
        Span<TrieEntry> entries = CollectionsMarshal.AsSpan(_entries);

        // Only entries that share a fingerprint can share a hash, so most entries skip the hash set.
        FingerprintSet known = default, shared = default;
        foreach (ref readonly TrieEntry entry in entries)
        {
            if (known.Contains(entry.Fingerprint))
            {
                shared.Add(entry.Fingerprint);
            }

            known.Add(entry.Fingerprint);
        }

        int first = entries.Length;
        _seen.Clear();
        for (int i = entries.Length - 1; i >= 0; i--)
        {
            if (!shared.Contains(entries[i].Fingerprint) || _seen.Add(new UInt128(entries[i].High, entries[i].Low)))
            {
                entries[--first] = entries[i];
            }
        }

        _entries.RemoveRange(0, first);
    }

    /// <summary>Makes the current entries the whole content of a bucket, or moves them to its children.</summary>
    private void Replace(TrieBucket bucket, bool hasChildren, bool movesDown)
    {
        if (movesDown)
        {
            Distribute(bucket.Topic, bucket.Bits + TrieBucket.BitsPerLevel, CollectionsMarshal.AsSpan(_entries));
            _entries.Clear();
        }

        Save(bucket, new BucketSummary(bucket.Id, hasChildren || movesDown, [.. _entries.Select(each => each.Fingerprint)]), 0);
    }

    private void Save(TrieBucket bucket, BucketSummary summary, int repeats)
    {
        _tables.Save(bucket, summary, repeats, CollectionsMarshal.AsSpan(_entries));
        _written.Add(summary);
    }

    /// <summary>A bitmap with one bit for each possible fingerprint.</summary>
    [InlineArray((ushort.MaxValue + 1) / 64)]
    private struct FingerprintSet
    {
        private ulong _word;

        public void Add(ushort fingerprint) => this[fingerprint / 64] |= 1UL << fingerprint;

        public readonly bool Contains(ushort fingerprint) => (this[fingerprint / 64] & (1UL << fingerprint)) != 0;
    }
}
