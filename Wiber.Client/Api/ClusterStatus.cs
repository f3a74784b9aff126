using System.Text.Json;
using System.Text.Json.Serialization;

namespace Wiber.Client.Api;

/// <summary>The whole cluster as its nodes see it: the document of <c>wiber status --json</c>.</summary>
public sealed record ClusterStatus
{
    /// <summary>The cluster's name; null if the client does not know it and no node answered.</summary>
    public string? Cluster { get; init; }

    /// <summary>Id of the node that calls itself leader, of the highest term if several do; null if none does.</summary>
    public string? Leader { get; init; }

    /// <summary>The leader's term; without a leader the highest term of any node. Null if no node answered.</summary>
    public long? Term { get; init; }

    /// <summary>
    /// Where Kafka clients begin, <c>host:port,host:port</c>, as cluster.toml has it; null if no node serves them, or the client
    /// does not know the file.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Kafka { get; init; }

    /// <summary>The nodes in the order of the configuration, then the members that it does not name.</summary>
    public required IReadOnlyList<ClusterNodeStatus> Nodes { get; init; }

    /// <summary>
    /// Every <see cref="ClusterNodeStatus.Problem"/> with the nodes that have it, as a line for users of this machine.
    /// </summary>
    public IEnumerable<string> FindProblems() => Nodes
        .Where(node => node.Problem is not null)
        .GroupBy(node => node.Problem, node => node.Id ?? node.Url)
        .Select(nodes => $"{string.Join(", ", nodes)}: {nodes.Key}");
}

/// <summary>A node within <see cref="ClusterStatus"/>. What only the node itself knows is null if it did not answer.</summary>
public sealed record ClusterNodeStatus
{
    /// <summary>The node's id; null if the client knows only its address and it did not answer.</summary>
    public string? Id { get; init; }

    /// <summary>Base address of its client API, without a slash at the end.</summary>
    public required string Url { get; init; }

    /// <summary>Its process id; null if it is down or runs on another machine.</summary>
    public int? Pid { get; init; }

    /// <summary><c>up</c>, <c>down</c> or <c>suspended</c>.</summary>
    public required string State { get; init; }

    /// <summary>The version of the node's program; null if the node did not respond or does not report one.</summary>
    public string? Version { get; init; }

    /// <summary>As in <see cref="NodeStatus.Role"/>.</summary>
    public string? Role { get; init; }

    /// <summary>Its current term.</summary>
    public long? Term { get; init; }

    /// <summary>Last log index known to be committed.</summary>
    public long? CommitIndex { get; init; }

    /// <summary>Last log index applied to the broker.</summary>
    public long? AppliedIndex { get; init; }

    /// <summary>Last log index it holds.</summary>
    public long? LastLogIndex { get; init; }

    /// <summary>Its synchronized clock.</summary>
    public ClockSummary? Clock { get; init; }

    /// <summary>As in <see cref="NodeStatus.CommitLatency"/>.</summary>
    public CommitLatency? CommitLatency { get; init; }

    /// <summary>As in <see cref="NodeStatus.IsolatedFrom"/>.</summary>
    public IReadOnlyList<string>? IsolatedFrom { get; init; }

    /// <summary>As in <see cref="NodeStatus.DiskFull"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? DiskFull { get; init; }

    /// <summary>The node's <see cref="NodeStatus.Disk"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DiskStatus? Disk { get; init; }

    /// <summary>Whether it is a member of the cluster; null if no node answered that knows the members.</summary>
    public bool? Member { get; init; }

    /// <summary>False for a member of the cluster that the configuration does not name.</summary>
    public bool Configured { get; init; } = true;

    /// <summary>Where the configuration has it, if it has moved from there to <see cref="Url"/>; else null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ConfiguredUrl { get; init; }

    /// <summary>
    /// Why it did not answer, where there is more to say than that it did not: another cluster has its address, say. For users of
    /// this machine, whose folders it may name; null if there is nothing.
    /// </summary>
    public string? Problem { get; init; }
}

/// <summary>What a node says of itself.</summary>
public sealed record NodeStatus
{
    /// <summary>The cluster's name.</summary>
    public string? Cluster { get; init; }

    /// <summary>The node's id.</summary>
    public required string Node { get; init; }

    /// <summary>
    /// <c>leader</c>, <c>follower</c> or <c>candidate</c>; <c>joining</c> or <c>learner</c> for a member that does not vote;
    /// <c>waiting</c> for a node that is not a member, or not yet.
    /// </summary>
    public required string Role { get; init; }

    /// <summary>The node's current term.</summary>
    public required long Term { get; init; }

    /// <summary>Id of the leader, as far as the node knows.</summary>
    public string? Leader { get; init; }

    /// <summary>Base address of the leader, as far as the node knows.</summary>
    public Uri? LeaderUrl { get; init; }

    /// <summary>Last log index known to be committed.</summary>
    public long CommitIndex { get; init; }

    /// <summary>Last log index applied to the broker.</summary>
    public long AppliedIndex { get; init; }

    /// <summary>Last log index the node holds.</summary>
    public long LastLogIndex { get; init; }

    /// <summary>Hash over what was applied.</summary>
    public LogHash? LogHash { get; init; }

    /// <summary>Its synchronized clock; null from a node that is older than that.</summary>
    public ClockSummary? Clock { get; init; }

    /// <summary>
    /// How long commits took; null from a node that does not lead, if nothing was committed in that time, and from a node that is
    /// older than that.
    /// </summary>
    public CommitLatency? CommitLatency { get; init; }

    /// <summary>Ids of the nodes that it is cut off from by request; null from a node that is older than that.</summary>
    public IReadOnlyList<string>? IsolatedFrom { get; init; }

    /// <summary>True while the node stores nothing because its disk is full; else null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? DiskFull { get; init; }

    /// <summary>The free space of the node's disk; null if the node does not report it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DiskStatus? Disk { get; init; }

    /// <summary>What the node knows of its peers, as it wrote it.</summary>
    public JsonElement? Peers { get; init; }

    /// <summary>The members of the cluster, as far as the node knows them.</summary>
    public IReadOnlyList<ClusterMember>? Members { get; init; }

    /// <summary>The version of the node's program; null from a node that is older than that.</summary>
    public string? Version { get; init; }

    /// <summary>
    /// The newest version of messages between nodes that all members know, as far as they are connected to this one; null from a node
    /// that is older than that.
    /// </summary>
    public int? MessageVersion { get; init; }

    /// <summary>
    /// What may be in the cluster's log: it is raised when all nodes are upgraded, and nodes that do not know it cannot belong to the
    /// cluster from then on. Null from a node that is older than that.
    /// </summary>
    public int? ClusterVersion { get; init; }

    /// <summary>How long the node runs.</summary>
    public long UptimeMs { get; init; }
}

/// <summary>A node's synchronized clock in short: part of <see cref="NodeStatus"/>.</summary>
public sealed record ClockSummary
{
    /// <summary>
    /// <c>leading</c>: this node's clock is cluster time; <c>following</c>: it is kept to the leader's; <c>holdover</c>: it runs
    /// on alone, for the leader's was not measured in the latest round; <c>unsynchronized</c>: it is the wall clock.
    /// </summary>
    public required string State { get; init; }

    /// <summary>Synchronized minus wall clock, in microseconds.</summary>
    public long OffsetUs { get; init; }

    /// <summary>
    /// How far the synchronized clock can be from cluster time, in microseconds: 0 on the leader; null while it is not
    /// synchronized.
    /// </summary>
    public long? BoundUs { get; init; }

    /// <summary>
    /// False if the wall clock is further from cluster time than <c>max_skew_ms</c>, or the clock outside what a majority agrees
    /// on; null while it is not synchronized.
    /// </summary>
    public bool? InBound { get; init; }

    /// <summary>
    /// How far the timestamps of new messages are ahead of the synchronized clock; 0 if they are not. They are for so long after a
    /// clock that was ahead was set right, because they never go back.
    /// </summary>
    public long TimestampsAheadUs { get; init; }
}

/// <summary>
/// How long entries took from their arrival at the leader to their commit, the last seconds: those of a request are one entry for
/// each partition, however many messages they are.
/// </summary>
public sealed record CommitLatency
{
    /// <summary>Half of them took no longer, in milliseconds.</summary>
    public required double P50Ms { get; init; }

    /// <summary>99 of 100 took no longer, in milliseconds.</summary>
    public required double P99Ms { get; init; }

    /// <summary>How many there were.</summary>
    public required long Count { get; init; }

    /// <summary>How far back that reaches, in milliseconds.</summary>
    public required int WindowMs { get; init; }
}

/// <summary>A rolling hash over all applied entries: equal index, equal hash, on every node.</summary>
public sealed record LogHash
{
    /// <summary>Index of the last entry it covers.</summary>
    public required long Index { get; init; }

    /// <summary>The hash, 16 hexadecimal digits.</summary>
    public required string Hash { get; init; }
}

/// <summary>From whom a node is cut off.</summary>
public sealed record NodeIsolation
{
    /// <summary>The node's id.</summary>
    public required string Node { get; init; }

    /// <summary>Ids of the nodes that nothing goes to and nothing is taken from; empty for a node that is not cut off.</summary>
    public required IReadOnlyList<string> IsolatedFrom { get; init; }
}

/// <summary>What came of it that a node read cluster.toml again.</summary>
public sealed record ReloadAnswer
{
    /// <summary>The node's id.</summary>
    public required string Node { get; init; }

    /// <summary>Settings that were taken over, such as <c>log.retention_bytes</c>.</summary>
    public required IReadOnlyList<string> Applied { get; init; }

    /// <summary>Settings that differ from what the node started with, and are taken over by a restart only.</summary>
    public required IReadOnlyList<string> NeedsRestart { get; init; }

    /// <summary>The same in words.</summary>
    public override string ToString()
    {
        string applied = Applied.Count == 0 ? "nothing to take over" : $"took over {string.Join(", ", Applied)}";
        return NeedsRestart.Count == 0 ? applied : $"{applied}; needs a restart: {string.Join(", ", NeedsRestart)}";
    }
}
