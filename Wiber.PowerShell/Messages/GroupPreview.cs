using System.Runtime.CompilerServices;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Consuming;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Reads the messages after a group's committed offsets, for a dry run. Joining would create the group, or take partitions and jobs
/// from its members.
/// </summary>
internal sealed class GroupPreview(WiberClient client, string group, string topic, Action<string> warn)
{
    /// <param name="start">Where a partition without a committed offset starts.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    public async IAsyncEnumerable<Message> ReadAsync(FetchStart start, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        TopicDescription? described = await OrNullAsync(client.GetTopicAsync(topic, cancellationToken)).ConfigureAwait(false);
        GroupDescription? progress = await OrNullAsync(client.GetGroupAsync(group, cancellationToken)).ConfigureAwait(false);
        if (described is null || progress?.Paused is true)
        {
            yield break;
        }

        foreach (int partition in described.Partitions.Select(each => each.Partition))
        {
            long? committed = progress?.Partitions.FirstOrDefault(each => each.Topic == topic && each.Partition == partition)?.Offset;
            var reader = new TopicReader(new ClusterSource(client, topic, partition) { IncludesSentBack = true }, warn);
            FetchStart from = committed is { } offset ? FetchStart.At(offset) : start;
            await foreach (Message message in reader.ReadAsync(from, cancellationToken).ConfigureAwait(false))
            {
                if (FetchedMessage.IsFor(message, group))
                {
                    yield return message;
                }
            }
        }
    }

    private static async Task<T?> OrNullAsync<T>(Task<T> request)
        where T : class
    {
        try
        {
            return await request.ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.UnknownTopic or WiberErrorCodes.UnknownGroup)
        {
            return null;
        }
    }
}
