using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Broker.StateStore;

/// <summary>
/// Goal: a node of release 0.1.0 can take over the state as long as it may belong to the cluster, and never afterwards; the
/// version stays, whatever happens to a node. Method: the version that stands in files and copies of them, before and after it is
/// raised.
/// </summary>
public sealed class ClusterVersionTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-version-");
    private readonly TestLog _log = new();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void A_file_has_the_format_of_release_0_1_0_until_the_version_is_raised()
    {
        using (SqliteBrokerStore store = Open("n1"))
        {
            var broker = new MessageBroker(store, _log);
            broker.CreateTopics(_log, "t");
            broker.Checkpoint(store);
            Assert.Equal(ClusterVersion.First, broker.ClusterVersion);
            Assert.Equal(3, FormatOf("n1"));

            Assert.Equal(ApplyStatus.VersionRaised, Raise(broker, ClusterVersion.Kafka).Status);
            Assert.Equal(ClusterVersion.Kafka, broker.ClusterVersion);
            broker.Checkpoint(store);
            Assert.Equal(4, FormatOf("n1"));
        }

        using SqliteBrokerStore reopened = Open("n1");
        Assert.Equal(ClusterVersion.Kafka, new MessageBroker(reopened, _log).ClusterVersion);
    }

    [Fact]
    public void It_never_goes_back()
    {
        using SqliteBrokerStore store = Open("n1");
        var broker = new MessageBroker(store, _log);
        Raise(broker, ClusterVersion.Kafka);

        Assert.Equal(ApplyStatus.VersionRaised, Raise(broker, ClusterVersion.First).Status);

        Assert.Equal(ClusterVersion.Kafka, broker.ClusterVersion);
    }

    [Theory]
    [InlineData(ClusterVersion.First)]
    [InlineData(ClusterVersion.Kafka)]
    public void Who_takes_over_a_snapshot_has_its_version(int version)
    {
        using SqliteBrokerStore store = Open("n1");
        var broker = new MessageBroker(store, _log);
        broker.CreateTopics(_log, "t");
        Raise(broker, version);
        broker.Checkpoint(store);
        using SqliteBrokerStore other = Open("n2");
        var behind = new MessageBroker(other, _log);

        Assert.True(behind.Install(store.TakeSnapshot()));

        Assert.Equal(version, behind.ClusterVersion);
        Assert.Equal(version + 2, FormatOf("n2"));
    }

    private ApplyOutcome Raise(MessageBroker broker, int version) =>
        broker.Apply(_log.AppendCommand(new RaiseVersion(version, LogIndex.Zero)));

    private string PathOf(string node) => Path.Combine(_folder.FullName, node, "broker.db");

    private SqliteBrokerStore Open(string node)
    {
        _folder.CreateSubdirectory(node);
        return SqliteBrokerStore.Open(PathOf(node), new("wiber", node), _log.LastIndex, NullLogger.Instance);
    }

    /// <summary>Asked as release 0.1.0 does before it takes a file over.</summary>
    private long FormatOf(string node)
    {
        using SqliteConnection connection = SqliteSession.Connect(PathOf(node), SqliteOpenMode.ReadOnly);
        return (long)connection.ExecuteScalar("SELECT format_version FROM meta")!;
    }
}
