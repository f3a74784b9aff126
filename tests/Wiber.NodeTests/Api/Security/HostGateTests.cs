using System.Net;
using System.Net.WebSockets;
using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.Client.Configuration;
using Wiber.NodeTests.Api.Limits;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api.Security;

/// <summary>
/// Goal: a page of the internet whose name was pointed at this machine reads nothing of a node there, and ordinary clients and
/// proxies notice nothing. Method: requests by such a name, and by others, to every path of a node on loopback without tokens.
/// </summary>
public sealed partial class HostGateTests(HostGateTests.NamedNode node) : IClassFixture<HostGateTests.NamedNode>
{
    private const string Rebound = "rebound.example";
    private static readonly string[] Open = ["GET /healthz", "GET /readyz"];

    [Fact]
    public async Task No_path_but_health_answers_to_a_name_that_was_pointed_here()
    {
        foreach (string route in node.AllRoutes.Append("GET /nothing").Except(Open))
        {
            Assert.Equal((route, HttpStatusCode.MisdirectedRequest), (route, await AskAsync(route, Rebound)));
        }

        foreach (string route in Open)
        {
            Assert.Equal((route, HttpStatusCode.OK), (route, await AskAsync(route, Rebound)));
        }
    }

    [Theory]
    [InlineData("localhost")]
    [InlineData("127.0.0.1")]
    [InlineData("wiber_nodes")]
    [InlineData("wiber.example.org")]
    public async Task Names_of_the_cluster_are_answered_to(string host) =>
        Assert.Equal(HttpStatusCode.OK, await AskAsync("GET /v1/status", host));

    [Fact]
    public async Task The_refusal_has_a_code_and_names_the_setting()
    {
        using HttpResponseMessage answer = await SendAsync("GET /v1/topics", Rebound);
        using JsonDocument problem = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
        Assert.Equal("application/problem+json", answer.Content.Headers.ContentType?.MediaType);
        Assert.Equal("forbidden_host", problem.RootElement.GetProperty("code").GetString());
        Assert.Contains(
            "allowed_hosts = [\"rebound.example\"] under [security] in cluster.toml",
            problem.RootElement.GetProperty("detail").GetString(),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_web_socket_is_refused_too()
    {
        using var socket = new ClientWebSocket();
        socket.Options.SetRequestHeader("Host", Rebound);
        socket.Options.CollectHttpResponseDetails = true;
        var address = new UriBuilder(new Uri(node.Http.BaseAddress!, "/v1/topics/t/stream")) { Scheme = "ws" };
        await Assert.ThrowsAsync<WebSocketException>(() => socket.ConnectAsync(address.Uri, CancellationToken.None));
        Assert.Equal(HttpStatusCode.MisdirectedRequest, socket.HttpStatusCode);
    }

    [Theory]
    [InlineData("GET /v1/status HTTP/1.0\r\n\r\n")]
    [InlineData("GET /v1/status HTTP/1.1\r\nHost:\r\nConnection: close\r\n\r\n")]
    public async Task A_request_without_a_host_is_answered(string request)
    {
        using RawClient client = await RawClient.ConnectAsync(node.Http.BaseAddress!);
        await client.SendAsync(request);
        Assert.StartsWith("HTTP/1.1 200", await client.ReadSomeAsync(TimeSpan.FromSeconds(60)), StringComparison.Ordinal);
    }

    private async Task<HttpStatusCode> AskAsync(string route, string host)
    {
        using HttpResponseMessage answer = await SendAsync(route, host);
        return answer.StatusCode;
    }

    private async Task<HttpResponseMessage> SendAsync(string route, string host)
    {
        string[] parts = route.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), Placeholder().Replace(parts[1], "0"));
        request.Headers.Host = host;
        return await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    [GeneratedRegex(@"\{(\w+)\}")]
    private static partial Regex Placeholder();

    /// <summary>A node that a proxy reaches by a public name.</summary>
    public sealed class NamedNode : SingleNode
    {
        private protected override SecurityOptions Protect(string folder) => new() { AllowedHosts = ["wiber.example.org"] };
    }
}
