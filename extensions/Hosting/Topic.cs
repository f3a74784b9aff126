using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Api;

namespace Wiber.Client.Hosting;

/// <summary>A topic whose messages are of one type. Tests of a service can have one of their own.</summary>
/// <typeparam name="T">The type.</typeparam>
public interface ITopic<T>
{
    /// <summary>The topic's name.</summary>
    public string Name { get; }

    /// <summary>Publishes a message. It is on the disks of a majority of nodes when this ends.</summary>
    /// <param name="message">The message; it is written as JSON.</param>
    /// <param name="key">Messages with the same key keep their order. Null for none.</param>
    /// <param name="id">The same id is stored once, however often it is sent. Null lets the node give one.</param>
    /// <param name="cancellationToken">Gives up; the message may be stored.</param>
    /// <exception cref="WiberApiException">It was refused, or not acknowledged in time.</exception>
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
