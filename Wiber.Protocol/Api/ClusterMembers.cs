using System.Text.Json.Serialization;

namespace Wiber.Client.Api;

/// <summary>Represents a cluster member as recorded in the replicated log.</summary>
public sealed record ClusterMember
{
    /// <summary>Gets the node ID.</summary>
    public required string Id { get; init; }

    /// <summary>
    /// Gets the ID of the node's data directory, as 16 hexadecimal digits. A node that loses its directory returns with a new
    /// ID.
    /// </summary>
    public string? Disk { get; init; }

    /// <summary>
    /// Gets the role: <c>voter</c>, <c>joining</c> (becomes a voter once it has caught up) or <c>learner</c> (never votes).
    /// </summary>
    public required string Role { get; init; }

    /// <summary>Gets the host name or IP address at which clients and peers reach the node.</summary>
    public required string Host { get; init; }

    /// <summary>Gets the client port.</summary>
    public required int Port { get; init; }

    /// <summary>Gets the peer port.</summary>
    public required int PeerPort { get; init; }

    /// <summary>Gets the base address of the client API.</summary>
    public Uri? Url { get; init; }

    /// <summary>
    /// Gets the last log index known to be replicated to the node, or null if the response is not from the leader.
    /// </summary>
    public long? MatchIndex { get; init; }

    /// <summary>
    /// Gets a value indicating whether the leader has heard from the node recently, or null if the response is not from the
    /// leader.
    /// </summary>
    public bool? Active { get; init; }
}

/// <summary>Represents the cluster membership as recorded in one node's log.</summary>
public sealed record MemberList
{
    /// <summary>Gets the cluster name.</summary>
    public required string Cluster { get; init; }

    /// <summary>Gets the ID of the responding node.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the ID of the leader, if the node knows it.</summary>
    public string? Leader { get; init; }

    /// <summary>Gets the log index of this membership, or 0 if the node does not know one yet.</summary>
    public long Index { get; init; }

    /// <summary>Gets a value indicating whether this membership is committed. If false, a change is in progress.</summary>
    public bool Committed { get; init; }

    /// <summary>Gets the node's commit index.</summary>
    public long CommitIndex { get; init; }

    /// <summary>Gets the members. The list is empty if the node does not know them yet.</summary>
    public required IReadOnlyList<ClusterMember> Nodes { get; init; }
}

/// <summary>Specifies a node to add to the cluster. It must be running, because the leader queries its identity.</summary>
public sealed record NewNode
{
    /// <summary>Gets the node ID.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the host name or IP address at which clients and peers reach the node.</summary>
    public required string Host { get; init; }

    /// <summary>Gets the client port.</summary>
    public required int Port { get; init; }

    /// <summary>Gets the peer port, or null for the client port plus 1000.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? PeerPort { get; init; }

    /// <summary>
    /// Gets a value indicating whether the node is a learner, which replicates the log and serves reads but never votes.
    /// </summary>
    public bool Learner { get; init; }
}

/// <summary>Specifies the target of a leadership transfer.</summary>
internal sealed record LeaderMove
{
    /// <summary>Gets the ID of the target node, or null for the most up-to-date follower.</summary>
    public string? Node { get; init; }
}

/// <summary>Represents the result of a leadership transfer.</summary>
internal sealed record LeaderAnswer
{
    /// <summary>Gets the ID of the new leader.</summary>
    public required string Leader { get; init; }

    /// <summary>Gets the leader's term.</summary>
    public required long Term { get; init; }
}

/// <summary>
/// Specifies the peers to isolate a node from. Unknown JSON fields are rejected, because a misspelled field would isolate the
/// node from all peers.
/// </summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record IsolationRequest
{
    /// <summary>Gets the IDs of the peers, or null for all peers, including those added later.</summary>
    public IReadOnlyList<string>? Peers { get; init; }
}
