using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Protocol.Transport;

namespace Wiber.Admin.Queues;

/// <summary>Finds the queues that <see cref="TopicLoss"/> describes.</summary>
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
