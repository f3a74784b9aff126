using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Api;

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
    /// <exception cref="WiberApiException">The message was rejected or was not acknowledged in time.</exception>
    public Task<PublishAnswer> PublishAsync(
        T message, string? key = null, string? id = null, CancellationToken cancellationToken = default);
}

/// <summary>A topic of the service's cluster.</summary>
internal sealed class Topic<T>(WiberClient client, TopicTypes types) : ITopic<T>
{
    public string Name { get; } = types.TopicOf(typeof(T));

    private readonly JsonTypeInfo<T> _json = types.JsonOf<T>();

    public async Task<PublishAnswer> PublishAsync(
        T message, string? key = null, string? id = null, CancellationToken cancellationToken = default)
    {
        var outgoing = new OutgoingMessage
        {
            Payload = JsonSerializer.SerializeToUtf8Bytes(message, _json),
            ContentType = "application/json",
            Key = key,
            Id = id,
        };
        using Activity? activity = MessageTrace.StartSend(Name);
        try
        {
            PublishAnswer answer = await client.PublishAsync(
                Name,
                outgoing with { Headers = MessageTrace.HeadersOf(activity ?? Activity.Current) },
                cancellationToken: cancellationToken).ConfigureAwait(false);
            MessageTrace.NotePlace(activity, answer.Partition, answer.Offset, answer.Id);
            return answer;
        }
        catch (Exception error)
        {
            MessageTrace.NoteError(activity, error);
            throw;
        }
    }
}
