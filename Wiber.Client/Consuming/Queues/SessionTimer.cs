using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Signals when the cluster has not confirmed a session for so long that it may have expired. Thread-safe.</summary>
/// <param name="validity">How long a response confirms the session, counted from the sending of its request.</param>
/// <param name="time">The clock.</param>
internal sealed class SessionTimer(TimeSpan validity, TimeProvider time)
{
    private readonly object _gate = new();

    // Not disposed: running jobs may still link to its token, and its timer ends by itself.
    private volatile LinkedTimeout _elapsed = new(time, CancellationToken.None);
    private Deadline _confirmedUntil;

    /// <summary>Gets a token that is canceled when the confirmations stop. A later confirmation replaces it.</summary>
    public CancellationToken Elapsed => _elapsed.Token;

    /// <summary>Whether it is certain that the session has not expired, and so still holds all of its jobs.</summary>
    public bool IsConfirmed
    {
        get
        {
            lock (_gate)
            {
                return !_confirmedUntil.HasPassed(time);
            }
        }
    }

    /// <summary>Sends a request of the session, and records a successful response as a confirmation.</summary>
    public async Task<T> ConfirmAsync<T>(Func<Task<T>> send)
    {
        Deadline until = Deadline.After(validity, time);
        T response = await send().ConfigureAwait(false);
        lock (_gate)
        {
            long leftMs = until.MonotonicMs - time.NowMs();
            if (until.MonotonicMs >= _confirmedUntil.MonotonicMs && leftMs > 0)
            {
                _confirmedUntil = until;
                _elapsed = _elapsed.IsCancellationRequested ? new LinkedTimeout(time, CancellationToken.None) : _elapsed;
                _elapsed.Restart(TimeSpan.FromMilliseconds(leftMs));
            }
        }

        return response;
    }
}
