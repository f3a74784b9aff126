namespace Wiber.Benchmarks.Floor;

/// <summary>
/// Takes messages, and answers when they are on its own disk and on that of one of its two followers. What comes while a round is
/// under way waits for the next one. No thread has rounds as its job: whoever finds work and no round under way runs it.
/// </summary>
internal sealed class FloorLeader(FloorLog log, FloorConnection[] followers)
{
    private readonly Lock _gate = new();
    private readonly Lock _delivering = new();
    private volatile FloorConnection? _consumer;
    private FloorRound _next = new();
    private FloorRound? _current;
    private long _begun;
    private long _ownSynced;
    private long _followerSynced;

    /// <summary>Hears a follower, and never returns.</summary>
    public void Follow(FloorConnection follower)
    {
        while (true)
        {
            if (TryFinish(ref _followerSynced, follower.ReceiveAnswer()))
            {
                RunRounds();
            }
        }
    }

    /// <summary>Serves a producer until it ends the connection.</summary>
    public void Serve(FloorConnection producer)
    {
        while (producer.Receive() is { IsEmpty: false } message)
        {
            if (FloorConnection.NumberOf(message) == FloorConnection.Subscribe)
            {
                _consumer = producer;
                producer.Answer(FloorConnection.Subscribe);
                producer.Receive();
                _consumer = null;
                return;
            }

            lock (_gate)
            {
                _next.Add(producer, message);
            }

            RunRounds();
        }
    }

    private void RunRounds()
    {
        while (TryBegin() is { } round)
        {
            foreach (FloorConnection follower in followers)
            {
                follower.Send(round.Frame);
            }

            log.Append(round.Frame);
            if (!TryFinish(ref _ownSynced, round.Number))
            {
                // Whoever hears the follower goes on.
                return;
            }
        }
    }

    private FloorRound? TryBegin()
    {
        lock (_gate)
        {
            if (_current is not null || _next.IsEmpty)
            {
                return null;
            }

            (_current, _next) = (_next, new FloorRound());
            _current.Begin(++_begun);
            return _current;
        }
    }

    /// <summary>A round is on a disk. If that makes two, it goes to the consumer, and its producers are answered.</summary>
    private bool TryFinish(ref long synced, long number)
    {
        FloorRound finished;
        lock (_gate)
        {
            // The slower follower speaks of rounds that are long over.
            synced = Math.Max(synced, number);
            if (_current is null || Math.Min(_ownSynced, _followerSynced) < _current.Number)
            {
                return false;
            }

            finished = _current;
            _current = null;
        }

        if (_consumer is { } consumer)
        {
            lock (_delivering)
            {
                consumer.Send(finished.Frame);
            }
        }

        finished.Answer();
        return true;
    }
}
