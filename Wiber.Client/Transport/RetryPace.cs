namespace Wiber.Client.Transport;

/// <summary>
/// The backoff between the attempts of one call. All nodes are tried once without a delay. Between rounds the delay doubles up to a
/// limit, with jitter so that callers do not retry together. A node's Retry-After, up to a limit, is added to it.
/// </summary>
internal sealed class RetryPace(int nodeCount)
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(320);

    /// <summary>A longer Retry-After is reduced to this.</summary>
    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromSeconds(60);

    private TimeSpan _next = First;
    private int _attemptsInRound;

    /// <summary>How long to wait before the next attempt.</summary>
    public TimeSpan After(Attempt attempt)
    {
        _attemptsInRound++;

        // A node that answers that it cannot act is asked again only after a pause; one more attempt follows a redirect.
        bool isTurnedAway = attempt is { Outcome: AttemptOutcome.NotDone, Error.Status: not null };
        bool isRoundOver = isTurnedAway || _attemptsInRound > nodeCount;
        if (!isRoundOver)
        {
            return TimeSpan.Zero;
        }

        _attemptsInRound = 0;
        TimeSpan wait = _next * (0.5 + (Random.Shared.NextDouble() / 2));
        _next = TimeSpan.FromTicks(Math.Min(_next.Ticks * 2, Longest.Ticks));
        TimeSpan asked = attempt.RetryAfter < RetryAfterMax ? attempt.RetryAfter : RetryAfterMax;
        return asked + wait;
    }
}
