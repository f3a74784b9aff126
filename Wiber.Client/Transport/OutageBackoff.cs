using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// The backoff that all calls of a client share. It grows with the time since a node last served a request, so a new call does not
/// start over at the shortest delay. It is zero for as long as a failover may take.
/// </summary>
internal sealed class OutageBackoff(TimeProvider clock)
{
    /// <summary>The delay is this fraction of the outage, which therefore lasts at most that much longer for the client.</summary>
    private const double Fraction = 0.125;

    private readonly object _sync = new();
    private volatile bool _isFailing;
    private long _start;
    private long _lastFailure;

    public void NoteSuccess() => _isFailing = false;

    /// <summary>Records a failed round of attempts, and returns the delay before the next one, with jitter.</summary>
    public TimeSpan NoteFailure()
    {
        lock (_sync)
        {
            long now = clock.GetTimestamp();
            _start = _isFailing && clock.GetElapsedTime(_lastFailure, now) <= Timing.OutageGapMax ? _start : now;
            (_isFailing, _lastFailure) = (true, now);
            TimeSpan outage = clock.GetElapsedTime(_start, now);
            return outage < Timing.FailoverTime
                ? TimeSpan.Zero
                : TimeSpan.FromTicks(Math.Min((outage * Fraction).Ticks, Timing.OutageBackoffMax.Ticks))
                    * (0.5 + (Random.Shared.NextDouble() / 2));
        }
    }
}
