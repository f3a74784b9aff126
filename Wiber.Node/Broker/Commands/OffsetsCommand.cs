using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>A command that carries offsets, as its last fields: i32 count; per offset: i32 topic, i32 partition, i64 offset,
/// text metadata.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Offsets">1 to 10,000 offsets; of two for one partition both are looked at, in order.</param>
internal abstract record OffsetsCommand(string Group, IReadOnlyList<PartitionOffset> Offsets) : GroupCommand(Group)
{
    private const int OffsetBytesMin = (2 * sizeof(int)) + sizeof(long) + sizeof(ushort);

    public override bool IsValid =>
        base.IsValid
        && Offsets.Count is >= 1 and <= GroupLimits.PartitionsPerCommand
        && Offsets.All(offset => FieldWriter.IsText(offset.Metadata, MetadataBytesMax))
        && Offsets.All(each => each.StartOffset == 0 || (each.StartOffset > 0 && each.StartOffset <= each.Offset));

    /// <summary>Whether an i64 start follows the offsets for each of them. Only commits have starts, under types of their own.</summary>
    private protected bool HasStarts => Offsets.Any(each => each.StartOffset != 0);

    /// <summary>What may be kept with an offset, in UTF-8.</summary>
    private protected virtual int MetadataBytesMax => GroupLimits.MetadataBytesMax;

    private protected static PartitionOffset[] ReadOffsets(ref FieldReader reader, bool hasStarts = false)
    {
        var offsets = new PartitionOffset[reader.ReadCount(GroupLimits.PartitionsPerCommand, OffsetBytesMin)];
        for (int i = 0; i < offsets.Length; i++)
        {
            var partition = new TopicPartition(reader.ReadInt32(), reader.ReadInt32());
            offsets[i] = new PartitionOffset(partition, reader.ReadInt64(), reader.ReadText());
        }

        for (int i = 0; hasStarts && i < offsets.Length; i++)
        {
            offsets[i] = offsets[i] with { StartOffset = reader.ReadInt64() };
        }

        return offsets;
    }

    private protected void WriteOffsets(ref FieldWriter writer)
    {
        writer.Write(Offsets.Count);
        foreach (PartitionOffset offset in Offsets)
        {
            writer.Write(offset.Partition.Topic);
            writer.Write(offset.Partition.Partition);
            writer.Write(offset.Offset);
            writer.Write(offset.Metadata);
        }

        foreach (PartitionOffset offset in HasStarts ? Offsets : [])
        {
            writer.Write(offset.StartOffset);
        }
    }
}

/// <summary>
/// A consumer is done with messages. It counts for each partition on its own, and never goes back: an offset before the one that
/// is committed, as of a retry that comes late, leaves that as it is.
/// <code>
/// text group, text member (empty for none), u64 joined at, offsets; if any has a start offset, an i64 for each
/// </code>
/// </summary>
/// <param name="Group">The group's name; without a member it is made if it is not there.</param>
/// <param name="Member">Who owns the partitions; nothing for a consumer that is no member, while the group has none.</param>
/// <param name="JoinedAt">Which member of that name: the entry of its join; zero for whichever it is.</param>
/// <param name="Offsets">Where to go on.</param>
internal sealed record CommitOffsets(
    string Group, string? Member, LogIndex JoinedAt, IReadOnlyList<PartitionOffset> Offsets) : OffsetsCommand(Group, Offsets)
{
    public override bool IsValid => base.IsValid && (Member is null || GroupName.IsPlain(Member));

    public override CommandInfo Info => new(
        HasStarts ? BrokerCommandType.CommitWithStarts : BrokerCommandType.CommitOffsets,
        ClusterFeature.Baseline,
        ClientAction.Consume,
        RunsOnFullDisk: false);

    public static CommitOffsets? Read(ref FieldReader reader, bool hasStarts = false)
    {
        (string group, string member, LogIndex joinedAt) = (reader.ReadText(), reader.ReadText(), reader.ReadIndex());
        PartitionOffset[] offsets = ReadOffsets(ref reader, hasStarts);
        var command = new CommitOffsets(group, member.Length == 0 ? null : member, joinedAt, offsets);
        return command.HasStarts == hasStarts ? command : null;
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Member ?? "");
        writer.Write(JoinedAt);
        WriteOffsets(ref writer);
    }
}

/// <summary>
/// Sets where a group without members goes on, backwards or forwards: for all partitions given or, if one is wrong, for none.
/// <code>
/// text group, offsets; only if it is not empty: text by
/// </code>
/// </summary>
/// <param name="Group">The group's name; it is made if it is not there.</param>
/// <param name="Offsets">Where to go on.</param>
internal sealed record ResetOffsets(string Group, IReadOnlyList<PartitionOffset> Offsets) : OffsetsCommand(Group, Offsets)
{
    /// <summary>Whether a queue skips its unfinished jobs before the offsets, instead of keeping them.</summary>
    public bool SkipsJobs { get; init; }

    /// <summary>Who cancels the jobs that a queue skips, or empty.</summary>
    public string By { get; init; } = "";

    public override bool IsValid => base.IsValid && FieldWriter.IsText(By, GroupLimits.ClientBytesMax);

    public override CommandInfo Info => new(
        SkipsJobs ? BrokerCommandType.SkipJobs : BrokerCommandType.ResetOffsets,
        ClusterFeature.Baseline,
        ClientAction.ManageGroup,
        RunsOnFullDisk: true);

    public static ResetOffsets Read(ref FieldReader reader)
    {
        string group = reader.ReadText();
        return new ResetOffsets(group, ReadOffsets(ref reader))
        {
            By = reader.RemainingBytes > sizeof(ushort) ? reader.ReadText() : "",
        };
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        WriteOffsets(ref writer);
        if (By.Length > 0)
        {
            writer.Write(By);
        }
    }
}
