namespace Wiber.Client.Transport.Policy;

/// <summary>
/// The delay between the rounds of a call. It doubles up to a limit, with jitter so that callers do not retry together. Once an
/// outage has lasted longer than a failover, it grows with the outage for all calls, so a new call does not start over.
/// </summary>
internal sealed class Backoff(PolicyTime time, Random random)
{
    /// <summary>The delay is this fraction of the outage, which therefore lasts at most that much longer for the client.</summary>
    private const double OutageFraction = 0.125;

    private long _outageStart;
    private long _lastFailure = Timing.Never;

    public static long RetryAfterMs(Attempt attempt) => Math.Min(attempt.RetryAfter.ToMs(), Timing.RetryAfterMsMax);

    public void NoteSuccess() => _lastFailure = Timing.Never;

    /// <summary>Records a failed round, and returns the delay before the next one.</summary>
    /// <param name="attempt">The round's last attempt.</param>
    /// <param name="round">The number of the call's earlier rounds.</param>
    /// <param name="leftMs">The time in which the call can still begin an attempt.</param>
    public long NoteFailure(Attempt attempt, int round, long leftMs)
    {
        long delayMs = Jitter(Math.Min(Math.ScaleB(Timing.BackoffMsMin, round), Timing.BackoffMsMax));
        if (attempt.Error?.Code is not (WiberErrorCodes.Overloaded or WiberErrorCodes.ChangeInProgress))
        {
            _outageStart = time.Now - _lastFailure <= Timing.OutageGapMs ? _outageStart : time.Now;
            _lastFailure = time.Now;
            if (time.Now - _outageStart is >= Timing.FailoverMs and var outageMs)
            {
                // The call still makes a last round shortly before its timeout.
                long grownMs = Jitter(Math.Min(outageMs * OutageFraction, Timing.OutageBackoffMsMax));
                delayMs = Math.Max(Math.Min(grownMs, leftMs - Timing.BackoffMsMax), Timing.BackoffMsMax);
            }
        }

        return RetryAfterMs(attempt) + delayMs;
    }

    private long Jitter(double ms) => (long)(ms * (1 + random.NextDouble()) / 2);
}
