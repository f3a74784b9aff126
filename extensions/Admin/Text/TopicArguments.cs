using Wiber.Client;

namespace Wiber.Admin.Text;

/// <summary>Checks the arguments of the CLI and the module against a topic, where a default or a typo would select other data.</summary>
internal static class TopicArguments
{
    /// <summary>Returns the partition of an offset. Only a topic with one partition has a default.</summary>
    /// <exception cref="WiberApiException">The partition is required.</exception>
    public static async Task<int> ResolvePartitionAsync(
        this WiberClient client, string topic, int? partition, string option, CancellationToken cancellationToken)
    {
        if (partition is null && await FindAsync(client, topic, cancellationToken).ConfigureAwait(false) is { Partitions.Count: > 1 and var count })
        {
            throw Reject($"topic {topic} has {count} partitions, so an offset alone does not identify a message; specify {option}");
        }

        return partition ?? 0;
    }

    /// <summary>A choice about the existing messages of another topic implies that the topic exists.</summary>
    /// <exception cref="WiberApiException">The topic does not exist.</exception>
    public static async Task CheckQueueTopicAsync(
        this WiberClient client, string queue, string? topic, bool? runExisting, string option, CancellationToken cancellationToken)
    {
        if (runExisting is not null && topic is not null && topic != queue
            && await FindAsync(client, topic, cancellationToken).ConfigureAwait(false) is null)
        {
            throw Reject($"{option} applies to existing messages, but topic \"{topic}\" does not exist; correct its name, or omit {option} to create it");
        }
    }

    private static WiberApiException Reject(string detail) => new(WiberErrorCodes.InvalidArgument, 400, detail);

    private static async Task<TopicDescription?> FindAsync(WiberClient client, string topic, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetTopicAsync(topic, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
        {
            return null;
        }
    }
}
