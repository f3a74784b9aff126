namespace Wiber.Client.Publishing;

/// <summary>
/// Publishes to one topic for concurrent callers, in call order, with automatic batching. Messages queued while a request is in
/// flight are sent together in the next one, so batches grow with load and no timer adds latency. After a leader failure, one
/// request is retried rather than one per message. This type is thread-safe.
/// </summary>
public sealed class TopicPublisher : IAsyncDisposable
{
    private readonly MessageBatcher<TaskCompletionSource<PublishAnswer>> _batcher;
    private readonly TopicPublisherOptions _options;
    private readonly WiberClient? _client;
    private long _lastTimeout = long.MinValue;

    /// <summary>Initializes a new instance for a topic.</summary>
    /// <param name="client">The client that sends the requests. It must outlive the publisher.</param>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="options">The publisher options, or null to use the defaults.</param>
    public TopicPublisher(WiberClient client, string topic, TopicPublisherOptions? options = null)
        : this(
            (messages, token) => client.PublishAsync(topic, messages, options?.Acks, options?.Partition, token),
            options ?? new TopicPublisherOptions(),
            client)
    {
    }

    internal TopicPublisher(
        Func<IReadOnlyList<OutgoingMessage>, CancellationToken, Task<IReadOnlyList<PublishAnswer>>> publish,
        TopicPublisherOptions options,
        WiberClient? client = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.WaitingMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestMessagesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestBytesMax, 1);
        (_options, _client) = (options, client);
        var limits = new MessageBatcherOptions(options.WaitingMax, options.RequestMessagesMax, options.RequestBytesMax)
        {
            RequestDuration = options.HasFixedLimits ? null : client?.TransferDuration,
        };
        _batcher = new MessageBatcher<TaskCompletionSource<PublishAnswer>>(publish, Complete, limits);
    }

    /// <summary>
    /// Publishes a message, and completes when it is acknowledged. If the queue is full, the call first waits for space.
    /// Retries within the call never create duplicates.
    /// </summary>
    /// <param name="message">The message. Do not modify its payload until the call completes.</param>
    /// <param name="cancellationToken">The token to stop waiting. The message might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// The message was rejected or was not acknowledged in time; see <see cref="WiberApiException.MayBeStored"/>.
    /// <see cref="WiberApiException.Unacknowledged"/> contains the whole request, including the messages of other callers.
    /// Resend them with
    /// <see cref="WiberClient.PublishAsync(string, IReadOnlyList{OutgoingMessage}, Acks?, int?, CancellationToken)"/>; they are
    /// stored once even if several callers do so.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The payload does not match its content type, or a field is not valid Unicode.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The publisher has been disposed.</exception>
    public async Task<PublishAnswer> PublishAsync(OutgoingMessage message, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(message);
        var pending = new TaskCompletionSource<PublishAnswer>(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await _batcher.AddAsync(message, pending, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new ObjectDisposedException(nameof(TopicPublisher));
        }

        return await pending.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Stops accepting messages, and completes when all queued messages are acknowledged or have failed. After
    /// <see cref="TopicPublisherOptions.ClosePatience"/>, the remaining ones fail with
    /// <see cref="OperationCanceledException"/>.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        long start = Environment.TickCount64;
        Task completed = _batcher.CompleteAsync(_options.CloseDeadline ?? Timeout.InfiniteTimeSpan);
        TimeSpan left = _options.CloseDeadline is null ? _options.CloseIdleMax : Timeout.InfiniteTimeSpan;
        do
        {
            await completed.WaitAsync(left).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // Once this publisher's own requests time out, the client's progress is that of other callers.
            long progress = Volatile.Read(ref _lastTimeout) >= start ? 0 : _client?.LastProgress ?? 0;
            long idleMs = Environment.TickCount64 - Math.Max(start, progress);
            left = _options.CloseIdleMax - TimeSpan.FromMilliseconds(idleMs);
        }
        while (!completed.IsCompleted && left > TimeSpan.Zero);

        await _batcher.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Each caller decides what its failure means, so the publisher always continues.</summary>
    private ValueTask Complete(BatchResult<TaskCompletionSource<PublishAnswer>> result)
    {
        if (result.Error is WiberApiException { IsTransient: true })
        {
            Volatile.Write(ref _lastTimeout, Environment.TickCount64);
        }

        for (int i = 0; i < result.States.Count; i++)
        {
            TaskCompletionSource<PublishAnswer> pending = result.States[i];
            if (result.Error is null)
            {
                pending.SetResult(result.Answers[i]);
            }
            else if (result.Error is OperationCanceledException)
            {
                pending.SetCanceled();
            }
            else
            {
                pending.SetException(result.Error);

                // A caller that stopped waiting never observes the exception.
                _ = pending.Task.Exception;
            }
        }

        return ValueTask.CompletedTask;
    }
}

/// <summary>Specifies the acknowledgement level and limits of a <see cref="TopicPublisher"/>.</summary>
public sealed record TopicPublisherOptions
{
    private readonly int? _requestMessagesMax;
    private readonly int? _requestBytesMax;

    /// <summary>Gets the acknowledgement level, or null to use the topic's setting.</summary>
    public Acks? Acks { get; init; }

    /// <summary>Gets the partition, or null to let the node choose, by key if there is one.</summary>
    public int? Partition { get; init; }

    /// <summary>Gets the maximum number of queued messages. Further calls wait for space. The default is 10,000.</summary>
    public int WaitingMax { get; init; } = 10_000;

    /// <summary>
    /// Gets the maximum number of messages per request. The default is 1,000. Unless you set this or <see cref="RequestBytesMax"/>,
    /// requests on a slow link are sized to take about 2 seconds instead, with up to 10,000 messages and 4 MiB.
    /// </summary>
    public int RequestMessagesMax
    {
        get => _requestMessagesMax ?? 1_000;
        init => _requestMessagesMax = value;
    }

    /// <summary>Gets the maximum payload bytes per request. A larger message is sent alone. The default is 1 MiB.</summary>
    public int RequestBytesMax
    {
        get => _requestBytesMax ?? 1024 * 1024;
        init => _requestBytesMax = value;
    }

    /// <summary>
    /// Gets how long disposal waits for queued messages to be acknowledged. A value that you set is a deadline. By default,
    /// disposal waits until the client has made no progress for 10 seconds.
    /// </summary>
    public TimeSpan ClosePatience
    {
        get => CloseDeadline ?? CloseIdleMax;
        init => CloseDeadline = value;
    }

    internal bool HasFixedLimits => (_requestMessagesMax ?? _requestBytesMax) is not null;

    /// <summary>The value of <see cref="ClosePatience"/> if the caller set it.</summary>
    internal TimeSpan? CloseDeadline { get; private init; }

    internal TimeSpan CloseIdleMax { get; init; } = TimeSpan.FromSeconds(10);
}
