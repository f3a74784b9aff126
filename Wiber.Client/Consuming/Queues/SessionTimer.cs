using System.Diagnostics;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Signals when the cluster has not confirmed a session for so long that it may have expired. Thread-safe.</summary>
/// <param name="validity">How long a response confirms the session, counted from the sending of its request.</param>
internal sealed class SessionTimer(TimeSpan validity)
{
    private readonly object _gate = new();

    // Not disposed: running jobs may still link to its token, and its timer ends by itself.
    private volatile CancellationTokenSource _elapsed = new();
    private long _sentAt;

    /// <summary>Gets a token that is canceled when the confirmations stop. A later confirmation replaces it.</summary>
    public CancellationToken Elapsed => _elapsed.Token;

    /// <summary>Records the successful response to a request that was sent at this <see cref="Stopwatch"/> timestamp.</summary>
    public void Confirm(long sentAt)
    {
        lock (_gate)
        {
            TimeSpan left = validity - Stopwatch.GetElapsedTime(sentAt);
            if (sentAt > _sentAt && left > TimeSpan.Zero)
            {
                _sentAt = sentAt;
                _elapsed = _elapsed.IsCancellationRequested ? new CancellationTokenSource() : _elapsed;
                _elapsed.CancelAfter(left);
            }
        }
    }
}
