using Wiber.Fixtures.Client.Failover;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Peers;

public sealed class PeerContactsTests
{
    [Fact]
    public void A_ping_is_a_byte_but_not_a_heartbeat()
    {
        var clock = new ManualClock();
        var contacts = new PeerContacts(clock);
        var peer = new NodeId("n2", 1);
        Assert.Equal("n2: last heartbeat never, last byte never", contacts.Describe(peer));

        contacts.Note(peer, new Heartbeat(Term.Zero, LogIndex.Zero, 0));
        clock.Advance(TimeSpan.FromMilliseconds(400));
        contacts.Note(peer, PeerPing.Create(isReceiving: true));
        clock.Advance(TimeSpan.FromMilliseconds(30));

        Assert.Equal("n2: last heartbeat 430 ms ago, last byte 30 ms ago", contacts.Describe(peer));
    }
}
