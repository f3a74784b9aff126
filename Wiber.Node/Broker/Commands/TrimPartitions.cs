namespace Wiber.Node.Broker.Commands;

/// <summary>
/// The first messages of some partitions are no longer there. Made by <c>RetentionPlanner</c>. Partitions that are gone by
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
    /// Whether the trim is for <c>TopicConfig.DeletesFinished</c>. A group can join or be reset while the command is in
    /// flight, so applying it checks the offsets again.
    /// </summary>
    public bool KeepsUnfinished { get; init; }

    /// <summary>
    /// Whether the trim enforces retention limits. It skips a topic that got <c>TopicConfig.DeletesFinished</c> while the
    /// command was in flight.
    /// </summary>
    public bool IsForLimits { get; init; }

    public override CommandInfo Info => new(
        KeepsUnfinished ? BrokerCommandType.TrimFinished
            : IsForLimits ? BrokerCommandType.TrimToLimits
            : BrokerCommandType.TrimPartitions,
        ClusterFeature.Baseline,
        ClientAction.ManageTopic,
        RunsOnFullDisk: true);

    public override bool IsValid =>
        Beginnings.Count is >= 1 and <= BrokerLimits.PartitionsPerTrim
        && Beginnings.All(each => each.Topic >= 0 && each.Partition >= 0 && each.FirstOffset >= 0);

    public static TrimPartitions Read(ref FieldReader reader)
    {
        var beginnings = new PartitionBeginning[Math.Min(reader.RemainingBytes / BeginningBytes, BrokerLimits.PartitionsPerTrim)];
        for (int i = 0; i < beginnings.Length; i++)
        {
            beginnings[i] = new PartitionBeginning(reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64());
        }

        return new TrimPartitions(beginnings);
    }

    private protected override void Write(ref FieldWriter writer)
    {
        foreach (PartitionBeginning beginning in Beginnings)
        {
            writer.Write(beginning.Topic);
            writer.Write(beginning.Partition);
            writer.Write(beginning.FirstOffset);
        }
    }
}

/// <summary>Which offset a partition is to begin at.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
/// <param name="FirstOffset">Messages before it go. Beyond the partition's end, it is the end.</param>
internal readonly record struct PartitionBeginning(int Topic, int Partition, long FirstOffset);
