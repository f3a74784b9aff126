using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Kafka clients have come to the end of a rebalance: who they are, and what each one gets. It takes the place of all that was there. Joins,
/// heartbeats and the waiting for each other are not in the log; the leader keeps them in memory.
/// <code>
/// text group, i32 generation, text protocol type, text protocol, text leader, u8 whole, i64 used µs, i32 count; per member: text id,
/// text instance, text client id, text client host, i32 session timeout in ms, i32 rebalance timeout in ms, bytes metadata, bytes assignment
/// </code>
/// </summary>
/// <param name="Group">The group's name; it is made if it is not there.</param>
/// <param name="Generation">The number of the rebalance; it counts only if it is higher than the group's generation.</param>
/// <param name="State">At least one member.</param>
internal sealed record CompleteRebalance(string Group, int Generation, ClassicGroup State) : GroupCommand(Group)
{
    public override bool IsValid => base.IsValid && Generation > 0 && State.Members.Count > 0 && State.IsValid;

    public override CommandInfo Info =>
        new(BrokerCommandType.CompleteRebalance, ClusterFeature.Baseline, ClientAction.Consume, RunsOnFullDisk: false);

    public static CompleteRebalance Read(ref FieldReader reader)
    {
        (string group, int generation) = (reader.ReadText(), reader.ReadInt32());
        return new CompleteRebalance(group, generation, ClassicGroupCodec.Read(ref reader));
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Generation);
        ClassicGroupCodec.Write(ref writer, State);
    }
}

/// <summary>
/// Kafka clients left their group or were silent too long. The others keep what they have until they rebalance.
/// <code>
/// text group, i32 count; per member: text id
/// </code>
/// </summary>
/// <param name="Group">The group's name.</param>
/// <param name="Members">1 to 1,000 ids; those that are no members do not matter.</param>
internal sealed record RemoveClassicMembers(string Group, IReadOnlyList<string> Members) : GroupCommand(Group)
{
    public override bool IsValid =>
        base.IsValid
        && Members.Count is >= 1 and <= GroupLimits.MembersPerGroup
        && Members.All(member => member.Length > 0 && FieldWriter.IsText(member, ClassicLimits.NameBytesMax));

    public override CommandInfo Info =>
        new(BrokerCommandType.RemoveClassicMembers, ClusterFeature.Baseline, ClientAction.Consume, RunsOnFullDisk: false);

    public static RemoveClassicMembers Read(ref FieldReader reader) =>
        new(reader.ReadText(), reader.ReadNames(GroupLimits.MembersPerGroup));

    private protected override void WriteRest(ref FieldWriter writer) => writer.WriteNames(Members);
}

/// <summary>
/// A static member came back, and nothing but its id and its connection is new: it goes on with what it had, and nobody rebalances. The
/// earlier id is shut out.
/// <code>
/// text group, text earlier id, the member as in CompleteRebalance
/// </code>
/// </summary>
/// <param name="Group">The group's name.</param>
/// <param name="Earlier">The id that the member had.</param>
/// <param name="Member">The member as it is now, with what it had.</param>
internal sealed record ReplaceClassicMember(string Group, string Earlier, ClassicMember Member) : GroupCommand(Group)
{
    public override bool IsValid =>
        base.IsValid && Earlier.Length > 0 && FieldWriter.IsText(Earlier, ClassicLimits.NameBytesMax) && Member.IsValid;

    public override CommandInfo Info =>
        new(BrokerCommandType.ReplaceClassicMember, ClusterFeature.Baseline, ClientAction.Consume, RunsOnFullDisk: false);

    public static ReplaceClassicMember Read(ref FieldReader reader)
    {
        (string group, string earlier) = (reader.ReadText(), reader.ReadText());
        return new ReplaceClassicMember(group, earlier, ClassicGroupCodec.ReadMember(ref reader));
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Earlier);
        ClassicGroupCodec.Write(ref writer, Member);
    }
}

/// <summary>
/// A Kafka client says where to go on. It counts for each partition on its own and may go back, as Kafka has it.
/// <code>
/// text group, text member (empty for none), i32 generation, offsets
/// </code>
/// </summary>
/// <param name="Group">The group's name; without a member it is made if it is not there.</param>
/// <param name="Member">The member's id; nothing for a client that is no member, while the group has none.</param>
/// <param name="Generation">The last rebalance that the member took part in.</param>
/// <param name="Offsets">Where to go on.</param>
internal sealed record CommitClassicOffsets(
    string Group, string? Member, int Generation, IReadOnlyList<PartitionOffset> Offsets) : OffsetsCommand(Group, Offsets)
{
    public override bool IsValid => base.IsValid && FieldWriter.IsText(Member ?? "", ClassicLimits.NameBytesMax);

    private protected override int MetadataBytesMax => KafkaCommit.EncodedBytesMax;

    public override CommandInfo Info => new(
        HasStarts ? BrokerCommandType.CommitClassicWithStarts : BrokerCommandType.CommitClassicOffsets,
        ClusterFeature.Baseline,
        ClientAction.Consume,
        RunsOnFullDisk: false);

    public static CommitClassicOffsets? Read(ref FieldReader reader, bool hasStarts = false)
    {
        (string group, string member, int generation) = (reader.ReadText(), reader.ReadText(), reader.ReadInt32());
        PartitionOffset[] offsets = ReadOffsets(ref reader, hasStarts);
        var command = new CommitClassicOffsets(group, member.Length == 0 ? null : member, generation, offsets);
        return command.HasStarts == hasStarts ? command : null;
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Member ?? "");
        writer.Write(Generation);
        WriteOffsets(ref writer);
    }
}

/// <summary>
/// A group forgets where it goes on in some partitions. Those of topics that its members subscribe to are refused.
/// <code>
/// text group, i32 count; per partition: i32 topic, i32 partition
/// </code>
/// </summary>
/// <param name="Group">The group's name.</param>
/// <param name="Partitions">1 to 10,000 partitions.</param>
internal sealed record ForgetOffsets(string Group, IReadOnlyList<TopicPartition> Partitions) : GroupCommand(Group)
{
    public override bool IsValid => base.IsValid && Partitions.Count is >= 1 and <= GroupLimits.PartitionsPerCommand;

    public override CommandInfo Info =>
        new(BrokerCommandType.ForgetOffsets, ClusterFeature.Baseline, ClientAction.ManageGroup, RunsOnFullDisk: true);

    public static ForgetOffsets Read(ref FieldReader reader) =>
        new(reader.ReadText(), reader.ReadPartitions(GroupLimits.PartitionsPerCommand));

    private protected override void WriteRest(ref FieldWriter writer) => writer.WritePartitions(Partitions);
}

/// <summary>
/// A group of Kafka clients without members is forgotten with its offsets, unless it was used since.
/// <code>
/// text group, i64 µs
/// </code>
/// </summary>
/// <param name="Group">The group's name.</param>
/// <param name="UsedUs">When it was last used, as far as was known.</param>
internal sealed record ExpireGroup(string Group, long UsedUs) : GroupCommand(Group)
{
    public override CommandInfo Info =>
        new(BrokerCommandType.ExpireGroup, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    public static ExpireGroup Read(ref FieldReader reader) => new(reader.ReadText(), reader.ReadInt64());

    private protected override void WriteRest(ref FieldWriter writer) => writer.Write(UsedUs);
}
