using Wiber.Client.Api;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// The backoff between the attempts of one call. All nodes are tried once without a delay. Between rounds the delay doubles up to a
/// limit, with jitter so that callers do not retry together. A node's Retry-After, up to a limit, is added to it.
/// In a long outage, <see cref="OutageBackoff"/> raises the delay.
/// </summary>
internal sealed class RetryPace(NodeDirectory directory)
{
    private TimeSpan _next = Timing.BackoffMin;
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
        _next = TimeSpan.FromTicks(Math.Min(_next.Ticks * 2, Timing.BackoffMax.Ticks));
        if (attempt.Error?.Code is not (WiberErrorCodes.Overloaded or WiberErrorCodes.ChangeInProgress)
            && directory.Outage.NoteFailure() is var backoff && backoff > wait)
        {
            // The call still makes a last round shortly before its timeout.
            wait = TimeSpan.FromTicks(Math.Max(Math.Min(backoff.Ticks, (left - Timing.BackoffMax).Ticks), Timing.BackoffMax.Ticks));
        }

        TimeSpan asked = attempt.RetryAfter < Timing.RetryAfterMax ? attempt.RetryAfter : Timing.RetryAfterMax;
        return asked + wait;
    }
}
