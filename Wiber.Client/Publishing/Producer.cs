using System.Collections.Concurrent;
using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Client.Telemetry;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Publishing;

/// <summary>
/// The idempotent producer of a client. A single message, a list, a batch and jobs all take the same steps: get a sequence number,
/// encode, send with failover, and decode. Every retry repeats the number, so the nodes store the messages once. A rejection is final.
/// </summary>
/// <param name="sender">Sends requests with failover.</param>
/// <param name="options">The client's options.</param>
/// <param name="limit">See <see cref="ApiRequest.Limit"/>.</param>
/// <param name="connections">Null for a client that shares the connections of another one.</param>
/// <param name="correctTimestamps">Implements <see cref="WiberClientOptions.CorrectTimestamps"/>.</param>
internal sealed class Producer(
    RequestSender sender, WiberClientOptions options, SemaphoreSlim limit, PublishConnections? connections,
    Func<IReadOnlyList<OutgoingMessage>, CancellationToken, ValueTask<IReadOnlyList<OutgoingMessage>>> correctTimestamps) : IDisposable
{
    private const int BuffersMax = 16;

    private readonly ConcurrentBag<MessageBatchWriter> _buffers = [];
    private volatile PublishWindow _window = new();

    public ulong Id => _window.ProducerId;

    public SemaphoreSlim Limit => limit;

    public void RenewId() => Interlocked.Exchange(ref _window, new PublishWindow()).Retire();

    /// <summary>Publishes at least one message.</summary>
    public Task<T> PublishAsync<T>(PublishRequest<T> request, IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken) =>
        ClientTelemetry.RecordsSend ? RecordAsync(request, messages, cancellationToken) : SendAsync(request, messages, cancellationToken);

    /// <summary>Takes the next sequence number, and waits if the window is full. The caller must close the number.</summary>
    public async ValueTask<(PublishWindow Window, PublishIdentity Identity)> OpenSequenceAsync(
        IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
    {
        PublishWindow window = _window;
        PublishIdentity? identity = window.TryOpen();
        CallBudget? budget = null;
        try
        {
            while (identity is null)
            {
                window = _window;
                budget ??= sender.Policy.Run(CreateBudget);
                identity = await sender.Policy.WaitInQueueAsync(budget, window.TryOpenAsync, cancellationToken).ConfigureAwait(false);
            }

            return (window, identity.Value);
        }
        catch (OperationCanceledException error)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var overloaded = new WiberApiException(
                WiberErrorCodes.Overloaded,
                null,
                $"the message was not sent: the limit of {PublishWindow.Size} publishes since the oldest unacknowledged one was reached; retry later",
                error);
            overloaded.NotePublish(messages, default, isResend: false);
            throw overloaded;
        }
    }

    public void Dispose()
    {
        connections?.Dispose();
        _window.Dispose();
    }

    /// <summary>Returns the sequence number of an earlier call that did not learn whether the messages were stored, or null.</summary>
    private static PublishIdentity? FindFirstTry(IReadOnlyList<OutgoingMessage> messages, int? partition)
    {
        PublishIdentity? first = messages[0].FirstTry;
        for (int i = 1; i < messages.Count; i++)
        {
            if (messages[i].FirstTry != first)
            {
                throw new ArgumentException(
                    "the messages do not all come from the same failed publish call (their FirstTry values differ); "
                        + "resend the unacknowledged messages of one failed call together, without other messages",
                    nameof(messages));
            }
        }

        return partition is null || first is null || first.Value.Partition == partition
            ? first
            : throw new ArgumentException(
                $"cannot resend to partition {partition}: the partition of the first attempt was "
                    + $"{first.Value.Partition?.ToString(CultureInfo.InvariantCulture) ?? "chosen by the node"}; "
                    + "retry with the original arguments to avoid duplicates",
                nameof(partition));
    }

    private CallBudget CreateBudget(ClientPolicy policy) => new(policy, options.CallTimeout, policy.Time.Now);

    /// <summary>A method of its own, so that a publish without a listener allocates no closure.</summary>
    private Task<T> RecordAsync<T>(PublishRequest<T> request, IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken) =>
        ClientTelemetry.SendAsync(request.Target.Name, messages, traced => SendAsync(request, traced, cancellationToken));

    private async Task<T> SendAsync<T>(PublishRequest<T> request, IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
    {
        bool isSplittable = messages is SplittableMessages and [{ FirstTry: null }, _, ..];
        messages = await correctTimestamps(messages, cancellationToken).ConfigureAwait(false);
        long start = options.Time.NowMs();
        bool isConcurrent = _window.HasInFlight;
        PublishIdentity? firstTry = FindFirstTry(messages, request.Target.Partition);
        PublishIdentity identity = firstTry ?? default;
        PublishWindow? window = null;
        if (firstTry is null)
        {
            (window, identity) = await OpenSequenceAsync(messages, cancellationToken).ConfigureAwait(false);
            identity = identity with { Partition = request.Target.Partition };
        }

        bool wasUnconfirmed = firstTry is not null;
        try
        {
            (Uri Node, Attempt Attempt)? pipelined = null;
            if (connections is not null && request.MayPipeline && messages is [{ FirstTry: null } only])
            {
                pipelined = await connections.TryPublishAsync(request.Target, only, identity, isConcurrent, start, cancellationToken).ConfigureAwait(false);
            }

            if (pipelined?.Attempt is { Outcome: AttemptOutcome.Answered } acknowledged)
            {
                return request.Decode(acknowledged, messages);
            }

            // The retry loop takes a failed attempt on the connection as its first one, and decides whether to fail over.
            var post = new ApiRequest
            {
                Method = HttpMethod.Post,
                PathAndQuery = "",
                Timeout = options.CallTimeout,
                AttemptTimeout = options.AttemptTimeout,
                Limit = limit,
                Start = start,
                First = pipelined,
                IsResend = wasUnconfirmed,
                Hint = isSplittable && request is MessagesRequest ? PublishHint.Splittable : null,
            };
            MessageBatchWriter buffer = _buffers.TryTake(out MessageBatchWriter? free) ? free : new(headroomBytes: BatchFrame.HeaderBytes);
            Attempt response = await sender.ExchangeAsync(request.Encode(post, messages, identity, buffer), cancellationToken).ConfigureAwait(false);

            // After a failure, an abandoned attempt may still be reading the buffer.
            if (_buffers.Count < BuffersMax)
            {
                _buffers.Add(buffer);
            }

            wasUnconfirmed |= response.FollowsUnconfirmed;
            return request.Decode(response, messages);
        }
        catch (WiberApiException error) when (error.Results is [])
        {
            WiberApiException failure = error.Code == WiberErrorCodes.InvalidAnswer
                ? new WiberApiException(WiberErrorCodes.OutcomeUnknown, error.Status, error.Message, error)
                : error;
            failure.NotePublish(messages, identity, wasUnconfirmed);
            if (failure.MayBeStored && window is not null)
            {
                // Nodes remember only a producer's latest numbers, and the caller may resend this one much later.
                Interlocked.CompareExchange(ref _window, new PublishWindow(), window);
                window.Retire();
            }

            if (failure != error)
            {
                throw failure;
            }

            throw;
        }
        finally
        {
            window?.Close(identity.Sequence);
        }
    }
}
