using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Replica;

/// <summary>
/// What a replica does to the world. None of it may block: each call hands work over and returns. The daemon puts threads and
/// sockets behind it, a simulation its
/// own disk and network.
/// </summary>
internal interface IReplicaOutput
{
    /// <summary>Makes a batch durable; the end is reported with <see cref="Replica.Persisted"/>.</summary>
    public void Persist(PersistBatch batch);

    /// <summary>Sends a message. It may be lost, late or doubled.</summary>
    public void Send(NodeId to, RaftMessage message);

    /// <summary>Replaces the connection to a peer, which discards the messages in flight.</summary>
    public void Reconnect(NodeId peer);

    /// <summary>Reads entries for a follower; they come back with <see cref="Replica.Loaded"/>.</summary>
    public void Load(LoadRequest request);

    /// <summary>Reads a piece of a snapshot for a follower; it comes back with <see cref="Replica.SnapshotLoaded"/>.</summary>
    public void LoadSnapshot(SnapshotLoad request);

    /// <summary>Applies entries to the state machine and answers those who wait for them.</summary>
    public void Apply(ApplyJob job);

    /// <summary>Replaces the state machine's state by the snapshot that was received, after all jobs before.</summary>
    public void Install(InstallJob job);

    /// <summary>From now on these nodes belong to the group; messages may go to others, too.</summary>
    public void MembersChanged(Membership membership);

    /// <summary>The last entry that was applied.</summary>
    public LogIndex AppliedIndex { get; }
}

/// <summary>What a replica knows of itself and of its group, taken at one moment by its loop.</summary>
internal sealed record ReplicaStatus(
    Role Role,
    Term Term,
    NodeId? Leader,
    LogIndex CommitIndex,
    LogIndex LastIndex,
    LogIndex DurableIndex,
    int ProposalsPending,
    IReadOnlyList<FollowerStatus> Followers,
    Membership Membership,
    LogIndex MembershipIndex,
    bool AwaitsSnapshot)
{
    /// <summary>Whom this node voted for in its term; nobody, if nothing is given.</summary>
    public NodeId? VotedFor { get; init; }

    /// <inheritdoc cref="RaftCore.Timer"/>
    public (int Ticks, int TimeoutTicks) Timer { get; init; }

    /// <inheritdoc cref="RaftCore.LatestTerms"/>
    public IReadOnlyList<TermStart> LatestTerms { get; init; } = [];

    /// <inheritdoc cref="RaftCore.CatchUpSource"/>
    public string? CatchUpSource { get; init; }

    /// <summary><see cref="LastIndex"/> with its term.</summary>
    public LogEnd End { get; init; }

    /// <summary><see cref="DurableIndex"/> with its term.</summary>
    public LogEnd DurableEnd { get; init; }

    /// <summary><see cref="RaftCore.ApplicableIndex"/> with its term.</summary>
    public LogEnd ApplicableEnd { get; init; }

    /// <inheritdoc cref="RaftCore.MayCampaign"/>
    public bool MayCampaign { get; init; }

    /// <inheritdoc cref="RaftCore.Conflict"/>
    public HistoryConflict? Conflict { get; init; }

    /// <inheritdoc cref="RaftCore.LeaderCommitIndex"/>
    public LogIndex LeaderCommitIndex { get; init; }

    /// <summary>The highest index that this node knows to be committed; it may be past this node's log.</summary>
    public LogIndex KnownCommitIndex => LogIndex.Max(CommitIndex, LeaderCommitIndex);

    /// <summary>On a leader, the bytes of the entries that are appended and not applied yet.</summary>
    public long UnappliedBytes { get; init; }

    /// <inheritdoc cref="RaftCore.SupersededIndex"/>
    public LogIndex SupersededIndex { get; init; }

    /// <inheritdoc cref="RaftCore.ProgressCount"/>
    public ulong ProgressCount { get; init; }

    /// <inheritdoc cref="RaftCore.IsTransferring"/>
    public bool IsTransferring { get; init; }

    /// <summary>Whether the membership in force can no longer be taken back.</summary>
    public bool IsMembershipCommitted => MembershipIndex <= CommitIndex;

    /// <summary>The part of the verdict that the replica can see. <see cref="JudgeHealth"/> completes it.</summary>
    public HealthVerdict ReplicaHealth { get; init; }

    /// <summary>Whether this follower's disk keeps it from applying entries that other nodes can serve.</summary>
    public bool IsBlockedByDisk => Role != Role.Leader && !ReplicaHealth.AcceptsLeadership() && DurableIndex < KnownCommitIndex;

    /// <inheritdoc cref="CatchUpTarget"/>
    public LogIndex CatchUpIndex { get; init; }

    /// <inheritdoc cref="CatchUpTarget.IsKnown"/>
    public bool KnowsCommitIndex { get; init; }

    /// <summary>Whether the newest membership is committed and lacks a node.</summary>
    public bool Excludes(NodeId id) => MembershipIndex > LogIndex.Zero && IsMembershipCommitted
        && !Membership.IsUnknown && Membership.Find(id) is null;

    /// <summary>Returns the node's health verdict, given the state that other threads own.</summary>
    public HealthVerdict JudgeHealth(NodeId self, LogIndex applied, bool lacksArchive) => ReplicaHealth != HealthVerdict.Ok ? ReplicaHealth
        : lacksArchive ? HealthVerdict.LacksArchive
        : applied < CatchUpIndex ? HealthVerdict.CatchingUp
        : IsJoining(self) ? HealthVerdict.Joining
        : HealthVerdict.Ok;

    private bool IsJoining(NodeId self) => Membership.Find(self) is { } member
        ? member.Role == MemberRole.Joiner
        : Membership.IsUnknown || Membership.FindName(self.Value) is not null;
}

/// <summary>Limits of one replica. Times are in ticks.</summary>
internal sealed record ReplicaOptions
{
    /// <summary>Proposals waiting for their end.</summary>
    public int ProposalsPendingMax { get; init; } = 65_536;

    /// <summary>How long a proposal waits without progress in its replication before its outcome is unknown.</summary>
    public required int ProposalTimeoutTicks { get; init; }

    /// <summary>
    /// How long a proposal still waits after this node lost leadership; mostly the next leader settles it within an election.
    /// </summary>
    public required int ProposalTimeoutAfterLossTicks { get; init; }

    /// <summary>
    /// Where the numbers of linearizable reads begin. Random in a daemon: an answer to a read of the process before must not fit
    /// one of this process.
    /// </summary>
    public required ulong FirstReadId { get; init; }

    /// <summary>Ticks between two sweeps for proposals that waited too long.</summary>
    public int SweepTicks { get; init; } = 10;

    /// <summary>Entries handed to the state machine and not applied yet.</summary>
    public int ApplyInflightMax { get; init; } = 20_000;

    /// <summary>
    /// Record bytes handed to the state machine and not applied yet; beyond them it reads the entries from disk itself.
    /// </summary>
    public long ApplyInflightBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>Record bytes in one apply job.</summary>
    public long ApplyJobBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// When the connection to the leader breaks, a follower waits this long for every node before it in order, then campaigns.
    /// </summary>
    public int DisconnectDelayTicksPerRank { get; init; } = 4;

    /// <summary>A node is unhealthy if its disk completes no write for this long, or if it lags by this long.</summary>
    public int UnhealthyTicks { get; init; } = 500;

    /// <summary>How long a leader's disk may hang while a majority's disks work; also the first backoff after a failed handover.</summary>
    public int HandoverTicks { get; init; } = 200;

    /// <summary>Whether the node waits for free disk space. It must not block.</summary>
    public Func<bool> IsDiskFull { get; init; } = () => false;

    /// <summary>
    /// Whether the node, as the leader, has applied entries far more slowly than a majority. It must not block.
    /// </summary>
    public Func<bool> IsStoreSlow { get; init; } = () => false;

    /// <summary>Returns whether the node was removed or replaced. It must not block.</summary>
    public Func<bool> IsRetired { get; init; } = () => false;

    /// <summary>Whether a majority has outvoted the node's state digest. It must not block.</summary>
    public Func<bool> IsDiverged { get; init; } = () => false;

    /// <summary>Whether a voter has another state digest, and no majority agrees. It must not block.</summary>
    public Func<bool> IsDisputed { get; init; } = () => false;

    /// <summary>The cluster version that limits the proposals, which is the first one after a restore. It must not block.</summary>
    public required Func<int> ClusterVersion { get; init; }

    /// <summary>Called with the follower and the reason when an unhealthy leader offers its leadership.</summary>
    public Action<NodeId, string> OnHandover { get; init; } = (_, _) => { };

    /// <summary>Called for each of <see cref="Ready.Events"/>.</summary>
    public Action<RaftEvent> OnEvent { get; init; } = _ => { };
}
