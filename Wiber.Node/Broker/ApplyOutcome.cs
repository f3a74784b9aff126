using Wiber.Client.Messages;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Partitions;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker;

/// <summary>What applying an entry came to: for messages, where each one of the batch is.</summary>
internal sealed class ApplyOutcome
{
    private readonly MessageOutcome[]? _messages;

    private ApplyOutcome(LogEntry entry, ApplyStatus status, string topic, int partition, int count)
    {
        Entry = entry;
        Status = status;
        Topic = topic;
        Partition = partition;
        Count = count;
        IdIndex = entry.Index;
    }

    private ApplyOutcome(
        LogEntry entry,
        ApplyStatus status,
        PartitionState partition,
        int count,
        long baseOffset,
        int storedCount,
        MessageOutcome[]? messages)
        : this(entry, status, partition.TopicName, partition.Partition, count)
    {
        BaseOffset = baseOffset;
        StoredCount = storedCount;
        _messages = messages;
    }

    /// <summary>The entry that was applied; it holds the messages.</summary>
    public LogEntry Entry { get; }

    public ApplyStatus Status { get; }

    /// <summary>Empty when the entry was not about a topic.</summary>
    public string Topic { get; }

    public int Partition { get; }

    /// <summary>Messages in the entry.</summary>
    public int Count { get; }

    /// <summary>Messages that got an offset by this entry: <see cref="Count"/> less the duplicates.</summary>
    public int StoredCount { get; }

    /// <summary>
    /// The offset of the first message that was stored, or the end of the partition when none was. For a duplicate batch whose
    /// messages the producer numbered, that of the original.
    /// </summary>
    public long BaseOffset { get; }

    /// <summary>Messages that were removed, of all partitions.</summary>
    public long RemovedCount { get; private init; }

    /// <summary>The topic as it is now, if the entry made or changed one or found it there.</summary>
    public TopicDescription? TopicDescription { get; private init; }

    /// <summary>What became of a command to a consumer group; set if it was one.</summary>
    public GroupOutcome? Group { get; private init; }

    /// <summary>The result of a <see cref="TransactionCommand"/>; null for other entries.</summary>
    public TransactionOutcome? Transaction { get; private init; }

    /// <summary>Whether an open transaction keeps the stored messages from readers.</summary>
    public bool IsUnstable { get; private init; }

    /// <summary>A number made from everything that changed in consumer groups or transactions; 0 if nothing did.</summary>
    public ulong GroupDigest { get; private init; }

    /// <summary>
    /// The entry that ids of messages without an id of their own are made from: for a duplicate batch, the original, unless the
    /// producer numbered the messages.
    /// </summary>
    public LogIndex IdIndex { get; private init; }

    /// <summary>Whether the batch's messages are stored, now or by an earlier entry.</summary>
    public bool IsStored => Status is ApplyStatus.Stored or ApplyStatus.DuplicateBatch;

    /// <summary>Where the message at a position of the batch is. Only if <see cref="IsStored"/>.</summary>
    public MessageOutcome this[int position]
    {
        get
        {
            Invariant.Require(IsStored && (uint)position < (uint)Count);
            return _messages is null
                ? new MessageOutcome(Partition, BaseOffset + position, Status == ApplyStatus.DuplicateBatch)
                : _messages[position];
        }
    }

    /// <summary>Goes through the messages of the entry, in the order of the positions.</summary>
    public MessageBatchReader OpenBatch()
    {
        bool opened = MessageBatchReader.TryOpen(Entry.Body.Span, out MessageBatchReader batch, out _);
        Invariant.Require(opened);
        return batch;
    }

    internal static ApplyOutcome Advanced(LogEntry entry) => new(entry, ApplyStatus.Advanced, "", 0, 0);

    internal static ApplyOutcome Trimmed(LogEntry entry, long removedCount) =>
        new(entry, ApplyStatus.Trimmed, "", 0, 0) { RemovedCount = removedCount };

    /// <summary>Something was decided about a topic that is there afterwards.</summary>
    internal static ApplyOutcome OfTopic(LogEntry entry, ApplyStatus status, TopicState topic, ulong groupDigest = 0) =>
        new(entry, status, topic.Name, 0, 0) { TopicDescription = topic.Describe(), GroupDigest = groupDigest };

    internal static ApplyOutcome OfGroup(LogEntry entry, GroupOutcome outcome) =>
        new(entry, ApplyStatus.OfGroup, "", 0, 0) { Group = outcome, GroupDigest = outcome.Digest };

    internal static ApplyOutcome OfTransaction(LogEntry entry, TransactionOutcome outcome, ulong digest) =>
        new(entry, ApplyStatus.OfTransaction, "", 0, 0) { Transaction = outcome, GroupDigest = digest };

    /// <summary>Something was decided that has no more to tell.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="status">What it came to.</param>
    /// <param name="topic">The topic's name.</param>
    /// <param name="partition">The partition, if it was about one.</param>
    /// <param name="removedCount">Messages that went by it.</param>
    /// <param name="groupDigest">A number made from what changed in consumer groups.</param>
    internal static ApplyOutcome OfCommand(
        LogEntry entry,
        ApplyStatus status,
        string topic,
        int partition = 0,
        long removedCount = 0,
        ulong groupDigest = 0) =>
        new(entry, status, topic, partition, 0) { RemovedCount = removedCount, GroupDigest = groupDigest };

    /// <summary>Nothing was stored; there is no partition that could have counted the entry.</summary>
    internal static ApplyOutcome Refused(LogEntry entry, ApplyStatus status, string topic, int partition, int count) =>
        new(entry, status, topic, partition, count);

    /// <summary>Nothing was stored in a partition that exists.</summary>
    internal static ApplyOutcome Refused(LogEntry entry, ApplyStatus status, PartitionState partition, int count) =>
        new(entry, status, partition, count, partition.EndOffset, 0, null);

    internal static ApplyOutcome Stored(
        LogEntry entry, PartitionState partition, int count, long baseOffset, int storedCount, MessageOutcome[]? messages) =>
        new(entry, ApplyStatus.Stored, partition, count, baseOffset, storedCount, messages)
        {
            IsUnstable = partition.HasOpenTransaction,
        };

    /// <summary>All messages of the batch are stored one behind the other already.</summary>
    internal static ApplyOutcome Duplicate(LogEntry entry, PartitionState partition, int count, long baseOffset) =>
        new(entry, ApplyStatus.DuplicateBatch, partition, count, baseOffset, 0, null);

    internal static ApplyOutcome Duplicate(
        LogEntry entry, PartitionState partition, LogIndex original, MessageOutcome[] messages) =>
        new(entry, ApplyStatus.DuplicateBatch, partition, messages.Length, partition.EndOffset, 0, messages)
        {
            IdIndex = original,
        };
}

/// <summary>What applying an entry came to. The numbers go into <see cref="LogHash"/>: never change one.</summary>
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

    /// <summary>The entry gives ids to producers, see <see cref="ProducerIdBlock"/>.</summary>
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

    /// <summary>A <see cref="TransactionCommand"/>; its result is in <see cref="ApplyOutcome.Transaction"/>.</summary>
    OfTransaction = 85,

    /// <summary>No transactional id has the producer id of a transactional batch. Nothing is stored.</summary>
    UnknownProducer = 86,

    /// <summary>The partition is not part of an open transaction of the batch's producer. Nothing is stored.</summary>
    NotInTransaction = 87,

    /// <summary>The transaction has reached <see cref="TransactionLimits.RangesMax"/>. Nothing is stored.</summary>
    TransactionTooLarge = 88,

    /// <summary>The cluster has reached <see cref="TransactionLimits.RangesOfAllMax"/>. Nothing is stored.</summary>
    TooManyAborted = 89,
}

/// <summary>Where a message is.</summary>
/// <param name="Partition">Its partition; of a duplicate, the one of the original.</param>
/// <param name="Offset">Its offset; of a duplicate, the one of the original.</param>
/// <param name="Duplicate">The message was there before and was not stored again.</param>
internal readonly record struct MessageOutcome(int Partition, long Offset, bool Duplicate);
