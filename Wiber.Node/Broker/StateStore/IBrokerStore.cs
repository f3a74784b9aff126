using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Broker.StateStore;

/// <summary>
/// Keeps what the broker looks up. It is a copy of what the log says, so it may lose its newest changes, but only whole ones,
/// newest first: what it gives is the state after the index it names. Its members may be called from several threads at once.
/// </summary>
internal interface IBrokerStore : IDisposable
{
    /// <summary>The state after the last change that was written: at start, and after <see cref="Install"/>.</summary>
    /// <exception cref="BrokerStoreException">It cannot be read.</exception>
    public BrokerState Load();

    /// <summary>
    /// Looks up a message id among the changes written. Called by the applying thread only, also while another one writes. Of a
    /// message before its partition's first offset the id may be found or not.
    /// </summary>
    /// <exception cref="BrokerStoreException">It cannot be read.</exception>
    public bool TryFindMessageId(int topic, ReadOnlySpan<byte> id, out MessagePlace place);

    /// <summary>
    /// Marks the positions of a batch whose ids <see cref="TryFindMessageId"/> would not find. It may leave any of them unmarked.
    /// </summary>
    /// <exception cref="BrokerStoreException">The store cannot be read.</exception>
    public void ExcludeMessageIds(int topic, MessageBatchReader batch, Span<bool> excluded)
    {
    }

    /// <summary>Looks up a row of the <see cref="Topics.KeyIndex"/> among the changes written. For the applying thread.</summary>
    /// <exception cref="BrokerStoreException">It cannot be read.</exception>
    public KeyPlace? FindKey(KeyHash key);

    /// <summary>The first written entry at or after a key in its scope, or null. For one thread at a time, even during a write.</summary>
    /// <exception cref="BrokerStoreException">It cannot be read.</exception>
    public JobRowEntry? SeekJobRow(JobRowKey from);

    /// <summary>
    /// What is written of a partition's block that is not full, or was not when it was written. Called by the applying thread
    /// only, also while another one writes: then it may be what was there before.
    /// </summary>
    /// <exception cref="BrokerStoreException">It cannot be read.</exception>
    public OpenBlockRow? FindOpenBlock(int topic, int partition);

    /// <summary>A producer's written batches up to a sequence, in ascending order. For the applying thread.</summary>
    /// <exception cref="BrokerStoreException">They cannot be read.</exception>
    public IReadOnlyList<ProducedBatch> FindBatches(ProducerKey producer, ulong through);

    /// <summary>
    /// Asks the filters of a partition's blocks which of the blocks may hold a match. Of a block whose filter is not there,
    /// because it is not full, not written yet or removed, nothing is known. May be called by any thread at any time.
    /// </summary>
    /// <param name="topic">The topic's number.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="firstBlock">The first block.</param>
    /// <param name="probe">What they must hold.</param>
    /// <param name="excluded">Is set for each block, from the first on, that holds no match.</param>
    /// <exception cref="BrokerStoreException">They cannot be read.</exception>
    public void ExcludeBlocks(int topic, int partition, long firstBlock, BlockProbe probe, Span<bool> excluded);

    /// <summary>Stores all of a change or nothing. When it returns, <see cref="TryFindMessageId"/> finds its ids.</summary>
    /// <param name="delta">The change. Its rows are in reused arrays, so the store must not keep it.</param>
    /// <exception cref="BrokerStoreFullException">There is no room now.</exception>
    /// <exception cref="BrokerStoreException">It cannot be written.</exception>
    public void Write(BrokerDelta delta);

    /// <summary>
    /// Makes every change written so far survive a power loss, and says up to which entry they go. Without this, the newest
    /// changes may be lost then.
    /// </summary>
    /// <exception cref="BrokerStoreFullException">There is no room now.</exception>
    /// <exception cref="BrokerStoreException">It cannot be written.</exception>
    public LogIndex Flush();

    /// <summary>The disk space that <see cref="CreateSnapshot"/> uses if it is available.</summary>
    public long CopyBytes => 0;

    public long DiskBytes => 0;

    /// <summary>Whether this process has created the store, because it was missing or corrupt.</summary>
    public bool IsNew => false;

    /// <summary>Verifies the next bytes of the store's files.</summary>
    public void Scrub(int bytes)
    {
    }

    /// <summary>
    /// Copies the state after the last change that was written, while others read and write. Takes as long as copying all of it.
    /// </summary>
    /// <exception cref="BrokerStoreFullException">There is no room now.</exception>
    /// <exception cref="BrokerStoreException">It cannot be copied.</exception>
    public IBrokerSnapshot CreateSnapshot();

    /// <summary>
    /// Replaces all there is by a copy that a store of this kind made, perhaps on another node. Whenever the machine fails,
    /// either the old or the new state is there, and when this returns, the new one.
    /// </summary>
    /// <param name="header">What the content is.</param>
    /// <param name="content">The copy. It is read to its end.</param>
    /// <exception cref="InvalidSnapshotException">It is damaged or does not belong here. The old state stays.</exception>
    /// <exception cref="BrokerStoreFullException">There is no room now. The old state stays.</exception>
    /// <exception cref="BrokerStoreException">It cannot be written.</exception>
    public void Install(SnapshotHeader header, Stream content);
}

/// <summary>
/// The broker's lookups cannot be read or written. The node cannot go on: it would not know duplicates any more.
/// </summary>
internal class BrokerStoreException(string message, Exception? innerException = null) : Exception(message, innerException)
{
    /// <summary>Whether a file could not be accessed, which does not imply that the store is corrupt.</summary>
    public bool IsFileUnavailable { get; init; }

    /// <summary>Whether the store is corrupt or unreadable, so that a restart rebuilds or reopens it.</summary>
    public bool IsCorrupt { get; init; }
}

/// <summary>
/// There is no room for the broker's lookups. Nothing was changed; unlike every other failure this one passes when someone makes
/// room.
/// </summary>
internal sealed class BrokerStoreFullException(string message, Exception? innerException = null)
    : BrokerStoreException(message, innerException), IDiskFullError;

/// <summary>Whose state a store holds.</summary>
internal sealed record BrokerStoreIdentity(string Cluster, string Node);

/// <summary>The whole state but for the message ids, as the store gives it at start. Rows are in no particular order.</summary>
internal sealed record BrokerState(
    RollingHash Applied,
    int ClusterVersion,
    long LogBytes,
    LogTrim Trim,
    int NextTopic,
    IReadOnlyList<TopicRow> Topics,
    IReadOnlyList<PartitionRow> Partitions,
    IReadOnlyList<OffsetIndexRow> OffsetIndex,
    IReadOnlyList<SkippedRow> Skipped,
    IReadOnlyList<HoleRow> Holes,
    IReadOnlyList<ProducerRow> Producers,
    ProducerHorizon Horizon,
    IReadOnlyList<RecordProducerRow> RecordProducers,
    GroupRows Groups,
    IReadOnlyList<LiveBlockRow> LiveBlocks)
{
    public IReadOnlyList<TransactionRow> Transactions { get; init; } = [];

    /// <summary>The API tokens.</summary>
    public TokenState Tokens { get; init; } = TokenState.Empty;

    public IReadOnlyList<StoredSchedule> Schedules { get; init; } = [];

    public IReadOnlyList<OwnerRow> Owners { get; init; } = [];

    /// <summary>The last <see cref="Commands.Reclaim"/>; 0 if there was none.</summary>
    public LogIndex ReclaimRequestedAt { get; init; }

    public TimeRewinds Rewinds { get; init; }
}

/// <summary>
/// What changed from one checkpoint to the next, to be stored in one transaction. It does not change any more, so that it can be
/// written while applying goes on.
/// </summary>
/// <param name="Applied">The state is the one after this entry.</param>
/// <param name="ClusterVersion">The cluster's version after it.</param>
/// <param name="LogBytes">Bytes of all entries up to it, removed ones too.</param>
/// <param name="Trim">The last trim of the log so far.</param>
/// <param name="NextTopic">The number of the topic that is made next.</param>
/// <param name="Topics">The topics that are new or changed.</param>
/// <param name="DeletedTopics">
/// Topics to remove, before <paramref name="Topics"/> are written, with all that is stored of them; nothing else in the change is
/// of theirs.
/// </param>
/// <param name="Partitions">The partitions that are new or changed.</param>
/// <param name="OffsetIndex">New index items.</param>
/// <param name="Skipped">New rows.</param>
/// <param name="Holes">Messages that were deleted.</param>
/// <param name="Trims">What to remove of partitions, once all else is in.</param>
/// <param name="MessageIds">New ids; one that is there already moves to the new place.</param>
/// <param name="ForgottenProducers">Producers to remove, before <paramref name="Producers"/> are written.</param>
/// <param name="Producers">The producers that changed.</param>
/// <param name="Horizon">What may not be known of producers that number their messages.</param>
/// <param name="ForgottenRecordProducers">Those of them to remove, before <paramref name="RecordProducers"/> are written.</param>
/// <param name="RecordProducers">Those of them that changed.</param>
/// <param name="Groups">What changed in the consumer groups.</param>
/// <param name="FieldFilters">Filters of blocks that became full.</param>
/// <param name="OpenBlocks">What came to blocks that are not full.</param>
/// <param name="Compaction">What changed in compacted partitions; to be written after the other rows.</param>
internal sealed record BrokerDelta(
    RollingHash Applied,
    int ClusterVersion,
    long LogBytes,
    LogTrim Trim,
    int NextTopic,
    IReadOnlyList<TopicRow> Topics,
    IReadOnlyList<int> DeletedTopics,
    IReadOnlyList<PartitionRow> Partitions,
    IReadOnlyList<OffsetIndexRow> OffsetIndex,
    IReadOnlyList<SkippedRow> Skipped,
    IReadOnlyList<HoleRow> Holes,
    IReadOnlyList<PartitionTrim> Trims,
    IReadOnlyDictionary<MessageIdKey, MessagePlace> MessageIds,
    IReadOnlyList<ProducerKey> ForgottenProducers,
    IReadOnlyList<ProducerRow> Producers,
    ProducerHorizon Horizon,
    IReadOnlyList<ProducerKey> ForgottenRecordProducers,
    IReadOnlyList<RecordProducerRow> RecordProducers,
    GroupDelta Groups,
    IReadOnlyList<FieldFilterRow> FieldFilters,
    IReadOnlyList<OpenBlockRow> OpenBlocks,
    CompactionChanges Compaction)
{
    /// <summary>The rows of transactions to write or delete.</summary>
    public IReadOnlyList<TransactionRow> Transactions { get; init; } = [];

    /// <summary>All API tokens; null if they have not changed.</summary>
    public TokenState? Tokens { get; init; }

    public JobRowDelta JobRows { get; init; } = JobRowDelta.Empty;

    public IReadOnlyList<ScheduleRow> Schedules { get; init; } = [];

    public IReadOnlyList<OwnerRow> Owners { get; init; } = [];

    /// <inheritdoc cref="BrokerState.ReclaimRequestedAt"/>
    public LogIndex ReclaimRequestedAt { get; init; }

    public TimeRewinds Rewinds { get; init; }
}
