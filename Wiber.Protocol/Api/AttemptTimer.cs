namespace Wiber.Protocol.Api;

/// <summary>Cancels an attempt at its time limit. Paused time does not count. This class is thread-safe.</summary>
internal sealed class AttemptTimer : IDisposable
{
    private readonly object _gate = new();
    private readonly CancellationTokenSource _source;
    private readonly TimeProvider _time;
    private TimeSpan _left;
    private long _startedAt;
    private int _pauses;
    private bool _isDisposed;

    /// <summary>Takes ownership of <paramref name="source"/>, whose timer must run on <paramref name="time"/>.</summary>
    public AttemptTimer(TimeSpan limit, TimeProvider time, CancellationTokenSource source)
    {
        (_time, _source) = (time, source);
        _left = limit;
        Start();
    }

    public CancellationToken Token => _source.Token;

    /// <summary>Stops the timer until a matching call to <see cref="Resume"/>. It has no effect after the attempt.</summary>
    public void Pause()
    {
        lock (_gate)
        {
            if (_pauses++ == 0 && !_isDisposed)
            {
                _left -= _time.GetElapsedTime(_startedAt);
                _source.CancelAfter(Timeout.InfiniteTimeSpan);
            }
        }
    }

    public void Resume()
    {
        lock (_gate)
        {
            if (--_pauses == 0 && !_isDisposed)
            {
                Start();
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        _source.Dispose();
    }

    private void Start()
    {
        _startedAt = _time.GetTimestamp();
        _source.CancelAfter(_left > TimeSpan.Zero ? _left : TimeSpan.Zero);
    }
}
