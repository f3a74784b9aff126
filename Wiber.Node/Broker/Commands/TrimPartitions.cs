using System.Buffers.Binary;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// The first messages of some partitions are no longer there. Made by <see cref="Retention.RetentionPlanner"/>. Partitions that are gone by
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
    /// Whether the trim is for <see cref="Model.TopicConfig.DeletesFinished"/>. A group can join or be reset while the command is in
    /// flight, so applying it checks the offsets again.
    /// </summary>
    public bool KeepsUnfinished { get; init; }

    /// <summary>
    /// Whether the trim enforces retention limits. It skips a topic that got <see cref="Model.TopicConfig.DeletesFinished"/> while the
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
