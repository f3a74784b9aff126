using Wiber.Client.Api;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>The timeout of a call with all its attempts. Progress restarts it, unless the caller set it as a deadline.</summary>
internal sealed class CallTimer : IDisposable
{
    /// <summary>A transfer that keeps breaking halfway moves bytes, but the call gets nowhere.</summary>
    private const int BrokenTransfersMax = 3;

    private readonly long _start;
    private readonly TimeProvider _time;
    private readonly object _sync = new();
    private readonly LinkedTimeout _source;
    private readonly TimeSpan _timeout;
    private readonly bool _isDeadline;
    private long _lastProgress;
    private int _brokenTransfers;
    private bool _hasAttemptProgressed;
    private bool _isDisposed;

    public CallTimer(TimeSpan timeout, bool isDeadline, LivenessProbe? probe, TimeProvider time, CancellationToken cancellationToken)
    {
        _time = time;
        _start = time.NowMs();
        _timeout = timeout;
        _isDeadline = isDeadline;
        _lastProgress = _start;
        Probe = probe;
        _source = new LinkedTimeout(time, cancellationToken);
        _source.CancelAfter(timeout);
        Token = _source.Token;
    }

    public CancellationToken Token { get; }

    /// <summary>Asks a node about the progress of an overdue attempt.</summary>
    public LivenessProbe? Probe { get; }

    public TimeSpan Left => _timeout - TimeSpan.FromMilliseconds(_time.NowMs() - Volatile.Read(ref _lastProgress));

    /// <summary>Records when the attempt in flight last made progress.</summary>
    public void NoteProgress(long time)
    {
        _hasAttemptProgressed = true;
        if (_brokenTransfers < BrokenTransfersMax)
        {
            Restart(time);
        }
    }

    /// <summary>Records the result of an attempt. Backpressure from a node whose replication advances counts as progress.</summary>
    public void NoteAttempt(ApiRequest request, Attempt attempt, Uri node, NodeHealth health)
    {
        if (attempt.Error is not { Code: WiberErrorCodes.Overloaded, Status: not null })
        {
            _brokenTransfers += _hasAttemptProgressed && attempt.Error is not null ? 1 : 0;
        }
        else if (request.IsWrite && !_isDeadline && _time.NowMs() - _start < Timing.OverloadMsMax)
        {
            // A throttled write has not stalled while it waits as the node has asked.
            long replicated = attempt.Error.Status == (int)System.Net.HttpStatusCode.TooManyRequests
                ? _time.NowMs() + (long)Math.Min(attempt.RetryAfter.TotalMilliseconds, Timing.RetryAfterMax.TotalMilliseconds)
                : health[node].Progress.LastReport;
            health.LastProgress = Math.Max(health.LastProgress, replicated);
            Restart(replicated);
            if (_time.NowMs() - _start >= Timing.QueueCheckMs)
            {
                health[node].Progress.Refresh(Probe, node);
            }
        }

        _hasAttemptProgressed = false;
    }

    /// <summary>Waits in one of the client's own queues. The progress of the requests ahead counts as that of this call.</summary>
    /// <param name="turn">The wait, which <see cref="Token"/> must cancel.</param>
    /// <param name="health">Tracks the requests ahead.</param>
    public async Task WaitInQueueAsync(Task turn, NodeHealth health)
    {
        using ITimer? check = turn.IsCompleted || _isDeadline
            ? null
            : _time.CreatePeriodicTimer(_ => Restart(health.LastProgress), null, Timing.QueueCheckMs);
        await turn.ConfigureAwait(false);
    }

    public void Dispose()
    {
        lock (_sync)
        {
            _isDisposed = true;
        }

        _source.Dispose();
    }

    private void Restart(long time)
    {
        lock (_sync)
        {
            if (!_isDeadline && !_isDisposed && time > _lastProgress)
            {
                Volatile.Write(ref _lastProgress, time);
                _source.CancelAfter(TimeSpan.FromTicks(Math.Max(Left.Ticks, 0)));
            }
        }
    }
}
