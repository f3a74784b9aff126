namespace Wiber.Simulation.Runs;

/// <summary>
/// A bug put in on purpose, at a seam between the node's logic and the simulated world or, by a switch of the same name in
/// <see cref="Wiber.Node.Raft.RaftDefects"/>, in the core, to show that the simulation finds it.
/// </summary>
public enum Mutant
{
    None,

    /// <summary>The disk reports a write as durable when it is asked for it.</summary>
    AcknowledgeBeforeSync,

    /// <summary>A file's sync does nothing.</summary>
    SyncLies,

    /// <summary>A folder's sync does nothing.</summary>
    FolderSyncLies,

    /// <summary>The vote is left out of what is written.</summary>
    VoteNotPersisted,

    /// <summary>A node that starts has forgotten its vote.</summary>
    VoteForgottenAtStart,

    /// <summary>A truncation is left out of what is written.</summary>
    TruncationDropped,

    /// <summary>A node that starts leaves out the last entry of its log.</summary>
    LastEntryForgottenAtStart,

    /// <summary>A vote that arrives twice counts for two nodes.</summary>
    VoteCountedTwice,

    /// <summary>A refused vote counts as granted.</summary>
    RefusalCountedAsVote,

    /// <summary>A follower acknowledges what it was sent even if it refused it.</summary>
    RefusedAppendAcknowledged,

    /// <summary>A leader tells its followers that all they have is committed.</summary>
    CommitWithoutMajority,

    /// <summary>An acknowledgement names one entry more than there is.</summary>
    AcknowledgementOffByOne,

    /// <summary>A client is told that its messages are stored when the leader has taken them.</summary>
    AnswerBeforeCommit,

    /// <summary>A retry gets a sequence of its own.</summary>
    RetryWithNewSequence,

    /// <summary>A linearizable read does not ask the leader.</summary>
    ReadWithoutLeader,

    /// <summary>A linearizable read does not wait until its index is applied.</summary>
    ReadBeforeApplied,

    /// <summary>The broker's stored state loses an older change and keeps a newer one.</summary>
    BrokerStoreLosesOlderChange,

    /// <summary>An entry is applied twice.</summary>
    AppliedTwice,

    /// <summary>One report of a durable write in fifty is lost.</summary>
    DurableReportLost,

    /// <summary>A leader counts copies of entries of earlier terms.</summary>
    CommitsEarlierTerms,

    /// <summary>A late, shorter AppendEntries cuts off what follows it.</summary>
    TruncatesOnLateAppend,

    /// <summary>A refused vote resets the election timer.</summary>
    RefusalResetsTimer,

    /// <summary>A leader that hears no majority goes on leading.</summary>
    NoCheckQuorum,

    /// <summary>A leader answers reads before an entry of its own term is committed.</summary>
    ReadsBeforeFirstEntry,

    /// <summary>A leader answers reads without asking whether it still leads.</summary>
    ReadsWithoutRound,

    /// <summary>A follower takes what follows the entries it was sent as committed, too.</summary>
    CommitsUnverified,

    /// <summary>Votes go to candidates whose log is behind.</summary>
    VotesForShortLogs,

    /// <summary>A write of entries that were replaced since counts for those in their place.</summary>
    CountsReplacedWrites,

    /// <summary>Members are changed while an earlier change is not committed.</summary>
    ChangesMembersTwice,

    /// <summary>A snapshot is taken over although the log in front of it is there.</summary>
    ResetsMatchingLog,

    /// <summary>A leader keeps the match index of a follower that was reverted to an older copy.</summary>
    IgnoresRevert,

    /// <summary>A leader takes a late rejection as proof of a revert.</summary>
    TrustsLateRejection,

    /// <summary>A machine whose disk was lost comes back under the number of the old one.</summary>
    WipedDiskKeepsNumber,

    /// <summary>The last piece of a received snapshot is left out of what is written.</summary>
    LastSnapshotPieceDropped,

    /// <summary>An id is another one in each partition.</summary>
    IdsOfPartitions,

    /// <summary>A leader does not say that it chose the partition.</summary>
    ChoiceNotTold,

    /// <summary>What a node stores leaves out which messages were deleted.</summary>
    DeletionsNotStored,

    /// <summary>What a member says does not tell which one of its name it is.</summary>
    MembersUnproven,

    /// <summary>What a node stores leaves out the offsets of groups.</summary>
    GroupOffsetsNotStored,

    /// <summary>A leader never looks who of a group is silent.</summary>
    SilenceUnnoticed,

    /// <summary>What a node stores leaves out how far producers of Kafka have numbered.</summary>
    NumbersNotStored,

    /// <summary>The manifest lists an archive file that was not synced.</summary>
    ArchiveFileNotSynced,

    /// <summary>Segments are deleted although the manifest that replaces them is not durable.</summary>
    ManifestNotDurable,

    /// <summary>Segments are deleted although the checkpoint of the state store is not durable.</summary>
    CheckpointNotSynced,

    /// <summary>Segments are deleted as soon as the state store is durable, even if they are not archived.</summary>
    SegmentsRemovedBeforeArchived,

    /// <summary>A follower installs a snapshot without fetching the messages that it refers to.</summary>
    SnapshotBeforeFetch,

    /// <summary>The last block of each fetched page is lost.</summary>
    FetchedBlockDropped,

    /// <summary>A file that was merged or rewritten is not deleted.</summary>
    ReplacedFileKept,

    /// <summary>A reclaim is reported as complete while deleted messages are still on the disk.</summary>
    ReclaimReportedEarly,

    /// <summary>The state store omits the last reclaim, so a node that restarts does not complete it.</summary>
    ReclaimNotStored,

    /// <summary>A fetched page does not report at which entry it omitted messages.</summary>
    OmissionsNotReported,

    /// <summary>The state store omits the key index.</summary>
    KeysNotStored,

    /// <summary>The state store keeps the bitmaps of compacted partitions without the latest and tombstone bits.</summary>
    LatestBitsNotStored,

    /// <summary>The state store forgets how far partitions are compacted and their tombstones have expired.</summary>
    CompactionProgressNotStored,

    /// <summary>The leader evaluates a condition against its applied state, and proposes a plain message if it holds.</summary>
    ConditionCheckedBeforeLog,

    /// <summary>The retry of a conditional publish gets a new sequence, so it conflicts with its own first attempt.</summary>
    ConditionalRetryNotRecognized,

    /// <summary>The leader's scan for a queue omits a message.</summary>
    ScanSkipsJob,

    /// <summary>The same, but only for five seconds after a reverted node's blind vote.</summary>
    ScanSkipsJobAfterBlindVote,

    /// <summary>The leader's scan for a queue omits the keys.</summary>
    ScanOmitsKeys,

    /// <summary>A repeated request claims to have received the lease of a lost response.</summary>
    LostLeaseNotRepeated,

    /// <summary>The dispatcher keeps counting a command that was rejected, or whose outcome is unknown, as in flight.</summary>
    FailedDispatchNotEnded,

    /// <summary>The leader finishes a job whose dead letter was not stored.</summary>
    FailedLetterIgnored,

    /// <summary>A request to cancel jobs omits one.</summary>
    CancelOmitsJob,

    /// <summary>The leader drops the delay of a postponed job.</summary>
    PostponeDropsDelay,

    /// <summary>A queue's limit is stored one higher than requested.</summary>
    LimitOneTooHigh,

    /// <summary>A queue's rate limit is stored twice as high as requested.</summary>
    RateLimitDoubled,

    /// <summary>The leader counts twice the time toward a deadline to start.</summary>
    DeadlineCountsDouble,

    /// <summary>A scan does not report the messages that were removed, so their jobs are not counted.</summary>
    ScanOmitsGaps,

    /// <summary>A replay also skips the unfinished jobs before its offset.</summary>
    ReplayDropsEarlierJobs,

    /// <summary>The leader ends the delays of jobs two seconds early.</summary>
    DelayedJobWokenEarly,

    /// <summary>A job that must wait for a run starts like any other child.</summary>
    JobIgnoresItsRun,

    /// <summary>A checkpoint omits the rows of jobs.</summary>
    JobRowsNotStored,

    /// <summary>The state store keeps the rows of finished jobs.</summary>
    AcknowledgementsNotStored,

    /// <summary>A voter that is short of space keeps storing messages.</summary>
    LogIgnoresReserve,

    /// <summary>After a node has rejected producers, it ignores the space that the other voters free.</summary>
    FreedSpaceIgnored,

    /// <summary>The state store omits the aborted offsets.</summary>
    AbortsNotStored,

    /// <summary>The state store omits the keys that an open transaction holds back.</summary>
    HeldKeysNotStored,

    /// <summary>The state store omits the transactional ids and their open transactions.</summary>
    TransactionsNotStored,

    /// <summary>The leader stores some batches of a transaction as plain ones.</summary>
    BatchNotMarked,

    /// <summary>The leader never aborts a transaction that has timed out.</summary>
    TransactionTimeoutIgnored,

    /// <summary>The leader delivers delayed messages a second before they are due.</summary>
    DelayedDeliveredEarly,

    /// <summary>After a delivery, the leader also removes the next delayed message.</summary>
    DelayedRemovedUndelivered,

    /// <summary>A run of a schedule plans the occurrence after the next.</summary>
    ScheduleSkipsOccurrence,

    /// <summary>Members neither fence a removed node nor report that its removal is committed.</summary>
    RemovalNotReported,

    /// <summary>A retired node ignores its leader after it was added again.</summary>
    RetirementNeverEnds,

    /// <summary>An installed node bootstraps a cluster without a request.</summary>
    SilenceMeansFirst,

    /// <summary>A node repairs the files of a folder that was mounted over its own.</summary>
    FolderSwapUnnoticed,

    /// <summary>A node that cannot supply an entry reports that it never had it.</summary>
    CorruptTakenForAbsent,

    /// <summary>A node that has cut off its last write votes as if it had never acknowledged it.</summary>
    CutWriteForgotten,

    /// <summary>A restarted node ignores the longer logs of its peers when it votes.</summary>
    VotesBeforeAskingPeers,

    /// <summary>A node rebuilds although the other nodes lack archived messages.</summary>
    RebuildIgnoresArchives,

    /// <summary>Timestamps that are ahead of cluster time wait for it, and so do backoffs.</summary>
    TimestampsStopWhileAhead,

    /// <summary>Schedules and delays use cluster time, which ignores a step of all wall clocks.</summary>
    CalendarIgnoresSteps,

    /// <summary>Schedules and delays use the leader's wall clock.</summary>
    CalendarFollowsOneClock,

    /// <summary>Retention counts a gap in time at once.</summary>
    RetentionFollowsSteps,

    /// <summary>Timestamps do not follow a step of the wall clocks.</summary>
    TimestampsIgnoreSleep,

    /// <summary>A checkpoint omits the rewinds of timestamps.</summary>
    RewindsNotStored,

    /// <summary>Checkpoints omit owners and quotas.</summary>
    OwnersNotStored,

    /// <summary>Nodes treat all digests as those of another version.</summary>
    DigestsIgnored,

    /// <summary>The leader enforces retention settings that no majority has confirmed.</summary>
    RetentionNotConfirmed,

    /// <summary>A leader that was outvoted keeps leading.</summary>
    DivergedLeaderStays,

    /// <summary>A node accepts a stream from the copy of a connected member.</summary>
    CopyDisplacesMember,

    /// <summary>A leader whose disk hangs or is slow keeps leading.</summary>
    LeaderIgnoresItsDisk,

    /// <summary>A leader whose disk hangs hands over even if the other disks hang too.</summary>
    LeaderIgnoresOtherDisks,

    /// <summary>Admission counts the partitions that are added to a topic as one.</summary>
    AddedPartitionsCountAsOne,

    /// <summary>Admission forgets the topics whose creation is in flight.</summary>
    ReservationsForgotten,

    /// <summary>All producers of a token wait for one debt.</summary>
    ProducersShareOneDebt,

    /// <summary>Response memory goes to the first reader that asks.</summary>
    MemoryIgnoresOwners,

    /// <summary>A new leader checks a write before it has applied the entries of its predecessors.</summary>
    WriteBeforeTermApplied,

    /// <summary>A write is acknowledged without its deletions.</summary>
    WriteCleanUpSkipped,
}
