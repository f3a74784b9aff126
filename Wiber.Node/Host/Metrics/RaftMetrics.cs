using Wiber.Node.Metrics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Host.Metrics;

/// <summary>Figures of consensus: who leads, how far everybody is, what waits, and how long commits take.</summary>
internal static class RaftMetrics
{
    private const string PeerLabel = "peer";

    public static IEnumerable<Metric> Of(ReplicaLoop loop, Applier applier, PeerNetwork peers) =>
        [.. Roles(loop), .. Log(loop, applier), .. Queues(loop, peers), .. Loop(loop)];

    private static IEnumerable<Metric> Roles(ReplicaLoop loop)
    {
        ReplicaCounters counters = loop.ReplicaCounters;
        return
        [
            Metric.Gauge("wiber.raft.term", MetricUnit.Count, "The current Raft term.", () => loop.Status.Term.Value),
            Metric.Gauge(
                "wiber.raft.is_leader",
                MetricUnit.Count,
                "1 if this node is the leader.",
                () => Flag(loop.Status.Role == Role.Leader)),
            Metric.Gauge(
                "wiber.raft.has_leader",
                MetricUnit.Count,
                "1 if this node knows the current leader.",
                () => Flag(loop.Status.Leader is not null)),
            Metric.Gauges(
                "wiber.raft.role",
                MetricUnit.Count,
                "1 for this node's current Raft role, 0 for the other roles.",
                () => Enum.GetValues<Role>().Select(
                    role => MetricSample.Of(Flag(loop.Status.Role == role), "role", Name(role)))),
            Metric.Counter(
                "wiber.raft.elections",
                MetricUnit.Count,
                "Elections in which this node requested votes.",
                () => counters.Elections),
            Metric.Counter("wiber.raft.elections.won", MetricUnit.Count, "Elections that this node won.", () => counters.ElectionsWon),
            Metric.Counter(
                "wiber.raft.leader.changes",
                MetricUnit.Count,
                "Times that this node observed a new leader, or a leader in a later term.",
                () => counters.LeaderChanges),
            Metric.Gauge(
                "wiber.raft.members", MetricUnit.Count, "Members of the cluster.", () => loop.Status.Membership.Members.Count),
        ];
    }

    private static IEnumerable<Metric> Log(ReplicaLoop loop, Applier applier)
    {
        ReplicaCounters counters = loop.ReplicaCounters;
        return
        [
            Metric.Gauge(
                "wiber.raft.last_index", MetricUnit.Count, "Index of the last log entry.", () => loop.Status.LastIndex.Value),
            Metric.Gauge(
                "wiber.raft.durable_index",
                MetricUnit.Count,
                "Index of the last log entry synced to this node's disk.",
                () => loop.Status.DurableIndex.Value),
            Metric.Gauge(
                "wiber.raft.commit_index",
                MetricUnit.Count,
                "Index of the last log entry known to be committed.",
                () => loop.Status.CommitIndex.Value),
            Metric.Gauge(
                "wiber.raft.applied_index",
                MetricUnit.Count,
                "Index of the last applied log entry.",
                () => applier.AppliedIndex.Value),
            Metric.Counter(
                "wiber.raft.entries.appended",
                MetricUnit.Count,
                "Proposed entries that this node appended to the log as leader.",
                () => counters.EntriesAppended),
            Metric.Counter(
                "wiber.raft.appended", MetricUnit.Bytes,
                "Size of the proposed entries that this node appended as leader.", () => counters.BytesAppended),
            Metric.Durations(
                "wiber.raft.commit.duration",
                "Time from the arrival of a proposal at the leader to the commit of its entry.",
                loop.CommitLatency.Total),
            Metric.Gauges(
                "wiber.raft.follower.lag.entries",
                MetricUnit.Count,
                "On the leader: log entries that a follower has not yet acknowledged.",
                () => Followers(loop.Status, (status, each) => each.IsLagKnown ? Behind(status.LastIndex, each.Match) : null)),
            Metric.Gauges(
                "wiber.raft.follower.active",
                MetricUnit.Count,
                "On the leader: 1 if the follower has responded recently.",
                () => Followers(loop.Status, (_, each) => Flag(each.IsActive))),
        ];
    }

    private static IEnumerable<Metric> Queues(ReplicaLoop loop, PeerNetwork peers)
    {
        return
        [
            Metric.Gauge(
                "wiber.raft.proposals.pending",
                MetricUnit.Count,
                "Proposals in flight.",
                () => loop.Status.ProposalsPending),
            Metric.Counter(
                "wiber.raft.proposals.refused",
                MetricUnit.Count,
                "Proposals rejected because the proposal queue was full.",
                () => loop.ReplicaCounters.ProposalsRefused),
            Metric.Gauges(
                "wiber.peer.connected",
                MetricUnit.Count,
                "1 if this node is connected to the peer.",
                () => PerPeer(peers.Queued.Select(each => (each.Peer, Flag(peers.IsConnected(each.Peer)))))),
            Metric.Gauges(
                "wiber.peer.queue.messages",
                MetricUnit.Count,
                "Raft messages queued for the peer.",
                () => PerPeer(peers.Queued.Select(each => (each.Peer, (double)each.Messages)))),
            Metric.Counter(
                "wiber.peer.messages.dropped",
                MetricUnit.Count,
                "Raft messages dropped because they could not be sent to a peer.",
                () => peers.Traffic.Failures),
        ];
    }

    private static IEnumerable<Metric> Loop(ReplicaLoop loop) =>
    [
        Metric.Gauge("wiber.loop.queue.events", MetricUnit.Count, "Events queued for the Raft event loop.", () => loop.QueuedEvents),
        Metric.Counter("wiber.loop.events", MetricUnit.Count, "Events handled by the Raft event loop.", () => loop.Counters.Events),
        Metric.Counter("wiber.loop.rounds", MetricUnit.Count, "Iterations of the Raft event loop.", () => loop.Counters.Rounds),
        Metric.Counter(
            "wiber.loop.busy",
            MetricUnit.Seconds,
            "Time that the Raft event loop was busy. Its rate is the loop's share of one CPU core.",
            () => loop.Counters.BusySeconds),
    ];

    private static IEnumerable<MetricSample> Followers(
        ReplicaStatus status, Func<ReplicaStatus, FollowerStatus, double?> read) => PerPeer(
        from each in status.Followers let value = read(status, each) where value is not null select (each.Id, value.Value));

    /// <summary>A node with a new disk is another peer of the same name, and a series must not be there twice.</summary>
    private static IEnumerable<MetricSample> PerPeer(IEnumerable<(NodeId Peer, double Value)> figures) => figures
        .GroupBy(each => each.Peer.Value)
        .Select(same => MetricSample.Of(same.Max(each => each.Value), PeerLabel, same.Key));

    private static double Behind(LogIndex last, LogIndex match) => last > match ? last - match : 0;

    private static string Name(Role role) => role == Role.PreCandidate ? "pre_candidate" : role.ToString().ToLowerInvariant();

    private static double Flag(bool isSo) => isSo ? 1 : 0;
}

/// <summary>Figures of the log on disk and of the thread that writes it.</summary>
internal static class StorageMetrics
{
    /// <param name="log">The store.</param>
    /// <param name="thread">Who writes it.</param>
    /// <param name="isDiskFull">Whether the node waits for room.</param>
    public static IEnumerable<Metric> Of(LogStore log, StorageThread thread, Func<bool> isDiskFull) =>
    [
        Metric.Durations("wiber.storage.sync.duration", "Duration of file and directory syncs (fsync).", log.Counters.SyncDurations),
        Metric.Counter(
            "wiber.storage.writes", MetricUnit.Count,
            "Write calls to the storage files. One call can write several buffers.", () => log.Counters.Writes),
        Metric.Counter("wiber.storage.written", MetricUnit.Bytes, "Bytes written to the storage files.", () => log.Counters.BytesWritten),
        Metric.Gauge(
            "wiber.storage.queue.batches", MetricUnit.Count, "Batches queued for writing.", () => thread.Queued.Batches),
        Metric.Gauge("wiber.storage.queue", MetricUnit.Bytes, "Bytes queued for writing.", () => thread.Queued.Bytes),
        Metric.Gauge("wiber.storage.segments", MetricUnit.Count, "Log segment files.", () => log.Segments.Count),
        Metric.Gauge(
            "wiber.storage.log.size", MetricUnit.Bytes, "Total size of the log segments.", () => log.Segments.Sum(each => each.Bytes)),
        Metric.Gauge(
            "wiber.storage.disk_full",
            MetricUnit.Count,
            "1 while the node cannot write because the disk is full.",
            () => isDiskFull() ? 1 : 0),
    ];
}
