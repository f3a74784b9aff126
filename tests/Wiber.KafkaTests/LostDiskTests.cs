using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Confluent.Kafka;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: a node that has lost its data does not report existing topics as missing. Method: the node restarts with an empty disk while the
/// other nodes are down, and a client that knows only this node requests metadata before and after they return.
/// </summary>
public sealed class LostDiskTests(KafkaNodes nodes) : IClassFixture<KafkaNodes>
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_node_reports_a_topic_as_missing_only_after_it_has_caught_up()
    {
        TestCluster cluster = nodes.Cluster;
        string topic = await nodes.CreateTopicAsync();
        await cluster.WaitForCatchUpAsync();
        await cluster.KillAllAsync();
        await cluster.WipeAsync("n3");
        await cluster.Node("n3").StartAsync();
        using IAdminClient admin = new AdminClientBuilder(
            new AdminClientConfig { BootstrapServers = $"{cluster.Address("n3").KafkaAddress}", AllowAutoCreateTopics = false }).Build();
        ErrorCode ErrorOf(string name) => Assert.Single(admin.GetMetadata(name, Timeout).Topics).Error.Code;

        Assert.Equal(ErrorCode.LeaderNotAvailable, ErrorOf(topic));
        Assert.Equal(ErrorCode.LeaderNotAvailable, await DescribeConfigsAsync(cluster.Address("n3"), topic));
        Assert.Throws<KafkaException>(() => admin.GetMetadata(TimeSpan.FromSeconds(5)));

        await Task.WhenAll(cluster.Node("n1").StartAsync(), cluster.Node("n2").StartAsync());
        await cluster.WaitForCatchUpAsync();
        Assert.Equal(ErrorCode.NoError, ErrorOf(topic));
        Assert.Equal(ErrorCode.UnknownTopicOrPart, ErrorOf("missing"));
        Assert.Equal(topic, Assert.Single(admin.GetMetadata(Timeout).Topics).Topic);
        Assert.Equal(ErrorCode.NoError, await DescribeConfigsAsync(cluster.Address("n3"), topic));
    }

    /// <summary>Sends DescribeConfigs v1 to one node, as the Java client does. librdkafka sends it only to the leader.</summary>
    private static async Task<ErrorCode> DescribeConfigsAsync(NodeConfig node, string topic)
    {
        const int ErrorPosition = 16;
        byte[] request =
        [
            .. Convert.FromHexString("0020" + "0001" + "00000001" + "0000" + "00000001" + "02"),
            0, (byte)topic.Length, .. Encoding.ASCII.GetBytes(topic), .. Convert.FromHexString("FFFFFFFF" + "00"),
        ];
        using var deadline = new CancellationTokenSource(Timeout);
        using var connection = new TcpClient(node.Host, node.KafkaPort!.Value);
        NetworkStream stream = connection.GetStream();
        await stream.WriteAsync((byte[])[0, 0, 0, (byte)request.Length, .. request], deadline.Token);
        byte[] response = new byte[ErrorPosition + sizeof(short)];
        await stream.ReadExactlyAsync(response, deadline.Token);
        return (ErrorCode)BinaryPrimitives.ReadInt16BigEndian(response.AsSpan(ErrorPosition));
    }
}
