using Wiber.Admin.Configuration;
using Wiber.Client.Configuration;
using Wiber.Protocol.Configuration;

namespace Wiber.UnitTests.Client.Configuration;

/// <summary>A file to begin with can be used as it is, for every number of nodes.</summary>
public sealed class ClusterConfigTemplateTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(ClusterConfig.NodesMax)]
    public void It_describes_so_many_nodes_on_this_machine(int count)
    {
        string directory = Directory.CreateTempSubdirectory("wiber-template-").FullName;
        try
        {
            string path = Path.Combine(directory, "cluster.toml");
            File.WriteAllText(path, ClusterConfigTemplate.Write(count, ClusterConfigTemplate.FirstPort, null));

            ClusterConfig config = ClusterConfig.Load(path);

            Assert.Equal(Enumerable.Range(1, count).Select(i => $"n{i}"), config.Nodes.Select(node => node.Id));
            Assert.Equal(Enumerable.Range(9101, count), config.Nodes.Select(node => node.Port));
            Assert.Equal("wiber", config.Name);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Theory]
    [InlineData(3, 9101, "ports 9101 to 9103")]
    [InlineData(3, 9104, "ports 9104 to 9106, because ports 9101 to 9103 are in use")]
    [InlineData(1, 9102, "port 9102, because port 9101 is in use")]
    public void It_says_which_ports_it_has_and_why(int count, int first, string said)
    {
        Assert.Equal(said, ClusterConfigTemplate.DescribePorts(count, first, null));
        Assert.Contains($"port = {first + count - 1}", ClusterConfigTemplate.Write(count, first, null), StringComparison.Ordinal);
    }

    [Fact]
    public void It_has_ports_for_Kafka_clients_if_they_are_asked_for()
    {
        ClusterConfig config = ClusterConfigReader.Parse(ClusterConfigTemplate.Write(3, 9101, 9092), "cluster.toml", "/cluster.toml");

        Assert.Equal("127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094", KafkaAddress.BootstrapOf(config.Nodes));
        Assert.DoesNotContain("kafka", ClusterConfigTemplate.Write(3, 9101, null), StringComparison.OrdinalIgnoreCase);
        Assert.Equal(
            "ports 9101 to 9103; for Kafka clients ports 9092 to 9094", ClusterConfigTemplate.DescribePorts(3, 9101, 9092));
        Assert.Equal(
            "port 9101; for Kafka clients port 9093, because port 9092 is in use", ClusterConfigTemplate.DescribePorts(1, 9101, 9093));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(ClusterConfig.NodesMax + 1)]
    public void It_is_for_one_to_nine_nodes(int count) =>
        Assert.Throws<ArgumentOutOfRangeException>(() => ClusterConfigTemplate.Write(count, ClusterConfigTemplate.FirstPort, null));
}
