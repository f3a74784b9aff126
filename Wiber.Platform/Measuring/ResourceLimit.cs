namespace Wiber.Platform.Measuring;

/// <summary>Tracks the use of a limited resource, such as memory or connections. This type is thread-safe.</summary>
/// <param name="max">The limit.</param>
internal sealed class ResourceLimit(long max)
{
    private long _used;
    private long _refused;

    /// <summary>Gets the limit.</summary>
    public long Max => max;

    /// <summary>Gets the amount in use.</summary>
    public long Used => Interlocked.Read(ref _used);

    /// <summary>Gets the number of rejected requests.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>Tries to acquire an amount. Returns false and acquires nothing if that much is not available.</summary>
    public bool TryTake(long amount = 1)
    {
        if (Interlocked.Add(ref _used, amount) <= max)
        {
            return true;
        }

        Return(amount);
        Interlocked.Increment(ref _refused);
        return false;
    }

    /// <summary>
    /// Determines whether any capacity is left, for callers that learn the amount later and then call <see cref="Take"/>. A
    /// false result counts as a rejection.
    /// </summary>
    public bool HasRoom()
    {
        if (Used < max)
        {
            return true;
        }

        Interlocked.Increment(ref _refused);
        return false;
    }

    /// <summary>Acquires an amount, even if that exceeds the limit.</summary>
    public void Take(long amount) => Interlocked.Add(ref _used, amount);

    /// <summary>Releases an acquired amount.</summary>
    public void Return(long amount = 1) => Interlocked.Add(ref _used, -amount);
}
