using System.Text.Json;
using System.Text.Json.Serialization;

namespace Wiber.Client.Api;

/// <summary>
/// Represents the status of a cluster as its nodes report it. This is the output of <c>wiber status --json</c>.
/// </summary>
public sealed record ClusterStatus
{
    /// <summary>Gets the cluster name, or null if the client does not know it and no node responded.</summary>
    public string? Cluster { get; init; }

    /// <summary>
    /// Gets the ID of the node that reports itself as leader, the one with the highest term if several do, or null if none
    /// does.
    /// </summary>
    public string? Leader { get; init; }

    /// <summary>
    /// Gets the leader's term, or the highest term of any node if there is no leader, or null if no node responded.
    /// </summary>
    public long? Term { get; init; }

    /// <summary>
    /// Gets the Kafka bootstrap servers from cluster.toml as <c>host:port,host:port</c>, or null if no node has a Kafka port or
    /// the client was not created from the file.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Kafka { get; init; }

    /// <summary>Gets the nodes in configuration order, followed by members that are not in the configuration.</summary>
    public required IReadOnlyList<ClusterNodeStatus> Nodes { get; init; }

    /// <summary>
    /// Returns one line for each distinct <see cref="ClusterNodeStatus.Problem"/>, with the affected nodes. The lines are
    /// intended for local users.
    /// </summary>
    public IEnumerable<string> FindProblems() => Nodes
        .Where(node => node.Problem is not null)
        .GroupBy(node => node.Problem, node => node.Id ?? node.Url)
        .Select(nodes => $"{string.Join(", ", nodes)}: {nodes.Key}");

    /// <summary>Describes what a node's archive lacks and how far the node is in fetching it; null if it lacks nothing.</summary>
    /// <param name="node">The node ID.</param>
    public string? DescribeArchive(string? node)
    {
        if (Nodes.FirstOrDefault(each => each.Id == node)?.Storage is not { IsComplete: false } storage)
        {
            return null;
        }

        if (storage.MissingEntries == 0)
        {
            string files = storage.CorruptFiles == 1 ? "file" : "files";
            return $"{node} is repairing {storage.CorruptFiles} corrupt or lost archive {files}";
        }

        long? total = Nodes.Where(each => each.Storage is { IsComplete: true }).Max(each => each.Storage?.ArchiveBytes);
        return ProgressReport.OfBytes(
            $"{node} is fetching the archive", storage.ArchiveBytes + storage.FetchedBytes, total, true).Message;
    }

    /// <summary>A removed node needs seconds to learn that it is retired, but unlike a new node it has applied log entries.</summary>
    internal bool WasRemoved(ClusterNodeStatus node) =>
        node.Member == false && (node.Health == "retired" || (node.AppliedIndex > 0 && Leader is not null));
}

/// <summary>
/// Represents one node in a <see cref="ClusterStatus"/>. Values that only the node can report are null if it did not respond.
/// </summary>
public sealed record ClusterNodeStatus
{
    /// <summary>Gets the node ID, or null if the client knows only the address and the node did not respond.</summary>
    public string? Id { get; init; }

    /// <summary>Gets the base address of the client API, without a trailing slash.</summary>
    public required string Url { get; init; }

    /// <summary>Gets the process ID, or null if the node is down or runs on another machine.</summary>
    public int? Pid { get; init; }

    /// <summary>Gets the process state: <c>up</c>, <c>down</c> or <c>suspended</c>.</summary>
    public required string State { get; init; }

    /// <summary>The version of the node's program; null if the node did not respond or does not report one.</summary>
    public string? Version { get; init; }

    /// <summary>Gets the Raft role. See <see cref="NodeStatus.Role"/>.</summary>
    public string? Role { get; init; }

    /// <summary>Gets the node's current term.</summary>
    public long? Term { get; init; }

    /// <summary>Gets the last log index known to be committed.</summary>
    public long? CommitIndex { get; init; }

    /// <summary>Gets the last log index applied to the broker.</summary>
    public long? AppliedIndex { get; init; }

    /// <summary>Gets the last index in the node's log.</summary>
    public long? LastLogIndex { get; init; }

    /// <summary>Gets the state of the node's synchronized clock.</summary>
    public ClockSummary? Clock { get; init; }

    /// <summary>Gets the commit latency. See <see cref="NodeStatus.CommitLatency"/>.</summary>
    public CommitLatency? CommitLatency { get; init; }

    /// <summary>Gets the peers that the node is isolated from. See <see cref="NodeStatus.IsolatedFrom"/>.</summary>
    public IReadOnlyList<string>? IsolatedFrom { get; init; }

    /// <summary>Gets the slowdown that was requested for the node, or null if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NodeSlowdown? Slowdown { get; init; }

    /// <summary>Gets the milliseconds by which the node's wall clock was set ahead on request: negative if back, and 0 for neither.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long ClockSkewMs { get; init; }

    /// <summary>Gets the health verdict. See <see cref="NodeStatus.Health"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Health { get; init; }

    /// <summary>Gets the progress of a node that is catching up, or null if it is current or there is no leader.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public CatchUpStatus? CatchUp { get; init; }

    /// <summary>Gets a value indicating whether the node's disk is full. See <see cref="NodeStatus.DiskFull"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? DiskFull { get; init; }

    /// <summary>The node's <see cref="NodeStatus.Disk"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DiskStatus? Disk { get; init; }

    /// <summary>Gets the node's disk use. See <see cref="NodeStatus.Storage"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StorageStatus? Storage { get; init; }

    /// <summary>
    /// Gets a value indicating whether the node is a cluster member, or null if no responding node knows the membership.
    /// </summary>
    public bool? Member { get; init; }

    /// <summary>Gets a value indicating whether the node is listed in the configuration.</summary>
    public bool Configured { get; init; } = true;

    /// <summary>Gets the configured address if the node has moved from there to <see cref="Url"/>; otherwise, null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ConfiguredUrl { get; init; }

    /// <summary>Gets the address through which the client reaches the node, or null if it connects to <see cref="Url"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Via { get; init; }

    /// <summary>
    /// Gets the reason why the node did not respond, such as another cluster using its address, or null if none is known. The
    /// text can contain local paths, so it is intended for local users.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>Whether the node has rejected the cluster id that the client expects.</summary>
    internal bool RejectsClusterId { get; init; }
}

/// <summary>Represents the status that a node reports about itself.</summary>
public sealed record NodeStatus
{
    /// <summary>Gets the cluster name.</summary>
    public string? Cluster { get; init; }

    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>
    /// Gets the role: <c>leader</c>, <c>follower</c> or <c>candidate</c>; <c>joining</c> or <c>learner</c> for a non-voting
    /// member; <c>waiting</c> for a node that is not a member.
    /// </summary>
    public required string Role { get; init; }

    /// <summary>Gets the node's current term.</summary>
    public required long Term { get; init; }

    /// <summary>Gets the ID of the leader, if the node knows it.</summary>
    public string? Leader { get; init; }

    /// <summary>Gets the base address of the leader, if the node knows it.</summary>
    public Uri? LeaderUrl { get; init; }

    /// <summary>Gets the last log index known to be committed.</summary>
    public long CommitIndex { get; init; }

    /// <summary>Gets the last log index applied to the broker.</summary>
    public long AppliedIndex { get; init; }

    /// <summary>Gets the last index in the node's log.</summary>
    public long LastLogIndex { get; init; }

    /// <summary>Whether the node needs a snapshot from the leader.</summary>
    [JsonInclude]
    internal bool AwaitsSnapshot { get; init; }

    /// <summary>Gets the hash of the applied log entries.</summary>
    public LogHash? LogHash { get; init; }

    /// <summary>Gets the state of the synchronized clock.</summary>
    public ClockSummary? Clock { get; init; }

    /// <summary>Gets the recent commit latency, or null if the node is not the leader or committed nothing recently.</summary>
    public CommitLatency? CommitLatency { get; init; }

    /// <summary>Gets the IDs of the peers that the node was isolated from on request.</summary>
    public IReadOnlyList<string>? IsolatedFrom { get; init; }

    /// <summary>Gets the slowdown that was requested for the node, or null if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NodeSlowdown? Slowdown { get; init; }

    /// <summary>Gets the milliseconds by which the node's wall clock was set ahead on request: negative if back, and 0 for neither.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long ClockSkewMs { get; init; }

    /// <summary>The kinds of the added faults that have not ended, or null.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<string>? Faults { get; init; }

    /// <summary>Gets the rate of replicated data from other nodes in the last 5 seconds.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ReceivedBytesPerSecond { get; init; }

    /// <summary>
    /// Gets <c>ok</c>, or why the node is not a usable copy: <c>diverged</c>, <c>disk_full</c>, <c>disk_stalled</c>, <c>rebuilding</c>,
    /// <c>catching_up</c>, <c>joining</c>, <c>retired</c>, <c>repairing</c> or <c>disk_unreliable</c>.
    /// Later releases may add reasons.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Health { get; init; }

    /// <summary>
    /// Gets whether the node is healthy, has all messages and has disk space for more.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? CountsAsMargin { get; init; }

    /// <summary>Gets what the recovery of the log waits for, what is at stake and the remedy, or null if it does not wait.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? RecoveryWait { get; init; }

    /// <summary>Gets the approximate duration of the fastest recent write to the log, or null from an idle node.</summary>
    public long? LogWriteMs { get; init; }

    /// <summary>
    /// Gets the removed or replaced members that still run and call this node, or null if there are none. Their role is <c>retired</c>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ClusterMember>? RetiredMembers { get; init; }

    /// <summary>Gets the limits and quotas that are at least 80 % used, or null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<LimitUsage>? NearLimits { get; init; }

    /// <summary>Gets up to 20 groups and queues that lost unfinished messages to retention in the last 24 hours, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? OvertakenGroups { get; init; }

    /// <summary>Gets up to 20 topics that keep finished messages because all their groups started after an earlier one, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? UnclaimedTopics { get; init; }

    /// <summary>Gets up to 20 schedules that are late, keep skipping, or that the cluster has paused, or null. Only the leader reports them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? BlockedSchedules { get; init; }

    /// <summary>Gets how late delayed messages may be that were published before the clocks were set back, or null if none waits.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? DelaysLateMs { get; init; }

    /// <summary>Gets up to 20 problems of each kind, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<WorkProblem>? WorkProblems { get; init; }

    /// <summary>Gets up to 20 queues with an unfinished job that keeps failing, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? FailingQueues { get; init; }

    /// <summary>
    /// Gets up to 20 queues whose jobs have had no worker for 10 seconds, or null. After a graceful stop, the limit is 2 hours,
    /// or 5 minutes for the run of a schedule.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? UnattendedQueues { get; init; }

    /// <summary>Gets up to 20 groups that have a <see cref="Groups.GroupPartition.Stuck"/> partition or have stopped committing, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? StuckGroups { get; init; }

    /// <summary>Gets the cause for each of the <see cref="BlockedSchedules"/>, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyDictionary<string, string>? ScheduleErrors { get; init; }

    /// <summary>Gets the last report of the backup schedule: <c>ok</c>, <c>failed</c>, <c>removed</c> or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? BackupSchedule { get; init; }

    /// <summary>Gets the milliseconds since the node received <see cref="BackupSchedule"/>, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? BackupScheduleAgeMs { get; init; }

    /// <summary>Gets the names of the background jobs that keep failing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? FailingJobs { get; init; }

    /// <summary>Gets true while the node cannot store anything because its disk is full; otherwise, null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? DiskFull { get; init; }

    /// <summary>The free space of the node's disk; null if the node does not report it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DiskStatus? Disk { get; init; }

    /// <summary>Gets the space that messages take on the node and the state of its archive.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StorageStatus? Storage { get; init; }

    /// <summary>Gets the node's view of its peers, as raw JSON.</summary>
    public JsonElement? Peers { get; init; }

    /// <summary>Gets the cluster members, as far as the node knows them.</summary>
    public IReadOnlyList<ClusterMember>? Members { get; init; }

    /// <summary>Gets the version of the node executable.</summary>
    public string? Version { get; init; }

    /// <summary>Gets the highest peer protocol version that all connected members support.</summary>
    public int? MessageVersion { get; init; }

    /// <summary>
    /// Gets the cluster version, which determines what the log may contain. It is raised once all
    /// nodes are upgraded; after that, nodes that do not support it cannot be members.
    /// </summary>
    public int? ClusterVersion { get; init; }

    /// <summary>Gets the time at which the node's certificate expires, or null without TLS.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? CertificateExpiresAt { get; init; }

    /// <summary>Gets the node's uptime in milliseconds.</summary>
    public long UptimeMs { get; init; }

    /// <summary>Gets the time at which the node became the leader, by its host's clock, or null if it is not the leader or is an older node.</summary>
    public DateTimeOffset? ElectedAt { get; init; }

    /// <summary>Gets the milliseconds from the node's first request for votes to <see cref="ElectedAt"/>, or null if that is null.</summary>
    public long? ElectionMs { get; init; }

    /// <summary>The vote, the timer and the terms of the log; null from an older node.</summary>
    [JsonInclude]
    internal RaftState? Raft { get; init; }

    internal PeerStatus[] ReadPeers() => Peers?.Deserialize(InternalJsonContext.Default.PeerStatusArray) ?? [];

    /// <summary>Removes the errors and IDs of jobs, which can quote messages, for readers who may not have the token's rights.</summary>
    internal NodeStatus WithoutJobErrors() =>
        this with { WorkProblems = WorkProblems?.Select(each => each with { Error = null, Job = null, Run = null }).ToArray() };
}

/// <summary>Summarizes a node's synchronized clock in a <see cref="NodeStatus"/>.</summary>
public sealed record ClockSummary
{
    /// <summary>
    /// Gets the state: <c>leading</c> (this clock defines cluster time), <c>following</c> (it tracks the leader's clock),
    /// <c>holdover</c> (it runs freely because the leader's clock was not measured in the last round) or <c>unsynchronized</c>
    /// (it is the wall clock).
    /// </summary>
    public required string State { get; init; }

    /// <summary>Gets the synchronized clock minus the wall clock, in microseconds.</summary>
    public long OffsetUs { get; init; }

    /// <summary>
    /// Gets the maximum error of the synchronized clock relative to cluster time, in microseconds. It is 0 on the leader, and
    /// null while unsynchronized.
    /// </summary>
    public long? BoundUs { get; init; }

    /// <summary>
    /// Gets a value indicating whether the wall clock is within <c>max_skew_ms</c> of cluster time and the clock is within the
    /// range that a majority agrees on, or null while unsynchronized.
    /// </summary>
    public bool? InBound { get; init; }

    /// <summary>
    /// Gets how far the timestamps of new messages are ahead of the synchronized clock, or 0. Because timestamps never
    /// decrease, they stay ahead for this long after a fast clock is corrected.
    /// </summary>
    public long TimestampsAheadUs { get; init; }

    /// <summary>How far the wall clock is ahead of cluster time. Front ends show the offset with this sign.</summary>
    internal long WallAheadUs => -OffsetUs;
}

/// <summary>
/// Represents the recent latency of log entries, from arrival at the leader to commit. A request produces one entry per
/// partition, regardless of its number of messages.
/// </summary>
public sealed record CommitLatency
{
    /// <summary>Gets the median latency in milliseconds.</summary>
    public required double P50Ms { get; init; }

    /// <summary>Gets the 99th percentile latency in milliseconds.</summary>
    public required double P99Ms { get; init; }

    /// <summary>Gets the number of entries measured.</summary>
    public required long Count { get; init; }

    /// <summary>Gets the length of the measurement window in milliseconds.</summary>
    public required int WindowMs { get; init; }
}

/// <summary>Represents a rolling hash of all applied log entries. All nodes have the same hash at the same index.</summary>
public sealed record LogHash
{
    /// <summary>Gets the index of the last entry that the hash covers.</summary>
    public required long Index { get; init; }

    /// <summary>Gets the hash as 16 hexadecimal digits.</summary>
    public required string Hash { get; init; }
}

/// <summary>Represents the isolation state of a node.</summary>
public sealed record NodeIsolation
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>
    /// Gets the IDs of the peers whose traffic is dropped in both directions. The list is empty if the node is not isolated.
    /// </summary>
    public required IReadOnlyList<string> IsolatedFrom { get; init; }

    /// <summary>Gets the slowdown that was requested for the node, or null if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NodeSlowdown? Slowdown { get; init; }

    /// <summary>Gets the milliseconds by which the node's wall clock was set ahead on request: negative if back, and 0 for neither.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long ClockSkewMs { get; init; }
}

/// <summary>Represents the result of reloading cluster.toml on a node.</summary>
public sealed record ReloadAnswer
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the settings that were applied, such as <c>log.retention_bytes</c>.</summary>
    public required IReadOnlyList<string> Applied { get; init; }

    /// <summary>Gets the settings that have changed since the node started and take effect only after a restart.</summary>
    public required IReadOnlyList<string> NeedsRestart { get; init; }

    /// <summary>Returns a human-readable summary of the result.</summary>
    public override string ToString()
    {
        string applied = Applied.Count == 0 ? "no changes applied" : $"applied {string.Join(", ", Applied)}";
        return NeedsRestart.Count == 0 ? applied : $"{applied}; needs a restart: {string.Join(", ", NeedsRestart)}";
    }
}
