namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Decides how many jobs a worker leases beyond its free slots: as many as it finishes within a horizon, judging by a moving
/// average of their duration. The horizon covers a few round trips to the cluster and, for a distant worker, the download of the
/// next lease. Not thread-safe.
/// </summary>
/// <param name="slots">The number of jobs that the worker runs at once.</param>
internal sealed class PrefetchLimit(int slots)
{
    /// <summary>Two full leases, so that one is in flight while the other is processed.</summary>
    public const int JobsMax = 2_000;

    private const double HorizonMsMin = 50;
    private const double HorizonMsMax = 500;
    private const int RoundTripsPerHorizon = 4;
    private const int HorizonsPerWait = 10;
    private const double SampleWeight = 1.0 / 16;

    /// <summary>Bounds how long one very slow job is remembered.</summary>
    private const double SampleMsMax = 1_000;

    /// <summary>A lease is sized to take 2 seconds, so a much longer request included an outage.</summary>
    private const double DownloadMsMax = 4_000;

    private double _averageMs;
    private double? _roundTripMs;
    private double _downloadMs;

    // Slow start: one fast job is no evidence for the next thousand.
    private int _samples;

    public int Count { get; private set; }

    /// <summary>How long a prefetched job may wait for a slot. Releasing it would cost its download again.</summary>
    public TimeSpan WaitMax => TimeSpan.FromMilliseconds((HorizonsPerWait * HorizonMs) + (2 * _downloadMs));

    /// <summary>Whether the round trip to the cluster is long enough to extend the horizon.</summary>
    public bool IsDistant => HorizonMs > HorizonMsMin;

    private double HorizonMs => Math.Clamp(RoundTripsPerHorizon * (_roundTripMs ?? 0), HorizonMsMin, HorizonMsMax);

    /// <summary>Records the duration of a small request. The shortest counts, because others were queued behind data.</summary>
    public void RecordRoundTrip(TimeSpan duration) =>
        _roundTripMs = Math.Min(duration.TotalMilliseconds, _roundTripMs ?? double.MaxValue);

    public void RecordDownload(TimeSpan duration) => _downloadMs = Math.Min(duration.TotalMilliseconds, DownloadMsMax);

    public void Record(TimeSpan duration)
    {
        double sample = Math.Min(duration.TotalMilliseconds, SampleMsMax);
        _averageMs = _samples == 0 ? sample : _averageMs + ((sample - _averageMs) * SampleWeight);
        _samples = Math.Min(_samples + 1, JobsMax);

        // Each step of the slow start costs a round trip, so a distant worker takes larger ones.
        double ramp = Math.Min(IsDistant ? LeaseRequest.HeldJobsMax : JobsMax, _samples * HorizonMs / HorizonMsMin);
        double horizonMs = HorizonMs + (IsDistant ? 2 * _downloadMs : 0);
        Count = (int)Math.Min(ramp, slots * Math.Floor(horizonMs / _averageMs));
    }

    /// <summary>Forgets the measurements, because they do not predict the next jobs.</summary>
    public void Reset() => (_samples, Count) = (0, 0);
}
