namespace Wiber.Node.Raft;

/// <summary>The fixed settings of one Raft node. Times are in ticks; the caller decides how long a tick is.</summary>
public sealed record RaftCoreOptions
{
    /// <summary>The Raft group that every record and message belongs to.</summary>
    public required uint Group { get; init; }

    public required NodeId Self { get; init; }

    /// <summary>
    /// A follower waits a random number of ticks in this range before it campaigns; a leader that hears no majority for the lower
    /// one resigns.
    /// </summary>
    public required int ElectionTimeoutTicksMin { get; init; }

    public required int ElectionTimeoutTicksMax { get; init; }

    public required int HeartbeatTicks { get; init; }

    /// <summary>How long a leader may fail check-quorum before it resigns; by default, one period. No guarantee depends on it.</summary>
    public int? QuorumCheckTicks { get; init; }

    /// <summary>Source of election timeouts, given from outside so that a simulation can repeat itself.</summary>
    public required Random Random { get; init; }

    /// <summary>The time for the entry that a new leader appends; from outside for the same reason.</summary>
    public Func<EntryTime> Now { get; init; } = () => default;

    /// <summary>
    /// Whether the node has, outside its log, the messages up to an entry. A follower accepts a snapshot that would restart its log
    /// after that entry only if it does.
    /// </summary>
    public Func<LogIndex, bool> HasMessagesThrough { get; init; } = _ => true;

    /// <summary>Bytes of entries in one AppendEntries; a single larger entry still goes alone.</summary>
    public int AppendBytesMax { get; init; } = 1024 * 1024;

    /// <summary>AppendEntries with entries under way to one follower before the leader waits for an answer.</summary>
    public int InflightMax { get; init; } = 16;

    /// <summary>Below about this many commits per tick, the leader sends each commit index immediately. With 0, it never does.</summary>
    public int LightLoadCommitsPerTick { get; init; } = 4;

    /// <summary>Bytes under way to one follower before the leader waits for an answer.</summary>
    public long InflightBytesMax { get; init; } = 8 * 1024 * 1024;

    /// <summary>With this many bytes in flight to a follower, the leader also sends heartbeats that overtake them.</summary>
    public int BacklogBytesMin { get; init; } = 32 * 1024;

    /// <summary>
    /// A leader steps down if bytes arrive for this long without completing a message that its next commit needs. The limit
    /// doubles each time, so it does not limit the size of an entry.
    /// </summary>
    public int TransitTicksMax { get; init; } = 3_000;

    /// <summary>Bytes of recent entries kept in memory for a follower or a state machine that lags.</summary>
    public long TailBytesMax { get; init; } = 8 * 1024 * 1024;

    /// <summary>Bytes of entries that a leader accepts before it refuses more until some are committed.</summary>
    public long UncommittedBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>Reads waiting for a round of heartbeats.</summary>
    public int ReadsPendingMax { get; init; } = 65_536;

    /// <summary>Bytes of a snapshot in one InstallSnapshot; one is under way to a follower at a time.</summary>
    public int SnapshotChunkBytesMax { get; init; } = 512 * 1024;

    /// <summary>Returns the current limit. It must not block.</summary>
    internal Func<VoteLimit> VoteLimit { get; init; } = () => default;

    /// <summary>Mistakes to make on purpose; for the simulator alone.</summary>
    internal RaftDefects Defects { get; init; }

    /// <summary>Refuses settings under which elections would never settle.</summary>
    public void Validate()
    {
        Invariant.Require(HeartbeatTicks > 0);
        Invariant.Require(ElectionTimeoutTicksMin > HeartbeatTicks);
        Invariant.Require(ElectionTimeoutTicksMax >= ElectionTimeoutTicksMin);
        Invariant.Require(AppendBytesMax > 0 && InflightMax > 0 && InflightBytesMax >= AppendBytesMax);
        Invariant.Require(SnapshotChunkBytesMax > 0);
    }
}

/// <summary>
/// Mistakes that implementations of Raft are known for, made on purpose. The simulator switches one on to show that it would be
/// found (docs/internals/testing.md); a daemon has no way to.
/// </summary>
[Flags]
internal enum RaftDefects
{
    None = 0,

    /// <summary>A leader counts copies of entries of earlier terms (Raft §5.4.2, figure 8).</summary>
    CommitsEarlierTerms = 1,

    /// <summary>A late, shorter AppendEntries cuts off what follows it (Raft §5.3).</summary>
    TruncatesOnLateAppend = 2,

    /// <summary>A refused vote resets the election timer (Raft §5.2).</summary>
    RefusalResetsTimer = 4,

    /// <summary>A leader that hears no majority goes on leading (thesis §6.2).</summary>
    NoCheckQuorum = 8,

    /// <summary>A leader answers reads before an entry of its own term is committed (thesis §6.4).</summary>
    ReadsBeforeFirstEntry = 16,

    /// <summary>A leader answers reads without asking whether it still leads (thesis §6.4).</summary>
    ReadsWithoutRound = 32,

    /// <summary>A follower takes its whole log as committed as far as the leader's commit index says (Raft figure 2).</summary>
    CommitsUnverified = 64,

    /// <summary>Votes go to candidates whose log is behind (Raft §5.4.1).</summary>
    VotesForShortLogs = 128,

    /// <summary>A write that holds entries which were replaced since counts for those in their place.</summary>
    CountsReplacedWrites = 256,

    /// <summary>Members are changed while an earlier change is not committed (thesis §4.1).</summary>
    ChangesMembersTwice = 512,

    /// <summary>
    /// A snapshot is taken over although the log in front of it is there, and with it goes what was acknowledged.
    /// </summary>
    ResetsMatchingLog = 1024,

    /// <summary>A leader keeps the match index of a follower that was reverted to an older copy.</summary>
    IgnoresRevert = 2048,

    /// <summary>A leader takes a late rejection as proof of a revert.</summary>
    TrustsLateRejection = 4096,
}
