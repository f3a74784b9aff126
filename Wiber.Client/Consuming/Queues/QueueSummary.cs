using Wiber.Protocol.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>A queue as every front end shows it: one status word, and its counts.</summary>
internal sealed record QueueSummary(GroupDescription Group, QueueJobs Jobs)
{
    public string Queue => Group.Group;

    /// <inheritdoc cref="GroupDescription.StatusOf"/>
    public string Status => Group.DisplayState;

    /// <summary>The jobs in the state <c>waiting</c>, so without the postponed ones.</summary>
    public long Waiting => Jobs.Ready;

    public long Postponed => Jobs.Postponed;

    public int Running => Jobs.Running;

    public int Retrying => Jobs.Retrying;

    public long Dead => Jobs.Dead;

    public long Done => Jobs.Done;

    public int Workers => Group.Members.Count;

    /// <summary>Returns the rate limit, and when the waiting jobs are through if it holds them; or null without a limit.</summary>
    public string? DescribeRateLimit(DateTimeOffset now) => Jobs is { RateLimitedUntil: { } end, Policy.RateLimit: { } limit }
        ? $"{limit} holds the waiting jobs; the last starts in {Quantity.RoughTime(Math.Max(1, (long)(end - now).TotalSeconds) * 1_000)}"
        : Jobs.Policy?.RateLimit;

    /// <summary>Returns null for a consumer group.</summary>
    public static QueueSummary? Of(GroupDescription group) => group.Jobs is { } jobs ? new(group, jobs) : null;

    /// <summary>Describes the queues of a cluster, ordered by name.</summary>
    /// <exception cref="WiberApiException">A request was rejected or timed out.</exception>
    public static async Task<IReadOnlyList<QueueSummary>> ListAsync(WiberClient client, CancellationToken cancellationToken)
    {
        IReadOnlyList<GroupSummary> groups = await client.GetGroupsAsync(cancellationToken).ConfigureAwait(false);
        var queues = new List<QueueSummary>();
        foreach (GroupSummary[] batch in groups.Where(each => each.Kind == "queue").Chunk(WiberClient.JobRequestsMax))
        {
            queues.AddRange((await Task.WhenAll(batch.Select(ReadAsync)).ConfigureAwait(false)).OfType<QueueSummary>());
        }

        return [.. queues.OrderBy(queue => queue.Queue, StringComparer.Ordinal)];

        async Task<QueueSummary?> ReadAsync(GroupSummary queue)
        {
            try
            {
                return Of(await client.GetGroupAsync(queue.Group, cancellationToken).ConfigureAwait(false));
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
            {
                // It was deleted after it was listed.
                return null;
            }
        }
    }
}
