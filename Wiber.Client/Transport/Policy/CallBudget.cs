using System.Net;

namespace Wiber.Client.Transport.Policy;

/// <summary>The timeout of a call with all its attempts. Progress restarts it, unless the caller set it as a deadline.</summary>
internal sealed class CallBudget(ClientPolicy policy, TimeSpan timeout, long start)
{
    /// <summary>A transfer that keeps breaking halfway moves bytes, but the call gets nowhere.</summary>
    private const int BrokenTransfersMax = 3;

    private long _lastProgress = Timing.Never;
    private long _setupMs;
    private int _brokenTransfers;
    private bool _hasAttemptProgressed;

    public long Expiry => (policy.HasDeadline ? start : Math.Max(start + _setupMs, _lastProgress)) + timeout.ToMs();

    public long LeftMs => Expiry - policy.Time.Now;

    public long ElapsedMs => policy.Time.Now - start;

    /// <summary>The call has waited in one of the client's own queues, where the progress of the requests ahead counts.</summary>
    public void NoteQueued() => Restart(policy.LastProgress);

    /// <summary>
    /// Opening a connection is progress. A timeout closes the connection, so if a slow handshake left too little time for the
    /// response, every call would fail. Only the longest setup counts, so that reconnecting cannot extend a call indefinitely.
    /// </summary>
    public void NoteConnected(long setupMs) => _setupMs = Math.Max(_setupMs, setupMs);

    public void NoteTransfer(long time)
    {
        _hasAttemptProgressed = true;
        if (_brokenTransfers < BrokenTransfersMax)
        {
            Restart(time);
        }
    }

    /// <summary>Backpressure from a node whose replication advances counts as progress.</summary>
    public void NoteAttempt(ApiRequest request, Attempt attempt, NodeLink node)
    {
        if (attempt.Error is not { Code: WiberErrorCodes.Overloaded, Status: not null })
        {
            _brokenTransfers += _hasAttemptProgressed && attempt.Error is not null ? 1 : 0;
        }
        else if (request.IsWrite && !policy.HasDeadline && ElapsedMs < Timing.BackpressureMsMax)
        {
            // A throttled write has not stalled while it waits as the node has asked.
            long progress = attempt.Error.Status == (int)HttpStatusCode.TooManyRequests
                ? policy.Time.Now + Backoff.RetryAfterMs(attempt)
                : node.Progress.LastReport;
            policy.NoteProgress(progress);
            Restart(progress);
            if (ElapsedMs >= Timing.ReportIntervalMs)
            {
                node.RequestReport();
            }
        }

        _hasAttemptProgressed = false;
    }

    private void Restart(long time) => _lastProgress = Math.Max(_lastProgress, time);
}
