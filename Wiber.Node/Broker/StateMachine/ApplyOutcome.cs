using Wiber.Client.Messages;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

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

    /// <summary>The entry's timestamp, as users see it.</summary>
    public long TimestampUs => Rewinds.ToTimestamp(Entry.Header.TimestampUs);

    public TimeRewinds Rewinds { private get; set; }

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
    public TopicMetadata? TopicDescription { get; private init; }

    /// <summary>What became of a command to a consumer group; set if it was one.</summary>
    public GroupOutcome? Group { get; private set; }

    /// <summary>The result of a <see cref="Commands.TransactionCommand"/>; null for other entries.</summary>
    public TransactionOutcome? Transaction { get; private init; }

    /// <summary>Whether an open transaction keeps the stored messages from readers.</summary>
    public bool IsUnstable { get; private init; }

    /// <summary>A number made from everything that changed in consumer groups or transactions; 0 if nothing did.</summary>
    public ulong GroupDigest { get; private set; }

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

    /// <summary>Extends the hash of the previous entries with this entry and its outcome.</summary>
    public RollingHash AddTo(RollingHash previous)
    {
        ulong hash = RollingHash.Mix(previous.Hash, Entry.Index.Value);
        hash = RollingHash.Mix(hash, Entry.Term.Value);
        hash = RollingHash.Mix(hash, ((ulong)Entry.Header.Checksum << 32) | Entry.Header.BodyChecksum);
        hash = RollingHash.Mix(hash, (ulong)BaseOffset);
        hash = RollingHash.Mix(hash, ((ulong)Status << 32) | (uint)StoredCount);
        hash = RemovedCount > 0 || Status == ApplyStatus.Trimmed ? RollingHash.Mix(hash, (ulong)RemovedCount) : hash;
        hash = TopicDescription is { } topic ? RollingHash.Mix(hash, (ulong)topic.Number) : hash;
        hash = GroupDigest != 0 ? RollingHash.Mix(hash, GroupDigest) : hash;
        return new RollingHash(Entry.Index, hash);
    }

    /// <summary>Adds the effect that stored messages have had on a group.</summary>
    internal ApplyOutcome With(GroupOutcome group)
    {
        var copy = (ApplyOutcome)MemberwiseClone();
        (copy.Group, copy.GroupDigest) = (group, group.Digest);
        return copy;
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
