using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Peers;

/// <summary>Goal: strangers cannot make a node open connections without bound, nor keep members from being answered.</summary>
public sealed class PeerNetworkTests : IAsyncLifetime
{
    private static readonly NodeId Self = new("n1", 1);

    private readonly PeerNetwork _network = new(
        1,
        MemberOf(Self),
        new NodeAddresses(new ClusterConfig(
            "c", "cluster.toml", "data", new RaftOptions(), [])),
        new PeerTraffic(Self, new PeerIsolation(), new PeerMessageLog(() => 0, () => 0)),
        new NodeSecurity(),
        new PeerLiveness(),
        NullLogger.Instance,
        exception => Assert.Fail(exception.Message));

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await _network.DisposeAsync();

    [Fact]
    public void So_many_strangers_and_no_more_get_an_answer()
    {
        for (int i = 0; i < PeerNetwork.StrangersMax; i++)
        {
            Assert.True(_network.TryAddSender(HelloOf(new NodeId($"s{i}"))));
        }

        Assert.False(_network.TryAddSender(HelloOf(new NodeId("one too many"))));
        PeerHello again = HelloOf(new NodeId("s0"));
        Assert.True(_network.TryAddSender(again));

        // The end of a stream that another one took the place of changes nothing.
        _network.RemoveSender(HelloOf(new NodeId("s0")));
        Assert.False(_network.TryAddSender(HelloOf(new NodeId("one too many"))));
        _network.RemoveSender(again);
        Assert.True(_network.TryAddSender(HelloOf(new NodeId("next"))));
    }

    [Fact]
    public void Strangers_take_no_members_place()
    {
        var member = new NodeId("n2", 2);
        _network.Update(new Membership([MemberOf(Self), MemberOf(member)]));
        for (int i = 0; i < PeerNetwork.StrangersMax; i++)
        {
            Assert.True(_network.TryAddSender(HelloOf(new NodeId($"s{i}"))));
        }

        Assert.True(_network.TryAddSender(HelloOf(member)));

        // The same name with another disk is a stranger.
        Assert.False(_network.TryAddSender(HelloOf(member with { Disk = 3 })));
    }

    [Fact]
    public void What_is_used_is_what_every_member_has_said_that_it_knows()
    {
        PeerHello second = HelloOf(new NodeId("n2", 2));
        PeerHello third = HelloOf(new NodeId("n3", 3));
        _network.Update(new Membership([MemberOf(Self), MemberOf(second.From), MemberOf(third.From)]));
        Assert.Equal(MessageVersion.Baseline, _network.CommonVersion);

        _network.TryAddSender(second);
        Assert.Equal(MessageVersion.Baseline, _network.CommonVersion);

        // A later build knows more; that is nothing to this one.
        _network.TryAddSender(third with { Version = MessageVersion.Newest + 1 });
        Assert.Equal(MessageVersion.Newest, _network.CommonVersion);

        // It was replaced by an older build, whose stream came before the end of the other one was noticed.
        _network.TryAddSender(third with { Version = MessageVersion.Baseline });
        Assert.Equal(MessageVersion.Baseline, _network.CommonVersion);
    }

    private static Member MemberOf(NodeId id) => new(id, MemberRole.Voter, "127.0.0.1", 1, 2);

    private static PeerHello HelloOf(NodeId from) =>
        new("c", 1, from, new NodeEndpoints(new Uri("http://127.0.0.1:1/"), null), Self);
}
