using Wiber.Admin.Configuration;
using Wiber.Admin.Members;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;

namespace Wiber.UnitTests.Client;

/// <summary>
/// Goal: a node that is added serves Kafka clients as the others do, under a port and a number of its own. Method: clusters as
/// cluster.toml may have them, on ports that are free here.
/// </summary>
public sealed class NextPortsTests
{
    private readonly NodeConfig[] _nodes = FreePorts.PickNodes(3);
    private readonly int _port = FreePorts.Pick(1)[0];

    [Fact]
    public void Without_Kafka_there_is_none()
    {
        NodeConfig node = NextPorts.AddKafka(Cluster(_nodes), New("n4"));

        Assert.Null(node.KafkaPort);
    }

    [Fact]
    public void It_gets_the_next_port_and_the_number_of_its_id()
    {
        NodeConfig chatting = _nodes[1] with { ChatPort = _port + 1 };

        NodeConfig node = NextPorts.AddKafka(Cluster(_nodes[0] with { KafkaPort = _port }, chatting), New("n4"));

        Assert.InRange(node.KafkaPort!.Value, _port + 2, ushort.MaxValue);
        Assert.Equal(4, node.KafkaNodeId);
    }

    [Theory]
    [InlineData("spare")]
    [InlineData("m1")]
    public void A_number_that_is_missing_or_taken_is_replaced_by_a_free_one(string id)
    {
        NodeConfig[] others = [_nodes[0] with { KafkaPort = _port }, _nodes[1] with { KafkaPort = _port + 1, KafkaNodeId = 3 }];

        NodeConfig node = NextPorts.AddKafka(Cluster(others), New(id));

        Assert.Equal(2, node.KafkaNodeId);
        Assert.Contains("kafka_node_id = 2", Cluster([.. others, node]).ToToml(), StringComparison.Ordinal);
    }

    [Fact]
    public void On_another_machine_it_gets_the_port_of_the_others()
    {
        NodeConfig node = NextPorts.AddKafka(
            Cluster(_nodes[0] with { KafkaPort = _port }), New("n4") with { Host = "n4.example.org" });

        Assert.Equal(new KafkaAddress(4, "n4.example.org", _port), node.KafkaAddress);
    }

    [Theory]
    [InlineData(null, "kafka_port in")]
    [InlineData(19092, "Kafka clients on 127.0.0.1:19092")]
    public async Task A_node_that_is_started_elsewhere_gets_only_the_Kafka_port_that_is_specified(int? port, string expected)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-ports-");
        try
        {
            var config = new ClusterConfig(
                "c", Path.Combine(folder.FullName, "cluster.toml"), "data", new RaftOptions(), [_nodes[0] with { KafkaPort = _port }]);
            config.Save();
            var request = new NewNodeRequest("n4", null, null, null, IsLearner: false, IsStartedElsewhere: true) { KafkaPort = port };
            var progress = new List<string>();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(
                () => new NodeAddition(config, new WiberClientOptions(), request, progress.Add).RunAsync(new CancellationToken(true)));

            Assert.Contains(expected, progress[0], StringComparison.Ordinal);
            Assert.Equal(port, ClusterConfig.Load(config.FilePath).FindNode("n4")!.KafkaPort);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static NodeConfig New(string id) => FreePorts.PickNodes(1)[0] with { Id = id };

    private static ClusterConfig Cluster(params NodeConfig[] nodes) =>
        new("c", "/wiber/cluster.toml", "data", new RaftOptions(), nodes);
}
