using System.Buffers.Binary;
using Wiber.Node.Broker.Partitions;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Retention;

/// <summary>
/// Removes the Kafka producers and the transactional ids that were last used before a timestamp. The leader decides, because the
/// log cannot tell idle time from a gap in time. Requires <see cref="ClusterFeature.ProducerExpiry"/>.
/// <code>
/// i64 timestamp for producers, i64 timestamp for transactional ids
/// </code>
/// </summary>
internal sealed record ExpireProducers(long ProducersUs, long IdsUs) : BrokerCommand
{
    /// <summary>The producers that one entry removes; replicated.</summary>
    private const int ProducersMax = 50_000;

    private protected override BrokerCommandType Type => BrokerCommandType.ExpireProducers;

    private protected override int FieldBytes => 2 * sizeof(long);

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

    public static ExpireProducers? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        var command = new ExpireProducers(reader.ReadInt64(), reader.ReadInt64());
        return reader.IsWhole ? command : null;
    }

    public ApplyOutcome Apply(LogEntry entry, AppliedState state)
    {
        int left = ProducersMax;
        foreach (PartitionState partition in ListPartitions(state))
        {
            for (; left > 0 && partition.RecordProducers.ForgetIdle(ProducersUs) is { } idle; left--)
            {
                partition.NoteForgotten(idle.Key.ProducerId, state.Changes);
                state.Changes.Forget(idle);
            }
        }

        new TransactionApplier(state, entry).RemoveIdle(IdsUs);
        return ApplyOutcome.Advanced(entry);
    }

    private protected override void WriteFields(Span<byte> target)
    {
        BinaryPrimitives.WriteInt64LittleEndian(target, ProducersUs);
        BinaryPrimitives.WriteInt64LittleEndian(target[sizeof(long)..], IdsUs);
    }

    private static IEnumerable<PartitionState> ListPartitions(AppliedState state) =>
        state.Topics.ToArray().OrderBy(topic => topic.Number).SelectMany(topic => topic.Partitions);
}
