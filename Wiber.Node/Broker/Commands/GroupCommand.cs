using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>A command to a consumer group. Its first field is the group's name.</summary>
internal abstract record GroupCommand(string Group) : BrokerCommand
{
    /// <summary>Whether all of it is within <see cref="GroupLimits"/>. What is not can neither be written nor read.</summary>
    public override bool IsValid => GroupName.IsValid(Group);

    private protected sealed override int FieldBytes
    {
        get
        {
            FieldWriter counter = FieldWriter.Counting();
            WriteAll(ref counter);
            return counter.Bytes;
        }
    }

    /// <exception cref="ArgumentException">It is not <see cref="IsValid"/>.</exception>
    private protected sealed override void WriteFields(Span<byte> target)
    {
        if (!IsValid)
        {
            throw new ArgumentException(
                $"internal error: cannot encode the {Type} command for group '{Group}' as a log entry: a field is out of range");
        }

        var writer = new FieldWriter(target);
        WriteAll(ref writer);
    }

    /// <summary>Writes what follows the group's name.</summary>
    private protected abstract void WriteRest(ref FieldWriter writer);

    /// <summary>The command, unless its fields were not whole or break the rules.</summary>
    private protected static T? Accept<T>(T command, FieldReader reader)
        where T : GroupCommand => reader.IsWhole && command.IsValid ? command : null;

    private void WriteAll(ref FieldWriter writer)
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

    private protected override BrokerCommandType Type => IsQueue ? BrokerCommandType.JoinQueue : BrokerCommandType.JoinGroup;

    /// <summary>Reads the fields, or nothing if they are not right.</summary>
    public static JoinGroup? Read(ReadOnlySpan<byte> fields, bool isQueue = false)
    {
        var reader = new FieldReader(fields);
        (string group, string member, string client) = (reader.ReadText(), reader.ReadText(), reader.ReadText());
        int sessionTimeoutMs = reader.ReadInt32();
        string[] topics = reader.ReadTopics(GroupLimits.TopicsPerMember);
        var join = new JoinGroup(group, member, client, sessionTimeoutMs, topics)
        {
            IsQueue = isQueue,
            StartsAtLatest = isQueue && reader.ReadFlag(),
        };
        return Accept(join, reader);
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        writer.Write(Member);
        writer.Write(Client);
        writer.Write(SessionTimeoutMs);
        writer.WriteTopics(Topics);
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
    public override bool IsValid =>
        base.IsValid && GroupName.IsPlain(Member) && Enum.IsDefined(Reason);

    private protected override BrokerCommandType Type => BrokerCommandType.LeaveGroup;

    /// <summary>Reads the fields, or nothing if they are not right.</summary>
    public static LeaveGroup? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        var command = new LeaveGroup(reader.ReadText(), reader.ReadText(), reader.ReadIndex(), (LeaveReason)reader.ReadByte());
        return Accept(command, reader);
    }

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

    private protected override BrokerCommandType Type => BrokerCommandType.ReleasePartitions;

    /// <summary>Reads the fields, or nothing if they are not right.</summary>
    public static ReleasePartitions? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        (string group, string member, LogIndex joinedAt) = (reader.ReadText(), reader.ReadText(), reader.ReadIndex());
        long generation = reader.ReadInt64();
        TopicPartition[] partitions = reader.ReadPartitions(GroupLimits.PartitionsPerCommand);
        return Accept(new ReleasePartitions(group, member, joinedAt, generation, partitions), reader);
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
    private protected override BrokerCommandType Type => BrokerCommandType.DeleteGroup;

    /// <summary>Reads the fields, or nothing if they are not right.</summary>
    public static DeleteGroup? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        return Accept(new DeleteGroup(reader.ReadText()), reader);
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        // The name is all there is.
    }
}
