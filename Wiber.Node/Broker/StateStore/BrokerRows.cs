using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateStore;

/// <summary>A topic, as stored.</summary>
/// <param name="Topic">Its number.</param>
/// <param name="Name">Its name.</param>
/// <param name="Config">What was decided about it.</param>
/// <param name="PartitionsAddedAt">The last entry that added partitions to those it was made with; 0 if none did.</param>
internal readonly record struct TopicRow(int Topic, string Name, TopicConfig Config, LogIndex PartitionsAddedAt);

/// <summary>A partition, as stored.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
/// <param name="CreatedAt">
/// The entry that made it. Entries before it may name its topic and partition and are of an earlier topic of that name.
/// </param>
/// <param name="FirstOffset">The first message that can be read.</param>
/// <param name="EndOffset">The offset that the next message gets.</param>
/// <param name="LastIndex">The last log entry for this partition.</param>
/// <param name="TimestampUsMax">The latest time of its messages.</param>
/// <param name="RecordBytes">Bytes of the records of all its entries, removed ones too.</param>
/// <param name="EntriesSinceItem">Its entries since the last item of the offset index, with the item's own.</param>
/// <param name="BytesSinceItem">Their record bytes.</param>
/// <param name="LogBytesAtItem">Bytes of the whole log before that item.</param>
/// <param name="ProducersForgottenTo">
/// Producers with ids up to this one may have stored something here that is forgotten, see <c>RecordProducerTable</c>.
/// </param>
internal readonly record struct PartitionRow(
    int Topic,
    int Partition,
    LogIndex CreatedAt,
    long FirstOffset,
    long EndOffset,
    LogIndex LastIndex,
    long TimestampUsMax,
    long RecordBytes,
    int EntriesSinceItem,
    long BytesSinceItem,
    long LogBytesAtItem,
    ulong ProducersForgottenTo)
{
    /// <summary>Null unless the partition is or was compacted.</summary>
    public CompactionProgress? Compaction { get; init; }

    /// <summary>Null unless compaction was disabled, or existing messages are still being indexed.</summary>
    public UnindexedTail? Unindexed { get; init; }

    /// <summary>The batches whose timestamps a search by the leader's time would miss.</summary>
    public TimestampLead TimestampLead { get; init; }

    /// <summary>A partition without messages.</summary>
    public static PartitionRow Empty(int topic, int partition, LogIndex createdAt) =>
        new(topic, partition, createdAt, 0, 0, LogIndex.Zero, long.MinValue, 0, 0, 0, 0, 0);
}

/// <summary>What is no longer stored of a partition.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
/// <param name="LastRemoved">Offset index and skipped rows of entries up to this one.</param>
/// <param name="FirstOffset">
/// Holes before this offset, and filters of blocks that lie before it as a whole; ids of messages before it may go too.
/// </param>
/// <param name="IsCompacted">Whether rows of the key index may have become stale too.</param>
internal readonly record struct PartitionTrim(int Topic, int Partition, LogIndex LastRemoved, long FirstOffset, bool IsCompacted);

/// <summary>An item of a partition's offset index, as stored.</summary>
internal readonly record struct OffsetIndexRow(int Topic, int Partition, OffsetIndexItem Item);

/// <summary>A log entry of which some message was not stored, as stored.</summary>
internal readonly record struct SkippedRow(int Topic, int Partition, LogIndex Index, SkippedPositions Skipped);

/// <summary>A message that was deleted, as stored: its offset stays a hole.</summary>
internal readonly record struct HoleRow(int Topic, int Partition, long Offset);

/// <summary>A producer, as stored.</summary>
/// <param name="Key">Who it is and where.</param>
/// <param name="LastUsed">The last entry that named it.</param>
/// <param name="Floor">Batches with a sequence below this one are not remembered any more.</param>
/// <param name="Batches">In a change, the batches to add; in the whole state, all that are not evicted.</param>
/// <param name="DroppedCount">In a change without a floor, the number of lowest batches to delete after adding.</param>
/// <param name="EvictedCount">In the whole state, the number of lowest batches that were not loaded.</param>
internal readonly record struct ProducerRow(
    ProducerKey Key, LogIndex LastUsed, ulong Floor, IReadOnlyList<ProducedBatch> Batches, int DroppedCount = 0, int EvictedCount = 0);

/// <summary>A producer that numbers its messages, as stored.</summary>
/// <param name="Key">Who it is and where.</param>
/// <param name="Epoch">How often it began anew.</param>
/// <param name="StoredCount">So many numbers up to its last one are stored without a gap.</param>
/// <param name="LastUsed">The last entry that stored messages of it.</param>
/// <param name="LastUsedUs">The time of that entry.</param>
/// <param name="Batches">Its last batches, the oldest first.</param>
internal readonly record struct RecordProducerRow(
    ProducerKey Key, short Epoch, int StoredCount, LogIndex LastUsed, long LastUsedUs, IReadOnlyList<NumberedBatch> Batches);

/// <summary>What the messages of a full block of a partition have in their fields, as stored.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
/// <param name="Block">The messages' offsets, divided by <see cref="BrokerLimits.OffsetsPerBlock"/>.</param>
/// <param name="TimestampUsMin">The earliest time of the messages.</param>
/// <param name="TimestampUsMax">The latest time of the messages.</param>
/// <param name="Bits">A <see cref="FieldFilter"/> of the values.</param>
internal readonly record struct FieldFilterRow(
    int Topic, int Partition, long Block, long TimestampUsMin, long TimestampUsMax, byte[] Bits)
{
}

/// <summary>A partition's block that is not full yet, as stored: what its filter will be made of.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
/// <param name="Block">The messages' offsets, divided by <see cref="BrokerLimits.OffsetsPerBlock"/>.</param>
/// <param name="IsContinued">
/// It comes to what is stored of this block already; otherwise it takes the place of what is stored of an earlier one.
/// </param>
/// <param name="TimestampUsMin">The earliest time of the messages.</param>
/// <param name="TimestampUsMax">The latest time of the messages.</param>
/// <param name="Values">Hashes of field values, sorted and each once if it comes from a store.</param>
internal readonly record struct OpenBlockRow(
    int Topic, int Partition, long Block, bool IsContinued, long TimestampUsMin, long TimestampUsMax, uint[] Values)
{
    /// <summary>The row as it is to be stored where there was another one, or none.</summary>
    public OpenBlockRow After(OpenBlockRow? stored)
    {
        OpenBlockRow? begun = IsContinued ? stored : null;
        Invariant.Require(!IsContinued || begun?.Block == Block);
        return this with
        {
            IsContinued = false,
            TimestampUsMin = Math.Min(TimestampUsMin, begun?.TimestampUsMin ?? long.MaxValue),
            TimestampUsMax = Math.Max(TimestampUsMax, begun?.TimestampUsMax ?? long.MinValue),
            Values = [.. Values.Concat(begun?.Values ?? []).Distinct().Order()],
        };
    }
}

/// <summary>A change for the state store. A null schedule was removed.</summary>
internal sealed record ScheduleRow(string Name, StoredSchedule? Schedule);

/// <summary>The last <c>TrimLog</c> that took effect, in a cluster that had no archive.</summary>
/// <param name="LastRemoved">The last entry that is not needed; 0 if all are.</param>
/// <param name="AppliedAt">The entry that said so.</param>
internal readonly record struct LogTrim(LogIndex LastRemoved, LogIndex AppliedAt);
