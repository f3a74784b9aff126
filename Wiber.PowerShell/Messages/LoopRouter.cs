using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Sends the first message of each call to the same partition if it has no key, so that a loop keeps its order. That is the
/// partition of a producer's first request. A new producer for every call would select it too, but a fast loop would then evict
/// other producers from the partition's deduplication state.
/// </summary>
internal sealed class LoopRouter(WiberClient client)
{
    private readonly ConcurrentDictionary<string, int> _partitions = new(StringComparer.Ordinal);

    public Task<PublishAnswer> PublishAsync(string topic, OutgoingMessage message, Acks? acks, CancellationToken token) =>
        SendAsync(topic, message, partition => client.PublishAsync(topic, message, acks, partition, token));

    public Task<PublishAnswer> StartJobAsync(string queue, OutgoingMessage job, CancellationToken token) => SendAsync(
        queue, job, async partition => (await client.PublishJobsAsync(queue, parent: null, [job], partition, token).ConfigureAwait(false))[0]);

    private async Task<PublishAnswer> SendAsync(string topic, OutgoingMessage message, Func<int?, Task<PublishAnswer>> send)
    {
        if (_partitions.TryGetValue(topic, out int partition))
        {
            try
            {
                return await send(partition).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error is { Code: "unknown_partition", MayBeStored: false })
            {
                // The topic was recreated with fewer partitions.
                _partitions.TryRemove(topic, out _);
            }
        }

        // The partition of a delayed message is selected at its delivery, so a new producer would not affect it.
        if (message is not { Delay: null, DeliverAt: null })
        {
            return await send(null).ConfigureAwait(false);
        }

        client.RenewProducerId();
        PublishAnswer result = await send(null).ConfigureAwait(false);

        // A duplicate names the partition of its original, in which a repeated loop continues.
        _partitions[topic] = result.Partition;
        return result;
    }
}
