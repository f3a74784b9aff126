using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Wiber.Client.Configuration;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Peers;

/// <summary>
/// Goal: a node is looked for wherever it may be, first where it was found, and clients are sent to the same place.
/// </summary>
public sealed class NodeAddressesTests
{
    private static readonly Member Logged = new(new NodeId("n2", 2), MemberRole.Voter, "logged", 9102, 10102);

    private IReadOnlyList<NodeConfig> _nodes = [new NodeConfig { Id = "n2", Host = "configured", Port = 9102 }];

    private readonly NodeAddresses _addresses;

    public NodeAddressesTests() => _addresses = new NodeAddresses(
        new ClusterConfig("c", "cluster.toml", "data", new RaftOptions(), _nodes), () => _nodes);

    [Fact]
    public void A_moved_member_is_listed_with_its_new_address()
    {
        _addresses.NoteSaid("n2", _addresses.At("2001:db8::2", 9202, 10202));

        var listed = MemberDocument.Of(Logged, _addresses);

        Assert.Equal(("2001:db8::2", 9202, 10202), (listed.Host, listed.Port, listed.PeerPort));
    }

    [Fact]
    public void What_the_node_says_itself_precedes_the_file_which_replaces_the_log()
    {
        Assert.Equal(["configured"], Hosts());

        _addresses.NoteSaid("n2", At("said"));

        Assert.Equal(["said", "configured"], Hosts());
        Assert.Equal("said", _addresses.ClientUri(Logged).Host);
    }

    [Fact]
    public void Where_it_was_found_counts_until_it_says_that_it_has_moved()
    {
        // It is behind an address of its own: what it says of itself is of no use here.
        _addresses.NoteSaid("n2", At("private"));
        _addresses.NoteFound("n2", At("configured"));
        Assert.False(_addresses.NoteSaid("n2", At("private")));
        Assert.Equal("configured", _addresses.ClientUri(Logged).Host);

        Assert.True(_addresses.NoteSaid("n2", At("elsewhere")));
        Assert.Equal(["elsewhere", "configured"], Hosts());

        // It was quicker to be found than to say so.
        _addresses.NoteFound("n2", At("last"));
        Assert.False(_addresses.NoteSaid("n2", At("last")));
    }

    [Fact]
    public void Of_a_node_that_does_not_say_where_clients_reach_it_others_may()
    {
        var peersOnly = new NodeEndpoints(At("configured").Peers, null);
        _addresses.NoteFound("n2", peersOnly);
        Assert.Equal("configured", _addresses.ClientUri(Logged).Host);

        _addresses.NoteFound("n2", peersOnly with { Peers = new Uri("http://unheard-of:1/") });
        Assert.Equal("configured", _addresses.ClientUri(Logged).Host);
    }

    [Fact]
    public void The_file_counts_as_it_was_last_read_and_who_is_gone_is_forgotten()
    {
        _addresses.NoteSaid("n2", At("said"));
        _nodes = [_nodes[0] with { Host = "changed" }];
        Assert.Equal(["said", "changed"], Hosts());

        _addresses.KeepOnly(new HashSet<string> { "n1" });
        Assert.Equal(["changed"], Hosts());
        _nodes = [];
        Assert.Equal(["logged"], Hosts());
        Assert.Empty(_addresses.Of("n2", null));
    }

    [Theory]
    [InlineData("configured", null, null, "configured:9999")]
    [InlineData("configured", "at-start", "reloaded", "reloaded:9999")]
    [InlineData("configured", "at-start", null, "configured:9999")]
    [InlineData("moved", null, "old", "moved:9999")]
    [InlineData("moved", "[::1]:1", "old", "[::1]:1")]
    public void Kafka_clients_are_sent_to_the_announced_address(
        string host, string? announced, string? configured, string expected)
    {
        _nodes = [_nodes[0] with { KafkaPort = 9092, KafkaAdvertised = configured }];

        Announce("n2", At(host) with { Kafka = new KafkaListener(2, 9999, announced) });

        Assert.Equal(expected, _addresses.KafkaAddressOf("n2")?.ToString());
    }

    [Fact]
    public void The_Kafka_address_of_an_added_node_is_announced_and_that_of_an_older_release_is_configured()
    {
        _nodes = [_nodes[0] with { KafkaPort = 9092 }];

        Announce("n2", At("configured"));
        Announce("n4", At("added") with { Kafka = new KafkaListener(4, 9095, null) });

        Assert.Equal(new KafkaAddress(2, "configured", 9092), _addresses.KafkaAddressOf("n2"));
        Assert.Equal(new KafkaAddress(4, "added", 9095), _addresses.KafkaAddressOf("n4"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("-1 9092")]
    [InlineData("1 65536")]
    [InlineData("1 9092 0.0.0.0")]
    [InlineData("1 9092 a b")]
    public void An_invalid_Kafka_announcement_is_ignored(string header) => Assert.Null(KafkaListener.FromHeader(header));

    /// <summary>Passes the address through the headers of a peer request.</summary>
    private void Announce(string name, NodeEndpoints address)
    {
        using var request = new HttpRequestMessage();
        address.WriteTo(request.Headers);
        var headers =
            new HeaderDictionary(request.Headers.ToDictionary(each => each.Key, each => new StringValues(each.Value.Single())));
        Assert.True(NodeEndpoints.TryRead(headers, _addresses.Scheme, out NodeEndpoints? received));
        _addresses.NoteSaid(name, received);
    }

    private NodeEndpoints At(string host) => _addresses.At(host, 9102, 10102);

    private IEnumerable<string> Hosts() => _addresses.Of("n2", Logged).Select(address => address.Peers.Host);
}
