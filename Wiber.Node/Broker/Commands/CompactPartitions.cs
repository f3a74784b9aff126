namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Removes superseded messages and expired tombstones from what readers see. Each node frees their space later, when it archives
/// or rewrites them.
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

    public override CommandInfo Info =>
        new(BrokerCommandType.CompactPartitions, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: true);

    public static CompactPartitions Read(ref FieldReader reader)
    {
        var steps = new CompactionStep[reader.ReadCount(BrokerLimits.PartitionsPerTrim, StepBytes)];
        for (int i = 0; i < steps.Length; i++)
        {
            steps[i] = new CompactionStep(reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt64());
        }

        return new CompactPartitions(steps);
    }

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(Steps.Count);
        foreach (CompactionStep step in Steps)
        {
            writer.Write(step.Topic);
            writer.Write(step.Partition);
            writer.Write(step.CompactBefore);
            writer.Write(step.ExpireBefore);
        }
    }
}

/// <summary>The compaction of one partition.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">The partition.</param>
/// <param name="CompactBefore">Superseded messages before this offset are removed.</param>
/// <param name="ExpireBefore">Tombstones before this offset are removed.</param>
internal sealed record CompactionStep(int Topic, int Partition, long CompactBefore, long ExpireBefore);
