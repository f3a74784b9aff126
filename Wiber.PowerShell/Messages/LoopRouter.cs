using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Sends the first message of each call to the same partition if it has no key, so that a loop keeps its order. That is the
/// partition of a producer's first request. A new producer for every call would select it too, but a fast loop would then evict
/// other producers from the partition's deduplication state.
/// </summary>
internal sealed class LoopRouter(WiberClient client)
{
    private readonly ConcurrentDictionary<string, int> _partitions = new(StringComparer.Ordinal);

    /// <summary>
    /// A start cannot name a partition, and needs none if the topic has only one, as a queue's usually does. A producer's first request
    /// goes to partition 0 only then.
    /// </summary>
    public async Task<PublishAnswer> StartJobAsync(QueueDescription queue, OutgoingMessage job, CancellationToken token)
    {
        if (!_partitions.TryGetValue(queue.Topic, out int partition))
        {
            client.RenewProducerId();
        }
        else if (partition > 0)
        {
            // The queue can have been deleted while the cmdlet waited for its input.
            await client.GetQueueAsync(queue.Queue, token).ConfigureAwait(false);
            return await PublishAsync(queue.Topic, job, Acks.Quorum, token).ConfigureAwait(false);
        }

        PublishAnswer result = (await client.StartJobAsync(queue.Queue, job, token).ConfigureAwait(false)).Published;
        _partitions[queue.Topic] = result.Partition;
        return result;
    }

    public async Task<PublishAnswer> PublishAsync(string topic, OutgoingMessage message, Acks? acks, CancellationToken token)
    {
        if (_partitions.TryGetValue(topic, out int partition))
        {
            try
            {
                return await client.PublishAsync(topic, message, acks, partition, token).ConfigureAwait(false);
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
            return await client.PublishAsync(topic, message, acks, null, token).ConfigureAwait(false);
        }

        client.RenewProducerId();
        PublishAnswer result = await client.PublishAsync(topic, message, acks, null, token).ConfigureAwait(false);

        // A duplicate names the partition of its original, in which a repeated loop continues.
        _partitions[topic] = result.Partition;
        return result;
    }
}
