namespace Wiber.Node.Peers;

/// <summary>The rate at which entries, snapshots and archived messages have arrived from peers in the last seconds. Thread-safe.</summary>
internal sealed class ReceiveRate
{
    private const int WindowSeconds = 5;
    private const long SecondMs = 1_000;

    private readonly Lock _gate = new();
    private readonly (long Second, long Bytes)[] _buckets = new (long, long)[WindowSeconds + 1];

    public void Add(long bytes, long nowMs)
    {
        long second = nowMs / SecondMs;
        lock (_gate)
        {
            ref (long Second, long Bytes) bucket = ref _buckets[second % _buckets.Length];
            bucket = (second, bucket.Second == second ? bucket.Bytes + bytes : bytes);
        }
    }

    /// <summary>Returns bytes per second. Idle seconds before a transfer do not count, so its first estimates are usable.</summary>
    public long Measure(long nowMs)
    {
        lock (_gate)
        {
            (long Second, long Bytes)[] recent =
                Array.FindAll(_buckets, bucket => bucket.Bytes > 0 && bucket.Second >= (nowMs / SecondMs) - WindowSeconds);
            return recent.Length == 0
                ? 0
                : recent.Sum(bucket => bucket.Bytes) * SecondMs / Math.Max(SecondMs, nowMs - (recent.Min(bucket => bucket.Second) * SecondMs));
        }
    }
}
