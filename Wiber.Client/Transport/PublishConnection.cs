using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Threading.Tasks.Sources;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>
/// An upgraded connection that pipelines single messages (<see cref="PublishFrame"/>). The messages of concurrent callers share a
/// write. While any is in flight, the connection is one request for the policy.
/// </summary>
/// <remarks>
/// Callers continue in the thread pool, independently of the next read and of each other, so one that blocks stalls nothing.
/// The pending read keeps the connection reachable even if its client was abandoned, so an idle connection closes itself.
/// </remarks>
internal sealed class PublishConnection : IDisposable
{
    private const int AnswerBytesMax = 64 * 1024;

    private readonly object _gate = new();
    private readonly Dictionary<uint, PendingMessage> _pending = [];
    private readonly CancellationTokenSource _abandon = new();
    private readonly Stream _stream;
    private readonly PolicyDriver _driver;
    private readonly Func<ClientPolicy, PendingRequest> _createRequest;
    private readonly Func<ByteCounts?> _sample;
    private readonly long _deadlineMs;
    private readonly ITimer _expiry;
    private readonly byte[] _input = new byte[AnswerBytesMax];
    private ArrayBufferWriter<byte> _next = new();
    private ArrayBufferWriter<byte> _current = new();
    private PendingRequest? _request;
    private uint _lastNumber;
    private int _resuming;
    private int _inputBytes;
    private bool _isWriting;
    private bool _isFlushQueued;
    private volatile bool _isBroken;
    private long _lastUsed;
    private long _expiryDue;

    public PublishConnection(Stream stream, SocketMeter? meter, Uri node, Route route, PolicyDriver driver, WiberClientOptions options)
    {
        (_stream, Node, _driver) = (stream, node, driver);
        _deadlineMs = options.Deadline?.ToMs() ?? Timing.Forever;
        _lastUsed = driver.Time.NowMs();

        // This attempt precedes the retry loop, and must leave it time for another node.
        int timeoutMs = int.CreateSaturating(Math.Min(options.CallTimeout.ToMs() / 2, options.AttemptTimeout.ToMs()));
        ApiRequest request = ApiRequest.Get(PublishFrame.Path, timeoutMs) with { Method = HttpMethod.Post };
        _createRequest = policy => new PendingRequest(policy.Links, PendingKind.Pipelined, request, node, route);
        _sample = () =>
        {
            // Timers overtake a long queue in the thread pool, and the node must not be blamed for a message that is still here.
            Flush();
            return meter?.Read();
        };
        _abandon.Token.Register(() => Break(null));
        _expiry = driver.Time.CreateTimer(_ => Expire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Expire();
        BeginRead();
    }

    public Uri Node { get; }

    public bool IsBroken => _isBroken;

    /// <summary>False for a node of 0.9.0, which decides about some jobs and IDs only in an HTTP request.</summary>
    public bool AppliesAllRules { get; init; }

    /// <summary>Publishes a message. Returns null if the connection is already broken.</summary>
    /// <param name="message">A batch with the message, which is copied.</param>
    /// <param name="topic">Its topic.</param>
    /// <param name="header">The request, without its number and trace context.</param>
    /// <param name="start">When the call began, from which its deadline counts.</param>
    /// <param name="cancellationToken">Ends the wait. The message may be stored.</param>
    public ValueTask<Attempt>? TryPublish(
        MessageBatchWriter message, string topic, PublishFrameRequest header, long start, CancellationToken cancellationToken)
    {
        var pending = new PendingMessage(this, topic, start);
        string? trace = PublishFrame.FormatTrace(Activity.Current);
        bool isDeferred;
        lock (_gate)
        {
            if (_isBroken)
            {
                return null;
            }

            pending.CancelWith(cancellationToken);
            _request ??= _driver.Begin(_createRequest, _abandon, _sample);
            _lastUsed = _driver.Time.NowMs();
            if (start + _deadlineMs < _expiryDue)
            {
                ExpireAt(start + _deadlineMs, _lastUsed);
            }

            _pending.Add(++_lastNumber, pending);
            PublishFrame.WriteRequest(_next, header with { Number = _lastNumber, Trace = trace }, message.Body.Span);

            // Responses arrive in bursts. A write that is queued after their continuations carries all their next messages.
            isDeferred = Thread.CurrentThread.IsThreadPoolThread && _pending.Count + Volatile.Read(ref _resuming) > 1;
            if (isDeferred && !_isFlushQueued && !_isWriting)
            {
                _isFlushQueued = true;
                ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.Flush(), this, preferLocal: false);
            }
        }

        if (!isDeferred)
        {
            Flush();
        }

        return pending.Task;
    }

    public void Dispose() => Break(new ObjectDisposedException(nameof(WiberClient)));

    private async Task WriteAllAsync()
    {
        try
        {
            while (TryTakeNext())
            {
                await _stream.WriteAsync(_current.WrittenMemory).ConfigureAwait(false);
            }
        }
        catch (Exception error) when (TransportError.IsFailedTry(error, CancellationToken.None))
        {
            Break(error);
        }
    }

    private bool TryTakeNext()
    {
        lock (_gate)
        {
            _current.ResetWrittenCount();
            (_next, _current) = (_current, _next);
            _isWriting = _current.WrittenCount > 0 && !_isBroken;
            return _isWriting;
        }
    }

    /// <summary>The callback never runs inside this call, even if the read completes synchronously.</summary>
    private void BeginRead()
    {
        Task<int> read = ReadAsync();
        read.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() => EndRead(read));

        async Task<int> ReadAsync() => await _stream.ReadAsync(_input.AsMemory(_inputBytes)).ConfigureAwait(false);
    }

    private void EndRead(Task<int> read)
    {
        List<PendingMessage> completed = [];
        try
        {
            _inputBytes += read.GetAwaiter().GetResult() is > 0 and var bytes
                ? bytes
                : throw new IOException("the node closed the publish connection");
            if (Volatile.Read(ref _request) is { } request)
            {
                _driver.Run(policy => policy.NoteFrames(request));
            }

            TakeAnswers(completed);
            BeginRead();
        }
        catch (Exception error) when (TransportError.IsFailedTry(error, CancellationToken.None))
        {
            Break(error);
        }

        // The connection no longer needs this thread, so one caller can have it.
        for (int i = 1; i < completed.Count; i++)
        {
            completed[i].Queue();
        }

        completed.FirstOrDefault()?.Execute();
    }

    private void TakeAnswers(List<PendingMessage> completed)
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

            Take(rest.Slice(PublishFrame.LengthBytes, (int)bytes), completed);
            taken += PublishFrame.LengthBytes + (int)bytes;
        }

        _input.AsSpan(taken, _inputBytes - taken).CopyTo(_input);
        _inputBytes -= taken;
    }

    private void Take(ReadOnlySpan<byte> frame, List<PendingMessage> completed)
    {
        PublishFrameAnswer answer = PublishFrame.ReadAnswer(frame);
        lock (_gate)
        {
            // The message stays pending if its frame is invalid, so that the failure of the connection completes it.
            if (_pending.TryGetValue(answer.Number, out PendingMessage? pending) && pending.TrySet(Read(answer, frame, pending.Topic)))
            {
                completed.Add(pending);
            }

            _pending.Remove(answer.Number);
            EndRequestIfIdle();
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
                    Cancelled = place.IsCancelled,
                    PayloadDiffers = place.PayloadDiffers,
                    Superseded = place.IsSuperseded,
                    Timestamp = place.TimestampUs is { } us ? DateTimeOffset.UnixEpoch.AddMicroseconds(us) : null,
                },
            };
        }

        using var response = new HttpResponseMessage((HttpStatusCode)answer.Status);
        response.Headers.RetryAfter = answer.RetryAfterSeconds > 0
            ? new RetryConditionHeaderValue(TimeSpan.FromSeconds(answer.RetryAfterSeconds))
            : null;
        return NodeResponse.Judge(
            response, frame[(PublishFrame.AnswerHeaderBytes - PublishFrame.LengthBytes)..].ToArray(), Node);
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

        _ = WriteAllAsync();
    }

    /// <summary>Ends the messages that are past the caller's deadline while others make progress, and closes an idle connection.</summary>
    private void Expire()
    {
        lock (_gate)
        {
            long now = _driver.Time.NowMs();
            foreach ((uint number, PendingMessage late) in _pending.Where(each => now - each.Value.Start >= _deadlineMs))
            {
                _pending.Remove(number);
                late.Complete(Unanswered(null));
            }

            EndRequestIfIdle();
            long idleAt = (_pending.Count > 0 ? now : _lastUsed) + Timing.ConnectionIdleMs;
            if (!_isBroken && now < idleAt)
            {
                long next = Math.Min(idleAt, _pending.Values.Select(pending => pending.Start).Append(now).Min() + _deadlineMs);
                ExpireAt(next, now);
                return;
            }

            _isBroken = true;
        }

        Dispose();
    }

    private void ExpireAt(long due, long now)
    {
        _expiryDue = due;
        _expiry.Change(TimeSpan.FromMilliseconds(Math.Max(due - now, Timing.TickMs)), Timeout.InfiniteTimeSpan);
    }

    private void EndRequestIfIdle()
    {
        if (_pending.Count == 0 && _request is not null)
        {
            _driver.End(_request);
            _request = null;
        }
    }

    /// <summary>Closes the connection. The messages in flight may be stored.</summary>
    /// <param name="error">The cause; null for a timeout.</param>
    private void Break(Exception? error)
    {
        PendingMessage[] pending;
        lock (_gate)
        {
            _isBroken = true;
            pending = [.. _pending.Values];
            _pending.Clear();
            EndRequestIfIdle();
        }

        _expiry.Dispose();
        _stream.Dispose();
        Array.ForEach(pending, each => each.Complete(Unanswered(error)));
    }

    private Attempt Unanswered(Exception? error) => new(AttemptOutcome.Unknown)
    {
        Error = new WiberApiException(
            WiberErrorCodes.Unreachable,
            null,
            error is null
                ? $"{Node.Authority} did not respond in time"
                : $"the connection to {Node.Authority} was lost: {error.Message}",
            error),
    };

    private sealed class PendingMessage(PublishConnection connection, string topic, long start)
        : IValueTaskSource<Attempt>, IThreadPoolWorkItem
    {
        private ManualResetValueTaskSourceCore<Attempt> _end;
        private CancellationTokenRegistration _cancelled;
        private Attempt? _attempt;

        public string Topic => topic;

        public long Start => start;

        public ValueTask<Attempt> Task => new(this, _end.Version);

        public void CancelWith(CancellationToken cancellationToken) => _cancelled = cancellationToken.UnsafeRegister(
            static pending => ((PendingMessage)pending!).Cancel(), this);

        /// <summary>Only the first outcome counts. Its caller must then call <see cref="Queue"/> or <see cref="Execute"/>.</summary>
        public bool TrySet(Attempt attempt)
        {
            bool isFirst = Interlocked.CompareExchange(ref _attempt, attempt, null) is null;
            Interlocked.Add(ref connection._resuming, isFirst ? 1 : 0);
            return isFirst;
        }

        public void Complete(Attempt attempt)
        {
            if (TrySet(attempt))
            {
                Queue();
            }
        }

        /// <summary>The pool's global queue keeps the continuations ahead of a deferred write.</summary>
        public void Queue() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

        public void Execute()
        {
            _cancelled.Unregister();
            Interlocked.Decrement(ref connection._resuming);
            _end.SetResult(_attempt!);
        }

        Attempt IValueTaskSource<Attempt>.GetResult(short token) => _end.GetResult(token);

        ValueTaskSourceStatus IValueTaskSource<Attempt>.GetStatus(short token) => _end.GetStatus(token);

        void IValueTaskSource<Attempt>.OnCompleted(
            Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _end.OnCompleted(continuation, state, token, flags);

        private void Cancel() => Complete(connection.Unanswered(null));
    }
}
