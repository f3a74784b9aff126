using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Threading.Tasks.Sources;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client.Transport;

/// <summary>
/// A connection to a node on which single messages are published, the next ones sent before the first are answered
/// (<see cref="PublishFrame"/>). Messages of several callers go out in one write, by one of them.
/// </summary>
/// <remarks>
/// A thread blocks on the connection. To wake another one for each answer would take longer than most callers need to go on, so they go
/// on here, and what they publish next goes out together. One that blocks keeps the others: then another thread takes over, and for a
/// while callers go on in the thread pool.
/// </remarks>
internal sealed class PublishConnection : IDisposable
{
    private const int AnswerBytesMax = 64 * 1024;

    /// <summary>Callers that go on before their next messages are written: the node has something to do while others go on.</summary>
    private const int WrittenTogetherMax = 16;

    /// <summary>How often there is a look at the time while answers are awaited.</summary>
    private const int WatchMs = 20;

    /// <summary>Looks without an awaited answer before there are none any more.</summary>
    private const int IdleWatchesMax = 50;

    private const int ElsewhereMsMin = 1_000;
    private const int ElsewhereMsMax = 300_000;

    [ThreadStatic]
    private static PublishConnection? s_handsOut;

    private readonly object _gate = new();
    private readonly Dictionary<uint, PendingMessage> _pending = [];
    private readonly ConcurrentQueue<PendingMessage> _answered = new();
    private readonly Stream _stream;
    private readonly BlockingStream _socket;
    private readonly Uri _node;
    private readonly RequestProgress _progress;
    private readonly ConnectionWatch _liveness;
    private readonly Timer _watch;
    private readonly byte[] _input = new byte[AnswerBytesMax];
    private ArrayBufferWriter<byte> _next = new();
    private ArrayBufferWriter<byte> _current = new();
    private Exception? _broken;
    private uint _lastNumber;
    private int _inputBytes;
    private int _idleWatches = IdleWatchesMax;
    private bool _isWriting;
    private volatile Reader? _reader;
    private long _lastRead;
    private long _lastPoll;
    private long _lastProgress;
    private long _elsewhereUntil;
    private int _elsewhereMs = ElsewhereMsMin;

    /// <param name="stream">The connection, upgraded.</param>
    /// <param name="socket">What is below it.</param>
    /// <param name="node">Where it leads.</param>
    /// <param name="progress">Tracks the upgrade request.</param>
    public PublishConnection(Stream stream, BlockingStream socket, Uri node, RequestProgress progress)
    {
        _progress = progress;
        progress.Attach(socket.Meter);
        _stream = stream;
        _socket = socket;
        _node = node;
        _liveness = new ConnectionWatch(node);
        _watch = new Timer(static connection => ((PublishConnection)connection!).Watch(), this, Timeout.Infinite, Timeout.Infinite);
        StartReading();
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
        long now = Environment.TickCount64;
        var pending = new PendingMessage(this, topic, now, timeout);
        pending.CancelWith(cancellationToken);
        bool isToWrite;
        lock (_gate)
        {
            if (_broken is not null)
            {
                return null;
            }

            _pending.Add(++_lastNumber, pending);
            var request = new PublishFrameRequest(_lastNumber, acks, hasPartition, LeaderWaitMs: 0);
            ReadOnlySpan<byte> batch = message.Body.Span;
            PublishFrame.WriteRequestHeader(_next.GetSpan(PublishFrame.RequestHeaderBytes), request, batch);
            _next.Advance(PublishFrame.RequestHeaderBytes);
            _next.Write(batch);

            // Who goes on behind an answer has others beside him, whose messages come in a moment.
            isToWrite = !_isWriting && s_handsOut != this;
            _isWriting |= isToWrite;
            if (_idleWatches == IdleWatchesMax)
            {
                _watch.Change(WatchMs, WatchMs);
            }

            _idleWatches = 0;
        }

        if (isToWrite)
        {
            WriteAll();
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

    private void StartReading()
    {
        var reader = new Reader();
        _reader = reader;
        new Thread(() => ReadAll(reader)) { IsBackground = true, Name = "wiber publish" }.Start();
    }

    private void ReadAll(Reader reader)
    {
        try
        {
            while (HandOut(reader))
            {
                int read = _stream.Read(_input.AsSpan(_inputBytes));
                if (read == 0)
                {
                    throw new IOException("the node closed the publish connection");
                }

                _inputBytes += read;
                Volatile.Write(ref _lastRead, Environment.TickCount64);
                _progress.NoteResponse(_lastRead);
                TakeAnswers();
            }
        }
#pragma warning disable CA1031 // Whatever it was, nothing more is understood here; those who wait hear of it.
        catch (Exception error)
#pragma warning restore CA1031
        {
            Break(error);
            while (_answered.TryDequeue(out PendingMessage? pending))
            {
                pending.Tell(isHere: false);
            }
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

        if (pending?.TrySettle(Read(answer, frame, pending.Topic)) == true)
        {
            _answered.Enqueue(pending);
        }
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

    /// <summary>
    /// Has those go on whose answers came, and writes what they publish next. False if another thread does that and reads on.
    /// </summary>
    private bool HandOut(Reader reader)
    {
        reader.BeginHandingOut();
        s_handsOut = this;
        for (int told = 1; !reader.IsRelieved && _answered.TryDequeue(out PendingMessage? pending); told++)
        {
            reader.Note();
            pending.Tell(isHere: Environment.TickCount64 >= Volatile.Read(ref _elsewhereUntil));
            if (told % WrittenTogetherMax == 0)
            {
                WriteNext();
            }
        }

        s_handsOut = null;
        WriteNext();
        return reader.TryEndHandingOut();
    }

    /// <summary>Writes what was published, unless somebody is at it.</summary>
    private void WriteNext()
    {
        lock (_gate)
        {
            if (_isWriting || _next.WrittenCount == 0)
            {
                return;
            }

            _isWriting = true;
        }

        WriteAll();
    }

    /// <summary>Looks for a caller that blocks the thread it went on on, and for messages without an answer.</summary>
    private void Watch()
    {
        long now = Environment.TickCount64;
        if (_reader!.TryRelieve(now - WatchMs))
        {
            Volatile.Write(ref _elsewhereUntil, now + _elsewhereMs);
            _elsewhereMs = Math.Min(_elsewhereMs * 2, ElsewhereMsMax);
            StartReading();
        }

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
                _watch.Change(Timeout.Infinite, Timeout.Infinite);
            }
        }

        late.ForEach(GiveUp);
        if (isSilent)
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
        if (now - _lastPoll >= RequestProgress.PollMs && _pending.Values.MinBy(pending => pending.Sent) is { } oldest)
        {
            _lastPoll = now;
            long due = Math.Max(oldest.Sent, lastRead);
            _lastProgress = Math.Max(_lastProgress, _progress.Poll(due, oldest.Timeout.Probe));
            _liveness.StartIfOverdue(oldest.Timeout.Probe, due);
        }
    }

    private void GiveUp(PendingMessage pending) => End(pending, Unanswered($"{_node.Authority} did not respond in time", null));

    private static void End(PendingMessage pending, Attempt attempt)
    {
        if (pending.TrySettle(attempt))
        {
            pending.Tell(isHere: false);
        }
    }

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
            End(each, Unanswered($"the connection to {_node.Authority} was lost: {error.Message}", error));
        }
    }

    private static Attempt Unanswered(string detail, Exception? error) => new(AttemptOutcome.Unknown)
    {
        Error = new WiberApiException(WiberErrorCodes.Unreachable, null, detail, error),
    };

    /// <summary>A thread that reads the connection, until another one does.</summary>
    private sealed class Reader
    {
        private const int Reads = 0;
        private const int HandsOut = 1;
        private const int Relieved = 2;

        private int _state;
        private long _since;

        public bool IsRelieved => Volatile.Read(ref _state) == Relieved;

        public void BeginHandingOut()
        {
            Note();
            Volatile.Write(ref _state, HandsOut);
        }

        /// <summary>The next caller goes on now.</summary>
        public void Note() => Volatile.Write(ref _since, Environment.TickCount64);

        /// <summary>False if another thread reads by now.</summary>
        public bool TryEndHandingOut() => Interlocked.CompareExchange(ref _state, Reads, HandsOut) == HandsOut;

        /// <summary>Takes the reading from a thread that a caller keeps since then or longer.</summary>
        public bool TryRelieve(long since) => Volatile.Read(ref _since) <= since
            && Interlocked.CompareExchange(ref _state, Relieved, HandsOut) == HandsOut;
    }

    /// <summary>A message that waits for its answer, and for whom it does.</summary>
    private sealed class PendingMessage(PublishConnection connection, string topic, long sent, PublishTimeout timeout)
        : IValueTaskSource<Attempt>
    {
        private ManualResetValueTaskSourceCore<Attempt> _end;
        private CancellationTokenRegistration _cancelled;
        private Attempt? _attempt;

        public string Topic => topic;

        public long Sent => sent;

        public PublishTimeout Timeout => timeout;

        public ValueTask<Attempt> Task => new(this, _end.Version);

        public void CancelWith(CancellationToken cancellationToken) => _cancelled = cancellationToken.UnsafeRegister(
            static pending => ((PendingMessage)pending!).Cancel(), this);

        /// <summary>Decides what came of it; false if that is decided.</summary>
        public bool TrySettle(Attempt attempt) => Interlocked.CompareExchange(ref _attempt, attempt, null) is null;

        /// <summary>Has the caller go on, on this thread or in the thread pool.</summary>
        public void Tell(bool isHere)
        {
            _cancelled.Unregister();
            _end.RunContinuationsAsynchronously = !isHere;
            _end.SetResult(_attempt!);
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
