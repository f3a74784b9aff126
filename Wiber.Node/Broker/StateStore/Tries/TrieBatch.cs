namespace Wiber.Node.Broker.StateStore.Tries;

/// <summary>The new entries of one transaction. It reuses its memory, which would otherwise be large objects.</summary>
internal sealed class TrieBatch
{
    private int[] _topics = [];
    private TrieEntry[] _entries = [];

    public int Count { get; private set; }

    /// <summary>The entries, grouped by topic.</summary>
    public IEnumerable<(int Topic, ReadOnlyMemory<TrieEntry> Entries)> Topics
    {
        get
        {
            if (Count > 0 && _topics.AsSpan(0, Count).ContainsAnyExcept(_topics[0]))
            {
                Array.Sort(_topics, _entries, 0, Count);
            }

            for (int start = 0, end; start < Count; start = end)
            {
                end = _topics.AsSpan(start..Count).IndexOfAnyExcept(_topics[start]) is >= 0 and int length ? start + length : Count;
                yield return (_topics[start], _entries.AsMemory(start..end));
            }
        }
    }

    /// <summary>Empties the batch, and makes space for a number of entries.</summary>
    public void Reset(int capacity)
    {
        Count = 0;
        if (capacity > _entries.Length)
        {
            (_topics, _entries) = (new int[capacity + (capacity / 4)], new TrieEntry[capacity + (capacity / 4)]);
        }
    }

    public void Add(int topic, TrieEntry entry) => (_topics[Count], _entries[Count++]) = (topic, entry);
}
