using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Broker;

/// <summary>A broker with the topic "t" on a real state store.</summary>
internal sealed class SqliteBench : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-bench-");
    private readonly SqliteBrokerStore _store;

    public SqliteBench(int clusterVersion = ClusterVersion.Newest)
    {
        _store = SqliteBrokerStore.Open(Path.Combine(_folder.FullName, "broker.db"), new("wiber", "n1"), LogIndex.Zero, NullLogger.Instance);
        Broker = new MessageBroker(_store, Log);
        Apply(new RaiseVersion(clusterVersion, LogIndex.Zero));
        Apply(new CreateTopic("t", TopicConfig.Default));
    }

    public TestLog Log { get; } = new();

    public MessageBroker Broker { get; private set; }

    public PartitionMetadata Partition => Broker.FindTopic("t")!.Partitions[0];

    public ApplyOutcome Apply(BrokerCommand command) => Broker.Apply(Log.AppendCommand(command));

    public ApplyOutcome Publish(params TestMessage[] messages) => Broker.Apply(Log.AppendMessages("t", messages));

    public void Restart()
    {
        Broker.Checkpoint(_store);
        Broker = new MessageBroker(_store, Log);
    }

    public void Dispose()
    {
        _store.Dispose();
        _folder.Delete(recursive: true);
    }
}
