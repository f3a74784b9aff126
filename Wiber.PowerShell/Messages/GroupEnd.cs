using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Consuming;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Decides whether an idle consumer may return. Another member that holds unfinished messages may have been killed, so the consumer
/// first waits for that member to finish, expire, or outlast its session timeout.
/// </summary>
internal sealed class GroupEnd(WiberClient client, GroupConsumer consumer, string topic, bool hasTimeout)
{
    /// <summary>The time for the leader to expire a session, and for the consumer to receive its work.</summary>
    private static readonly TimeSpan TakeoverTime = TimeSpan.FromSeconds(5);

    private readonly long _joined = Stopwatch.GetTimestamp();
    private TimeSpan _lastTakeover;

    /// <exception cref="WiberApiException">The cluster is unavailable, which the consumer would retry indefinitely.</exception>
    public async Task<bool> IsReachedAsync(CancellationToken cancellationToken)
    {
        GroupDescription group;
        try
        {
            group = await client.GetGroupAsync(consumer.Group, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownGroup)
        {
            // The consumer handles a deleted group.
            return hasTimeout;
        }

        GroupMemberDescription[] busy = [.. group.Members.Where(IsBusy)];
        _lastTakeover = busy.Select(each => TimeSpan.FromMilliseconds(each.SessionTimeoutMs) + TakeoverTime).Append(_lastTakeover).Max();
        bool mayTakeOver = Stopwatch.GetElapsedTime(_joined) < _lastTakeover;
        if (mayTakeOver && busy.Length > 0)
        {
            return false;
        }

        if (hasTimeout && !mayTakeOver)
        {
            return true;
        }

        if (group.Jobs is not null)
        {
            return await consumer.IsQueueDrainedAsync(cancellationToken).ConfigureAwait(false);
        }

        GroupPartition[] own = [.. group.Partitions.Where(each => each.Member == consumer.Member)];
        return group.State == "stable"
            && own.Length > 0 == consumer.Partitions.Count > 0
            && own.All(each => consumer.HasReached(new PartitionRef(each.Topic, each.Partition), each.EndOffset));

        bool IsBusy(GroupMemberDescription other) => other.Member != consumer.Member
            && (other.Running > 0 || group.Partitions.Any(each => each.Member == other.Member && each.Topic == topic && each.Lag > 0));
    }
}
