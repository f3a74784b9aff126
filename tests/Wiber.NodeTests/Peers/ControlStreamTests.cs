using Wiber.Client.Configuration;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Peers;

/// <summary>Goal: heartbeats do not wait behind entries. Method: a real node, and a peer on raw sockets that reads no entry.</summary>
public sealed class ControlStreamTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private static readonly byte[] Ping = FakePeer.Frame(PeerPing.Create(isReceiving: true));

    private readonly FakePeer _peer = new();

    public void Dispose() => _peer.Dispose();

    [Fact]
    public void A_heartbeat_overtakes_entries_that_the_peer_has_not_read()
    {
        PeerHello hello = _peer.HelloTo(node.Cluster.Name, node.Get<NodeId>());
        Stream stream = _peer.Connect(node.Get<NodeConfig>().PeerUri, hello);
        _peer.AcceptLink();
        FakePeer.Repeat(() => stream.Write(Ping), until: () => _peer.HasControlConnection);
        Stream control = _peer.AcceptControl();
        Assert.True(PeerPing.TryRead(FakePeer.Read(control), out _));

        PeerLink link = node.Get<PeerNetwork>().FindLink(_peer.Id)!;
        Term term = Term.Zero.Next;
        LogEntry entry = LogEntry.Seal(Proposal.Of(EntryKind.Command, new byte[512 * 1024]), LogIndex.Zero.Next, term, PeerProtocol.Group, 0);
        for (int i = 0; i < 64; i++)
        {
            link.Send(new AppendEntries(term, LogIndex.Zero, Term.Zero, [entry], LogIndex.Zero, 0));
        }

        var heartbeat = new Heartbeat(term, LogIndex.Zero, ReadRound: 7);
        link.Send(heartbeat);
        link.Flush();

        FakePeer.Repeat(() => stream.Write(Ping), until: () => FakePeer.Read(control).Equals(heartbeat));
        Assert.NotEqual(0, link.QueuedMessages);
    }
}
