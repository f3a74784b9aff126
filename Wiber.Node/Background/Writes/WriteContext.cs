using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Writes;

/// <summary>The parts of a node that its <see cref="WriteOperation"/>s share. Thread-safe.</summary>
internal sealed class WriteContext(MessageBroker broker, DelayedDelivery delays, Func<ReplicaStatus> status)
{
    public MessageBroker Broker => broker;

    public DelayedDelivery Delays => delays;

    public MessageRouter Router { get; } = new(broker, () => delays.Now);

    public KeyRules Keys { get; } = new(broker);

    public DelayedIdRules DelayedIds { get; } = new(broker, new DelayedWork(broker, delays.Tally));

    /// <summary>Whether this node leads, but has not applied an entry of its term. Its state may then lack acknowledged writes.</summary>
    public bool IsApplyingEarlierTerms => status() is { Role: Role.Leader, LatestTerms: [.., var latest] } leader
        && (latest.Term != leader.Term || broker.AppliedIndex < latest.FirstIndex);
}
