using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Client.Measuring;
using Wiber.Client.Processes;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Testing;
using Wiber.UnitTests.Api.OpenApi;
using Wiber.UnitTests.Client.Failover;

namespace Wiber.UnitTests.Peers;

/// <summary>
/// Goal: a node replaces connections that stay open but deliver nothing, and keeps those that are only slow. Method: a node's network
/// on a manual clock, and a peer on raw sockets whose kernel acknowledges every byte. The read timeout is the kernel's, and takes real time.
/// </summary>
public sealed class PeerLivenessTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private static readonly byte[] Rejection = FakePeer.Frame(new RequestVoteReply(Term.Zero, IsGranted: false, IsPreVote: true));

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    private readonly FakePeer _peer = new();
    private readonly ManualClock _clock = new();
    private PeerServer? _server;

    private PeerNetwork Network { get; set; } = null!;

    private PeerLiveness Liveness => new()
    {
        Time = _clock,
        PingInterval = TimeSpan.FromMilliseconds(20),
        SilenceTimeout = TimeSpan.FromMinutes(3),
        ReplyTimeout = TimeSpan.FromMinutes(10),
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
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
        Stream stream = Connect(sendsPings: true);
        Stream link = _peer.AcceptLink();
        for (int i = 0; i < 2; i++)
        {
            Assert.Equal(PeerPing.Create(isReceiving: true), FakePeer.Read(link));
            stream.Write(FakePeer.Frame(PeerPing.Create(isReceiving: true)));
        }

        Assert.True(Network.IsConnected(_peer.Id));

        _clock.Advance(Liveness.GracePeriod + Tick);
        stream.Write(FakePeer.Frame(PeerPing.Create(isReceiving: false)));

        AssertReconnects();
    }

    [Fact]
    public async Task A_silent_stream_is_closed_together_with_the_requests_to_that_peer()
    {
        // The stream opens last, so that its timeout cannot expire before the request is in flight.
        Uri address = Listen(Liveness with { SilenceTimeout = TimeSpan.FromMilliseconds(200) });
        Network.TryAddSender(HelloOf(sendsPings: true));
        FakePeer.Read(_peer.AcceptLink());
        using var http = new HttpClient(Network.Connector.CreateHandler(Timeout.InfiniteTimeSpan));
        Task<string> request = http.GetStringAsync(_peer.Address.Peers);
        _peer.Accept();
        _peer.StopListening();
        _clock.Advance(Liveness.GracePeriod + Tick);

        Stream stream = _peer.Connect(address, HelloOf(sendsPings: true));

        Assert.Equal(-1, stream.ReadByte());

        await Assert.ThrowsAsync<HttpRequestException>(() => request);
        Assert.False(Network.IsConnected(_peer.Id));
    }

    [Fact]
    public void A_slow_peer_keeps_its_connections()
    {
        Stream stream = Connect(sendsPings: true);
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
    public void A_link_to_a_released_node_counts_as_connected_while_that_node_replies()
    {
        Stream stream = Connect(sendsPings: false);
        Stream link = _peer.AcceptLink();
        FakePeer.Read(link);
        _clock.Advance(Liveness.SilenceTimeout);
        Assert.False(Network.IsConnected(_peer.Id));
        FakePeer.Repeat(() => stream.Write(Rejection), until: () => Network.IsConnected(_peer.Id));

        // A leader whose inbound stream is dead still sends requests. Each step waits for a ping, so the node has time to read them.
        byte[] request = FakePeer.Frame(new ReadIndex(Term.Zero, 1));
        FakePeer.Repeat(
            () =>
            {
                stream.Write(request);
                FakePeer.Read(link);
                _clock.Advance(Liveness.SilenceTimeout / 20);
            },
            until: () => !Network.IsConnected(_peer.Id));
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, true)]
    [InlineData(6, false)]
    public void A_rejected_pre_vote_of_a_released_node_reaches_Raft_only_with_a_higher_term(uint term, bool isPingReply) => Assert.Equal(
        isPingReply, PeerPing.IsReply(new RequestVoteReply(new Term(term), IsGranted: false, IsPreVote: true), new Term(5)));

    [Fact]
    public async Task A_link_to_a_released_node_is_replaced_without_replies()
    {
        await using PeerNetwork network = StartNetwork(Liveness);
        network.TryAddSender(HelloOf(sendsPings: false));
        FakePeer.Read(_peer.AcceptLink());

        _clock.Advance(Liveness.ReplyTimeout + Tick);

        AssertReconnects();
    }

    [Fact]
    public async Task A_link_to_a_released_node_is_replaced_when_that_node_reconnects()
    {
        await using PeerNetwork network = StartNetwork(Liveness);
        network.TryAddSender(HelloOf(sendsPings: false));
        FakePeer.Read(_peer.AcceptLink());
        _clock.Advance(Liveness.GracePeriod + Tick);

        network.TryAddSender(HelloOf(sendsPings: false));

        AssertReconnects();
    }

    [Fact]
    public async Task A_peer_that_closes_a_working_stream_is_presumed_down_until_its_host_responds()
    {
        await using PeerNetwork network = StartNetwork(Liveness with { GracePeriod = TimeSpan.FromHours(1) });
        network.TryAddSender(HelloOf(sendsPings: true));
        PeerLink link = network.FindLink(_peer.Id)!;

        link.NotePeerDisconnected(network.Liveness.SilenceTimeout);
        Assert.False(link.IsPresumedDown);
        link.NotePeerDisconnected(network.Liveness.PingInterval);
        Assert.True(link.IsPresumedDown);
        network.TryAddSender(HelloOf(sendsPings: true));
        Assert.False(link.IsPresumedDown);

        link.NotePeerDisconnected(TimeSpan.Zero);
        _peer.StopListening();
        FakePeer.Repeat(() => _clock.Advance(10 * Tick), until: () => !link.IsPresumedDown);
    }

    [Fact]
    public async Task A_follower_that_cannot_reply_to_its_leader_is_not_ready()
    {
        // The peer never accepts the node's link. It raises its term each time, because the node elects itself again.
        Stream stream = _peer.Connect(node.Get<NodeConfig>().PeerUri, HelloOf(sendsPings: true));

        await TestCluster.WaitUntilAsync(
            async () =>
            {
                // This node has the default read timeout, and closes the stream if a busy machine delays the test.
                stream = node.Get<PeerNetwork>().FindLink(_peer.Id) is null ? _peer.Connect(node.Get<NodeConfig>().PeerUri, HelloOf(sendsPings: true)) : stream;
                Term term = node.Get<ReplicaLoop>().Status.Term.Next;
                await stream.WriteAsync(FakePeer.Frame(new AppendEntries(term, LogIndex.Zero, Term.Zero, [], LogIndex.Zero, 0)));
                using HttpResponseMessage response = await node.Http.GetAsync("/readyz");
                return response.StatusCode == HttpStatusCode.ServiceUnavailable
                    && (await response.Content.ReadAsStringAsync()).Contains("no working connection", StringComparison.Ordinal);
            },
            "/readyz to report the link");
    }

    private PeerHello HelloOf(bool sendsPings) => _peer.HelloTo(node.Cluster.Name, node.Get<NodeId>(), sendsPings);

    private Stream Connect(bool sendsPings) => _peer.Connect(Listen(Liveness), HelloOf(sendsPings));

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
            node.Cluster.Name, PeerProtocol.Group, node.Get<NodeId>(), Network, node.Get<ReplicaLoop>(), NullLogger.Instance);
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
