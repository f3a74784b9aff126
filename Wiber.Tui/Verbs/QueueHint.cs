using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Tui.Verbs;

/// <summary>Finds the remedy for an unknown queue name, which is often the name of the queue's topic.</summary>
internal static class QueueHint
{
    /// <summary>The list of groups has no topics, so each queue costs a request.</summary>
    private const int QueuesMax = 50;

    private const string ListQueues = "`wiber groups` lists the queues";

    public static async Task<string> FindAsync(WiberClient client, string name, CancellationToken cancellationToken)
    {
        try
        {
            await client.GetTopicAsync(name, cancellationToken);
            GroupSummary[] queues = [.. (await client.GetGroupsAsync(cancellationToken)).Where(each => each.Kind == "queue")];
            if (queues.Length > QueuesMax)
            {
                return $"{name} is a topic, and {ListQueues}";
            }

            GroupDescription[] described = await Task.WhenAll(queues.Select(each => client.GetGroupAsync(each.Group, cancellationToken)));
            string[] names = [.. described.Where(queue => queue.Partitions.Any(each => each.Topic == name)).Select(queue => queue.Group)];
            return names.Length == 0
                ? $"{name} is a topic, and its first worker creates a queue"
                : $"{name} is a topic, so specify one of its queues: {string.Join(", ", names)}";
        }
        catch (WiberApiException)
        {
            // The name is not a topic, or the lookup failed. Neither may hide the original error.
            return ListQueues;
        }
    }
}
