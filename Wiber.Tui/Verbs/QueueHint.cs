using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>Finds the remedy for an unknown queue name, which is often the name of the queue's topic.</summary>
internal static class QueueHint
{
    /// <summary>The list of groups has no topics, so each queue costs a request.</summary>
    private const int QueuesMax = 50;

    private const string ListQueues = "`wiber queue list` lists the queues";

    /// <summary>Runs a command, and adds the remedy if it fails because the queue does not exist.</summary>
    public static async Task<int> AddAsync(CommandContext context, WiberClient client, string? queue, Func<Task<int>> run)
    {
        try
        {
            return await run();
        }
        catch (WiberApiException error) when (queue is not null && error.Code == WiberErrorCodes.UnknownGroup)
        {
            string hint = await FindAsync(client, queue, context.CancellationToken);
            throw new WiberApiException(error.Code, error.Status, $"queue \"{queue}\" does not exist; {hint}", error);
        }
    }

    private static async Task<string> FindAsync(WiberClient client, string name, CancellationToken cancellationToken)
    {
        GroupSummary[] queues = [];
        try
        {
            queues = [.. (await client.GetGroupsAsync(cancellationToken)).Where(each => each.Kind == "queue")];
            await client.GetTopicAsync(name, cancellationToken);
            if (queues.Length > QueuesMax)
            {
                return $"{name} is a topic, and {ListQueues}";
            }

            GroupDescription[] described = await Task.WhenAll(queues.Select(each => client.GetGroupAsync(each.Group, cancellationToken)));
            string[] names = [.. described.Where(queue => queue.Partitions.Any(each => each.Topic == name)).Select(queue => queue.Group)];
            return names.Length == 0
                ? $"{name} is a topic; to run its messages as jobs, declare the queue with wiber queue create"
                : $"{name} is a topic, so specify one of its queues: {string.Join(", ", names)}";
        }
        catch (WiberApiException)
        {
            // The name is not a topic, or the lookup failed. Neither may hide the original error.
            return Spelling.FindNearest(name, queues.Select(each => each.Group)) is { } nearest ? $"did you mean \"{nearest}\"?" : ListQueues;
        }
    }
}
