using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.StateMachine;

internal sealed partial class MessageBroker
{
    private readonly FilteredWaiters _filteredWaiters = new();

    /// <summary>
    /// Whether a forward read waits only for the open transactions that contain a match, so that teams do not block each other in
    /// a shared topic. Such a reader must wait for the topic, and not for the stable offset.
    /// </summary>
    public bool SkipsTransactions(TopicRead read) =>
        IsReadPastStable(read.Topic) && read.Filter is { IsNone: false, Current: false, Id: null };

    /// <summary>
    /// Waits for a message that may match a filter. Even if the wait is canceled, it moves the cursor past the other messages that
    /// arrived meanwhile. Returns null if the reader must wait for any message instead: the filter has no field value, or the cursor
    /// is not at the end of an existing topic.
    /// </summary>
    /// <exception cref="TooManyWaitersException"><see cref="BrokerLimits.WaitersMax"/> readers wait already.</exception>
    /// <exception cref="OperationCanceledException">The token was canceled.</exception>
    public Task? TryWaitForMatchAsync(TopicRead read, TopicCursor cursor, CancellationToken cancellationToken)
    {
        if (read.Filter.HashSelectiveValue() is not { } value || cursor.TopicNumber is not { } topic)
        {
            return null;
        }

        if (WaiterCount >= BrokerLimits.WaitersMax)
        {
            return Task.FromException(new TooManyWaitersException());
        }

        // The waiter is added first, so that every entry either fails this check or is matched against the waiter.
        FilteredWaiter waiter = _filteredWaiters.Add(topic, value);
        if (TryFind(read.Topic, read.Partition, out IReadOnlyList<PartitionState> partitions, out _)
            && partitions.All(each => each.Topic == topic && cursor[each.Partition] >= each.EndOffset))
        {
            return WaitForMatchAsync(waiter, cursor, cancellationToken);
        }

        _filteredWaiters.Remove(waiter);
        return null;
    }

    private static bool IsReadPastStable(string topic) =>
        topic is ReplyAddress.RepliesTopic or TopicName.MirrorCheckpoints;

    private async Task WaitForMatchAsync(FilteredWaiter waiter, TopicCursor cursor, CancellationToken cancellationToken)
    {
        try
        {
            await waiter.Woken.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            foreach ((int partition, long offset) in _filteredWaiters.Remove(waiter))
            {
                cursor[partition] = Math.Max(cursor[partition], offset);
            }
        }
    }
}
