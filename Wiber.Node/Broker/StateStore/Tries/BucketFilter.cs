using System.Numerics;

namespace Wiber.Node.Broker.StateStore.Tries;

/// <summary>
/// A blocked Bloom filter of a bucket's fingerprints, in memory only. A probe reads one word, whereas a search of the fingerprints
/// reads dozens of cache lines.
/// </summary>
internal readonly struct BucketFilter
{
    private const int EntriesPerWord = 8;
    private const int WordsMax = 128;

    private readonly ulong[] _words;

    // Reading the length from the array would delay a probe by another cache miss.
    private readonly int _length;

    public BucketFilter(bool hasChildren, ReadOnlySpan<ushort> fingerprints)
    {
        HasChildren = hasChildren;
        _length = LengthFor(hasChildren, fingerprints.Length);
        _words = new ulong[_length];
        Add(fingerprints);
    }

    public bool HasChildren { get; }

    public int Bytes => _length * sizeof(ulong);

    public bool MayContain(ushort fingerprint) => (BitsOf(fingerprint) & ~_words[fingerprint & (_length - 1)]) == 0;

    /// <summary>Applies the bucket's next change in place. Returns false if the bucket needs a new filter instead.</summary>
    public bool TryUpdate(BucketSummary summary)
    {
        if (summary.HasChildren != HasChildren || LengthFor(HasChildren, summary.Fingerprints.Length) != _length)
        {
            return false;
        }

        if (summary.UnchangedCount == 0)
        {
            Array.Clear(_words);
        }

        Add(summary.Fingerprints.AsSpan(summary.UnchangedCount));
        return true;
    }

    /// <summary>A bucket with children fills and empties repeatedly, so its filter keeps the full size.</summary>
    private static int LengthFor(bool hasChildren, int count) =>
        hasChildren ? WordsMax : Math.Min(WordsMax, (int)BitOperations.RoundUpToPowerOf2((uint)(count / EntriesPerWord) + 1));

    private static ulong BitsOf(ushort fingerprint)
    {
        // A shift uses only the lowest six bits of its count.
        int hash = unchecked((int)RollingHash.Mix(0, fingerprint));
        return (1UL << hash) | (1UL << (hash >> 6)) | (1UL << (hash >> 12)) | (1UL << (hash >> 18));
    }

    private void Add(ReadOnlySpan<ushort> fingerprints)
    {
        foreach (ushort fingerprint in fingerprints)
        {
            _words[fingerprint & (_length - 1)] |= BitsOf(fingerprint);
        }
    }
}
