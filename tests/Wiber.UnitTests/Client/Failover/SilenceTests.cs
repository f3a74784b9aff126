using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: a client leaves a silent node, waits for a slow one, and reaches an unreachable leader through a follower.
/// Method: fake nodes, and attempt timeouts so long that only the liveness check can end a wait.
/// </summary>
public sealed class SilenceTests
{
    private const string NoMessages = """{"messages":[],"nextOffset":0,"endOffset":0,"cursor":"0-0","complete":true}""";

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(40);
    private static readonly OutgoingMessage Hello = OutgoingMessage.Text("hello");

    private static readonly WiberClientOptions NoTimeouts = new()
    {
        CallTimeout = TimeSpan.FromMinutes(10),
        AttemptTimeout = TimeSpan.FromMinutes(10),
    };

    [Fact]
    public async Task Overdue_requests_share_their_repeated_health_checks()
    {
        Uri own = new("http://127.0.0.1:1"), other = new("http://127.0.0.1:2");
        using var handler = new SilentHandler();
        using var exchange = new NodeExchange(handler);
        using var stop = new CancellationTokenSource();
        var probe = new LivenessProbe(new NodeDirectory(new ClusterRoutes([own, other])), exchange, Deadline);
        int CountChecks() => handler.Targets.Count(target => target.Port == other.Port);

        Task watches = Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => probe.WaitUntilSilentAsync(own, TimeSpan.Zero, since: 0, stop.Token)));
        await TestCluster.WaitUntilAsync(() => Task.FromResult(CountChecks() >= 3), "a check and two repetitions");

        // Unshared checks would all start within this time.
        await Task.Delay(500);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watches);
        Assert.Equal(3, CountChecks());
    }

    [Fact]
    public async Task Requests_in_flight_move_to_another_node_when_theirs_goes_silent()
    {
        await using FakeApiNode first = await FakeApiNode.StartAsync(RespondAsync);
        await using FakeApiNode second = await FakeApiNode.StartAsync(RespondAsync);
        using var client = new WiberClient([first.Uri, second.Uri], NoTimeouts);
        await client.PublishAsync("t", Hello);
        Silence(first);

        await Task.WhenAll(
            client.PublishAsync("t", Hello),
            client.FetchAsync("t", FetchStart.Latest, wait: TimeSpan.FromMinutes(1)),
            client.HeartbeatAsync("g", "m", new GroupHeartbeat { JoinedAt = 1, Generation = 1 }, TimeSpan.FromSeconds(1)))
            .WaitAsync(Deadline);

        Assert.Equal("2", second.Requests.Last(request => request.Producer != "").Sequence);
    }

    [Fact]
    public async Task A_message_on_a_publish_connection_waits_for_a_slow_node_and_leaves_a_silent_one()
    {
        await using FakeApiNode first = await FakeApiNode.StartAsync(RespondAsync);
        await using FakeApiNode second = await FakeApiNode.StartAsync(RespondAsync);
        using var checks = new SemaphoreSlim(0);
        var silenced = new TaskCompletionSource();

        // On a busy machine, the first node could otherwise miss a check too early.
        second.Health = context => silenced.Task.WaitAsync(context.RequestAborted);
        first.PublishConnection = async context =>
        {
            Stream frames = await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
            await frames.ReadExactlyAsync(new byte[1]);
            first.Health = _ => Task.FromResult(checks.Release());
            for (int i = 0; i < 3; i++)
            {
                await checks.WaitAsync(context.RequestAborted);
            }

            Silence(first);
            silenced.SetResult();
            await frames.CopyToAsync(Stream.Null);
        };
        using var client = new WiberClient([first.Uri, second.Uri], NoTimeouts);
        int published = 0;

        await TestCluster.WaitUntilAsync(
            async () =>
            {
                published++;
                await client.PublishAsync("t", Hello).WaitAsync(Deadline);
                return !second.Requests.IsEmpty;
            },
            "a message at the second node");

        Assert.True(silenced.Task.IsCompleted);
        Assert.Equal($"{published}", second.Requests.First().Sequence);
    }

    [Fact]
    public void A_response_on_a_publish_connection_outweighs_a_missed_check()
    {
        var node = new Uri("http://127.0.0.1:1");
        var health = new NodeHealth(TimeProvider.System);
        long checkStart = Environment.TickCount64;

        new RequestProgress(health, node).NoteResponse(checkStart);
        health[node].NoteSilence(checkStart);

        Assert.False(health[node].IsSilent);
    }

    [Fact]
    public async Task A_check_that_hangs_on_a_dead_connection_is_repeated_before_it_times_out()
    {
        await using FakeApiNode first = await FakeApiNode.StartAsync(RespondAsync);
        await using FakeApiNode moved = await FakeApiNode.StartAsync(RespondAsync);
        using var client = new WiberClient([first.Uri, moved.Uri], NoTimeouts);
        await client.PublishAsync("t", Hello);
        int inFlight = 0;
        moved.Health = async context =>
        {
            // Only a check that overlaps another one uses a second connection, and only that one works.
            if (Interlocked.Increment(ref inFlight) == 1)
            {
                await Task.Delay(Timeout.Infinite, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            Interlocked.Decrement(ref inFlight);
        };
        Silence(first);

        await client.PublishAsync("t", Hello).WaitAsync(Deadline);

        Assert.Equal("2", moved.Requests.Last().Sequence);
    }

    [Fact]
    public async Task A_check_that_waits_for_a_handshake_is_not_repeated()
    {
        Uri own = new("http://127.0.0.1:1"), busy = new("http://127.0.0.1:2"), other = new("http://127.0.0.1:3");
        using var handler = new SilentHandler();
        using var exchange = new NodeExchange(handler);
        using var stop = new CancellationTokenSource();
        var probe = new LivenessProbe(new NodeDirectory(new ClusterRoutes([own, busy, other])), exchange, Deadline);
        int CountChecks(Uri node) => handler.Targets.Count(target => target.Port == node.Port);
        exchange.Health[busy].NoteConnecting();

        Task watch = probe.WaitUntilSilentAsync(own, TimeSpan.Zero, since: 0, stop.Token);
        await TestCluster.WaitUntilAsync(() => Task.FromResult(CountChecks(other) >= 3), "a check and two repetitions");
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);
        Assert.Equal(1, CountChecks(busy));
    }

    [Fact]
    public async Task A_slow_request_is_not_abandoned_while_its_node_passes_health_checks()
    {
        using var checks = new SemaphoreSlim(0);
        await using FakeApiNode slow = await FakeApiNode.StartAsync(async (context, body) =>
        {
            for (int i = 0; i < 3; i++)
            {
                await checks.WaitAsync(context.RequestAborted);
            }

            await RespondAsync(context, body);
        });
        slow.Health = _ => Task.FromResult(checks.Release());
        await using FakeApiNode other = await FakeApiNode.StartAsync(RespondAsync);
        using var client = new WiberClient([slow.Uri, other.Uri], NoTimeouts with { ConnectTimeout = TimeSpan.FromSeconds(20) });

        await client.PublishAsync("t", Hello).WaitAsync(Deadline);

        Assert.Single(slow.Requests);
        Assert.Empty(other.Requests);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_leader_that_only_this_client_cannot_reach_gets_its_requests_through_a_follower(bool isSilent)
    {
        await using FakeApiNode silent = await FakeApiNode.StartAsync();
        Silence(silent);
        Uri leader = isSilent ? silent.Uri : PublishTests.DeadNodes(1)[0];
        await using FakeApiNode follower = await FakeApiNode.StartAsync((context, _) =>
            context.Request.Headers.ContainsKey(WiberHeaders.Forward)
                ? FakeApiNode.StoredAsync(context, 7)
                : FakeApiNode.RedirectAsync(context, leader));
        var lines = new ConcurrentQueue<string>();
        using var client = new WiberClient([leader, follower.Uri], NoTimeouts with { Report = lines.Enqueue });

        Assert.Equal(7, (await client.PublishAsync("t", Hello).WaitAsync(Deadline)).Offset);
        Assert.Contains($"cannot reach the leader at {leader.Authority}; sending through {follower.Uri.Authority}", lines);
    }

    [Fact]
    public async Task If_followers_do_not_forward_the_error_names_the_unreachable_leader()
    {
        Uri leader = PublishTests.DeadNodes(1)[0];
        await using FakeApiNode older = await FakeApiNode.StartAsync((context, _) => FakeApiNode.RedirectAsync(context, leader));
        using var client = new WiberClient([leader, older.Uri], new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(4) });

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.GetMembersAsync());

        Assert.Contains($"can reach a follower but not the leader: {leader.Authority}", error.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task After_a_response_of_a_stalled_node_the_next_call_goes_to_another_one()
    {
        await using FakeApiNode stalled = await FakeApiNode.StartAsync((context, body) =>
        {
            context.Response.Headers[WiberHeaders.Stalled] = "true";
            return RespondAsync(context, body);
        });
        await using FakeApiNode current = await FakeApiNode.StartAsync(RespondAsync);
        using var client = new WiberClient([stalled.Uri, current.Uri], NoTimeouts with { ConnectTimeout = Deadline });

        for (int i = 0; i < 3; i++)
        {
            await client.FetchAsync("t", FetchStart.Latest);
        }

        Assert.Equal((1, 2), (stalled.Requests.Count, current.Requests.Count));
    }

    [Fact]
    public async Task A_connection_whose_handshake_takes_over_a_second_is_used_with_default_options()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-slow-");
        try
        {
            using CertificateMaker maker = CertificateMaker.Open(folder.FullName, "c");
            (string certificateFile, string keyFile) = maker.MakeServer("fake", ["127.0.0.1"], 30)!.Value;
            using var certificate = ServerCertificate.Load(certificateFile, keyFile);
            await using FakeApiNode node = await FakeApiNode.StartAsync(RespondAsync, certificate: certificate);
            using var relay = new SlowRelay(node.Uri);
            var options = new WiberClientOptions { CertificateAuthority = maker.AuthorityPath };
            using var sender = new WiberClient([relay.Uri], options);

            Assert.Equal(0, (await sender.PublishAsync("t", Hello)).Offset);

            // A status makes one attempt, which a busy machine can delay too much. A new client has no connection to reuse.
            await TestCluster.WaitUntilAsync(
                async () =>
                {
                    using var observer = new WiberClient([relay.Uri], options);
                    return (await observer.GetClusterStatusAsync()).Leader == "n1";
                },
                "a status on a new connection");
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static void Silence(FakeApiNode node)
    {
        node.Health = context => Task.Delay(Timeout.Infinite, context.RequestAborted);
        node.Answer = (context, _) => node.Health(context);
    }

    private static Task RespondAsync(HttpContext context, string body) => context.Request switch
    {
        { Path.Value: "/v1/status" } => FakeApiNode.JsonAsync(context, """{"node":"n1","role":"leader","term":1}"""),
        { Method: "GET" } => FakeApiNode.JsonAsync(context, NoMessages),
        { Path.Value: "/v1/topics/t/messages" } => FakeApiNode.StoredAsync(context),
        _ => FakeApiNode.JsonAsync(context, """{"group":"g","member":"m","joinedAt":1,"generation":1,"sessionTimeoutMs":1,"partitions":[]}"""),
    };

    /// <summary>Accepts connections at once and delays their first byte.</summary>
    private sealed class SlowRelay : IDisposable
    {
        private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(1_200);

        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
        private readonly Uri _target;

        public SlowRelay(Uri target)
        {
            _target = target;
            _listener.Start();
            _ = AcceptAsync();
        }

        public Uri Uri => new($"{_target.Scheme}://{_listener.LocalEndpoint}");

        public void Dispose() => _listener.Dispose();

        private async Task AcceptAsync()
        {
            while (true)
            {
                _ = RelayAsync(await _listener.AcceptTcpClientAsync());
            }
        }

        private async Task RelayAsync(TcpClient accepted)
        {
            using TcpClient client = accepted;
            using var node = new TcpClient();
            await Task.Delay(Delay);
            await node.ConnectAsync(IPAddress.Loopback, _target.Port);
            await Task.WhenAny(client.GetStream().CopyToAsync(node.GetStream()), node.GetStream().CopyToAsync(client.GetStream()));
        }
    }

    /// <summary>Never responds, and ignores cancellation, so that no check times out and is repeated.</summary>
    private sealed class SilentHandler : HttpMessageHandler
    {
        private readonly TaskCompletionSource<HttpResponseMessage> _response = new();

        public ConcurrentQueue<Uri> Targets { get; } = new();

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Targets.Enqueue(request.RequestUri!);
            return _response.Task;
        }

        protected override void Dispose(bool disposing)
        {
            _response.TrySetCanceled();
            base.Dispose(disposing);
        }
    }
}
