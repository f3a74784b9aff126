using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Testing;
using Wiber.UnitTests.Api.OpenApi;

namespace Wiber.UnitTests.Peers;

/// <summary>
/// Goal: a node replaces connections that stay open but deliver nothing, and keeps those that are only slow. Method: a real node
/// with default timeouts, and a peer on raw sockets whose kernel acknowledges every byte.
/// </summary>
public sealed class PeerLivenessTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private static readonly byte[] Rejection = FakePeer.Frame(new RequestVoteReply(Term.Zero, IsGranted: false, IsPreVote: true));

    private readonly FakePeer _peer = new();

    private PeerNetwork Network => node.Context.Peers;

    public void Dispose() => _peer.Dispose();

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

        FakePeer.Repeat(() => stream.Write(FakePeer.Frame(PeerPing.Create(isReceiving: false))), until: () => _peer.HasConnection);

        Assert.True(PeerPing.TryRead(FakePeer.Read(_peer.AcceptLink()), out _));
    }

    [Fact]
    public async Task A_silent_stream_is_closed_together_with_the_requests_to_that_peer()
    {
        Stream stream = Connect(sendsPings: true);
        FakePeer.Read(_peer.AcceptLink());
        using var http = new HttpClient(Network.Connector.CreateHandler(Timeout.InfiniteTimeSpan));
        Task<string> request = http.GetStringAsync(_peer.Address.Peers);
        _peer.Accept();
        _peer.StopListening();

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

        // For more than six seconds the peer reads nothing, and sends less than one frame.
        foreach (byte next in ping)
        {
            stream.WriteByte(next);
            Thread.Sleep(100);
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
        var time = Stopwatch.StartNew();
        FakePeer.Repeat(
            () => stream.Write(PeerPing.TryRead(FakePeer.Read(link), out _) ? Rejection : []),
            until: () => time.Elapsed > Network.Liveness.SilenceTimeout + Network.Liveness.GracePeriod);
        Assert.True(Network.IsConnected(_peer.Id));

        // A leader whose inbound stream is dead still sends requests.
        byte[] request = FakePeer.Frame(new ReadIndex(Term.Zero, 1));
        FakePeer.Repeat(() => stream.Write(request), until: () => !Network.IsConnected(_peer.Id));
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
        await using PeerNetwork network = StartNetwork(new PeerLiveness { ReplyTimeout = TimeSpan.FromSeconds(1) });
        network.TryAddSender(HelloOf(sendsPings: false));
        _peer.AcceptLink();

        Assert.True(PeerPing.TryRead(FakePeer.Read(_peer.AcceptLink()), out _));
    }

    [Fact]
    public async Task A_link_to_a_released_node_is_replaced_when_that_node_reconnects()
    {
        await using PeerNetwork network = StartNetwork(new PeerLiveness { ReplyTimeout = TimeSpan.FromHours(1) });
        network.TryAddSender(HelloOf(sendsPings: false));
        _peer.AcceptLink();

        FakePeer.Repeat(() => network.TryAddSender(HelloOf(sendsPings: false)), until: () => _peer.HasConnection);

        Assert.True(PeerPing.TryRead(FakePeer.Read(_peer.AcceptLink()), out _));
    }

    [Fact]
    public async Task A_peer_that_closes_a_working_stream_is_presumed_down_until_its_host_responds()
    {
        await using PeerNetwork network = StartNetwork(new PeerLiveness { GracePeriod = TimeSpan.FromHours(1) });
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
        await TestCluster.WaitUntilAsync(() => Task.FromResult(!link.IsPresumedDown), "a refused connection");
    }

    [Fact]
    public async Task A_follower_that_cannot_reply_to_its_leader_is_not_ready()
    {
        // The peer never accepts the node's link. It raises its term each time, because the node elects itself again.
        Stream stream = Connect(sendsPings: true);

        await TestCluster.WaitUntilAsync(
            async () =>
            {
                Term term = node.Context.Loop.Status.Term.Next;
                await stream.WriteAsync(FakePeer.Frame(new AppendEntries(term, LogIndex.Zero, Term.Zero, [], LogIndex.Zero, 0)));
                using HttpResponseMessage response = await node.Http.GetAsync("/readyz");
                return response.StatusCode == HttpStatusCode.ServiceUnavailable
                    && (await response.Content.ReadAsStringAsync()).Contains("no working connection", StringComparison.Ordinal);
            },
            "/readyz to report the link");
    }

    private PeerHello HelloOf(bool sendsPings) => _peer.HelloTo(node.Context.Cluster.Name, node.Context.Self, sendsPings);

    private Stream Connect(bool sendsPings) => _peer.Connect(node.Context.Node.PeerUri, HelloOf(sendsPings));

    private PeerNetwork StartNetwork(PeerLiveness liveness)
    {
        NodeId self = node.Context.Self;
        var network = new PeerNetwork(
            PeerProtocol.Group,
            new Member(self, MemberRole.Voter, "127.0.0.1", node.Context.Node.Port, node.Context.Node.PeerPort),
            new NodeAddresses(node.Context.Cluster),
            new PeerTraffic(self, new PeerIsolation(), new PeerMessageLog(() => 0, () => 0)),
            new NodeSecurity(),
            liveness,
            NullLogger.Instance,
            exception => Assert.Fail(exception.Message));
        network.Start();
        return network;
    }
}
