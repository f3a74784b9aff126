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
        NodeConfig node = cluster.Address("n3");
        string topic = await nodes.CreateTopicAsync();
        await cluster.WaitForCatchUpAsync();
        await cluster.KillAllAsync();
        await cluster.WipeAsync(node.Id);
        await cluster.Node(node.Id).StartAsync();
        using IAdminClient admin = new AdminClientBuilder(
            new AdminClientConfig { BootstrapServers = $"{node.KafkaAddress}", AllowAutoCreateTopics = false }).Build();
        ErrorCode ErrorOf(string name) => Assert.Single(admin.GetMetadata(name, Timeout).Topics).Error.Code;

        Assert.Equal(ErrorCode.LeaderNotAvailable, ErrorOf(topic));
        Assert.Equal(ErrorCode.LeaderNotAvailable, await DescribeConfigsAsync(node, topic));
        Assert.Equal(ErrorCode.NotController, await DeleteUnknownIdAsync(node));
        await Assert.ThrowsAnyAsync<IOException>(() => ListTopicsAsync(node));

        await Task.WhenAll(cluster.Node("n1").StartAsync(), cluster.Node("n2").StartAsync());
        await cluster.WaitForCatchUpAsync();
        Assert.Equal(ErrorCode.NoError, ErrorOf(topic));
        Assert.Equal(ErrorCode.UnknownTopicOrPart, ErrorOf("missing"));
        Assert.Equal(topic, Assert.Single(admin.GetMetadata(Timeout).Topics).Topic);
        await ListTopicsAsync(node);
    }

    /// <summary>Metadata v1 for all topics.</summary>
    private static Task<ErrorCode> ListTopicsAsync(NodeConfig node) => CallAsync(node, "0003" + "0001", "FFFFFFFF", errorPosition: 0);

    /// <summary>DescribeConfigs v1. The Java client sends it to any node, librdkafka only to the leader.</summary>
    private static Task<ErrorCode> DescribeConfigsAsync(NodeConfig node, string topic) => CallAsync(
        node,
        "0020" + "0001",
        $"00000001 02 {topic.Length:X4} {Convert.ToHexString(Encoding.ASCII.GetBytes(topic))} FFFFFFFF 00",
        errorPosition: 16);

    /// <summary>DeleteTopics v6.</summary>
    private static Task<ErrorCode> DeleteUnknownIdAsync(NodeConfig node) =>
        CallAsync(node, "0014" + "0006", $"00 02 00 {new string('7', 32)} 00 00001388 00", errorPosition: 31);

    private static async Task<ErrorCode> CallAsync(NodeConfig node, string keyAndVersion, string body, int errorPosition)
    {
        byte[] request = Convert.FromHexString($"{keyAndVersion}000000010000{body.Replace(" ", "", StringComparison.Ordinal)}");
        using var deadline = new CancellationTokenSource(Timeout);
        using var connection = new TcpClient(node.Host, node.KafkaPort!.Value);
        NetworkStream stream = connection.GetStream();
        await stream.WriteAsync((byte[])[0, 0, 0, (byte)request.Length, .. request], deadline.Token);
        byte[] response = new byte[errorPosition + sizeof(short)];
        await stream.ReadExactlyAsync(response, deadline.Token);
        return (ErrorCode)BinaryPrimitives.ReadInt16BigEndian(response.AsSpan(errorPosition));
    }
}
