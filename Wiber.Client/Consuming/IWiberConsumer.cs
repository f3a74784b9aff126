namespace Wiber.Client.Consuming;

#pragma warning disable RS0026 // The overloads are those of GroupConsumer.

/// <summary>Defines the methods of <see cref="GroupConsumer"/> that process messages, so that tests can substitute them.</summary>
public interface IWiberConsumer : IAsyncDisposable
{
    /// <inheritdoc cref="GroupConsumer.ReceiveAsync"/>
    public IAsyncEnumerable<Message> ReceiveAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc cref="GroupConsumer.HandleAsync"/>
    public Task HandleAsync(Func<Message, CancellationToken, Task> handle, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="GroupConsumer.FailAsync"/>
    public Task<MessageFailure> FailAsync(string reason, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="GroupConsumer.MarkDone"/>
    public void MarkDone();

    /// <inheritdoc cref="GroupConsumer.CommitAsync(CancellationToken)"/>
    public Task CommitAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc cref="GroupConsumer.CommitAsync(Message, CancellationToken)"/>
    public Task CommitAsync(Message message, CancellationToken cancellationToken = default);
}
