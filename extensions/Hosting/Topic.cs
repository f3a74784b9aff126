using System.Text.Json.Serialization.Metadata;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Hosting;

/// <summary>A topic of the service's cluster.</summary>
internal sealed class Topic<T>(IWiberPublisher publisher, TopicTypes types) : ITopic<T>
{
    public string Name { get; } = types.TopicOf(typeof(T));

    private readonly JsonTypeInfo<T> _json = types.JsonOf<T>();

    public Task<PublishAnswer> PublishAsync(
        T message, string? key = null, string? id = null, CancellationToken cancellationToken = default) =>
        PublishMessageAsync(new TopicMessage<T>(message) { Key = key, Id = id }, cancellationToken);

    public async Task<PublishAnswer> PublishMessageAsync(TopicMessage<T> message, CancellationToken cancellationToken = default)
    {
        OutgoingMessage outgoing = Serialize(message);
        return await (MessageTrace.IsActive
            ? TraceAsync(outgoing, cancellationToken)
            : publisher.PublishAsync(Name, outgoing, cancellationToken: cancellationToken)).ConfigureAwait(false);
    }

    public async Task<IReadOnlyList<PublishAnswer>> PublishBatchAsync(
        IEnumerable<TopicMessage<T>> messages, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(messages);
        return await MessageSpans.SendAsync(
            MessageTrace.Source,
            Name,
            [.. messages.Select(Serialize)],
            traced => publisher.PublishAsync(Name, traced, cancellationToken: cancellationToken)).ConfigureAwait(false);
    }

    private Task<PublishAnswer> TraceAsync(OutgoingMessage message, CancellationToken cancellationToken) => MessageSpans.SendAsync(
        MessageTrace.Source, Name, [message], traced => publisher.PublishAsync(Name, traced[0], cancellationToken: cancellationToken));

    private OutgoingMessage Serialize(TopicMessage<T> message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return message.Serialize(_json);
    }
}
