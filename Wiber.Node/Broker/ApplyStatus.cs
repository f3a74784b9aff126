namespace Wiber.Node.Broker;

/// <summary>What applying an entry came to. The numbers go into <see cref="RollingHash"/>: never change one.</summary>
internal enum ApplyStatus
{
    /// <summary>The entry holds nothing for the broker.</summary>
    Advanced = 0,

    /// <summary>The messages are stored, but for those whose id was there already.</summary>
    Stored = 1,

    /// <summary>The producer's sequence was seen before: nothing is stored, the offsets are those of the first time.</summary>
    DuplicateBatch = 2,

    /// <summary>
    /// The sequence is older than the producer's window, so it cannot be known whether it is a retry; or it is one, and where its
    /// messages were was removed with the log. Nothing is stored.
    /// </summary>
    SequenceTooOld = 3,

    /// <summary>The sequence was seen before with other messages. Nothing is stored.</summary>
    SequenceReused = 4,

    /// <summary>There are as many topics as there may be; none is made.</summary>
    TooManyTopics = 5,

    /// <summary>The topic has no such partition. Nothing is stored.</summary>
    UnknownPartition = 6,

    /// <summary>Old messages were removed.</summary>
    Trimmed = 7,

    /// <summary>There is no such topic. Nothing is stored or changed.</summary>
    UnknownTopic = 8,

    /// <summary>The topic is there now, as was asked for.</summary>
    TopicCreated = 9,

    /// <summary>The topic was there already, with the configuration that comes with the outcome.</summary>
    TopicExists = 10,

    /// <summary>The topic has the configuration that was asked for.</summary>
    TopicAltered = 11,

    /// <summary>The topic and everything in it is gone.</summary>
    TopicDeleted = 12,

    /// <summary>There would be more partitions than there may be. Nothing is changed.</summary>
    TooManyPartitions = 13,

    /// <summary>The topic has more partitions than were asked for, and a partition cannot go. Nothing is changed.</summary>
    FewerPartitions = 14,

    /// <summary>The leader chose the partition when the topic had another number of them. Nothing is stored.</summary>
    PartitionsChanged = 15,

    /// <summary>A message is larger than its topic allows. Nothing is stored.</summary>
    MessageTooLarge = 16,

    /// <summary>The message is deleted, now or before.</summary>
    MessageDeleted = 17,

    /// <summary>The partition has no message of this offset, or not any more. Nothing is changed.</summary>
    UnknownOffset = 18,

    /// <summary>As many messages are deleted one by one as may be. Nothing is changed.</summary>
    TooManyDeleted = 19,

    /// <summary>A command to a consumer group; what became of it is in the group's own outcome.</summary>
    OfGroup = 20,

    /// <summary>The cluster has the version that was asked for, or a newer one.</summary>
    VersionRaised = 21,

    /// <summary>The entry gives ids to producers, see <see cref="Commands.ProducerIdBlock"/>.</summary>
    ProducerIdsReserved = 22,

    /// <summary>
    /// Messages that the producer numbered before those of the batch are missing: a batch before it was lost or refused, and must
    /// come first. Nothing is stored.
    /// </summary>
    OutOfOrder = 23,

    /// <summary>The producer has begun anew with a higher epoch, and the batch is from before. Nothing is stored.</summary>
    FencedProducer = 24,

    /// <summary>
    /// The numbers of the batch's messages are stored already; where is not known any more. Nothing is stored again.
    /// </summary>
    ForgottenDuplicate = 25,

    /// <summary>The topic was deleted and made again while the batch was on its way. Nothing is stored; it is to be sent again.</summary>
    TopicReplaced = 26,

    /// <summary>The topic is compacted, and a message has no key. Nothing is stored.</summary>
    MissingKey = 27,

    /// <summary>The change requires <see cref="ClusterFeature.CompactionChanges"/>. Nothing is changed.</summary>
    CompactionFixed = 28,

    /// <summary>The key did not have the expected offset at the first attempt. Nothing is stored.</summary>
    ConditionFailed = 29,

    /// <summary>The topic of a conditional message is not compacted. Nothing is stored.</summary>
    NotCompacted = 30,

    /// <summary>The token is stored or revoked.</summary>
    TokenChanged = 60,

    /// <summary>The token was changed or revoked after the proposer read it. Nothing is changed.</summary>
    TokenConflict = 61,

    /// <summary>The tokens or revocations would exceed their limit. Nothing is changed.</summary>
    TooManyTokens = 62,

    /// <summary>The schedule is stored or removed.</summary>
    ScheduleChanged = 70,

    /// <summary>The schedule has changed since the proposer read it, or has published this occurrence. Nothing is changed.</summary>
    ScheduleConflict = 71,

    /// <summary>The schedules have reached their limit. Nothing is changed.</summary>
    TooManySchedules = 72,

    /// <summary>A <c>TransactionCommand</c>; its result is in <c>ApplyOutcome.Transaction</c>.</summary>
    OfTransaction = 85,

    /// <summary>No transactional id has the producer id of a transactional batch. Nothing is stored.</summary>
    UnknownProducer = 86,

    /// <summary>The partition is not part of an open transaction of the batch's producer. Nothing is stored.</summary>
    NotInTransaction = 87,

    /// <summary>The transaction has reached <see cref="Model.TransactionLimits.RangesMax"/>. Nothing is stored.</summary>
    TransactionTooLarge = 88,

    /// <summary>The cluster has reached <see cref="Model.TransactionLimits.RangesOfAllMax"/>. Nothing is stored.</summary>
    TooManyAborted = 89,

    /// <summary>The parent of a batch's jobs, or their own declared queue, does not exist.</summary>
    UnknownParent = 100,

    RunTooLarge = 101,

    RunTooDeep = 102,

    /// <summary>Too many jobs would wait for one run.</summary>
    TooManyHeld = 103,

    /// <summary>A child has the id of a message that its parent did not start.</summary>
    IdOutsideRun = 104,

    /// <summary>A cancelled job starts no children, even if its worker has not stopped it yet.</summary>
    ParentCancelled = 105,

    /// <summary>The attempt that sends the children no longer holds their parent.</summary>
    ParentAttemptEnded = 106,
}

/// <summary>Where a message is.</summary>
/// <param name="Partition">Its partition; of a duplicate, the one of the original.</param>
/// <param name="Offset">Its offset; of a duplicate, the one of the original.</param>
/// <param name="Duplicate">The message was there before and was not stored again.</param>
internal readonly record struct MessageOutcome(int Partition, long Offset, bool Duplicate)
{
    /// <summary>
    /// Whether a repeated child's payload differs byte for byte. Its run knows that even after its message is removed.
    /// </summary>
    public bool HasOtherBytes { get; init; }
}
