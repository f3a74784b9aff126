using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Http;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Transport;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Node.Api.Publishing;
using Wiber.Protocol.Transport;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Goal: a client stays with its cluster, and sends its token to no other. Method: fake nodes that report cluster ids.</summary>
public sealed class ClusterIdentityTests : IAsyncLifetime
{
    private static readonly WiberClientOptions Options = LongTimeouts.Client with { Token = "secret" };

    /// <summary>Discovery and verification have fixed timeouts, which a stopped clock never reaches.</summary>
    private static readonly WiberClientOptions Stopped = Options with { Time = new ManualClock() };

    private readonly ConcurrentDictionary<string, string> _clusters = new() { ["n1"] = "test/1", ["n2"] = "test/1" };
    private readonly ConcurrentQueue<string> _clustersWithToken = new();
    private FakeApiNode _n1 = null!;
    private FakeApiNode _n2 = null!;

    public async ValueTask InitializeAsync() => (_n1, _n2) = (await StartAsync("n1"), await StartAsync("n2"));

    public async ValueTask DisposeAsync()
    {
        await _n1.DisposeAsync();
        await _n2.DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Another_cluster_at_an_advertised_address_gets_no_token(bool wasVerified)
    {
        using var client = new WiberClient([_n1.Uri], Stopped);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (wasVerified && _n2.Requests.IsEmpty)
        {
            await client.GetStatusAsync(_n2.Uri, deadline.Token);
        }

        await _n2.DisposeAsync();
        _clusters["n2"] = "test/2";
        _n2 = await StartAsync("n2", _n2.Uri.Port);

        Assert.Equal("n2", (await client.GetStatusAsync(_n2.Uri)).Node);
        Assert.DoesNotContain("test/2", _clustersWithToken);
    }

    [Theory]
    [InlineData("test/2", "test/2", null)]
    [InlineData("test/2", "test/1", WiberErrorCodes.OtherCluster)]
    [InlineData("dev/2", "dev/2", WiberErrorCodes.OtherCluster)]
    public async Task A_client_switches_only_to_a_cluster_of_the_same_name_that_has_replaced_its_own(string n1, string n2, string? code)
    {
        using var client = new WiberClient([_n1.Uri, _n2.Uri], Stopped);
        await client.GetStatusAsync(_n1.Uri);
        (_clusters["n1"], _clusters["n2"]) = (n1, n2);

        Exception? error = await Record.ExceptionAsync(() => client.GetStatusAsync(_n1.Uri));

        Assert.Equal(code, ((WiberApiException?)error)?.Code);
    }

    [Fact]
    public async Task The_addresses_of_two_clusters_with_the_same_name_are_not_merged()
    {
        // Both requests are sent before the client knows an id, so neither node can reject its own.
        _clusters["n2"] = "test/2";
        var both = new TaskCompletionSource();
        int arrived = 0;
        (_n1.Answer, _n2.Answer) = ((context, _) => RespondTogetherAsync(context, "n1"), (context, _) => RespondTogetherAsync(context, "n2"));

        ClusterConfigException error =
            await Assert.ThrowsAsync<ClusterConfigException>(() => ClusterAddresses.DiscoverAsync([_n1.Uri, _n2.Uri], Options));

        Assert.Contains("different clusters", error.Message, StringComparison.Ordinal);

        async Task RespondTogetherAsync(HttpContext context, string id)
        {
            _ = Interlocked.Increment(ref arrived) == 2 && both.TrySetResult();
            await both.Task.WaitAsync(context.RequestAborted);
            await RespondAsync(context, id);
        }
    }

    [Fact]
    public async Task A_port_forward_at_the_address_of_another_member_reaches_both()
    {
        // Each node now advertises the address at which the other one responds.
        (_n1, _n2) = (_n2, _n1);
        using var client = new WiberClient([_n1.Uri], Stopped);

        Assert.Equal("n2", (await client.GetStatusAsync(_n2.Uri)).Node);
        Assert.Equal("n1", (await client.GetStatusAsync(_n1.Uri)).Node);
    }

    [Fact]
    public async Task Without_discovery_a_client_stays_on_the_address_that_it_was_given()
    {
        using var client = new WiberClient([_n1.Uri], Stopped with { Discovery = false });

        await client.GetStatusAsync(_n1.Uri);
        await client.GetStatusAsync(_n2.Uri);

        Assert.Empty(_n2.Requests);
    }

    [Fact]
    public async Task The_requests_of_the_client_are_eligible_for_the_fast_path()
    {
        using var client = new WiberClient([_n1.Uri], Options with { Token = "" });
        await client.GetStatusAsync(_n1.Uri);
        string request = "";
        _n1.Answer = (context, body) =>
        {
            request = $"POST {context.Request.Path}{context.Request.QueryString} HTTP/1.1\r\n"
                + $"{string.Concat(context.Request.Headers.Select(header => $"{header.Key}: {header.Value}\r\n"))}\r\n{body}";
            return FakeApiNode.StoredAsync(context);
        };

        await client.PublishAsync("t", OutgoingMessage.Text("x"));

        Assert.True(PlainPost.TryRead(Encoding.UTF8.GetBytes(request), out PlainPost post), request);
        Assert.Equal("test/1"u8, post.ClusterId);
    }

    [Theory]
    [InlineData("http://a:1/v1/", "http://a:1/v1/topics")]
    [InlineData("http://a:1/v1/status", "http://a:1/v1/topics")]
    [InlineData("http://a:1/v10/", "http://a:1/v10/v1/topics")]
    public void A_route_of_the_node_is_not_a_path_prefix(string address, string expected) =>
        Assert.Equal(new Uri(expected), NodeAddress.Append(new Uri(address), "/v1/topics"));

    [Fact]
    public async Task A_forward_proxy_gets_the_request_with_its_path_prefix()
    {
        var address = new Uri(_n2.Uri, "/prefix/");
        using var client = new WiberClient([address], Options with { Proxy = _n1.Uri.ToString() });

        await client.GetStatusAsync(address);

        Assert.Equal("/prefix/v1/status", Assert.Single(_n1.Requests).Target);
        Assert.Empty(_n2.Requests);
        Assert.Throws<ClusterConfigException>(() => new WiberClient([address], Options with { Proxy = "proxy:3128" }));
    }

    [Fact]
    public async Task A_denial_by_the_forward_proxy_fails_the_call_once_every_address_was_tried()
    {
        _n1.Answer = (context, _) => Task.FromResult(context.Response.StatusCode = StatusCodes.Status403Forbidden);
        using var client = new WiberClient(
            [new Uri($"https://{_n2.Uri.Authority}"), new Uri($"https://localhost:{_n2.Uri.Port}")], Options with { Proxy = _n1.Uri.ToString() });

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.GetTopicsAsync());

        Assert.StartsWith("the forward proxy denied the connection to localhost", error.Detail, StringComparison.Ordinal);
    }

    private async Task<FakeApiNode> StartAsync(string id, int port = 0)
    {
        FakeApiNode node = await FakeApiNode.StartAsync((context, _) => RespondAsync(context, id), port);
        node.Health = context => RespondAsync(context, id);
        return node;
    }

    private Task RespondAsync(HttpContext context, string id)
    {
        IHeaderDictionary request = context.Request.Headers;
        IHeaderDictionary response = context.Response.Headers;
        string cluster = _clusters[id];
        if (request.Authorization.Count > 0)
        {
            _clustersWithToken.Enqueue(cluster);
        }

        string handler = (string?)request[RouteHeaders.Node] is { } named and not RouteHeaders.AnyNode ? named : id;
        response[RouteHeaders.ClusterId] = cluster;
        response[RouteHeaders.Node] = handler;
        response[RouteHeaders.ForwardedBy] = handler == id ? null : id;
        response[RouteHeaders.Members] = $"1 n1={_n1.Uri} n2={_n2.Uri}";
        return request[RouteHeaders.ClusterId] == cluster || request[RouteHeaders.ClusterId] == RouteHeaders.UnknownId
            ? FakeApiNode.JsonAsync(context, $$"""{"node":"{{handler}}","role":"follower","term":1}""")
            : FakeApiNode.ProblemAsync(context, 421, WiberErrorCodes.OtherCluster);
    }
}
