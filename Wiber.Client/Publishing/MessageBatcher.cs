using System.Diagnostics;
using System.Threading.Channels;
using Wiber.Client.Messages;
using Wiber.Client.Telemetry;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Publishing;

/// <summary>
/// Publishes queued messages in order, and reports the result of each request. A message is sent immediately if no request is in
/// flight; those that are queued meanwhile share the next one. <see cref="TopicPublisher"/>, line imports and the PowerShell
/// module are built on this type, which is thread-safe.
/// </summary>
/// <remarks>
/// Only one request is in flight, because nodes store a producer's requests in the order of their arrival: a retry would be
/// overtaken. If a request is rejected because of its content, its items are resent one by one, so that only the invalid ones
/// fail. After an ID conflict, too, each item is reported by itself.
/// </remarks>
/// <typeparam name="TState">The caller's value for an item, which is returned with the item's result.</typeparam>
internal sealed class MessageBatcher<TState> : IAsyncDisposable
{
    /// <summary>Half of a node's limit, because the size of a message is an estimate.</summary>
    private const int RequestSizeMax = MessageBatchLimits.BatchBytesMax / 2;

    private readonly Channel<Item> _queue;
    private readonly TransferSizer? _sizer;
    private readonly CancellationTokenSource _stop;
    private readonly Func<IReadOnlyList<OutgoingMessage>, CancellationToken, Task<IReadOnlyList<PublishAnswer>>> _publish;
    private readonly Func<BatchResult<TState>, ValueTask> _report;
    private readonly MessageBatcherOptions _options;
    private readonly Task _sending;
    private Exception? _failure;

    /// <summary>Initializes a new instance and starts it.</summary>
    /// <param name="publish">Sends one request, including its retries, and returns a result for each message.</param>
    /// <param name="report">
    /// Receives the result of each request before the next one is sent. If it throws, nothing more is sent or reported, and
    /// <see cref="AddAsync(OutgoingMessage, TState, CancellationToken)"/> and <see cref="FlushAsync"/> throw the same exception.
    /// </param>
    /// <param name="options">The limits.</param>
    /// <param name="cancellationToken">
    /// Stops the batcher. The remaining items are reported with an <see cref="OperationCanceledException"/>.
    /// </param>
    public MessageBatcher(
        Func<IReadOnlyList<OutgoingMessage>, CancellationToken, Task<IReadOnlyList<PublishAnswer>>> publish,
        Func<BatchResult<TState>, ValueTask> report,
        MessageBatcherOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.QueuedMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestMessagesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestBytesMax, 1);
        _publish = publish;
        _report = report;
        _options = options;
        _sizer = options.RequestDuration is { } duration
            ? new TransferSizer(duration, TransferSizer.FirstBytes, RequestSizeMax)
            : null;
        _queue = Channel.CreateBounded<Item>(
            new BoundedChannelOptions(options.QueuedMax)
            {
                SingleReader = true, AllowSynchronousContinuations = options.AllowSynchronousContinuations,
            });
        _stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _sending = SendAllAsync();
    }

    /// <summary>
    /// Gets a further condition for adding an item to a request. The arguments are the request's first item and the new one.
    /// </summary>
    internal Func<TState, TState, bool>? TryJoin { get; init; }

    /// <summary>Gets whether the results pass through <see cref="PublishTally.HideRetries"/>.</summary>
    internal bool HidesRetries { get; init; }

    /// <summary>Queues a message. Returns false if the queue is full or the batcher has ended.</summary>
    public bool TryAdd(OutgoingMessage message, TState state) => _queue.Writer.TryWrite(Item.Of(message, state));

    /// <summary>Queues a message, and first waits for space if the queue is full.</summary>
    /// <exception cref="OperationCanceledException">The token was canceled, or the batcher was stopped or completed.</exception>
    public ValueTask AddAsync(OutgoingMessage message, TState state, CancellationToken cancellationToken = default) =>
        EnqueueAsync(Item.Of(message, state), cancellationToken);

    /// <summary>Completes when the results of all messages that were queued before the call have been reported.</summary>
    /// <exception cref="OperationCanceledException">The token was canceled, or the batcher was stopped.</exception>
    public async Task FlushAsync(CancellationToken cancellationToken = default)
    {
        var flushed = new TaskCompletionSource(
            _options.AllowSynchronousContinuations ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await _queue.Writer.WriteAsync(new Item([], 0, default!, flushed), cancellationToken).ConfigureAwait(false);
        }
        catch (ChannelClosedException)
        {
            // Another thread can complete the batcher at any time, as when a consumer commits while a Send-WiberMessage ends.
            await _sending.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (_failure is not null || _stop.IsCancellationRequested)
            {
                throw _failure ?? new OperationCanceledException();
            }

            return;
        }

        await flushed.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Stops accepting messages, and completes when the queued ones have been reported.</summary>
    /// <param name="timeout">The time after which the batcher is stopped instead.</param>
    public Task CompleteAsync(TimeSpan timeout)
    {
        if (_queue.Writer.TryComplete() && !_sending.IsCompleted)
        {
            _stop.CancelAfter(timeout);
        }

        return _sending;
    }

    /// <summary>Stops the batcher. Queued messages are not sent, and those in flight might be stored.</summary>
    public async ValueTask DisposeAsync()
    {
        _queue.Writer.TryComplete();
        if (!_sending.IsCompleted)
        {
            await _stop.CancelAsync().ConfigureAwait(false);
            await _sending.ConfigureAwait(false);
        }

        _stop.Dispose();
    }

    /// <summary>Queues one item of several messages, which are stored or rejected together.</summary>
    internal ValueTask AddAsync(
        IReadOnlyList<OutgoingMessage> messages, long bytes, TState state, CancellationToken cancellationToken) =>
        EnqueueAsync(new Item(messages, bytes, state), cancellationToken);

    private async ValueTask EnqueueAsync(Item item, CancellationToken cancellationToken)
    {
        try
        {
            await _queue.Writer.WriteAsync(item, cancellationToken).ConfigureAwait(false);
        }
        catch (ChannelClosedException)
        {
            throw Volatile.Read(ref _failure) ?? new OperationCanceledException();
        }
    }

    private async Task SendAllAsync()
    {
        // Requests do not belong to the trace that happened to create the batcher.
        Activity.Current = null;

        // A channel never continues a cancelable wait synchronously.
        using CancellationTokenRegistration stopping = _stop.Token.Register(() => _queue.Writer.TryComplete());
        var request = new List<Item>();
        try
        {
            while (await _queue.Reader.WaitToReadAsync(CancellationToken.None).ConfigureAwait(false))
            {
                TaskCompletionSource? flushed = Collect(request);
                if (flushed is null)
                {
                    await SendAsync(request).ConfigureAwait(false);
                    request.Clear();
                }
                else if (_stop.IsCancellationRequested)
                {
                    flushed.SetCanceled(_stop.Token);
                }
                else
                {
                    flushed.SetResult();
                }
            }
        }
        catch (Exception error)
        {
            Volatile.Write(ref _failure, error);
            _queue.Writer.TryComplete();
            while (_queue.Reader.TryRead(out Item dropped))
            {
                dropped.Flushed?.SetException(error);
            }
        }
    }

    /// <summary>Dequeues either a flush, which it returns, or the items of the next request.</summary>
    private TaskCompletionSource? Collect(List<Item> request)
    {
        // Large log entries make the reads of single messages expensive, so only a link of low bandwidth gets more bytes.
        int countMax = _sizer is { IsSlow: true } ? MessageBatchLimits.MessagesMax : _options.RequestMessagesMax;
        int bytesMax = _sizer is { IsSlow: true, Bytes: < RequestSizeMax } ? RequestSizeMax : _options.RequestBytesMax;
        long sizeMax = _sizer?.Bytes ?? long.MaxValue;
        (int count, long bytes, long size) = (0, 0, 0);
        while (_queue.Reader.TryPeek(out Item next))
        {
            count += next.Messages.Count;
            bytes += next.Bytes;
            size += next.Size;
            if (request.Count > 0 && !(count <= countMax && bytes <= bytesMax && size <= sizeMax && Joins(next)))
            {
                break;
            }

            _queue.Reader.TryRead(out _);
            if (next.Flushed is not null)
            {
                return next.Flushed;
            }

            request.Add(next);
        }

        return null;

        bool Joins(Item next) => next.Flushed is null
            && next.Messages[0].FirstTry == request[0].Messages[0].FirstTry
            && (next.Messages[0].ExpectedOffset ?? request[0].Messages[0].ExpectedOffset) is null
            && (TryJoin is null || TryJoin(request[0].State, next.State));
    }

    private async Task SendAsync(List<Item> request)
    {
        var states = new TState[request.Count];
        var messages = new SplittableMessages(request.Sum(item => item.Messages.Count));
        for (int i = 0; i < states.Length; i++)
        {
            states[i] = request[i].State;
            messages.AddRange(request[i].Messages);
        }

        BatchResult<TState> result;
        try
        {
            _stop.Token.ThrowIfCancellationRequested();
            long sentAt = Stopwatch.GetTimestamp();
            IReadOnlyList<PublishAnswer> results = request.Count == 1
                ? await PublishItemAsync(messages).ConfigureAwait(false)
                : await _publish(messages, _stop.Token).ConfigureAwait(false);
            result = Succeed(states, messages, results);
            _sizer?.NoteTransfer(request.Sum(item => item.Size), Stopwatch.GetElapsedTime(sentAt));
        }
        catch (WiberApiException error) when (request.Count > 1 && error.Code == WiberErrorCodes.SplitBatch)
        {
            await SendAsync(request[..(request.Count / 2)]).ConfigureAwait(false);
            await SendAsync(request[(request.Count / 2)..]).ConfigureAwait(false);
            return;
        }
        catch (WiberApiException error) when (request.Count > 1 && error.Results.Count == messages.Count)
        {
            await ReportEachAsync(request, [.. error.Results]).ConfigureAwait(false);
            return;
        }
        catch (Exception error)
            when (request.Count > 1
                && error is ArgumentException or WiberApiException { IsOfRequestItself: true, MayBeStored: false })
        {
            foreach (Item item in request)
            {
                await SendAsync([item]).ConfigureAwait(false);
            }

            return;
        }
        catch (Exception error)
        {
            _sizer?.NoteFailure();
            result = new BatchResult<TState>(states, [], error);
        }

        await _report(result).ConfigureAwait(false);
    }

    /// <summary>An injected fault can split an item too. Its result is then unknown if only the first part is acknowledged.</summary>
    private async Task<IReadOnlyList<PublishAnswer>> PublishItemAsync(SplittableMessages messages)
    {
        try
        {
            return await _publish(messages, _stop.Token).ConfigureAwait(false);
        }
        catch (WiberApiException split) when (split.Code == WiberErrorCodes.SplitBatch)
        {
            List<PublishAnswer> results = [];
            foreach (OutgoingMessage[] half in messages.Chunk((messages.Count + 1) / 2))
            {
                var part = new SplittableMessages(half.Length);
                part.AddRange(half);
                try
                {
                    results.AddRange(await PublishItemAsync(part).ConfigureAwait(false));
                }
                catch (WiberApiException error) when (results.Count > 0 && !error.MayBeStored)
                {
                    throw new WiberApiException(WiberErrorCodes.OutcomeUnknown, error.Status, error.Detail, error);
                }
            }

            return results;
        }
    }

    private async Task ReportEachAsync(List<Item> request, PublishAnswer[] results)
    {
        int next = 0;
        foreach (Item item in request)
        {
            PublishAnswer[] own = results[next..(next + item.Messages.Count)];
            next += own.Length;
            BatchResult<TState> result = IdConflicts.FindError(item.Messages, own) is { } conflict
                ? new BatchResult<TState>([item.State], [], conflict)
                : Succeed([item.State], item.Messages, own);
            await _report(result).ConfigureAwait(false);
        }
    }

    private BatchResult<TState> Succeed(TState[] states, IReadOnlyList<OutgoingMessage> messages, IReadOnlyList<PublishAnswer> results) =>
        new(states, HidesRetries ? PublishTally.HideRetries(messages, results) : results, null);

    /// <summary>Messages that stay together, or a flush.</summary>
    private readonly record struct Item(
        IReadOnlyList<OutgoingMessage> Messages, long Bytes, TState State, TaskCompletionSource? Flushed = null)
    {
        /// <summary>The approximate size in a request, which includes more than the payloads.</summary>
        public long Size { get; private init; } = Bytes;

        public static Item Of(OutgoingMessage message, TState state)
        {
            ArgumentNullException.ThrowIfNull(message);

            // The caller's activity does not reach the loop that sends the message.
            message = ClientTelemetry.IsTracing ? MessageSpans.AddContext([message])[0] : message;
            return new Item([message], message.Payload.Length, state) { Size = message.EstimateSize() };
        }
    }
}

/// <summary>Specifies the limits of a <see cref="MessageBatcher{TState}"/>.</summary>
/// <param name="queuedMax">The maximum number of queued items.</param>
/// <param name="requestMessagesMax">The maximum number of messages per request.</param>
/// <param name="requestBytesMax">The maximum payload bytes per request. A larger item is sent alone.</param>
internal sealed class MessageBatcherOptions(int queuedMax, int requestMessagesMax, int requestBytesMax)
{
    /// <summary>
    /// Gets a value indicating whether the caller's thread starts a request, and the thread that receives the response resumes the
    /// caller. This saves two thread switches, but a continuation that blocks then stops the batcher. The default is false.
    /// </summary>
    public bool AllowSynchronousContinuations { get; init; }

    /// <summary>
    /// Gets how long a request should take, or null (the default) for fixed limits. With a value, the size of a request follows the
    /// measured rate. On a slow link it can exceed the limits, up to 10,000 messages and 4 MiB.
    /// </summary>
    public TimeSpan? RequestDuration { get; init; }

    internal int QueuedMax => queuedMax;

    internal int RequestMessagesMax => requestMessagesMax;

    internal int RequestBytesMax => requestBytesMax;
}

/// <summary>Represents the result of one request of a <see cref="MessageBatcher{TState}"/>.</summary>
/// <typeparam name="TState">The caller's value for an item.</typeparam>
internal sealed class BatchResult<TState>
{
    internal BatchResult(IReadOnlyList<TState> states, IReadOnlyList<PublishAnswer> answers, Exception? error) =>
        (States, Answers, Error) = (states, answers, error);

    /// <summary>Gets the values of the request's items, in order.</summary>
    public IReadOnlyList<TState> States { get; }

    /// <summary>Gets the result of each message, in order. The list is empty if the request failed.</summary>
    public IReadOnlyList<PublishAnswer> Answers { get; }

    /// <summary>Gets the reason why the request failed, or null if it was acknowledged.</summary>
    public Exception? Error { get; }
}
