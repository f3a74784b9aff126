using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Threading.Tasks.Sources;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// A connection to a node on which single messages are published, the next ones sent before the first are answered
/// (<see cref="PublishFrame"/>). Messages of several callers go out in one write, by one of them.
/// </summary>
/// <remarks>
/// A dedicated thread reads the responses. Continuations run in the thread pool, so a caller that blocks cannot stall the connection.
/// The thread keeps the connection reachable even if its client was abandoned, so an idle connection closes itself.
/// </remarks>
internal sealed class PublishConnection : IDisposable
{
    private const int AnswerBytesMax = 64 * 1024;

    /// <summary>Idle ticks before the timeout timer stops ticking.</summary>
    private const int IdleWatchesMax = 50;

    private readonly object _gate = new();
    private readonly Dictionary<uint, PendingMessage> _pending = [];
    private readonly Stream _stream;
    private readonly BlockingStream _socket;
    private readonly Uri _node;
    private readonly RequestProgress _progress;
    private readonly ConnectionWatch _liveness;
    private readonly TimeProvider _time;
    private readonly ITimer _watch;
    private readonly byte[] _input = new byte[AnswerBytesMax];
    private ArrayBufferWriter<byte> _next = new();
    private ArrayBufferWriter<byte> _current = new();
    private Exception? _broken;
    private uint _lastNumber;
    private int _inputBytes;
    private int _idleWatches = IdleWatchesMax;
    private bool _isWriting;
    private bool _isFlushQueued;
    private volatile bool _hasExpired;
    private long _lastUsed;
    private long _lastRead;
    private long _lastPoll;
    private long _lastProgress;

    /// <param name="stream">The connection, upgraded.</param>
    /// <param name="socket">What is below it.</param>
    /// <param name="node">Where it leads.</param>
    /// <param name="progress">Tracks the upgrade request.</param>
    /// <param name="time">The clock.</param>
    public PublishConnection(Stream stream, BlockingStream socket, Uri node, RequestProgress progress, TimeProvider time)
    {
        _progress = progress;
        progress.Attach(socket.Meter);
        _stream = stream;
        _socket = socket;
        _node = node;
        _liveness = new ConnectionWatch(node);
        _time = time;
        _lastUsed = time.GetTimestamp();
        _watch = time.CreateTimer(
            static connection => ((PublishConnection)connection!).Watch(), this, Timing.ConnectionIdleMax, Timing.ConnectionIdleMax);
        new Thread(ReadAll) { IsBackground = true, Name = "wiber publish" }.Start();
    }

    /// <summary>Whether nothing can be sent any more.</summary>
    public bool IsBroken => Volatile.Read(ref _broken) is not null;

    /// <summary>Publishes a message; nothing if the connection is broken already.</summary>
    /// <param name="message">A batch of the message; it is copied.</param>
    /// <param name="topic">Its topic.</param>
    /// <param name="acks">When it counts as acknowledged; null for what the topic says.</param>
    /// <param name="hasPartition">Whether the batch's partition is the caller's choice.</param>
    /// <param name="timeout">When to give up.</param>
    /// <param name="cancellationToken">Gives up; the message may be stored.</param>
    public ValueTask<Attempt>? TryPublish(
        MessageBatchWriter message,
        string topic,
        Acks? acks,
        bool hasPartition,
        PublishTimeout timeout,
        CancellationToken cancellationToken)
    {
        long now = _time.NowMs();
        var pending = new PendingMessage(this, topic, now, timeout);
        pending.CancelWith(cancellationToken);
        bool isDeferred;
        lock (_gate)
        {
            if (_broken is not null || _hasExpired)
            {
                return null;
            }

            _pending.Add(++_lastNumber, pending);
            var request = new PublishFrameRequest(_lastNumber, acks, hasPartition, LeaderWaitMs: 0);
            ReadOnlySpan<byte> batch = message.Body.Span;
            PublishFrame.WriteRequestHeader(_next.GetSpan(PublishFrame.RequestHeaderBytes), request, batch);
            _next.Advance(PublishFrame.RequestHeaderBytes);
            _next.Write(batch);

            // Responses arrive in bursts. A write that is queued after their continuations carries all their next messages.
            isDeferred = Thread.CurrentThread.IsThreadPoolThread && _pending.Count > 1;
            if (isDeferred && !_isFlushQueued && !_isWriting)
            {
                _isFlushQueued = true;
                ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.Flush(), this, preferLocal: false);
            }

            _lastUsed = _time.GetTimestamp();
            if (_idleWatches == IdleWatchesMax)
            {
                _watch.Change(Timing.PublishWatchInterval, Timing.PublishWatchInterval);
            }

            _idleWatches = 0;
        }

        if (!isDeferred)
        {
            Flush();
        }

        return pending.Task;
    }

    public void Dispose() => Break(new ObjectDisposedException(nameof(WiberClient)));

    /// <summary>Writes what is there and what comes meanwhile, here as long as the node takes it at once.</summary>
    private void WriteAll()
    {
        try
        {
            while (TryTakeNext())
            {
                if (!_socket.TakesAtOnce(_current.WrittenCount))
                {
                    _ = Task.Run(WriteSlowly);
                    return;
                }

                _stream.Write(_current.WrittenSpan);
            }
        }
#pragma warning disable CA1031 // Whatever it was, nothing more can be sent here; those who wait hear of it.
        catch (Exception error)
#pragma warning restore CA1031
        {
            Break(error);
        }
    }

    /// <summary>Writes what the node does not take at once, on a thread that may wait.</summary>
    private void WriteSlowly()
    {
        try
        {
            _stream.Write(_current.WrittenSpan);
        }
#pragma warning disable CA1031 // As above.
        catch (Exception error)
#pragma warning restore CA1031
        {
            Break(error);
        }

        WriteAll();
    }

    private bool TryTakeNext()
    {
        lock (_gate)
        {
            _current.ResetWrittenCount();
            (_next, _current) = (_current, _next);
            _isWriting = _current.WrittenCount > 0 && _broken is null;
            return _isWriting;
        }
    }

    private void ReadAll()
    {
        try
        {
            while (true)
            {
                int read = _stream.Read(_input.AsSpan(_inputBytes));
                if (read == 0)
                {
                    throw new IOException("the node closed the publish connection");
                }

                _inputBytes += read;
                Volatile.Write(ref _lastRead, _time.NowMs());
                _progress.NoteResponse(_lastRead);
                TakeAnswers();
            }
        }
#pragma warning disable CA1031 // Whatever it was, nothing more is understood here; those who wait hear of it.
        catch (Exception error)
#pragma warning restore CA1031
        {
            Break(error);
        }
    }

    private void TakeAnswers()
    {
        int taken = 0;
        while (_inputBytes - taken >= PublishFrame.LengthBytes)
        {
            ReadOnlySpan<byte> rest = _input.AsSpan(taken, _inputBytes - taken);
            uint bytes = BinaryPrimitives.ReadUInt32LittleEndian(rest);
            if (bytes > AnswerBytesMax - PublishFrame.LengthBytes)
            {
                throw new InvalidDataException($"a publish response of {bytes} bytes exceeds the limit of "
                    + $"{AnswerBytesMax - PublishFrame.LengthBytes} bytes; "
                    + "check that the client and node versions are compatible");
            }

            if (bytes > rest.Length - PublishFrame.LengthBytes)
            {
                break;
            }

            Take(rest.Slice(PublishFrame.LengthBytes, (int)bytes));
            taken += PublishFrame.LengthBytes + (int)bytes;
        }

        _input.AsSpan(taken, _inputBytes - taken).CopyTo(_input);
        _inputBytes -= taken;
    }

    private void Take(ReadOnlySpan<byte> frame)
    {
        PublishFrameAnswer answer = PublishFrame.ReadAnswer(frame);
        PendingMessage? pending;
        lock (_gate)
        {
            _pending.Remove(answer.Number, out pending);
        }

        pending?.Complete(Read(answer, frame, pending.Topic));
    }

    private Attempt Read(PublishFrameAnswer answer, ReadOnlySpan<byte> frame, string topic)
    {
        if (answer.Status is (int)HttpStatusCode.OK or (int)HttpStatusCode.Accepted)
        {
            PublishFramePlace place = PublishFrame.ReadStored(frame, out string? id);
            return new Attempt(AttemptOutcome.Answered)
            {
                Published = new PublishAnswer
                {
                    Topic = topic,
                    Partition = place.Partition,
                    Offset = place.Offset,
                    Id = id,
                    Duplicate = place.IsDuplicate,
                    Timestamp = place.TimestampUs is { } us ? DateTimeOffset.UnixEpoch.AddMicroseconds(us) : null,
                },
            };
        }

        using var response = new HttpResponseMessage((HttpStatusCode)answer.Status);
        response.Headers.RetryAfter = answer.RetryAfterSeconds > 0
            ? new RetryConditionHeaderValue(TimeSpan.FromSeconds(answer.RetryAfterSeconds))
            : null;
        return NodeResponse.Judge(
            response, frame[(PublishFrame.AnswerHeaderBytes - PublishFrame.LengthBytes)..].ToArray(), _node);
    }

    /// <summary>Writes the buffered messages, unless another thread is writing.</summary>
    private void Flush()
    {
        lock (_gate)
        {
            _isFlushQueued = false;
            if (_isWriting || _next.WrittenCount == 0)
            {
                return;
            }

            _isWriting = true;
        }

        WriteAll();
    }

    /// <summary>Times out messages, and closes a silent or idle connection.</summary>
    private void Watch()
    {
        // Timers overtake a long queue in the thread pool, and the node must not be blamed for a message that is still here.
        Flush();
        long now = _time.NowMs();
        var late = new List<PendingMessage>();
        bool isSilent;
        lock (_gate)
        {
            PollProgress(now);
            foreach ((uint number, PendingMessage pending) in _pending)
            {
                if (pending.Timeout.HasExpired(now - pending.Sent, now - Math.Max(pending.Sent, _lastProgress)))
                {
                    _pending.Remove(number);
                    late.Add(pending);
                }
            }

            isSilent = _liveness.IsSilent;
            if (_pending.Count == 0)
            {
                _liveness.Stop();
            }

            _idleWatches = _pending.Count > 0 ? 0 : _idleWatches + 1;
            if (_idleWatches >= IdleWatchesMax && _broken is null)
            {
                _idleWatches = IdleWatchesMax;
                TimeSpan left = Timing.ConnectionIdleMax - _time.GetElapsedTime(_lastUsed);
                _hasExpired = left <= TimeSpan.Zero;
                _watch.Change(_hasExpired ? Timeout.InfiniteTimeSpan : left + Timing.PublishWatchInterval, Timeout.InfiniteTimeSpan);
            }
        }

        late.ForEach(GiveUp);
        if (_hasExpired)
        {
            Dispose();
        }
        else if (isSilent)
        {
            Break(new IOException("the node missed a health check that another node passed"));
        }
        else if (late.Count > 0 && now - Volatile.Read(ref _lastProgress) >= late[0].Timeout.Idle.TotalMilliseconds)
        {
            // Nothing may ever say that the way is gone; a new connection may find another one.
            Break(new IOException("no response arrived before the timeout"));
        }
    }

    /// <summary>Any response counts, because messages wait behind each other on the connection and in the log.</summary>
    private void PollProgress(long now)
    {
        long lastRead = Volatile.Read(ref _lastRead);
        _lastProgress = Math.Max(_lastProgress, lastRead);
        if (now - _lastPoll >= Timing.ProgressPollMs && _pending.Values.MinBy(pending => pending.Sent) is { } oldest)
        {
            _lastPoll = now;
            long due = Math.Max(oldest.Sent, lastRead);
            _lastProgress = Math.Max(_lastProgress, _progress.Poll(due, oldest.Timeout.Probe));
            _liveness.StartIfOverdue(oldest.Timeout.Probe, due);
        }
    }

    private void GiveUp(PendingMessage pending) => pending.Complete(Unanswered($"{_node.Authority} did not respond in time", null));

    /// <summary>What was sent and not answered may be stored.</summary>
    private void Break(Exception error)
    {
        PendingMessage[] pending;
        lock (_gate)
        {
            if (_broken is not null)
            {
                return;
            }

            Volatile.Write(ref _broken, error);
            pending = [.. _pending.Values];
            _pending.Clear();
            _liveness.Stop();
        }

        _watch.Dispose();
        _stream.Dispose();
        _socket.Dispose();
        foreach (PendingMessage each in pending)
        {
            each.Complete(Unanswered($"the connection to {_node.Authority} was lost: {error.Message}", error));
        }
    }

    private static Attempt Unanswered(string detail, Exception? error) => new(AttemptOutcome.Unknown)
    {
        Error = new WiberApiException(WiberErrorCodes.Unreachable, null, detail, error),
    };

    /// <summary>A message that waits for its answer, and for whom it does.</summary>
    private sealed class PendingMessage(PublishConnection connection, string topic, long sent, PublishTimeout timeout)
        : IValueTaskSource<Attempt>
    {
        private ManualResetValueTaskSourceCore<Attempt> _end = new() { RunContinuationsAsynchronously = true };
        private CancellationTokenRegistration _cancelled;
        private Attempt? _attempt;

        public string Topic => topic;

        public long Sent => sent;

        public PublishTimeout Timeout => timeout;

        public ValueTask<Attempt> Task => new(this, _end.Version);

        public void CancelWith(CancellationToken cancellationToken) => _cancelled = cancellationToken.UnsafeRegister(
            static pending => ((PendingMessage)pending!).Cancel(), this);

        /// <summary>Only the first outcome counts.</summary>
        public void Complete(Attempt attempt)
        {
            if (Interlocked.CompareExchange(ref _attempt, attempt, null) is null)
            {
                _cancelled.Unregister();
                _end.SetResult(attempt);
            }
        }

        Attempt IValueTaskSource<Attempt>.GetResult(short token) => _end.GetResult(token);

        ValueTaskSourceStatus IValueTaskSource<Attempt>.GetStatus(short token) => _end.GetStatus(token);

        void IValueTaskSource<Attempt>.OnCompleted(
            Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _end.OnCompleted(continuation, state, token, flags);

        private void Cancel() => connection.GiveUp(this);
    }
}

/// <summary>When a message on a <see cref="PublishConnection"/> times out.</summary>
/// <param name="Idle">How long the connection may make no progress.</param>
/// <param name="Deadline">The caller's limit on the total time, if any.</param>
/// <param name="Probe">Asks the node about a quiet connection.</param>
internal readonly record struct PublishTimeout(TimeSpan Idle, TimeSpan? Deadline, LivenessProbe Probe)
{
    public bool HasExpired(long totalMs, long idleMs) => idleMs >= Idle.TotalMilliseconds || totalMs >= Deadline?.TotalMilliseconds;
}
