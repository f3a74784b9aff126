using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Publishing;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Sends the first message of each call to the same partition if it has no key, so that a loop keeps its order. That is the
/// partition of a producer's first request. A new producer for every call would select it too, but a fast loop would then evict
/// other producers from the partition's deduplication state.
/// </summary>
internal sealed class LoopRouter(WiberClient client)
{
    private readonly ConcurrentDictionary<string, int> _partitions = new(StringComparer.Ordinal);

    /// <summary>Sends one request of a call.</summary>
    public async Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        PublishTarget target, IReadOnlyList<OutgoingMessage> messages, bool isFirstOfCall, CancellationToken token)
    {
        bool isOfLoop = isFirstOfCall && target is { Partition: null, Parent: null } && messages is [{ Key: null, KeyBytes: null } first]
            && !(target.IsQueue && first.IsDelayed);
        if (isOfLoop && _partitions.TryGetValue(target.Name, out int partition))
        {
            try
            {
                return await SendAsync(target with { Partition = partition }).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error is { Code: WiberErrorCodes.UnknownPartition, MayBeStored: false })
            {
                // The topic was recreated with fewer partitions.
                _partitions.TryRemove(target.Name, out _);
            }
        }

        // The partition of a delayed message is selected at its delivery, so a new producer would not affect it.
        if (!isOfLoop || messages[0].IsDelayed)
        {
            return await SendAsync(target).ConfigureAwait(false);
        }

        client.RenewProducerId();
        IReadOnlyList<PublishAnswer> results = await SendAsync(target).ConfigureAwait(false);

        // A duplicate names the partition of its original, in which a repeated loop continues.
        _partitions[target.Name] = results[0].Partition;
        return results;

        Task<IReadOnlyList<PublishAnswer>> SendAsync(PublishTarget to) => client.PublishAsync(to, messages, token);
    }
}
