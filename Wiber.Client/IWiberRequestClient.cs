namespace Wiber.Client;

/// <summary>Defines the request-reply methods of <see cref="WiberClient"/>, so that tests can substitute them.</summary>
public interface IWiberRequestClient
{
    /// <inheritdoc cref="WiberClient.RequestAsync"/>
    public Task<Message> RequestAsync(
        string topic, OutgoingMessage request, RequestOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="WiberClient.ReplyAsync"/>
    public Task<PublishAnswer> ReplyAsync(Message request, OutgoingMessage answer, CancellationToken cancellationToken = default);
}
