using System.Net;
using System.Net.Sockets;
using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests.Proxies;

/// <summary>Goal: nodes and running clients tell their cluster from any other, and clients find all of its members.</summary>
public sealed class ClusterIdTests
{
    private static readonly WiberClientOptions Options = new()
    {
        CallTimeout = TimeSpan.FromSeconds(60),
        StatusTimeout = TimeSpan.FromSeconds(30),
    };

    [Fact]
    public async Task A_recreated_cluster_rejects_the_old_id_on_every_entry_and_a_running_client_switches_to_it()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        Uri node = cluster.Address("n1").ClientUri;
        string oldId = await WaitForIdAsync(node);
        using var client = new WiberClient([node], Options);
        await client.PublishAsync("t", OutgoingMessage.Text("old"));

        await cluster.WipeAsync("n1");
        await cluster.StartAllAsync();
        string newId = await WaitForIdAsync(node);
        Assert.Equal(0, (await client.PublishAsync("t", OutgoingMessage.Text("new"))).Offset);

        (string Line, string Tail, HttpStatusCode Success)[] requests =
        [
            ("POST /v1/topics/t/messages", "Content-Length: 15\r\n\r\n{\"payload\":\"x\"}", HttpStatusCode.OK),
            ("GET /v1/publish", "Connection: Upgrade\r\nUpgrade: wiber-publish\r\n\r\n", HttpStatusCode.SwitchingProtocols),
            ("GET /v1/topics/t/stream", "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                + "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n", HttpStatusCode.SwitchingProtocols),
            ("DELETE /v1/topics/t", "\r\n", HttpStatusCode.NoContent),
        ];
        foreach ((string line, string tail, HttpStatusCode success) in requests)
        {
            Assert.StartsWith("HTTP/1.1 421", (await SendAsync(node, line, oldId, tail))[0], StringComparison.Ordinal);
            Assert.StartsWith($"HTTP/1.1 {(int)success}", (await SendAsync(node, line, newId, tail))[0], StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_client_outlives_the_only_member_that_it_was_given()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        using var client = new WiberClient([cluster.Address("n1").ClientUri], Options);
        await client.PublishAsync("t", OutgoingMessage.Text("first"));
        await cluster.AddNodeAsync("n2");
        await TestCluster.WaitUntilAsync(
            async () => (await client.GetClusterStatusAsync()).Nodes is [_, { Role: not null, Via: null }], "the client to verify n2");

        await cluster.RemoveNodeAsync("n1");

        Assert.Equal(1, (await client.PublishAsync("t", OutgoingMessage.Text("second"))).Offset);
    }

    private static async Task<string> WaitForIdAsync(Uri node)
    {
        const string Prefix = "Wiber-Cluster-Id: ";
        string id = "";
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                List<string> head = await SendAsync(node, "GET /healthz", "unknown", "\r\n");
                id = Assert.Single(head, line => line.StartsWith(Prefix, StringComparison.Ordinal))[Prefix.Length..];
                return id != "unknown";
            },
            "the cluster to have an id");
        return id;
    }

    /// <summary>Sends a request in one write on a new connection, as the fast path requires. Returns the response's head.</summary>
    private static async Task<List<string>> SendAsync(Uri node, string line, string cluster, string tail)
    {
        using var deadline = new CancellationTokenSource(Options.CallTimeout);
        using var connection = new TcpClient(node.Host, node.Port);
        await connection.GetStream().WriteAsync(
            Encoding.ASCII.GetBytes($"{line} HTTP/1.1\r\nHost: localhost\r\nWiber-Cluster-Id: {cluster}\r\n{tail}"), deadline.Token);
        using var reader = new StreamReader(connection.GetStream());
        List<string> head = [];
        while (await reader.ReadLineAsync(deadline.Token) is { Length: > 0 } text)
        {
            head.Add(text);
        }

        return head;
    }
}
