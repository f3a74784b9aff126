using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Api.OpenApi;
using Wiber.Fixtures.Client.Failover;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Platform.Measuring;
using Wiber.Testing;

namespace Wiber.NodeTests.Peers;

/// <summary>
/// Goal: a node replaces connections that stay open but deliver nothing, and keeps those that are only slow. Method: a node's network
/// on a manual clock, and a peer on raw sockets whose kernel acknowledges every byte. The read timeout is the kernel's, and takes real time.
/// </summary>
public sealed class PeerLivenessTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    private readonly FakePeer _peer = new();
    private readonly ManualClock _clock = new();
    private readonly RecordedLog _log = new();
    private PeerServer? _server;

    private PeerNetwork Network { get; set; } = null!;

    private PeerHello Hello => _peer.HelloTo(node.Cluster.Name, node.Get<NodeId>());

    private PeerLiveness Liveness => new()
    {
        Time = _clock,
        PingInterval = TimeSpan.FromMilliseconds(20),
        SilenceTimeout = TimeSpan.FromMinutes(3),
        ReplyTimeout = TimeSpan.FromMinutes(10),
    };

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _peer.Dispose();
        if (_server is not null)
        {
            await _server.DisposeAsync();
            await Network.DisposeAsync();
        }
    }

    [Fact]
    public void An_idle_link_is_pinged_and_is_replaced_when_the_peer_receives_nothing()
    {
        Stream stream = Connect();
        Stream link = _peer.AcceptLink();
        for (int i = 0; i < 2; i++)
        {
            Assert.Equal(PeerPing.Create(isReceiving: true), FakePeer.Read(link));
            stream.Write(FakePeer.Frame(PeerPing.Create(isReceiving: true)));
        }

        Assert.True(Network.IsConnected(_peer.Id));

        _clock.Advance(Liveness.GracePeriod + Tick);

        // Release 0.8.0 uses the first version until it has a stream from this node.
        stream.Write(FakePeer.Frame(PeerPing.Create(isReceiving: false), MessageVersion.First));

        AssertReconnects();
    }

    [Fact]
    public async Task A_silent_stream_is_closed_together_with_the_requests_to_that_peer()
    {
        // The stream opens last, so that its timeout cannot expire before the request is in flight.
        Uri address = Listen(Liveness with { SilenceTimeout = TimeSpan.FromMilliseconds(200) });
        Network.TryAddSender(Hello);
        FakePeer.Read(_peer.AcceptLink());
        using var http = new HttpClient(Network.Connector.CreateHandler(Timeout.InfiniteTimeSpan));
        Task<string> request = http.GetStringAsync(_peer.Address.Peers);
        _peer.Accept();
        _peer.StopListening();
        _clock.Advance(Liveness.GracePeriod + Tick);

        Stream stream = _peer.Connect(address, Hello);

        Assert.Equal(-1, stream.ReadByte());

        await Assert.ThrowsAsync<HttpRequestException>(() => request);
        Assert.False(Network.IsConnected(_peer.Id));
    }

    [Fact]
    public void A_slow_peer_keeps_its_connections()
    {
        Stream stream = Connect();
        FakePeer.Read(_peer.AcceptLink());
        PeerLink link = Network.FindLink(_peer.Id)!;
        byte[] ping = FakePeer.Frame(PeerPing.Create(isReceiving: true));
        Term term = Term.Zero.Next;
        LogEntry entry = LogEntry.Seal(Proposal.Of(EntryKind.Command, new byte[512 * 1024]), LogIndex.Zero.Next, term, PeerProtocol.Group, 0);
        for (int i = 0; i < 64; i++)
        {
            link.Send(new AppendEntries(term, LogIndex.Zero, Term.Zero, [entry], LogIndex.Zero, 0));
        }

        link.Flush();

        // For longer than every timeout, the peer reads nothing, and sends less than one frame.
        foreach (byte next in ping)
        {
            stream.WriteByte(next);
            _clock.Advance(Liveness.SilenceTimeout / 2);
            link.Ping();
        }

        Assert.NotEqual(0, link.QueuedMessages);
        Assert.True(Network.IsConnected(_peer.Id));
        Assert.False(_peer.HasConnection);
    }

    [Fact]
    public async Task A_link_is_replaced_if_the_peer_opens_no_stream()
    {
        await using PeerNetwork network = StartNetwork(Liveness);
        AddAsMember(network);
        FakePeer.Read(_peer.AcceptLink());

        _clock.Advance(Liveness.ReplyTimeout + Tick);

        AssertReconnects();
    }

    [Fact]
    public async Task A_peer_of_an_older_release_is_rejected_with_the_remedy_until_it_is_upgraded()
    {
        const string Remedy = "stop all nodes, then start the new build";
        Uri address = Listen(Liveness);
        AddAsMember(Network);
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(address, PeerProtocol.StreamPath));
        (Hello with { Version = MessageVersion.Baseline - 1 }).WriteTo(request);

        using HttpResponseMessage response = await http.SendAsync(request);

        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        Assert.Contains(Remedy, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Contains(Remedy, Network.FindProblem(_peer.Id), StringComparison.Ordinal);
        Assert.Contains(_log.Lines, line => line.Contains(Remedy, StringComparison.Ordinal));

        _peer.Connect(address, Hello with { Version = MessageVersion.Baseline });
        Assert.DoesNotContain(Remedy, Network.FindProblem(_peer.Id) ?? "", StringComparison.Ordinal);
    }

    /// <summary>An older release rejects the frame, so it cannot receive an entry that would stop it.</summary>
    [Fact]
    public async Task A_frame_for_a_peer_of_an_unknown_version_has_the_baseline_version()
    {
        await using PeerNetwork network = StartNetwork(Liveness);
        AddAsMember(network);

        byte[] frame = new byte[PeerFrame.HeaderBytes];
        _peer.AcceptLink().ReadExactly(frame);

        Assert.Equal(FakePeer.Frame(PeerPing.Create(isReceiving: false), MessageVersion.Baseline), frame);
    }

    [Fact]
    public async Task A_peer_that_closes_a_working_stream_is_presumed_down_until_its_host_responds()
    {
        await using PeerNetwork network = StartNetwork(Liveness with { GracePeriod = TimeSpan.FromHours(1) });
        network.TryAddSender(Hello);
        PeerLink link = network.FindLink(_peer.Id)!;

        link.NotePeerDisconnected(network.Liveness.SilenceTimeout);
        Assert.False(link.IsPresumedDown);
        link.NotePeerDisconnected(network.Liveness.PingInterval);
        Assert.True(link.IsPresumedDown);
        network.TryAddSender(Hello);
        Assert.False(link.IsPresumedDown);

        link.NotePeerDisconnected(TimeSpan.Zero);
        _peer.StopListening();
        FakePeer.Repeat(() => _clock.Advance(10 * Tick), until: () => !link.IsPresumedDown);
    }

    [Fact]
    public async Task A_follower_that_cannot_reply_to_its_leader_is_not_ready()
    {
        // The peer never accepts the node's link. It raises its term each time, because the node elects itself again.
        Stream stream = _peer.Connect(node.Get<NodeConfig>().PeerUri, Hello);

        await TestCluster.WaitUntilAsync(
            async () =>
            {
                // This node has the default read timeout, and closes the stream if a busy machine delays the test.
                stream = node.Get<PeerNetwork>().FindLink(_peer.Id) is null ? _peer.Connect(node.Get<NodeConfig>().PeerUri, Hello) : stream;
                Term term = node.Get<ReplicaLoop>().Status.Term.Next;
                await stream.WriteAsync(FakePeer.Frame(new AppendEntries(term, LogIndex.Zero, Term.Zero, [], LogIndex.Zero, 0)));
                using HttpResponseMessage response = await node.Http.GetAsync("/readyz");
                return response.StatusCode == HttpStatusCode.ServiceUnavailable
                    && (await response.Content.ReadAsStringAsync()).Contains("no working connection", StringComparison.Ordinal);
            },
            "/readyz to report the link");
    }

    private Stream Connect() => _peer.Connect(Listen(Liveness), Hello);

    private void AddAsMember(PeerNetwork network) =>
        network.Update(new Membership([new Member(_peer.Id, MemberRole.Voter, "127.0.0.1", 1, _peer.Address.Peers.Port)]));

    /// <summary>The steps end the link's backoff, and are too small to reach the timeout of its next attempt.</summary>
    private void AssertReconnects()
    {
        FakePeer.Repeat(() => _clock.Advance(Tick), until: () => _peer.HasConnection);
        Assert.True(PeerPing.TryRead(FakePeer.Read(_peer.AcceptLink()), out _));
    }

    private Uri Listen(PeerLiveness liveness)
    {
        int port = FreePorts.Pick(1)[0];
        Network = StartNetwork(liveness);
        var streams = new PeerEndpoint(
            node.Cluster.Name, PeerProtocol.Group, node.Get<NodeId>(), Network, node.Get<ReplicaLoop>(), _log.CreateLogger("n1"));
        _server = new PeerServer(
            new PeerServerOptions([IPAddress.Loopback], port, null, new ResourceLimit(8), _ => true, streams.HandleAsync, streams),
            NullLogger.Instance);
        _server.Start();
        return new Uri($"http://127.0.0.1:{port}");
    }

    private PeerNetwork StartNetwork(PeerLiveness liveness)
    {
        NodeId self = node.Get<NodeId>();
        var network = new PeerNetwork(
            PeerProtocol.Group,
            new Member(self, MemberRole.Voter, "127.0.0.1", node.Get<NodeConfig>().Port, node.Get<NodeConfig>().PeerPort),
            new NodeAddresses(node.Cluster),
            new PeerTraffic(self, new PeerIsolation(), new PeerMessageLog(() => 0, () => 0)),
            new NodeSecurity(),
            liveness,
            NullLogger.Instance,
            exception => Assert.Fail(exception.Message));
        network.Start();
        return network;
    }
}
