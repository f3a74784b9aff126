using Wiber.Node.Broker.Partitions;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Compaction;

/// <summary>
/// Removes superseded messages and expired tombstones from what readers see. Each node frees their space later, when it archives
/// or rewrites them. Requires <see cref="ClusterFeature.Compaction"/>.
/// <code>
/// i32 count; per partition: i32 topic, i32 partition, i64 compact before, i64 expire before
/// </code>
/// </summary>
/// <param name="Steps">1 to <see cref="BrokerLimits.PartitionsPerTrim"/>.</param>
internal sealed record CompactPartitions(IReadOnlyList<CompactionStep> Steps) : BrokerCommand
{
    private const int StepBytes = 24;

    public override bool IsValid =>
        Steps.Count is >= 1 and <= BrokerLimits.PartitionsPerTrim
        && Steps.All(step => step is { Topic: >= 0, Partition: >= 0, CompactBefore: >= 0, ExpireBefore: >= 0 });

    private protected override BrokerCommandType Type => BrokerCommandType.CompactPartitions;

    private protected override int FieldBytes => sizeof(int) + (Steps.Count * StepBytes);

    /// <summary>The commands for all partitions that are due.</summary>
    /// <param name="topics">The topics.</param>
    /// <param name="findExpired">Returns the latest timestamp of entries that have an age in milliseconds.</param>
    /// <param name="sealedThrough">The last entry before the active segment. Later messages stay.</param>
    public static List<CompactPartitions> Plan(TopicTable topics, Func<long, Timestamp> findExpired, LogIndex sealedThrough) =>
    [
        .. FindCompacted(topics)
            .Select(each => each.Partition.PlanCompaction(
                each.Config,
                topics.Find(each.Partition.Topic)?.Config.Kafka.FindDurationMs("max.compaction.lag.ms"),
                findExpired,
                sealedThrough))
            .OfType<CompactionStep>()
            .Chunk(BrokerLimits.PartitionsPerTrim)
            .Select(steps => new CompactPartitions(steps)),
    ];

    /// <summary>The commands that a reclaim needs for the topics with a compaction lag, which only the leader can measure.</summary>
    public static List<CompactPartitions> PlanReclaim(TopicTable topics, Func<long, Timestamp> findExpired) =>
    [
        .. FindCompacted(topics)
            .Where(each => each.Config.LagMs > 0)
            .Select(each => new CompactionStep(
                each.Partition.Topic, each.Partition.Partition, each.Partition.FindCompactable(each.Config, findExpired), 0))
            .Chunk(BrokerLimits.PartitionsPerTrim)
            .Select(steps => new CompactPartitions(steps)),
    ];

    /// <summary>Removes every superseded message of the topics that <see cref="PlanReclaim"/> does not cover.</summary>
    public static void ApplyToAll(LogEntry entry, AppliedState state)
    {
        long nowUs = entry.Header.TimestampUs;
        foreach ((PartitionState partition, CompactionConfig config) in FindCompacted(state.Topics)
            .Where(each => each.Config.LagMs == 0 || !state.Has(ClusterFeature.TimeGaps)))
        {
            partition.Compact(partition.FindCompactable(config, ageMs => new Timestamp(nowUs - (ageMs * 1000))), 0, nowUs, state.Changes);
        }

        EndRemovedJobs(FindCompacted(state.Topics).Select(each => each.Partition.Topic), entry, state);
    }

    /// <summary>Returns null if the fields are incomplete or invalid.</summary>
    public static CompactPartitions? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        var steps = new CompactionStep[reader.ReadCount(BrokerLimits.PartitionsPerTrim, StepBytes)];
        for (int i = 0; i < steps.Length; i++)
        {
            steps[i] = new CompactionStep(reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt64());
        }

        var command = new CompactPartitions(steps);
        return reader.IsWhole && command.IsValid ? command : null;
    }

    public ApplyOutcome Apply(LogEntry entry, AppliedState state)
    {
        long removedCount = 0;
        foreach (CompactionStep step in Steps)
        {
            if (state.Topics.Find(step.Topic)?.FindPartition(step.Partition) is { HasKeyIndex: true } partition)
            {
                removedCount += partition.Compact(step.CompactBefore, step.ExpireBefore, entry.Header.TimestampUs, state.Changes);
            }
        }

        EndRemovedJobs(Steps.Select(step => step.Topic), entry, state);
        return ApplyOutcome.Trimmed(entry, removedCount);
    }

    private protected override void WriteFields(Span<byte> target)
    {
        Invariant.Require(IsValid);
        var writer = new FieldWriter(target);
        writer.Write(Steps.Count);
        foreach (CompactionStep step in Steps)
        {
            writer.Write(step.Topic);
            writer.Write(step.Partition);
            writer.Write(step.CompactBefore);
            writer.Write(step.ExpireBefore);
        }
    }

    private static void EndRemovedJobs(IEnumerable<int> topics, LogEntry entry, AppliedState state)
    {
        foreach (int topic in topics.Distinct().Order())
        {
            state.Groups.EndRemovedJobs(topic, deleted: null, entry, state.Changes.Groups);
        }
    }

    private static IEnumerable<(PartitionState Partition, CompactionConfig Config)> FindCompacted(TopicTable topics) =>
        topics.ToArray().SelectMany(topic => topic.Config.Compaction is { } config
            ? topic.Partitions.Where(each => each.HasKeyIndex).Select(each => (each, config))
            : []);
}

/// <summary>The compaction of one partition.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">The partition.</param>
/// <param name="CompactBefore">Superseded messages before this offset are removed.</param>
/// <param name="ExpireBefore">Tombstones before this offset are removed.</param>
internal sealed record CompactionStep(int Topic, int Partition, long CompactBefore, long ExpireBefore);
