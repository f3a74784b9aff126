namespace Wiber.Client.Hosting;

/// <summary>Represents a topic whose messages have a single type. Tests can substitute their own implementation.</summary>
/// <typeparam name="T">The message type.</typeparam>
public interface ITopic<T>
{
    /// <summary>Gets the topic name.</summary>
    public string Name { get; }

    /// <summary>Publishes a message. When the task completes, the message is on disk on a majority of nodes.</summary>
    /// <param name="message">The message, which is serialized as JSON.</param>
    /// <param name="key">The message key, or null. Messages with the same key keep their order.</param>
    /// <param name="id">The deduplication ID: messages with the same ID are stored once. If null, the node assigns one.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The message might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// The message was rejected or was not acknowledged in time, or its ID belongs to another payload.
    /// </exception>
    public Task<PublishAnswer> PublishAsync(
        T message, string? key = null, string? id = null, CancellationToken cancellationToken = default);

    // These are not overloads, which would make the released call PublishAsync(message, null) ambiguous.

    /// <summary>Publishes a message with headers or a delay, or a tombstone.</summary>
    /// <remarks>The default implementation calls <see cref="PublishAsync"/>.</remarks>
    /// <param name="message">The message.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The message might still be stored.</param>
    /// <exception cref="WiberApiException">The message was rejected or was not acknowledged in time.</exception>
    /// <exception cref="NotSupportedException">The default implementation received more than a value, a key and an ID.</exception>
    public Task<PublishAnswer> PublishMessageAsync(TopicMessage<T> message, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(message);
        return message.IsPlain
            ? PublishAsync(message.Value!, message.Key, message.Id, cancellationToken)
            : throw new NotSupportedException(
                $"{GetType().Name} can publish only a value with a key and an ID; implement ITopic<T>.PublishMessageAsync in it");
    }

    /// <summary>Publishes messages in one request. Each partition stores its messages atomically and in order.</summary>
    /// <remarks>The default implementation calls <see cref="PublishMessageAsync"/> for each message.</remarks>
    /// <param name="messages">Up to 10,000 messages. Give each an ID if you retry a failed call.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The messages might still be stored.</param>
    /// <returns>One result per message, in the same order.</returns>
    /// <exception cref="WiberApiException">The messages were rejected or were not acknowledged in time.</exception>
    public async Task<IReadOnlyList<PublishAnswer>> PublishBatchAsync(
        IEnumerable<TopicMessage<T>> messages, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(messages);
        var results = new List<PublishAnswer>();
        foreach (TopicMessage<T> message in messages)
        {
            results.Add(await PublishMessageAsync(message, cancellationToken).ConfigureAwait(false));
        }

        return results;
    }
}
