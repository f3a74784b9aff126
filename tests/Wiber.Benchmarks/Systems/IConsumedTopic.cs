namespace Wiber.Benchmarks.Systems;

/// <summary>A topic with a durable consumer, which acknowledges or commits a message after its handler has returned.</summary>
internal interface IConsumedTopic
{
    /// <summary>Handles messages one at a time, on a new connection, until <paramref name="stop"/>.</summary>
    public Task ConsumeAsync(Action<ReadOnlyMemory<byte>> handle, CancellationToken stop);
}
