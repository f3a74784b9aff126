using Wiber.Client.Api;

namespace Wiber.Client.Transport;

/// <summary>
/// The backoff between the attempts of one call. All nodes are tried once without a delay. Between rounds the delay doubles up to a
/// limit, with jitter so that callers do not retry together. A node's Retry-After, up to a limit, is added to it.
/// In a long outage, <see cref="OutageBackoff"/> raises the delay.
/// </summary>
internal sealed class RetryPace(NodeDirectory directory)
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(320);

    /// <summary>A longer Retry-After is reduced to this.</summary>
    public static readonly TimeSpan RetryAfterMax = TimeSpan.FromSeconds(60);

    private TimeSpan _next = First;
    private int _attemptsInRound;

    /// <summary>How long to wait before the next attempt.</summary>
    /// <param name="attempt">The attempt that has failed.</param>
    /// <param name="left">The time in which the call can still begin an attempt.</param>
    public TimeSpan After(Attempt attempt, TimeSpan left)
    {
        _attemptsInRound++;

        // A node that answers that it cannot act is asked again only after a pause; one more attempt follows a redirect.
        bool isTurnedAway = attempt is { Outcome: AttemptOutcome.NotDone, Error.Status: not null };
        bool isRoundOver = isTurnedAway || _attemptsInRound > directory.Nodes.Count;
        if (!isRoundOver)
        {
            return TimeSpan.Zero;
        }

        _attemptsInRound = 0;
        TimeSpan wait = _next * (0.5 + (Random.Shared.NextDouble() / 2));
        _next = TimeSpan.FromTicks(Math.Min(_next.Ticks * 2, Longest.Ticks));
        if (attempt.Error?.Code is not (WiberErrorCodes.Overloaded or WiberErrorCodes.ChangeInProgress)
            && directory.Outage.NoteFailure() is var backoff && backoff > wait)
        {
            // The call still makes a last round shortly before its timeout.
            wait = TimeSpan.FromTicks(Math.Max(Math.Min(backoff.Ticks, (left - Longest).Ticks), Longest.Ticks));
        }

        TimeSpan asked = attempt.RetryAfter < RetryAfterMax ? attempt.RetryAfter : RetryAfterMax;
        return asked + wait;
    }
}
