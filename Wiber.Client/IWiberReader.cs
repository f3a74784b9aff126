namespace Wiber.Client;

/// <summary>Defines the reading methods of <see cref="WiberClient"/>, so that tests can substitute them.</summary>
public interface IWiberReader
{
    /// <inheritdoc cref="WiberClient.FetchAsync"/>
    public Task<FetchAnswer> FetchAsync(
        string topic,
        FetchStart start,
        int limit = 100,
        TimeSpan? wait = null,
        int? partition = null,
        MessageFilter? filter = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimestampOrder? order = null,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="WiberClient.ReceiveAsync(string, FetchStart, int?, MessageFilter, CancellationToken)"/>
    public IAsyncEnumerable<Message> ReceiveAsync(
        string topic, FetchStart start, int? partition = null, MessageFilter? filter = null, CancellationToken cancellationToken = default);
}
