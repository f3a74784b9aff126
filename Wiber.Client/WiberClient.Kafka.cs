using Wiber.Client.Consuming;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Gets the id and the live brokers of the Kafka cluster behind a Kafka bridge.</summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>A node for each broker, with its id and a <c>kafka://host:port</c> URL.</returns>
    /// <exception cref="InvalidOperationException">This client is connected to Wiber nodes.</exception>
    /// <exception cref="WiberApiException">The Kafka cluster did not respond in time.</exception>
    public async Task<ClusterStatus> GetKafkaBrokersAsync(CancellationToken cancellationToken = default)
    {
        if (_options.Kafka is null)
        {
            throw new InvalidOperationException($"this client is connected to Wiber nodes; call {nameof(GetClusterStatusAsync)}");
        }

        byte[] body = await _sender.SendAsync(Get("/v1/brokers", TimeSpan.Zero), cancellationToken).ConfigureAwait(false);
        return Read(body, WiberJsonContext.Default.ClusterStatus);
    }

    /// <summary>
    /// Rejects retry options that Kafka lacks before the consumer joins, instead of at its first failed message.
    /// </summary>
    internal void RequireSupported(RetryOptions? retry)
    {
        if (_options.Kafka is not null && retry is { Attempts: not null } or { DeadLetterTopic: not null })
        {
            throw new WiberApiException(
                WiberErrorCodes.NeedsWiber,
                null,
                "attempt limits and dead letters require a Wiber cluster, because Apache Kafka does not count delivery attempts; "
                    + "remove these options to retry indefinitely");
        }
    }
}
