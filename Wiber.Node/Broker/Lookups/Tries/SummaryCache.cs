namespace Wiber.Node.Broker.Lookups.Tries;

/// <summary>Keeps the summaries of about fifteen million entries, first in, first out. Not thread-safe.</summary>
internal sealed class SummaryCache
{
    private const int BytesMax = 32 * 1024 * 1024;
    private const int OverheadBytes = 80;

    /// <summary>
    /// Lookups are spread evenly over a level, so replacing a summary of the lowest level with another gains nothing. The few
    /// buckets of the upper levels miss most often, and are soon admitted.
    /// </summary>
    private const int MissesPerReplacement = 32;

    private readonly Dictionary<long, BucketSummary> _summaries = [];
    private readonly Queue<long> _order = new();
    private long _bytes;
    private uint _misses;

    public bool TryGet(long id, out BucketSummary summary) => _summaries.TryGetValue(id, out summary);

    /// <summary>Whether to cache a summary that is missing.</summary>
    public bool Admits() => _bytes < BytesMax * 7 / 8 || ++_misses % MissesPerReplacement == 0;

    /// <summary>Replaces the cached summary of a bucket that has changed, or offers it as a new one.</summary>
    public void Update(BucketSummary summary)
    {
        if (_summaries.ContainsKey(summary.Id) || Admits())
        {
            Add(summary);
        }
    }

    public void Add(BucketSummary summary)
    {
        if (_summaries.TryGetValue(summary.Id, out BucketSummary old))
        {
            _bytes -= SizeOf(old);
        }
        else
        {
            _order.Enqueue(summary.Id);
        }

        _summaries[summary.Id] = summary;
        _bytes += SizeOf(summary);
        while (_bytes > BytesMax && _summaries.Remove(_order.Dequeue(), out BucketSummary oldest))
        {
            _bytes -= SizeOf(oldest);
        }
    }

    private static int SizeOf(BucketSummary summary) => OverheadBytes + (summary.Fingerprints.Length * sizeof(ushort));
}
