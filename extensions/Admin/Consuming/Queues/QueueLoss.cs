using System.Collections.Concurrent;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;
using Wiber.Client.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Describes what queues lose with a topic, for prompts, warnings and the node's log.</summary>
internal static class QueueLoss
{
    private const int RequestsMax = 8;

    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Lists the queues that the client can find in time. A failure is ignored, so that it prevents no deletion.
    /// </summary>
    public static async Task<List<(string Queue, string Topic)>> FindQueuesAsync(WiberClient client, CancellationToken cancellationToken)
    {
        var found = new ConcurrentBag<(string Queue, string Topic)>();
        using var timeout = new LinkedTimeout(client.Time, cancellationToken);
        timeout.Restart(LookupTimeout);
        await TryAsync(async () => await Parallel.ForEachAsync(
            (await client.FindGroupsAsync(null, int.MaxValue, timeout.Token).ConfigureAwait(false)).Where(group => group.Kind == "queue"),
            new ParallelOptions { MaxDegreeOfParallelism = RequestsMax, CancellationToken = timeout.Token },
            (group, token) => TryAsync(
                async () => found.Add((group.Group, (await client.GetQueueAsync(group.Group, token).ConfigureAwait(false)).Topic))))
            .ConfigureAwait(false)).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return [.. found];
    }

    /// <summary>One clause for each of the queues that a topic belongs to.</summary>
    /// <param name="queues">The queues, each with the topic of its jobs.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="isDeleted">Whether the topic is deleted, instead of only its messages.</param>
    public static string[] Describe(IEnumerable<(string Queue, string Topic)> queues, string topic, bool isDeleted = true)
    {
        string remedy = isDeleted ? "; if auto_create is off, recreate the topic with wiber queue set or Set-WiberQueue" : "";
        return
        [
            .. from each in queues
               where topic.StartsWith(each.Topic, StringComparison.Ordinal)
               let loss = topic[each.Topic.Length..] switch
               {
                   "" when isDeleted => "ends with its topic: it loses its policy and its jobs, and its workers stop",
                   "" => "loses messages: their unfinished jobs expire, and their dead jobs keep only their letters",
                   DeadLetter.TopicSuffix => "loses dead letters, but keeps its dead jobs" + remedy,
                   ".fallback" + DeadLetter.TopicSuffix => "loses dead letters, but keeps its dead jobs",
                   JobOutput.TopicSuffix => "loses the records and output of its jobs" + remedy,
                   _ => null,
               }
               where loss is not null
               orderby each.Queue
               select $"queue \"{TerminalText.Escape(each.Queue)}\" {loss}",
        ];
    }

    private static async ValueTask TryAsync(Func<Task> request)
    {
        try
        {
            await request().ConfigureAwait(false);
        }
        catch (Exception error) when (error is WiberApiException or OperationCanceledException)
        {
            // A missing right, or a cluster that the deletion will report as down.
        }
    }
}
