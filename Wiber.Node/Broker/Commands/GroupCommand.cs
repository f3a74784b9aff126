using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>A command to a consumer group. Its first field is the group's name.</summary>
internal abstract record GroupCommand(string Group) : BrokerCommand
{
    /// <summary>Whether all of it is within <see cref="GroupLimits"/>. What is not can neither be written nor read.</summary>
    public override bool IsValid => GroupName.IsValid(Group);

    /// <summary>Writes what follows the group's name.</summary>
    private protected abstract void WriteRest(ref FieldWriter writer);

    private protected sealed override void Write(ref FieldWriter writer)
    {
        writer.Write(Group);
        WriteRest(ref writer);
    }
}

/// <summary>
/// A consumer comes into a group, or comes back under its name: then it keeps its partitions, and whoever had the name before is
/// shut out.
/// <code>
/// text group, text member, text client, i32 session timeout in ms, i32 count of topics; per topic: text name
/// to join a queue, also: u8 starts at latest
/// </code>
/// </summary>
/// <param name="Group">The group's name; it is made if it is not there.</param>
/// <param name="Member">The member's name.</param>
/// <param name="Client">What it calls itself for people; may be empty.</param>
/// <param name="SessionTimeoutMs">How long it may be silent, 1 s to 5 min.</param>
/// <param name="Topics">1 to 256 names of topics, which need not exist; one that comes twice counts once.</param>
internal sealed record JoinGroup(
    string Group, string Member, string Client, int SessionTimeoutMs, IReadOnlyList<string> Topics) : GroupCommand(Group)
{
    /// <summary>Whether the member joins a queue.</summary>
    public bool IsQueue { get; init; }

    /// <summary>Whether a queue starts at the end of the partitions in which it has no offset.</summary>
    public bool StartsAtLatest { get; init; }

    public override bool IsValid =>
        base.IsValid
        && GroupName.IsPlain(Member)
        && FieldWriter.IsText(Client, GroupLimits.ClientBytesMax)
        && SessionTimeoutMs is >= GroupLimits.SessionTimeoutMsMin and <= GroupLimits.SessionTimeoutMsMax
        && Topics.Count is >= 1 and <= GroupLimits.TopicsPerMember
        && Topics.All(GroupName.IsPlain);

    public override CommandInfo Info => new(
        IsQueue ? BrokerCommandType.JoinQueue : BrokerCommandType.JoinGroup,
        ClusterFeature.Baseline,
        ClientAction.Consume,
        RunsOnFullDisk: false);

    public static JoinGroup Read(ref FieldReader reader, bool isQueue = false)
    {
        (string group, string member, string client) = (reader.ReadText(), reader.ReadText(), reader.ReadText());
        int sessionTimeoutMs = reader.ReadInt32();
        string[] topics = reader.ReadNames(GroupLimits.TopicsPerMember);
        return new JoinGroup(group, member, client, sessionTimeoutMs, topics)
        {
            IsQueue = isQueue,
            StartsAtLatest = isQueue && reader.ReadFlag(),
        };
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Member);
        writer.Write(Client);
        writer.Write(SessionTimeoutMs);
        writer.WriteNames(Topics);
        if (IsQueue)
        {
            writer.Write((byte)(StartsAtLatest ? 1 : 0));
        }
    }
}

/// <summary>
/// A member is no longer in its group; its partitions go to others at once.
/// <code>
/// text group, text member, u64 joined at, u8 reason
/// </code>
/// </summary>
/// <param name="Group">The group's name.</param>
/// <param name="Member">The member's name.</param>
/// <param name="JoinedAt">Which member of that name: the entry of its join; zero for whichever it is.</param>
/// <param name="Reason">Why.</param>
internal sealed record LeaveGroup(string Group, string Member, LogIndex JoinedAt, LeaveReason Reason) : GroupCommand(Group)
{
    /// <summary>Whether it returns all jobs at once, as a part of another entry, which cannot be repeated. It is not encoded.</summary>
    public bool IsWhole { get; init; }

    public override bool IsValid =>
        base.IsValid && GroupName.IsPlain(Member) && Enum.IsDefined(Reason);

    public override CommandInfo Info =>
        new(BrokerCommandType.LeaveGroup, ClusterFeature.Baseline, ClientAction.Consume, RunsOnFullDisk: false);

    public static LeaveGroup Read(ref FieldReader reader) =>
        new(reader.ReadText(), reader.ReadText(), reader.ReadIndex(), (LeaveReason)reader.ReadByte());

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Member);
        writer.Write(JoinedAt);
        writer.Write((byte)Reason);
    }
}

/// <summary>Why a member is no longer in its group. The numbers are in the log: never change one.</summary>
internal enum LeaveReason : byte
{
    /// <summary>It said so.</summary>
    Left = 1,

    /// <summary>It sent no heartbeat within its session timeout.</summary>
    Expired = 2,
}

/// <summary>
/// A member is done with partitions that were asked back from it. Of others nothing happens, nor of one that was asked back only
/// after what it knows of: so it may be said again, and a copy that comes late does no harm.
/// <code>
/// text group, text member, u64 joined at, i64 generation, i32 count; per partition: i32 topic, i32 partition
/// </code>
/// </summary>
/// <param name="Group">The group's name.</param>
/// <param name="Member">The member's name.</param>
/// <param name="JoinedAt">Which member of that name: the entry of its join; zero for whichever it is.</param>
/// <param name="Generation">The generation of the group that the member knows.</param>
/// <param name="Partitions">1 to 10,000 partitions.</param>
internal sealed record ReleasePartitions(
    string Group, string Member, LogIndex JoinedAt, long Generation, IReadOnlyList<TopicPartition> Partitions)
    : GroupCommand(Group)
{
    public override bool IsValid =>
        base.IsValid && GroupName.IsPlain(Member) && Partitions.Count is >= 1 and <= GroupLimits.PartitionsPerCommand;

    public override CommandInfo Info =>
        new(BrokerCommandType.ReleasePartitions, ClusterFeature.Baseline, ClientAction.Consume, RunsOnFullDisk: false);

    public static ReleasePartitions Read(ref FieldReader reader)
    {
        (string group, string member, LogIndex joinedAt) = (reader.ReadText(), reader.ReadText(), reader.ReadIndex());
        long generation = reader.ReadInt64();
        TopicPartition[] partitions = reader.ReadPartitions(GroupLimits.PartitionsPerCommand);
        return new ReleasePartitions(group, member, joinedAt, generation, partitions);
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Member);
        writer.Write(JoinedAt);
        writer.Write(Generation);
        writer.WritePartitions(Partitions);
    }
}

/// <summary>
/// Forgets a group without members, with its offsets.
/// <code>
/// text group
/// </code>
/// </summary>
/// <param name="Group">The group's name.</param>
internal sealed record DeleteGroup(string Group) : GroupCommand(Group)
{
    public override CommandInfo Info =>
        new(BrokerCommandType.DeleteGroup, ClusterFeature.Baseline, ClientAction.ManageGroup, RunsOnFullDisk: true);

    public static DeleteGroup Read(ref FieldReader reader) => new(reader.ReadText());

    private protected override void WriteRest(ref FieldWriter writer)
    {
        // The name is all there is.
    }
}
