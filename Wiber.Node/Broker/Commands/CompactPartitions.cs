using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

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
}

/// <summary>The compaction of one partition.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">The partition.</param>
/// <param name="CompactBefore">Superseded messages before this offset are removed.</param>
/// <param name="ExpireBefore">Tombstones before this offset are removed.</param>
internal sealed record CompactionStep(int Topic, int Partition, long CompactBefore, long ExpireBefore);
