using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: every node accepts admin requests, with the rights of the client. Method: raw requests, because librdkafka sends them
/// only to
/// the controller.
/// </summary>
public sealed class AdminForwardingTests
{
    private const short CreateTopics = 19;
    private const short DeleteRecords = 21;
    private const short SaslAuthenticate = 36;
    private const short DescribeProducers = 61;
    private const short NotLeaderOrFollower = 6;
    private const short TopicAuthorizationFailed = 29;

    [Fact]
    public async Task Every_node_creates_topics_for_an_admin_and_none_for_a_writer()
    {
        var security = TestSecurity.OfSecrets();
        await using TestCluster cluster = await TestCluster.StartAsync(security: security, hasKafkaPorts: true);
        var deleteErrors = new List<short>();
        foreach (NodeConfig node in cluster.Config.Nodes)
        {
            // One topic with one partition, the default replication factor, no assignments or configs, and a timeout.
            byte[] create = [0, 0, 0, 1, .. Text(node.Id), 0, 0, 0, 1, 0xff, 0xff, .. new byte[8], 0, 0, 0x7f, 0, 0];
            byte[] delete = [0, 0, 0, 1, .. Text(node.Id), 0, 0, 0, 1, .. new byte[12], 0, 0, 0x7f, 0];
            Index createError = 8 + Text(node.Id).Length;

            Assert.Equal(TopicAuthorizationFailed,
                await CallAsync(node, security.Tokens[ApiRole.Write], CreateTopics, create, createError));
            Assert.Equal(0, await CallAsync(node, security.Tokens[ApiRole.Admin], CreateTopics, create, createError));
            deleteErrors.Add(await CallAsync(node, security.Tokens[ApiRole.Admin], DeleteRecords, delete, ^2));

            // Partition 0 in the flexible encoding, after the tagged fields of the header.
            byte[] describe = [0, 2, (byte)(node.Id.Length + 1), .. Encoding.ASCII.GetBytes(node.Id), 2, .. new byte[6]];
            await TestCluster.WaitUntilAsync(
                async () => await CallAsync(node, security.Tokens[ApiRole.Admin], DescribeProducers, describe, ^7) == 0,
                $"{node.Id} to describe producers");
        }

        Assert.Equal<short>([0, NotLeaderOrFollower, NotLeaderOrFollower], deleteErrors.Order());
    }

    private static byte[] Text(string text) => [0, (byte)text.Length, .. Encoding.ASCII.GetBytes(text)];

    /// <summary>Logs in, sends a request, and returns the error code at a position of the response's body.</summary>
    private static async Task<short> CallAsync(NodeConfig node, string token, short key, byte[] body, Index error)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var connection = new TcpClient();
        await connection.ConnectAsync(node.Host, node.KafkaPort!.Value, timeout.Token);
        await ExchangeAsync(SaslAuthenticate, 0, [0, 0, .. Text($"\0test\0{token}")]);
        return BinaryPrimitives.ReadInt16BigEndian(
            (await ExchangeAsync(key, key == CreateTopics ? (byte)2 : (byte)0, body)).AsSpan(error));

        async Task<byte[]> ExchangeAsync(short apiKey, byte version, byte[] request)
        {
            byte[] frame = [0, 0, 0, 0, 0, (byte)apiKey, 0, version, 0, 0, 0, 1, .. Text("test"), .. request];
            BinaryPrimitives.WriteInt32BigEndian(frame, frame.Length - sizeof(int));
            await connection.GetStream().WriteAsync(frame, timeout.Token);
            byte[] head = new byte[2 * sizeof(int)];
            await connection.GetStream().ReadExactlyAsync(head, timeout.Token);
            byte[] response = new byte[BinaryPrimitives.ReadInt32BigEndian(head) - sizeof(int)];
            await connection.GetStream().ReadExactlyAsync(response, timeout.Token);
            return response;
        }
    }
}
