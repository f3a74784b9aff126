using Wiber.Admin.Configuration;
using Wiber.Client.Configuration;
using Wiber.Protocol.Configuration;

namespace Wiber.UnitTests.Client.Configuration;

/// <summary>What Kafka clients are told of the nodes: read from cluster.toml, written back alike, and refused by name.</summary>
public sealed class KafkaConfigTests
{
    private const string Head = "[cluster]\nname = \"c\"\n";

    [Fact]
    public void A_port_is_enough()
    {
        ClusterConfig config = Parse(
            Node("n1", 1, "kafka_port = 9092"), Node("broker-07", 2, "kafka_port = 9093"), Node("spare", 3));

        Assert.Equal(
            [new KafkaAddress(1, "127.0.0.1", 9092), new KafkaAddress(7, "127.0.0.1", 9093), null],
            config.Nodes.Select(node => node.KafkaAddress));
        Assert.Equal("127.0.0.1:9092,127.0.0.1:9093", KafkaAddress.BootstrapOf(config.Nodes));
        Assert.Null(KafkaAddress.BootstrapOf(config.Nodes.Skip(2)));
    }

    [Theory]
    [InlineData("kafka.example.org", "kafka.example.org:9092")]
    [InlineData("kafka.example.org:19092", "kafka.example.org:19092")]
    [InlineData("10.0.0.1:19092", "10.0.0.1:19092")]
    [InlineData("[fd00::1]", "[fd00::1]:9092")]
    [InlineData("[fd00::1]:19092", "[fd00::1]:19092")]
    public void Clients_are_told_the_advertised_address(string advertised, string told)
    {
        ClusterConfig config = Parse(
            Node("n1", 1, "kafka_port = 9092", $"kafka_advertised = \"{advertised}\"", "kafka_node_id = 70"));

        Assert.Equal(70, config.Nodes[0].KafkaAddress!.NodeId);
        Assert.Equal(told, config.Nodes[0].KafkaAddress!.ToString());
    }

    [Fact]
    public void What_is_written_reads_back()
    {
        ClusterConfig config = Parse(
            Node("n1", 1, "kafka_port = 9092", "kafka_advertised = \"[fd00::1]\""),
            Node("spare", 2, "kafka_port = 9093", "kafka_node_id = 2147483647"),
            Node("n3", 3, "kafka_node_id = 0"),
            Node("n4", 4));

        string written = config.ToToml();
        ClusterConfig read = ClusterConfigReader.Parse(written, "cluster.toml", config.FilePath);

        Assert.Equal(
            config.Nodes.Select(node => (node.KafkaPort, node.KafkaAdvertised, node.KafkaNodeId, node.KafkaAddress)),
            read.Nodes.Select(node => (node.KafkaPort, node.KafkaAdvertised, node.KafkaNodeId, node.KafkaAddress)));
        Assert.Equal(2, written.Split("kafka_node_id").Length - 1);
    }

    [Fact]
    public void Numbers_count_only_among_nodes_with_a_port()
    {
        ClusterConfig config = Parse(Node("a1", 1, "kafka_port = 9092"), Node("b1", 2), Node("c", 3));

        Assert.Single(config.Nodes, node => node.KafkaAddress is not null);
    }

    [Theory]
    [InlineData("a1", "kafka_port = 9093",
        "9: node[1].id: the Kafka broker id 1 of a1 is already used by n1 (line 4); set another kafka_node_id")]
    [InlineData("n2", "kafka_port = 9093\nkafka_node_id = 1",
        "13: node[1].kafka_node_id: the Kafka broker id 1 of n2 is already used by n1 (line 4); set another kafka_node_id")]
    [InlineData("spare", "kafka_port = 9093",
        "9: node[1].id: Kafka requires a numeric broker id, and \"spare\" does not end in a number from 0 to 2147483647; set "
        + "kafka_node_id")]
    [InlineData("n2147483648", "kafka_port = 9093",
        "9: node[1].id: Kafka requires a numeric broker id, and \"n2147483648\" does not end in a number from 0 to 2147483647; "
        + "set kafka_node_id")]
    [InlineData("n2", "kafka_port = 9092",
        "12: node[1].kafka_port: cannot use 127.0.0.1:9092 as the Kafka port of n2: it is already the Kafka port of n1 (line 7)")]
    [InlineData("n2", "kafka_port = 1002",
        "12: node[1].kafka_port: cannot use 127.0.0.1:1002 as the Kafka port of n2: it is already the peer port of n2 (line 11)")]
    [InlineData("n2", "kafka_port = 0", "12: node[1].kafka_port: 0 is out of range; it must be between 1 and 65535")]
    [InlineData("n2", "kafka_node_id = -1", "12: node[1].kafka_node_id: -1 is out of range; it must be between 0 and 2147483647")]
    [InlineData("n2", "kafka_port = 9093\nkafka_advertised = \"LOCALHOST:9092\"",
        "13: node[1].kafka_advertised: cannot use LOCALHOST:9092 as the advertised Kafka address of n2: it is already the advertised "
        + "Kafka address of n1 (line 7)")]
    [InlineData("n2", "kafka_advertised = \"0.0.0.0:9092\"",
        "12: node[1].kafka_advertised: 0.0.0.0 is a wildcard address, which clients and peers cannot connect to; specify the "
        + "address that they use")]
    [InlineData("n2", "kafka_advertised = \"::\"",
        "12: node[1].kafka_advertised: :: is a wildcard address, which clients and peers cannot connect to; specify the address "
        + "that they use")]
    [InlineData("n2", "kafka_advertised = \"[::]:9092\"",
        "12: node[1].kafka_advertised: :: is a wildcard address, which clients and peers cannot connect to; specify the address "
        + "that they use")]
    [InlineData("n2", "kafka_advertised = \"fd00::1:9092\"",
        "12: node[1].kafka_advertised: write an IPv6 address in brackets: \"[fd00::1:9092]\" or \"[fd00::1:9092]:9092\"")]
    [InlineData("n2", "kafka_advertised = \"PLAINTEXT://h:9092\"",
        "12: node[1].kafka_advertised: must be the address that Kafka clients connect to, as \"host\" or \"host:port\"")]
    [InlineData("n2", "kafka_advertised = \"h:0\"",
        "12: node[1].kafka_advertised: must be the address that Kafka clients connect to, as \"host\" or \"host:port\"")]
    [InlineData("n2", "kafka_advertised = \"\"",
        "12: node[1].kafka_advertised: must be the address that Kafka clients connect to, as \"host\" or \"host:port\"")]
    public void What_is_wrong_is_named_with_the_way_out(string id, string lines, string message)
    {
        ClusterConfigException error = Assert.Throws<ClusterConfigException>(
            () => Parse(Node("n1", 1, "kafka_port = 9092"), Node(id, 2, lines)));

        Assert.Equal($"cluster.toml:{message}", error.Message);
    }

    private static string Node(string id, int port, params string[] lines) =>
        string.Join('\n', [$"[[node]]\nid = \"{id}\"\nhost = \"127.0.0.1\"\nport = {port}", .. lines, ""]);

    private static ClusterConfig Parse(params string[] nodes) =>
        ClusterConfigReader.Parse(Head + string.Concat(nodes), "cluster.toml", "/wiber/cluster.toml");
}
