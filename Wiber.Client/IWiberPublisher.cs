namespace Wiber.Client;

#pragma warning disable RS0026 // The overloads are those of WiberClient.

/// <summary>Defines the publishing methods of <see cref="WiberClient"/>, so that tests can substitute them.</summary>
public interface IWiberPublisher
{
    /// <inheritdoc cref="WiberClient.PublishAsync(string, OutgoingMessage, Acks?, int?, CancellationToken)"/>
    public Task<PublishAnswer> PublishAsync(
        string topic, OutgoingMessage message, Acks? acks = null, int? partition = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="WiberClient.PublishAsync(string, IReadOnlyList{OutgoingMessage}, Acks?, int?, CancellationToken)"/>
    public Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        string topic,
        IReadOnlyList<OutgoingMessage> messages,
        Acks? acks = null,
        int? partition = null,
        CancellationToken cancellationToken = default);
}
