namespace Wiber.Client.Consuming;

/// <summary>Calls <see cref="GroupConsumerOptions.OnNoPartitions"/> once if other members own all of the partitions.</summary>
internal sealed class IdleMemberWatch(
    WiberClient client, MemberRequests requests, GroupConsumerOptions options, OwnedPartitions partitions)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private Action? _notify = options.Queue ? null : options.OnNoPartitions;

    public async Task WatchAsync(CancellationToken stopping)
    {
        while (_notify is not null)
        {
            await Task.Delay(Interval, client.Time, stopping).ConfigureAwait(false);
            await CheckAsync(stopping).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// An empty assignment is not enough: the group may be rebalancing or paused, or its topic may not exist yet.
    /// </summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (_notify is not { } notify || partitions.ToArray().Length > 0)
        {
            return;
        }

        GroupDescription group;
        try
        {
            group = await client.GetGroupAsync(requests.Group, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException)
        {
            return;
        }

        if (group is { State: "stable", Paused: false }
            && group.Members.Any(each => each.Member == requests.Member && each.PartitionCount == 0)
            && group.Partitions.Any(each => each.Member is not null && options.Topics.Contains(each.Topic)))
        {
            _notify = null;
            notify();
        }
    }
}
