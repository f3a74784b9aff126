using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json.Serialization;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

/// <summary>
/// Names of the peer RPC: one long POST per direction and pair of nodes, its body a stream of <see cref="PeerFrame"/>s; two
/// plain requests by which nodes find each other before they belong to one group; and one by which they compare their clocks.
/// </summary>
internal static class PeerProtocol
{
    /// <summary>The Raft group that serves all partitions.</summary>
    public const uint Group = 1;

    public const string StreamPath = "/raft/v1/stream";

    /// <summary>POST: the second stream of a link, see <see cref="ControlStream"/>.</summary>
    public const string ControlPath = "/raft/v1/control";

    /// <summary>GET: who is there and what it knows, see <see cref="PeerIdentity"/>.</summary>
    public const string IdentityPath = "/raft/v1/identity";

    /// <summary>POST to the leader: a member came back without its files, see <see cref="JoinRequest"/>.</summary>
    public const string JoinPath = "/raft/v1/join";

    /// <summary>POST: what the node's clocks say, see <see cref="PeerTime"/>.</summary>
    public const string TimePath = "/raft/v1/time";

    /// <summary>POST to the leader: ids for producers of Kafka, see <see cref="ProducerIdBlock"/>.</summary>
    public const string ProducerIdsPath = "/raft/v1/producer-ids";

    /// <summary>GET: the node's free space, see <see cref="PeerDisk"/>.</summary>
    public const string DiskPath = "/raft/v1/disk";

    /// <summary>POST: the node's state digests, see <see cref="PeerDigests"/>.</summary>
    public const string DigestsPath = "/raft/v1/digests";

    /// <summary>POST: archived messages for a node that lacks them.</summary>
    public const string ArchivePath = "/raft/v1/archive";

    /// <summary>POST: the state of the node's log, and entries for a repair, see <see cref="PeerLog"/>.</summary>
    public const string LogPath = "/raft/v1/log";

    /// <summary>POST to the leader: a Kafka admin request that a follower has received.</summary>
    public const string KafkaPath = "/raft/v1/kafka";

    /// <summary>Receives a peer's copy of the injected faults.</summary>
    public const string FaultsPath = "/raft/v1/faults";

    /// <summary>The API token of the client whose Kafka request is forwarded.</summary>
    public const string ClientTokenHeader = "Wiber-Client-Token";

    public const string ContentType = "application/vnd.wiber.raft";
    public const string ClusterHeader = "Wiber-Cluster";
    public const string GroupHeader = "Wiber-Group";
    public const string FromHeader = "Wiber-From";
    public const string FromDiskHeader = "Wiber-From-Disk";
    public const string FromAddressHeader = "Wiber-From-Address";
    public const string FromClientAddressHeader = "Wiber-From-Client-Address";
    public const string FromKafkaHeader = "Wiber-From-Kafka";
    public const string ToHeader = "Wiber-To";
    public const string ToDiskHeader = "Wiber-To-Disk";

    /// <summary>
    /// Of a stream: the newest <see cref="MessageVersion"/> that its sender knows. Nodes that do not say it know the first.
    /// </summary>
    public const string VersionHeader = "Wiber-Message-Version";

    /// <summary>Release 0.8.0 expects a <see cref="PeerPing"/> only on a stream with this header.</summary>
    public const string PingsHeader = "Wiber-Pings";

    /// <summary>Release 0.8.0 opens a <see cref="ControlStream"/> only to a node that sends this header.</summary>
    public const string ControlHeader = "Wiber-Control-Stream";

    /// <summary>The sender's <see cref="MembershipClaim"/>.</summary>
    public const string MembershipHeader = "Wiber-From-Membership";

    /// <summary>See <see cref="PeerHello.Process"/>.</summary>
    public const string ProcessHeader = "Wiber-From-Process";

    /// <summary>In a request for the time: the sender's wall clock may have jumped.</summary>
    public const string WallJumpHeader = "Wiber-Wall-Jump";

    /// <summary>With it every request shows the cluster's secret, if there is one.</summary>
    public const string SecretHeader = "Wiber-Peer-Secret";
}

/// <summary>Who a node is and what it knows of its cluster: the answer to <c>GET /raft/v1/identity</c>.</summary>
internal sealed record PeerIdentity
{
    /// <summary>The cluster's name.</summary>
    public required string Cluster { get; init; }

    /// <summary>The node's name.</summary>
    public required string Node { get; init; }

    /// <summary>The number of its data folder, see <see cref="DiskText"/>.</summary>
    public required string Disk { get; init; }

    /// <summary>The names of the nodes in its cluster.toml, in their order.</summary>
    public required IReadOnlyList<string> Configured { get; init; }

    /// <summary>The entry that holds the membership.</summary>
    public ulong MembershipIndex { get; init; }

    /// <summary>Whether that entry is committed.</summary>
    public bool IsMembershipCommitted { get; init; }

    /// <summary>
    /// Whether its log was restored from a backup and belongs to no cluster yet: then nobody but this node may found one.
    /// </summary>
    public bool IsRestored { get; init; }

    /// <summary>Whether it is a service that has been a member and has an empty data folder, which prevents a bootstrap.</summary>
    public bool IsDataMissing { get; init; }

    /// <summary>The members; none if the node does not know them.</summary>
    public required IReadOnlyList<ClusterMember> Members { get; init; }

    /// <summary>Whether the node is the leader.</summary>
    public bool IsLeader { get; init; }

    /// <summary>Base address of the leader's peer RPC, if the node knows a leader.</summary>
    public Uri? LeaderPeerUrl { get; init; }

    /// <summary>Whether none of its members is in the given membership with the same disk.</summary>
    public bool SharesNoDiskWith(Membership own) =>
        !Members.Any(member => DiskText.TryParse(member.Disk, out ulong disk) && own.Find(new NodeId(member.Id, disk)) is not null);
}

/// <summary>A member came back without its files and asks the leader to be taken in again: <c>POST /raft/v1/join</c>.</summary>
/// <param name="Cluster">The cluster's name.</param>
/// <param name="Node">The member's name.</param>
/// <param name="Disk">The number of its new data folder, see <see cref="DiskText"/>.</param>
internal sealed record JoinRequest(string Cluster, string Node, string Disk);

/// <summary>The answer to <c>POST /raft/v1/time</c>: two of the four timestamps, and what the node says of its clocks.</summary>
internal sealed record PeerTime
{
    /// <summary>The node's name.</summary>
    public required string Node { get; init; }

    /// <summary>Its monotonic clock when the question came, in microseconds.</summary>
    public required long ReceivedUs { get; init; }

    /// <summary>Its monotonic clock right before the answer left, in microseconds.</summary>
    public required long SentUs { get; init; }

    /// <summary>Its clocks as of then.</summary>
    public required ClockAnnouncement Clock { get; init; }
}

/// <summary>Reads and writes what nodes ask each other, without reflection.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(PeerIdentity))]
[JsonSerializable(typeof(JoinRequest))]
[JsonSerializable(typeof(PeerTime))]
[JsonSerializable(typeof(PeerDisk))]
[JsonSerializable(typeof(PeerDigests))]
[JsonSerializable(typeof(PeerDigestsRequest))]
[JsonSerializable(typeof(ProducerIdBlock))]
internal sealed partial class PeerJsonContext : JsonSerializerContext;

/// <summary>A data folder's number as text: 16 hexadecimal digits.</summary>
internal static class DiskText
{
    public static string Of(ulong disk) => disk.ToString("x16", CultureInfo.InvariantCulture);

    public static bool TryParse([NotNullWhen(true)] string? text, out ulong disk) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out disk) && text!.Length == 16;
}
