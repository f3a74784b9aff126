namespace Wiber.Client.Hosting;

/// <summary>
/// Provides the client's interfaces to the container. If a factory returned the client itself, the container would dispose it,
/// even an instance that the application registered and owns.
/// </summary>
internal sealed class ClientAdapter(WiberClient client) : IWiberPublisher, IWiberReader, IWiberRequestClient
{
    public Task<PublishAnswer> PublishAsync(
        string topic, OutgoingMessage message, Acks? acks, int? partition, CancellationToken cancellationToken) =>
        client.PublishAsync(topic, message, acks, partition, cancellationToken);

    public Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        string topic, IReadOnlyList<OutgoingMessage> messages, Acks? acks, int? partition, CancellationToken cancellationToken) =>
        client.PublishAsync(topic, messages, acks, partition, cancellationToken);

    public Task<FetchAnswer> FetchAsync(
        string topic,
        FetchStart start,
        int limit,
        TimeSpan? wait,
        int? partition,
        MessageFilter? filter,
        ReadConsistency consistency,
        TimestampOrder? order,
        CancellationToken cancellationToken) =>
        client.FetchAsync(topic, start, limit, wait, partition, filter, consistency, order, cancellationToken);

    public IAsyncEnumerable<Message> ReceiveAsync(
        string topic, FetchStart start, int? partition, MessageFilter? filter, CancellationToken cancellationToken) =>
        client.ReceiveAsync(topic, start, partition, filter, cancellationToken);

    public Task<Message> RequestAsync(
        string topic, OutgoingMessage request, RequestOptions? options, CancellationToken cancellationToken) =>
        client.RequestAsync(topic, request, options, cancellationToken);

    public Task<PublishAnswer> ReplyAsync(Message request, OutgoingMessage answer, CancellationToken cancellationToken) =>
        client.ReplyAsync(request, answer, cancellationToken);
}
