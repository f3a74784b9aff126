using Wiber.Client.Publishing;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    internal const string BatchesPath = "/v1/batches";

    /// <summary>
    /// Publishes a message, and completes when it is acknowledged. Retries within the call never create duplicates. A second
    /// call publishes a second message, unless the message has its own <see cref="OutgoingMessage.Id"/> or comes from
    /// <see cref="WiberApiException.Unacknowledged"/>.
    /// </summary>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="message">The message.</param>
    /// <param name="acks">The acknowledgement level, or null to use the topic's setting, which is quorum by default.</param>
    /// <param name="partition">The partition, or null to let the node choose.</param>
    /// <param name="cancellationToken">
    /// The token to cancel the operation. The message might still be stored, so resending it is safe only if it has an ID.
    /// </param>
    /// <exception cref="WiberApiException">
    /// The message was rejected or was not acknowledged in time; see <see cref="WiberApiException.MayBeStored"/>. To retry,
    /// publish <see cref="WiberApiException.Unacknowledged"/>. An ID that belongs to another payload is an
    /// <see cref="WiberErrorCodes.IdConflict"/>.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The payload does not match its content type, a field is not valid Unicode, or the message was first sent to another
    /// partition.
    /// </exception>
    public async Task<PublishAnswer> PublishAsync(
        string topic, OutgoingMessage message, Acks? acks = null, int? partition = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(message);
        return (await PublishAsync(new PublishTarget(topic, acks, partition), [message], cancellationToken).ConfigureAwait(false))[0];
    }

    /// <summary>
    /// Publishes messages in one request, and completes when all are acknowledged. Each partition stores its messages atomically
    /// and in order. Retries within the call never create duplicates; across calls, the rules for a single message apply.
    /// </summary>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="messages">The messages. Nodes limit their number and size.</param>
    /// <param name="acks">The acknowledgement level, or null to use the topic's setting.</param>
    /// <param name="partition">The partition, or null to let the node choose.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The messages might still be stored.</param>
    /// <returns>One result per message, in the same order.</returns>
    /// <exception cref="WiberApiException">
    /// The messages were rejected or were not acknowledged in time; see <see cref="WiberApiException.MayBeStored"/>. To retry,
    /// publish all of <see cref="WiberApiException.Unacknowledged"/> in one call. After <see cref="WiberErrorCodes.IdConflict"/>,
    /// the other messages are stored.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// A payload does not match its content type, a field is not valid Unicode, the messages were first sent in different
    /// requests, or one of several messages has an <see cref="OutgoingMessage.ExpectedOffset"/>.
    /// </exception>
    public async Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        string topic, IReadOnlyList<OutgoingMessage> messages, Acks? acks = null, int? partition = null, CancellationToken cancellationToken = default) =>
        await PublishAsync(new PublishTarget(topic, acks, partition), messages, cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Publishes messages to one partition as an encoded batch, for high throughput, and completes when the batch is
    /// acknowledged. The messages are stored atomically at consecutive offsets, and retries within the call never create
    /// duplicates. Payloads are not validated against their content type.
    /// </summary>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="partition">The zero-based partition.</param>
    /// <param name="messages">1 to 10,000 messages, at most 8 MiB in total. Do not modify them until the call completes.</param>
    /// <param name="acks">The acknowledgement level, or null to use the topic's setting.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The messages might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// The batch was rejected or was not acknowledged in time; see <see cref="WiberApiException.MayBeStored"/> and
    /// <see cref="WiberApiException.Unacknowledged"/>.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The topic name or a message exceeds a limit, or the messages were first sent in different requests. Nothing was sent.
    /// </exception>
    public async Task<BatchPublishAnswer> PublishBatchAsync(
        string topic, int partition, IReadOnlyList<OutgoingMessage> messages, Acks? acks = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(messages);
        ArgumentOutOfRangeException.ThrowIfZero(messages.Count, nameof(messages));
        return await _producer.PublishAsync(new BatchRequest(new(topic, acks, partition)), messages, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Publishes messages to a topic, or jobs to a queue.</summary>
    internal Task<IReadOnlyList<PublishAnswer>> PublishAsync(PublishTarget target, IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(messages);
        if (target.IsQueue)
        {
            ArgumentException.ThrowIfNullOrEmpty(target.Name, "queue");
            RequireQueues();
        }

        return messages.Count > 0
            ? _producer.PublishAsync(new MessagesRequest(target, isForKafka: _options.Kafka is not null), messages, cancellationToken)
            : PublishEmptyAsync(target, cancellationToken);
    }

    /// <summary>A mistyped queue also fails if there are no jobs.</summary>
    private async Task<IReadOnlyList<PublishAnswer>> PublishEmptyAsync(PublishTarget target, CancellationToken cancellationToken)
    {
        if (target.IsQueue)
        {
            await GetQueueAsync(target.Name, cancellationToken).ConfigureAwait(false);
        }

        return [];
    }
}
