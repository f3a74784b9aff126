using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

/// <summary>
/// Group offsets that a transaction carries. Everything is checked when they are staged, because the commit must not fail for
/// the offsets alone. The limits of all groups can therefore be exceeded by what is staged.
/// </summary>
internal static class StagedOffsets
{
    /// <summary>The reason why offsets cannot be staged, or null. Old clients send no member, and are not fenced.</summary>
    public static GroupStatus? FindProblem(GroupTable table, CommitClassicOffsets command)
    {
        ConsumerGroup? group = table.Find(command.Group);
        int added = command.Offsets.Count(offset => group?.FindOffset(offset.Partition) is null);
        long metadataBytes = command.Offsets.Sum(
            offset => (long)Committed(offset).MetadataBytes - (group?.FindOffset(offset.Partition)?.MetadataBytes ?? 0));
        if (command.Member is { } member && ClassicApplier.FindCommitterProblem(group, member, command.Generation) is { } fenced)
        {
            return fenced;
        }

        return group is { ExcludesKafka: true, HasKafkaMembers: false } ? GroupStatus.GroupActive
            : group is null && table.IsFull ? GroupStatus.TooManyGroups
            : added > 0 && added > GroupLimits.OffsetsMax - table.OffsetCount ? GroupStatus.TooManyOffsets
            : metadataBytes > 0 && metadataBytes > GroupLimits.MetadataBytesOfAllMax - table.MetadataBytes
                ? GroupStatus.TooMuchMetadata
            : null;
    }

    /// <summary>Sets the offsets of the partitions that still exist.</summary>
    public static void Commit(GroupStep step, CommitClassicOffsets command)
    {
        PartitionOffset[] offsets = [.. command.Offsets.Where(offset => step.Topics.FindBounds(offset.Partition) is not null)];
        if (offsets.Length == 0)
        {
            return;
        }

        GroupEdit edit = step.Edit(step.Table.Find(command.Group) ?? new ConsumerGroup(command.Group));
        if (edit.Group.IsVoid || edit.Group.Classic is { Members.Count: 0 })
        {
            edit.SetClassic((edit.Group.Classic ?? ClassicGroup.Empty) with { UsedUs = step.TimestampUs });
        }

        Array.ForEach(offsets, offset => edit.SetOffset(offset.Partition, Committed(offset)));
        step.AddIfNew(edit.Group);
        edit.Complete();
    }

    private static CommittedOffset Committed(PartitionOffset offset) => new(offset.Offset, offset.Metadata) { StartOffset = offset.StartOffset };
}
