using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Wiber.Admin.Processes;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Gateway.Hosting;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: no reader waits in vain at a node that has lost its majority or is suspended, and none gives up while the cluster has no
/// majority. Method: real processes; readers of every protocol wait at one node, which is then isolated, left alone or suspended.
/// </summary>
[Collection(Alone.Name)]
public sealed class StalledNodeTests : IAsyncLifetime
{
    private const string Topic = "/v1/topics/t";

    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(3));
    private readonly HttpClient _http = new(new HttpClientHandler { AllowAutoRedirect = false }) { Timeout = Timeout.InfiniteTimeSpan };
    private TestCluster _cluster = null!;
    private NodeConfig _leader = null!;
    private NodeConfig[] _others = [];

    private Uri[] LeaderFirst => [_leader.ClientUri, .. _others.Select(node => node.ClientUri)];

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(hasLinePorts: true, hasChatPorts: true, hasKafkaPorts: true, profile: TestProfile.Local);
        await _cluster.Client.PublishAsync("t", OutgoingMessage.Text("before"));
        await _cluster.WaitForCatchUpAsync();
        _leader = _cluster.Address(await _cluster.WaitForLeaderAsync());
        _others = [.. _cluster.Config.Nodes.Where(node => node.Id != _leader.Id)];
        _http.DefaultRequestHeaders.UserAgent.ParseAdd("test/1");
    }

    public async ValueTask DisposeAsync()
    {
        await _deadline.CancelAsync();
        await _cluster.DisposeAsync();
        _deadline.Dispose();
        _http.Dispose();
    }

    [Fact]
    public async Task Readers_of_every_protocol_leave_an_isolated_leader()
    {
        Uri node = _leader.ClientUri;
        using WiberClient follower = new(LeaderFirst), ordered = new(LeaderFirst), member = new(LeaderFirst);
        await using GroupConsumer group = await GroupConsumer.JoinAsync(member, "g", new() { Topics = ["t"] });
        var orderedSource = new ClusterSource(ordered, "t", order: new TimestampOrder { Window = TimeSpan.Zero });
        ConcurrentQueue<string>[] readers =
        [
            Collect(follower.ReceiveAsync("t", FetchStart.Earliest, cancellationToken: _deadline.Token)),
            Collect(new TopicReader(orderedSource, _ => { }).FollowOrderedAsync(FetchStart.Earliest, _deadline.Token)),
            Collect(group.ReceiveAsync(_deadline.Token)),
        ];
        await WaitForAsync(readers, "before");
        using HttpResponseMessage events = await GetAsync(node, $"{Topic}/stream");
        using HttpResponseMessage orderedEvents = await GetAsync(node, $"{Topic}/stream?order=timestamp");
        using WebSocket socket = await follower.OpenWebSocketAsync(node, $"{Topic}/stream");
        using LineClient lines = await LineClient.OpenAsync(_leader.LinePort!.Value, TimeSpan.FromMinutes(2));
        Assert.Equal("OK subscribed t", await lines.AskAsync("SUB t"));
        using LineClient chat = await LineClient.OpenAsync(_leader.ChatPort!.Value, TimeSpan.FromMinutes(2));
        Assert.Contains("Welcome", await chat.AskAsync("""{"type":"login","sender":"ana"}"""), StringComparison.Ordinal);
        using TcpClient kafka = await ConnectKafkaAsync();
        string[] polls = ["messages?offset=1", "messages?offset=1&order=timestamp", "batches?offset=1"];
        Task<HttpResponseMessage>[] waiting = [.. polls.Select(poll => GetAsync(node, $"{Topic}/{poll}&waitMs=60000&consistency=local"))];

        await _cluster.Client.IsolateAsync(node);
        await _cluster.Client.PublishAsync("t", OutgoingMessage.Text("later"));

        await WaitForAsync(readers, "before", "later");
        foreach (HttpResponseMessage response in (HttpResponseMessage[])[.. await Task.WhenAll(waiting), await GetAsync(node, $"{Topic}/stream")])
        {
            Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
            Assert.Equal(WiberErrorCodes.NoLeader, (await response.Content.ReadFromJsonAsync<ProblemDocument>())!.Code);
        }

        Assert.Contains(": no_leader: ", await events.Content.ReadAsStringAsync(_deadline.Token), StringComparison.Ordinal);
        Assert.Contains(": no_leader: ", await orderedEvents.Content.ReadAsStringAsync(_deadline.Token), StringComparison.Ordinal);
        Assert.Equal((1013, WiberErrorCodes.NoLeader), await ReadCloseAsync(socket));
        Assert.Equal(["ERR unavailable"], await lines.ReadToEndAsync());
        Assert.Contains("lost contact with the majority", (await chat.ReadToEndAsync())[^1], StringComparison.Ordinal);

        // A reset would throw. TCP does not retransmit it, so it would be lost during a network partition.
        Assert.Equal(0, await kafka.GetStream().ReadAsync(new byte[1], _deadline.Token));

        using HttpResponseMessage local = await GetAsync(node, $"{Topic}/messages?offset=0&waitMs=60000&consistency=local");
        Assert.Contains("before", await local.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.True(local.Headers.Contains(WiberHeaders.Stalled));
        _http.DefaultRequestHeaders.Accept.ParseAdd("text/event-stream");
        using HttpResponseMessage eventSource = await GetAsync(node, $"{Topic}/stream");
        Assert.StartsWith(": no_leader: ", await eventSource.Content.ReadAsStringAsync(_deadline.Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_any_majority_readers_keep_waiting_and_resume()
    {
        using var client = new WiberClient(LeaderFirst, new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(3) });
        var reports = new ConcurrentQueue<string>();
        ConcurrentQueue<string>[] readers =
        [
            Collect(client.ReceiveAsync("t", FetchStart.Earliest, cancellationToken: _deadline.Token)),
            Collect(new TopicReader(new ClusterSource(client, "t"), reports.Enqueue).FollowAsync(FetchStart.Earliest, _deadline.Token)),
        ];
        await WaitForAsync(readers, "before");
        using TcpClient kafka = await ConnectKafkaAsync();

        await Task.WhenAll(_others.Select(node => _cluster.Node(node.Id).KillAsync()));
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(reports.Any(line => line.Contains("lost contact with the majority", StringComparison.Ordinal))),
            "the reader to report the lost majority");

        Assert.False(IsClosed(kafka));
        await _cluster.Node(_others[0].Id).StartAsync();
        await _cluster.Client.PublishAsync("t", OutgoingMessage.Text("later"));
        await WaitForAsync(readers, "before", "later");
    }

    [Fact]
    public async Task The_gateway_ends_its_streams_from_a_suspended_node()
    {
        await using GatewayHost gateway = await GatewayHost.StartAsync(
            new GatewayOptions { Cluster = _cluster.Config, Port = FreePorts.Pick(1)[0] });
        using var client = new WiberClient([gateway.Address]);
        using HttpResponseMessage events = await GetAsync(gateway.Address, $"{Topic}/stream");
        using WebSocket socket = await client.OpenWebSocketAsync(gateway.Address, $"{Topic}/stream");

        // The gateway tries the first node first. A slow start may have moved it to the second.
        await Task.WhenAll(_cluster.Config.Nodes.Take(2).Select(node => _cluster.Node(node.Id).SuspendAsync()));

        Assert.DoesNotContain("data:", await events.Content.ReadAsStringAsync(_deadline.Token), StringComparison.Ordinal);
        Assert.Equal(1013, (await ReadCloseAsync(socket)).Status);
    }

    [Fact]
    public async Task A_follower_forwards_a_request_on_demand()
    {
        _http.DefaultRequestHeaders.Add(WiberHeaders.Forward, "true");

        using HttpResponseMessage response = await _http.PostAsJsonAsync(
            new Uri(_others[0].ClientUri, $"{Topic}/messages"), new { payload = "forwarded" });

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    /// <summary>Connects like librdkafka and the Java client, which begin with ApiVersions v3.</summary>
    private async Task<TcpClient> ConnectKafkaAsync()
    {
        var connection = new TcpClient("127.0.0.1", _leader.KafkaPort!.Value);
        NetworkStream stream = connection.GetStream();
        await stream.WriteAsync(Convert.FromHexString("00000010" + "0012" + "0003" + "00000001" + "000000" + "0274" + "0231" + "00"));
        byte[] length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length, _deadline.Token);
        await stream.ReadExactlyAsync(new byte[BinaryPrimitives.ReadInt32BigEndian(length)], _deadline.Token);
        return connection;
    }

    private static bool IsClosed(TcpClient connection) => connection.Client.Poll(0, SelectMode.SelectRead);

    private static ConcurrentQueue<string> Collect(IAsyncEnumerable<Message> messages)
    {
        var texts = new ConcurrentQueue<string>();
        _ = Task.Run(async () =>
        {
            try
            {
                await foreach (Message message in messages)
                {
                    texts.Enqueue(message.GetText());
                }
            }
            catch (WiberApiException error)
            {
                texts.Enqueue(error.ToString());
            }
        });
        return texts;
    }

    private static async Task WaitForAsync(ConcurrentQueue<string>[] readers, params string[] expected)
    {
        for (int i = 0; i < readers.Length; i++)
        {
            ConcurrentQueue<string> reader = readers[i];
            await TestCluster.WaitUntilAsync(() => Task.FromResult(reader.Count >= expected.Length), $"reader {i} to get \"{expected[^1]}\"");
            Assert.True(reader.SequenceEqual(expected), $"reader {i} got: {string.Join(", ", reader)}");
        }
    }

    private Task<HttpResponseMessage> GetAsync(Uri node, string pathAndQuery) =>
        _http.GetAsync(new Uri(node, pathAndQuery), HttpCompletionOption.ResponseHeadersRead, _deadline.Token);

    private async Task<(int? Status, string? Reason)> ReadCloseAsync(WebSocket socket)
    {
        WebSocketReceiveResult result = await socket.ReceiveAsync(new byte[1024], _deadline.Token);
        return ((int?)result.CloseStatus, result.CloseStatusDescription);
    }
}
