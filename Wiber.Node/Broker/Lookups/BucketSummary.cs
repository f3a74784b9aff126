using System.Runtime.CompilerServices;

namespace Wiber.Node.Broker.Lookups;

/// <summary>
/// A Bloom filter of the entries of a <see cref="KeyBucket"/>, in 64 bytes. With it, a lookup reads only the row that has its
/// key, however deep the trie is.
/// </summary>
internal struct BucketSummary
{
    private const int Words = 7;
    private const int Probes = 3;
    private const int BitsPerProbe = 16;

    private readonly ulong _idAndChildren;
    private FilterWords _words;

    public BucketSummary(long id, bool hasChildren, ReadOnlySpan<KeyEntry> entries)
    {
        _idAndChildren = ((ulong)id << 1) | (hasChildren ? 1UL : 0);
        foreach (ref readonly KeyEntry entry in entries)
        {
            for (int probe = 0; probe < Probes; probe++)
            {
                int bit = BitOf(entry.Low, probe);
                _words[bit / 64] |= 1UL << (bit % 64);
            }
        }
    }

    /// <summary>The bucket's row id. It is 0 in a default value, and no bucket has that id.</summary>
    public readonly long Id => (long)(_idAndChildren >> 1);

    public readonly bool HasChildren => (_idAndChildren & 1) != 0;

    /// <param name="low">The low half of a key's hash.</param>
    public readonly bool MayContain(ulong low)
    {
        for (int probe = 0; probe < Probes; probe++)
        {
            int bit = BitOf(low, probe);
            if ((_words[bit / 64] & (1UL << (bit % 64))) == 0)
            {
                return false;
            }
        }

        return true;
    }

    private static int BitOf(ulong low, int probe) => ((ushort)(low >> (probe * BitsPerProbe)) * Words * 64) >> BitsPerProbe;

    [InlineArray(Words)]
    private struct FilterWords
    {
        private ulong _word;
    }
}
