using System.Net.Http.Headers;
using System.Net.WebSockets;
using Wiber.Admin.Diagnostics;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Gateway.Hosting;
using Wiber.Protocol.Security;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Proxies;

/// <summary>Goal: everything works through one address. Method: <see cref="GuideNginx"/> balances across three nodes.</summary>
public sealed class NginxTests
{
    private const int PayloadBytes = 900_000;

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    [ProgramFact("nginx")]
    public async Task The_example_of_the_production_guide_serves_clients_and_the_dashboard()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            security: TestSecurity.OfNetwork(),
            prepare: GuideNginx.IssueCertificatesAsync,
            profile: TestProfile.Local);
        await using GatewayHost gateway = await GatewayHost.StartAsync(new GatewayOptions
        {
            Cluster = cluster.Config,
            Port = FreePorts.Pick(1)[0],
            Client = new WiberClientOptions { Token = cluster.AdminToken },
        });
        await using var nginx = new GuideNginx(cluster.Config, gateway.Address);
        await nginx.WaitUntilListeningAsync();
        var options = new WiberClientOptions
        {
            Token = cluster.AdminToken,
            CertificateAuthority = nginx.Authority,
            CallTimeout = Deadline,
            AttemptTimeout = Deadline,
            StatusTimeout = Deadline,
        };
        Uri[] address = [new Uri(nginx.Uri, "/wiber")];
        using var client = new WiberClient(address, options);
        using var discovered = new WiberClient(await ClusterAddresses.DiscoverAsync(address, options), options);

        await AssertSingleUploadsAsync(nginx, options);
        await AssertAllNodesAreReachedAsync(client, cluster);
        await AssertAllNodesAreReachedAsync(discovered, cluster);
        await AssertDashboardLoadsAsync(nginx, cluster.AdminToken);
        Assert.Equal("unknown_group", (await Assert.ThrowsAsync<WiberApiException>(() => client.GetGroupAsync("a/b"))).Code);

        int published = 0;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                Assert.Equal(published++, (await client.PublishAsync("single", OutgoingMessage.Text("x"))).Offset);
                return nginx.AccessLog.Count(line => line.Contains("/single/", StringComparison.Ordinal)) + 3 < published;
            },
            "messages to use a publish connection");

        string leader = await cluster.WaitForLeaderAsync();
        await cluster.Node(leader).KillAsync();
        Assert.Equal(published, (await client.PublishAsync("single", OutgoingMessage.Text("x"))).Offset);
        Assert.Equal(leader, Assert.Single((await client.GetClusterStatusAsync()).Nodes, node => node.State == "down").Id);
    }

    [ProgramFact("nginx")]
    public async Task A_cluster_stops_through_one_follower()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            security: TestSecurity.OfNetwork(),
            prepare: GuideNginx.IssueCertificatesAsync,
            profile: TestProfile.Local);
        await cluster.WaitForCatchUpAsync();
        string leader = await cluster.WaitForLeaderAsync();
        string[] followers = [.. cluster.NodeIds.Where(id => id != leader)];
        await using var nginx = new GuideNginx(cluster.Config, gateway: new Uri("http://127.0.0.1:1"), onlyNode: followers[0]);
        await nginx.WaitUntilListeningAsync();
        var options = new WiberClientOptions { Token = cluster.AdminToken, CertificateAuthority = nginx.Authority, StatusTimeout = Deadline };
        ClusterConfig config = await ClusterAddresses.DiscoverAsync([new Uri(nginx.Uri, "/wiber")], options);
        using var client = new WiberClient(config, options);
        ClusterStatus? status = await ClusterControl.FindStatusToStopAsync(client, CancellationToken.None);

        IReadOnlyList<StoppedNode> stopped = await new ClusterControl(config).StopEverywhereAsync(client, status?.Leader, CancellationToken.None);

        Assert.Equal([followers[1], leader, followers[0]], stopped.Select(each => each.Node.Id));
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(cluster.NodeIds.All(id => cluster.Node(id).GetState().State == NodeRunState.Down)), "all processes to exit");
    }

    private static async Task AssertSingleUploadsAsync(GuideNginx nginx, WiberClientOptions options)
    {
        for (int i = 0; i < 3; i++)
        {
            using var relay = new ShapedRelay(nginx.Uri);
            using var client = new WiberClient([new Uri(relay.Uri, "/wiber/")], options);
            await client.PublishAsync("large", OutgoingMessage.Text(new string('x', PayloadBytes)));
            Assert.InRange(relay.BytesUp, PayloadBytes, PayloadBytes * 1.1);
        }
    }

    private static async Task AssertAllNodesAreReachedAsync(WiberClient client, TestCluster cluster)
    {
        using var deadline = new CancellationTokenSource(Deadline);
        await cluster.WaitForCatchUpAsync();
        foreach (NodeConfig node in cluster.Config.Nodes)
        {
            ClusterStatus status = await client.GetClusterStatusAsync();
            Assert.Equal(await cluster.WaitForLeaderAsync(), status.Leader);
            Assert.All(status.Nodes, each => Assert.EndsWith("/wiber", each.Via, StringComparison.Ordinal));
            Assert.Equal(cluster.NodeIds, (await NodeAnswers.AskAsync(client, status, deadline.Token)).Select(each => each.Node));

            using WebSocket socket = await client.OpenWebSocketAsync(node.ClientUri, "/v1/topics/large/stream?offset=0", deadline.Token);
            Assert.Equal(WebSocketMessageType.Text, (await socket.ReceiveAsync(new byte[100], deadline.Token)).MessageType);
        }
    }

    private static async Task AssertDashboardLoadsAsync(GuideNginx nginx, string token)
    {
        using var http = new HttpClient(
            new SocketsHttpHandler { UseProxy = false, SslOptions = TrustedAuthority.Load(nginx.Authority).CreateClientOptions() });
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        var page = new Uri(nginx.Uri, "/dashboard/");
        string[] assets = [.. (await http.GetStringAsync(page)).Split('"').Where(text => text.Contains("assets/", StringComparison.Ordinal))];
        Assert.NotEmpty(assets);
        foreach (string path in assets.Append("v1/topics"))
        {
            Assert.NotEmpty(await http.GetStringAsync(new Uri(page, path)));
        }
    }
}
