using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Models;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Simulation;

/// <summary>A broker that is compared with the reference model after every entry. A simulation compares only samples.</summary>
internal sealed class ModeledBroker
{
    private static readonly NodeId Node = new("n1");

    private readonly TestLog _log = new();
    private readonly LogModel _model = new();

    public ModeledBroker()
    {
        Broker = new MessageBroker(new MemoryBrokerStore(), _log);
        Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
    }

    public MessageBroker Broker { get; }

    public ApplyOutcome Apply(BrokerCommand command) => Apply(_log.AppendCommand(command));

    /// <summary>The model identifies a message by the first eight bytes of its payload.</summary>
    public void Publish(string topic, string key) =>
        Apply(_log.AppendMessages(topic, new TestMessage($"{_log.Count:D8}", Key: key)));

    public void CheckState() => _model.CheckState(Node.Value, Broker);

    private ApplyOutcome Apply(LogEntry entry)
    {
        ApplyOutcome outcome = Broker.Apply(entry);
        _model.Applied(Node, entry, Broker);
        _model.CheckAnswer(Node.Value, outcome);
        CheckState();
        return outcome;
    }
}
