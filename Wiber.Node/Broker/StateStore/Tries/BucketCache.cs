namespace Wiber.Node.Broker.StateStore.Tries;

/// <summary>Caches one value per bucket, first in, first out. Not thread-safe.</summary>
/// <param name="bytesMax">The memory limit.</param>
/// <param name="arrayBytes">Returns the size of the array that a value references.</param>
internal sealed class BucketCache<T>(int bytesMax, Func<T, int> arrayBytes)
    where T : struct
{
    private const int OverheadBytes = 80;

    /// <summary>
    /// Lookups are spread evenly over a level, so replacing a value of the lowest level with another gains nothing. The few
    /// buckets of the upper levels miss most often, and are soon admitted.
    /// </summary>
    private const int MissesPerReplacement = 32;

    private readonly Dictionary<long, T> _values = [];
    private readonly Queue<long> _order = new();
    private long _bytes;
    private uint _misses;

    public bool TryGet(long id, out T value) => _values.TryGetValue(id, out value);

    /// <summary>Whether to cache a value that is missing.</summary>
    public bool Admits() => _bytes < bytesMax / 8 * 7 || ++_misses % MissesPerReplacement == 0;

    public void Set(long id, T value)
    {
        if (_values.TryGetValue(id, out T old))
        {
            _bytes -= SizeOf(old);
        }
        else
        {
            _order.Enqueue(id);
        }

        _values[id] = value;
        _bytes += SizeOf(value);
        while (_bytes > bytesMax && _values.Remove(_order.Dequeue(), out T oldest))
        {
            _bytes -= SizeOf(oldest);
        }
    }

    private int SizeOf(T value) => OverheadBytes + arrayBytes(value);
}
