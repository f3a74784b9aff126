using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>Plans and applies <see cref="ExpireProducers"/>.</summary>
internal static class ProducerExpiry
{
    /// <summary>The producers that one entry removes; replicated.</summary>
    private const int ProducersMax = 50_000;

    /// <summary>Returns null if no producer or transactional id has expired. Any thread can call it.</summary>
    public static ExpireProducers? Plan(AppliedState state, Func<long, Timestamp> findExpired)
    {
        var command = new ExpireProducers(
            findExpired(BrokerLimits.RecordProducerIdleUs / 1_000).Us, findExpired(TransactionLimits.IdleUs / 1_000).Us);
        bool hasProducers = ListPartitions(state).Any(each => each.RecordProducers.HasIdle(command.ProducersUs));
        lock (state.Transactions.Gate)
        {
            return hasProducers || state.Transactions.OldestIdle?.UsedUs < command.IdsUs ? command : null;
        }
    }

    public static ApplyOutcome Apply(LogEntry entry, ExpireProducers command, AppliedState state)
    {
        int left = ProducersMax;
        foreach (PartitionState partition in ListPartitions(state))
        {
            for (; left > 0 && partition.RecordProducers.ForgetIdle(command.ProducersUs) is { } idle; left--)
            {
                partition.Forget(idle, state.Changes);
            }
        }

        new TransactionApplier(state, entry).RemoveIdle(command.IdsUs);
        return ApplyOutcome.Advanced(entry);
    }

    private static IEnumerable<PartitionState> ListPartitions(AppliedState state) =>
        state.Topics.ToArray().OrderBy(topic => topic.Number).SelectMany(topic => topic.Partitions);
}
