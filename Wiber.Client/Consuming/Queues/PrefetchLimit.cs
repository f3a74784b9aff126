namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Decides how many jobs a worker leases beyond its free slots: as many as it finishes in <see cref="HorizonMs"/>, judging by a
/// moving average of their duration. Not thread-safe.
/// </summary>
/// <param name="slots">The number of jobs that the worker runs at once.</param>
internal sealed class PrefetchLimit(int slots)
{
    /// <summary>Two full leases, so that one is in flight while the other is processed.</summary>
    public const int JobsMax = 2_000;

    private const double HorizonMs = 50;
    private const double SampleWeight = 1.0 / 16;

    /// <summary>Bounds how long one very slow job is remembered.</summary>
    private const double SampleMsMax = 1_000;

    private double _averageMs;

    // Slow start: one fast job is no evidence for the next thousand.
    private int _samples;

    public int Count { get; private set; }

    public void Record(TimeSpan duration)
    {
        double sample = Math.Min(duration.TotalMilliseconds, SampleMsMax);
        _averageMs = _samples == 0 ? sample : _averageMs + ((sample - _averageMs) * SampleWeight);
        _samples = Math.Min(_samples + 1, JobsMax);
        Count = (int)Math.Min(_samples, slots * Math.Floor(HorizonMs / _averageMs));
    }

    /// <summary>Forgets the measurements, because they do not predict the next jobs.</summary>
    public void Reset() => (_samples, Count) = (0, 0);
}
