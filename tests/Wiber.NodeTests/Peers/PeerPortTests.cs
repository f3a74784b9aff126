using System.Net;
using Wiber.Client.Configuration;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Peers;

/// <summary>Goal: the peer port of a node without credentials serves other nodes, and no web page.</summary>
public sealed class PeerPortTests(SingleNode node) : IClassFixture<SingleNode>
{
    private static readonly string[] Paths =
    [
        PeerProtocol.StreamPath, PeerProtocol.IdentityPath, PeerProtocol.JoinPath, PeerProtocol.TimePath, PeerProtocol.ProducerIdsPath,
        PeerProtocol.DiskPath, PeerProtocol.ControlPath, PeerProtocol.ArchivePath, PeerProtocol.DigestsPath, PeerProtocol.KafkaPath,
        PeerClient.TokensPath, PeerClient.TokenChangePath,
    ];

    [Theory]
    [InlineData("Origin", "http://page.example", HttpStatusCode.Forbidden)]
    [InlineData("Origin", "http://localhost:8080", HttpStatusCode.Forbidden)]
    [InlineData("Origin", "null", HttpStatusCode.Forbidden)]
    [InlineData("Host", "rebound.example:10101", HttpStatusCode.MisdirectedRequest)]
    public async Task Every_path_rejects_a_web_page(string header, string value, HttpStatusCode expected)
    {
        foreach (string path in Paths)
        {
            Assert.Equal((path, expected), (path, await SendAsync(path, header, value)));
        }
    }

    [Theory]
    [InlineData("127.0.0.1:10101")]
    [InlineData("localhost:10101")]
    [InlineData("[::1]:10101")]
    [InlineData("node1")]
    public async Task The_host_names_that_nodes_use_are_accepted(string host) =>
        Assert.Equal(HttpStatusCode.OK, await SendAsync(PeerProtocol.IdentityPath, "Host", host));

    [Fact]
    public async Task Every_path_rejects_a_retired_member()
    {
        string claim = $"{node.Cluster.Name} 0123456789abcdef 1 1";
        foreach (string path in Paths)
        {
            Assert.Equal((path, HttpStatusCode.Gone), (path, await SendAsync(path, PeerProtocol.MembershipHeader, claim)));
        }
    }

    [Fact]
    public async Task A_client_is_directed_to_the_client_port()
    {
        using HttpResponseMessage response = await node.Http.GetAsync(new Uri(node.Get<NodeConfig>().PeerUri, "/v1/status"));

        Assert.Equal((HttpStatusCode.NotFound, "text/plain"), (response.StatusCode, response.Content.Headers.ContentType?.MediaType));
        Assert.EndsWith("connect to the client port\n", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private async Task<HttpStatusCode> SendAsync(string path, string header, string value)
    {
        using var request = new HttpRequestMessage(
            path == PeerProtocol.IdentityPath ? HttpMethod.Get : HttpMethod.Post, new Uri(node.Get<NodeConfig>().PeerUri, path));
        request.Headers.Add(PeerProtocol.FromHeader, "n2");
        request.Headers.Add(PeerProtocol.ToDiskHeader, DiskText.Of(node.Get<NodeId>().Disk));
        request.Headers.TryAddWithoutValidation(header, value);
        using HttpResponseMessage response = await node.Http.SendAsync(request);
        return response.StatusCode;
    }
}
