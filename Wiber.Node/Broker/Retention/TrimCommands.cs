using System.Buffers.Binary;
using Wiber.Node.Broker.Partitions;
using Wiber.Node.Broker.Retention.Legacy;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Retention;

/// <summary>
/// The first messages of some partitions are no longer there. Made by <see cref="RetentionPlanner"/>. Partitions that are gone by
/// then, or begin there or further on already, stay as they are.
/// <code>
/// per partition: i32 topic, i32 partition, i64 first offset
/// </code>
/// </summary>
/// <param name="Beginnings">1 to <see cref="BrokerLimits.PartitionsPerTrim"/>.</param>
internal sealed record TrimPartitions(IReadOnlyList<PartitionBeginning> Beginnings) : BrokerCommand
{
    private const int BeginningBytes = 16;

    /// <summary>
    /// Whether the trim is for <see cref="TopicConfig.DeletesFinished"/>. A group can join or be reset while the command is in
    /// flight, so applying it checks the offsets again.
    /// </summary>
    public bool KeepsUnfinished { get; init; }

    /// <summary>
    /// Whether the trim enforces retention limits. It skips a topic that got <see cref="TopicConfig.DeletesFinished"/> while the
    /// command was in flight. Requires <see cref="ClusterFeature.GroupRetention"/>.
    /// </summary>
    public bool IsForLimits { get; init; }

    private protected override BrokerCommandType Type =>
        KeepsUnfinished ? BrokerCommandType.TrimFinished
        : IsForLimits ? BrokerCommandType.TrimToLimits
        : BrokerCommandType.TrimPartitions;

    private protected override int FieldBytes => Beginnings.Count * BeginningBytes;

    public override bool IsValid =>
        Beginnings.Count is >= 1 and <= BrokerLimits.PartitionsPerTrim
        && Beginnings.All(each => each.Topic >= 0 && each.Partition >= 0 && each.FirstOffset >= 0);

    /// <summary>The command that moves partitions forward to first offsets, as many as fit; null if none would move.</summary>
    public static TrimPartitions? Of(IEnumerable<(PartitionState Partition, long FirstOffset)> wanted)
    {
        PartitionBeginning[] beginnings =
        [
            .. wanted.Where(each => Math.Min(each.FirstOffset, each.Partition.StableOffset) > each.Partition.Bounds.FirstOffset)
                .Select(each => new PartitionBeginning(each.Partition.Topic, each.Partition.Partition, each.FirstOffset))
                .Take(BrokerLimits.PartitionsPerTrim),
        ];
        return beginnings.Length == 0 ? null : new TrimPartitions(beginnings);
    }

    /// <summary>Reads the fields, or nothing if they are not whole and valid.</summary>
    public static TrimPartitions? Read(ReadOnlySpan<byte> fields, bool keepsUnfinished = false, bool isForLimits = false)
    {
        if (fields.Length % BeginningBytes != 0 || fields.Length > BrokerLimits.PartitionsPerTrim * BeginningBytes)
        {
            return null;
        }

        var beginnings = new PartitionBeginning[fields.Length / BeginningBytes];
        for (int i = 0; i < beginnings.Length; i++)
        {
            beginnings[i] = new PartitionBeginning(
                BinaryPrimitives.ReadInt32LittleEndian(fields),
                BinaryPrimitives.ReadInt32LittleEndian(fields[4..]),
                BinaryPrimitives.ReadInt64LittleEndian(fields[8..]));
            fields = fields[BeginningBytes..];
        }

        var command = new TrimPartitions(beginnings) { KeepsUnfinished = keepsUnfinished, IsForLimits = isForLimits };
        return command.IsValid ? command : null;
    }

    private protected override void WriteFields(Span<byte> target)
    {
        Invariant.Require(IsValid);
        foreach (PartitionBeginning beginning in Beginnings)
        {
            BinaryPrimitives.WriteInt32LittleEndian(target, beginning.Topic);
            BinaryPrimitives.WriteInt32LittleEndian(target[4..], beginning.Partition);
            BinaryPrimitives.WriteInt64LittleEndian(target[8..], beginning.FirstOffset);
            target = target[BeginningBytes..];
        }
    }
}

/// <summary>Which offset a partition is to begin at.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
/// <param name="FirstOffset">Messages before it go. Beyond the partition's end, it is the end.</param>
internal readonly record struct PartitionBeginning(int Topic, int Partition, long FirstOffset);

/// <summary>
/// How much of the log the broker no longer needs. The entries may be deleted as soon as a broker state at or after
/// <paramref name="AppliedAt"/> survives a power loss, see <see cref="IBrokerStore.Flush"/>: without them no older state can be
/// brought up to date.
/// </summary>
/// <param name="LastRemoved">The last entry that is not needed; 0 if all are.</param>
/// <param name="AppliedAt">The entry that said so.</param>
internal readonly record struct LogTrim(LogIndex LastRemoved, LogIndex AppliedAt);

/// <summary>Removes old messages from the partitions. For the applying thread.</summary>
internal sealed class TrimApplier(AppliedState state)
{
    public ApplyOutcome Apply(LogEntry entry, TrimLog trim)
    {
        // A trim that was planned before the version was raised relies on index items that are no longer created.
        if (state.Has(ClusterFeature.Archive) || trim.LastRemoved <= state.Trim.LastRemoved || trim.LastRemoved >= entry.Index)
        {
            return ApplyOutcome.Advanced(entry);
        }

        Dictionary<(int Topic, int Partition), PartitionCut> cuts =
            trim.Cuts.ToDictionary(cut => (cut.Topic, cut.Partition));
        long removedCount = 0;
        foreach (PartitionState partition in state.Topics.ToArray().SelectMany(topic => topic.Partitions))
        {
            bool isCut = cuts.TryGetValue((partition.Topic, partition.Partition), out PartitionCut cut);
            removedCount += Count(partition.Trim(trim.LastRemoved, isCut ? cut : null, state.Changes));
        }

        state.Trim = new LogTrim(trim.LastRemoved, entry.Index);
        return ApplyOutcome.Trimmed(entry, removedCount);
    }

    public ApplyOutcome Apply(LogEntry entry, TrimPartitions trim)
    {
        long removedCount = 0;
        ulong groupDigest = 0;
        ILookup<int, PartitionBeginning> beginnings = trim.Beginnings.ToLookup(each => each.Topic);
        TopicState[] topics =
        [
            .. beginnings.Select(each => state.Topics.Find(each.Key)).OfType<TopicState>()
                .Where(topic => topic.Config.DeletesFinished ? !trim.IsForLimits : !trim.KeepsUnfinished),
        ];
        Dictionary<int, long[]>? finished = trim.KeepsUnfinished ? state.Groups.FindFinished(topics) : null;
        foreach (TopicState topic in topics)
        {
            (PartitionState Partition, long FirstOffset)[] cuts =
            [
                .. from each in beginnings[topic.Number]
                   where each.Partition < topic.Partitions.Count
                   let partition = topic.Partitions[each.Partition]
                   let first = Math.Min(each.FirstOffset, finished?[topic.Number][each.Partition] ?? partition.StableOffset)
                   where first > partition.Bounds.FirstOffset
                   select (partition, first),
            ];
            if (finished is null && state.Has(ClusterFeature.GroupRetention))
            {
                groupDigest = unchecked(groupDigest + state.Groups.Expire(topic, cuts, entry, state.Changes.Groups));
            }

            removedCount += cuts.Sum(cut => Count(cut.Partition.TrimTo(cut.FirstOffset, state.Changes)));
        }

        return ApplyOutcome.OfCommand(entry, ApplyStatus.Trimmed, "", removedCount: removedCount, groupDigest: groupDigest);
    }

    private long Count(RemovedMessages removed)
    {
        state.Topics.HoleCount -= removed.HoleCount;
        return removed.Count;
    }
}
