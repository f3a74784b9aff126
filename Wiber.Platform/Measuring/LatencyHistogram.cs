using System.Numerics;

namespace Wiber.Platform.Measuring;

/// <summary>
/// Records latencies in a histogram with the layout of HdrHistogram (Gil Tene): 128 buckets per power of two, for an error
/// below 1%. The size is fixed, and recording does not allocate. This type is thread-safe.
/// </summary>
internal sealed class LatencyHistogram
{
    private const int SubBucketBits = 7;
    private const int SubBuckets = 1 << SubBucketBits;
    private const long UsMax = 3_600_000_000;

    private readonly long[] _counts = new long[IndexOf(UsMax) + 1];
    private long _count;
    private long _maxUs;

    /// <summary>Gets the number of recorded values.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>Gets the largest recorded value.</summary>
    public TimeSpan Max => FromUs(Interlocked.Read(ref _maxUs));

    /// <summary>Records a latency. Values above one hour are recorded as one hour.</summary>
    /// <param name="latency">The latency.</param>
    /// <param name="count">The number of times to record it.</param>
    public void Record(TimeSpan latency, long count = 1)
    {
        long us = Math.Clamp(latency.Ticks / TimeSpan.TicksPerMicrosecond, 0, UsMax);
        Interlocked.Add(ref _counts[IndexOf(us)], count);
        Interlocked.Add(ref _count, count);
        long max = Interlocked.Read(ref _maxUs);
        while (us > max)
        {
            long seen = Interlocked.CompareExchange(ref _maxUs, us, max);
            max = seen == max ? us : seen;
        }
    }

    /// <summary>Removes all values. Values recorded concurrently might be partly retained.</summary>
    public void Clear()
    {
        Array.Clear(_counts);
        Interlocked.Exchange(ref _count, 0);
        Interlocked.Exchange(ref _maxUs, 0);
    }

    /// <summary>Returns the latency at a percentile, or zero if the histogram is empty.</summary>
    /// <param name="part">The percentile as a fraction from 0 to 1, such as 0.99.</param>
    public TimeSpan Percentile(double part)
    {
        long rank = Math.Max(1, (long)Math.Ceiling(Math.Clamp(part, 0, 1) * Count));
        long passed = 0;
        for (int index = 0; index < _counts.Length; index++)
        {
            passed += Interlocked.Read(ref _counts[index]);
            if (passed >= rank)
            {
                return FromUs(Math.Min(LastUsOf(index), Interlocked.Read(ref _maxUs)));
            }
        }

        return Max;
    }

    /// <summary>Returns the number of values at or below a latency, to the precision of the buckets.</summary>
    public long CountUpTo(TimeSpan latency)
    {
        int last = IndexOf(Math.Clamp(latency.Ticks / TimeSpan.TicksPerMicrosecond, 0, UsMax));
        long count = 0;
        for (int index = 0; index <= last; index++)
        {
            count += Interlocked.Read(ref _counts[index]);
        }

        return count;
    }

    /// <summary>Adds the values of another histogram.</summary>
    public void Add(LatencyHistogram other)
    {
        for (int index = 0; index < _counts.Length; index++)
        {
            long count = Interlocked.Read(ref other._counts[index]);
            if (count > 0)
            {
                Record(FromUs(Math.Min(LastUsOf(index), Interlocked.Read(ref other._maxUs))), count);
            }
        }
    }

    /// <summary>Below 128 us every microsecond has a bucket; above, every power of two has 128.</summary>
    private static int IndexOf(long us)
    {
        if (us < SubBuckets)
        {
            return (int)us;
        }

        int shift = BitOperations.Log2((ulong)us) - SubBucketBits;
        return (shift << SubBucketBits) + (int)(us >> shift);
    }

    private static long LastUsOf(int index)
    {
        if (index < 2 * SubBuckets)
        {
            return index;
        }

        int shift = (index >> SubBucketBits) - 1;
        long subBucket = (index & (SubBuckets - 1)) + SubBuckets;
        return ((subBucket + 1) << shift) - 1;
    }

    private static TimeSpan FromUs(long us) => TimeSpan.FromTicks(us * TimeSpan.TicksPerMicrosecond);
}
