using System.Diagnostics;
using System.Threading.Channels;
using Wiber.Client.Api;

namespace Wiber.Client.Publishing;

/// <summary>
/// Publishes to one topic for concurrent callers, in call order, with automatic batching. Messages queued while a request is in
/// flight are sent together in the next one, so batches grow with load and no timer adds latency. After a leader failure, one
/// request is retried rather than one per message. This type is thread-safe.
/// </summary>
public sealed class TopicPublisher : IAsyncDisposable
{
    private readonly Channel<PendingPublish> _waiting;
    private readonly Func<IReadOnlyList<OutgoingMessage>, CancellationToken, Task<IReadOnlyList<PublishAnswer>>> _publish;
    private readonly TopicPublisherOptions _options;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _run;

    /// <summary>Initializes a new instance for a topic.</summary>
    /// <param name="client">The client that sends the requests. It must outlive the publisher.</param>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="options">The publisher options, or null to use the defaults.</param>
    public TopicPublisher(WiberClient client, string topic, TopicPublisherOptions? options = null)
        : this(
            (messages, token) => client.PublishAsync(topic, messages, options?.Acks, options?.Partition, token),
            options ?? new TopicPublisherOptions())
    {
    }

    internal TopicPublisher(
        Func<IReadOnlyList<OutgoingMessage>, CancellationToken, Task<IReadOnlyList<PublishAnswer>>> publish,
        TopicPublisherOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.WaitingMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestMessagesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestBytesMax, 1);
        _publish = publish;
        _options = options;
        _waiting = Channel.CreateBounded<PendingPublish>(
            new BoundedChannelOptions(options.WaitingMax) { SingleReader = true });
        _run = Task.Run(RunAsync);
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
        var pending = new PendingPublish(message);
        try
        {
            await _waiting.Writer.WriteAsync(pending, cancellationToken).ConfigureAwait(false);
        }
        catch (ChannelClosedException)
        {
            throw new ObjectDisposedException(nameof(TopicPublisher));
        }

        return await pending.Answer.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Stops accepting messages, and completes when all queued messages are acknowledged or have failed. After
    /// <see cref="TopicPublisherOptions.ClosePatience"/>, the remaining ones fail with
    /// <see cref="OperationCanceledException"/>.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (_waiting.Writer.TryComplete())
        {
            _stop.CancelAfter(_options.ClosePatience);
        }

        await _run.ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        var request = new List<PendingPublish>();
        while (await _waiting.Reader.WaitToReadAsync(CancellationToken.None).ConfigureAwait(false))
        {
            Gather(request);
            await SendAsync(request).ConfigureAwait(false);
            request.Clear();
        }
    }

    /// <summary>Takes what waits, as much as a request may have, and at least one.</summary>
    private void Gather(List<PendingPublish> request)
    {
        long bytes = 0;
        while (request.Count < _options.RequestMessagesMax && _waiting.Reader.TryPeek(out PendingPublish? next))
        {
            bytes += next.Message.Payload.Length;
            if (request.Count > 0
                && (bytes > _options.RequestBytesMax || next.Message.FirstTry != request[0].Message.FirstTry))
            {
                return;
            }

            bool isTaken = _waiting.Reader.TryRead(out PendingPublish? taken);
            Debug.Assert(isTaken && ReferenceEquals(next, taken), "there is one reader");
            request.Add(next);
        }
    }

    private async Task SendAsync(IReadOnlyList<PendingPublish> request)
    {
        try
        {
            IReadOnlyList<PublishAnswer> answers =
                await _publish([.. request.Select(pending => pending.Message)], _stop.Token).ConfigureAwait(false);
            for (int i = 0; i < request.Count; i++)
            {
                request[i].Acknowledge(answers[i]);
            }
        }
        catch (Exception error)
            when (request.Count > 1 && error is (ArgumentException or WiberApiException { IsOfRequestItself: true }))
        {
            // A request is refused as a whole. Each message on its own hears what is wrong with it, and the others are stored.
            foreach (PendingPublish pending in request)
            {
                await SendAsync([pending]).ConfigureAwait(false);
            }
        }
        catch (Exception error)
        {
            // Whoever waits for a message decides what its failure means; the publisher goes on with the next.
            foreach (PendingPublish pending in request)
            {
                pending.Fail(error);
            }
        }
    }
}

/// <summary>Specifies the acknowledgement level and limits of a <see cref="TopicPublisher"/>.</summary>
public sealed record TopicPublisherOptions
{
    /// <summary>Gets the acknowledgement level, or null to use the topic's setting.</summary>
    public Acks? Acks { get; init; }

    /// <summary>Gets the partition, or null to let the node choose, by key if there is one.</summary>
    public int? Partition { get; init; }

    /// <summary>Gets the maximum number of queued messages. Further calls wait for space. The default is 10,000.</summary>
    public int WaitingMax { get; init; } = 10_000;

    /// <summary>Gets the maximum number of messages per request. The default is 1,000.</summary>
    public int RequestMessagesMax { get; init; } = 1_000;

    /// <summary>Gets the maximum payload bytes per request. A larger message is sent alone. The default is 1 MiB.</summary>
    public int RequestBytesMax { get; init; } = 1024 * 1024;

    /// <summary>Gets how long disposal waits for queued messages to be acknowledged. The default is 10 seconds.</summary>
    public TimeSpan ClosePatience { get; init; } = TimeSpan.FromSeconds(10);
}

/// <summary>A message that waits for its acknowledgement, and for whom it does.</summary>
internal sealed class PendingPublish(OutgoingMessage message)
{
    private readonly TaskCompletionSource<PublishAnswer> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public OutgoingMessage Message => message;

    public Task<PublishAnswer> Answer => _answer.Task;

    public void Acknowledge(PublishAnswer answer) => _answer.TrySetResult(answer);

    public void Fail(Exception error)
    {
        if (error is OperationCanceledException)
        {
            _answer.TrySetCanceled();
            return;
        }

        _answer.TrySetException(error);

        // Who stopped waiting before has no use for it.
        _ = _answer.Task.Exception;
    }
}
