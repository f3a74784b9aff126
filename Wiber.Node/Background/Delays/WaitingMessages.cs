using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Removes delivered messages from the topic of delayed messages: by a trim at its front, and otherwise one by one.
/// </summary>
internal sealed class WaitingMessages(MessageBroker broker)
{
    private TopicMetadata? Topic => broker.FindTopic(PlannedDelivery.WaitingTopic);

    /// <summary>Whether a completed <see cref="PlanRemoval"/> is known to have removed all of its messages.</summary>
    public static bool IsRemoved(ProposalBatch removal) => removal.Results.All(result => result.Outcome?.Status
        is ApplyStatus.Trimmed or ApplyStatus.MessageDeleted or ApplyStatus.UnknownOffset or ApplyStatus.UnknownTopic);

    public ProposalBatch PlanRemoval(IEnumerable<DuePlace> done)
    {
        if (Topic is not { } topic)
        {
            return new ProposalBatch();
        }

        HashSet<long> offsets = [.. done.Select(place => place.Offset)];
        long first = topic.Partitions[0].FirstOffset;
        while (offsets.Remove(first = broker.FindWaiting(first)))
        {
            first++;
        }

        IEnumerable<BrokerCommand> commands = offsets.Select(offset => new DeleteMessage(topic.Number, 0, offset));
        if (first > topic.Partitions[0].FirstOffset)
        {
            commands = commands.Append(new TrimPartitions([new PartitionBeginning(topic.Number, 0, first)]));
        }

        return new ProposalBatch(ProposalBatch.Encode(commands)) { IsAtomic = true };
    }
}
