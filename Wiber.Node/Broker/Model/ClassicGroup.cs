namespace Wiber.Node.Broker.Model;

/// <summary>
/// What the members of a group agreed on if they are Kafka clients, by Kafka's classic protocol: in a rebalance all members join, and one
/// of them, the leader, computes who gets what. To the nodes, what members say of themselves and get are bytes. It never changes; entries
/// put another one in its place.
/// </summary>
/// <param name="ProtocolType">What kind of clients they are, <c>consumer</c> for consumers; empty if there was no member yet.</param>
/// <param name="Protocol">The way of sharing that all of them know, such as <c>range</c>.</param>
/// <param name="Leader">The id of the member that computes the assignments.</param>
/// <param name="IsWhole">
/// Whether all members of the last rebalance are still there. If not, what the others left behind is nobody's until the next one.
/// </param>
/// <param name="Members">In the order in which they joined.</param>
internal sealed record ClassicGroup(
    string ProtocolType, string Protocol, string Leader, bool IsWhole, IReadOnlyList<ClassicMember> Members)
{
    /// <summary>A group of which Kafka clients only know offsets.</summary>
    public static readonly ClassicGroup Empty = new("", "", "", true, []);

    /// <summary>The state after the last KIP-848 member has left, with which the group expires like a classic one.</summary>
    public static readonly ClassicGroup Vacated = Empty with { ProtocolType = ConsumerProtocol.Type };

    /// <summary>Whether this is <see cref="Vacated"/>. Classic members always leave a protocol name.</summary>
    public bool IsVacated => ProtocolType.Length > 0 && Protocol.Length == 0;

    /// <summary>While it has no members, the time of the last entry that had to do with it, in µs. It says when it is forgotten.</summary>
    public long UsedUs { get; init; }

    /// <summary>Bytes of what members say of themselves and get.</summary>
    public long DataBytes => Members.Sum(member => (long)member.Metadata.Length + member.Assignment.Length);

    /// <summary>Whether all of it is within <see cref="ClassicLimits"/>.</summary>
    public bool IsValid =>
        FieldWriter.IsText(ProtocolType, ClassicLimits.NameBytesMax)
        && FieldWriter.IsText(Protocol, ClassicLimits.NameBytesMax)
        && FieldWriter.IsText(Leader, ClassicLimits.NameBytesMax)
        && Members.Count <= GroupLimits.MembersPerGroup
        && Members.All(member => member.IsValid)
        && DataBytes <= ClassicLimits.DataBytesPerGroup;

    public ClassicMember? Find(string member) => Members.FirstOrDefault(each => each.Id == member);
}

/// <summary>A Kafka client in a group.</summary>
/// <param name="Id">Given by the coordinator, never twice.</param>
/// <param name="InstanceId">
/// The name of a static member: a client that comes back by it takes the place that it had. Nothing for the others.
/// </param>
/// <param name="ClientId">What it calls itself; for people.</param>
/// <param name="ClientHost">Where it connected from; for people.</param>
/// <param name="SessionTimeoutMs">How long it may be silent.</param>
/// <param name="RebalanceTimeoutMs">How long the others wait for it in a rebalance.</param>
/// <param name="Metadata">What it told the leader: for consumers, the topics.</param>
/// <param name="Assignment">What the leader gave it: for consumers, partitions.</param>
internal sealed record ClassicMember(
    string Id,
    string? InstanceId,
    string ClientId,
    string ClientHost,
    int SessionTimeoutMs,
    int RebalanceTimeoutMs,
    ReadOnlyMemory<byte> Metadata,
    ReadOnlyMemory<byte> Assignment)
{
    public bool IsValid =>
        Id.Length > 0
        && FieldWriter.IsText(Id, ClassicLimits.NameBytesMax)
        && FieldWriter.IsText(InstanceId ?? "", ClassicLimits.NameBytesMax)
        && FieldWriter.IsText(ClientId, ClassicLimits.NameBytesMax)
        && FieldWriter.IsText(ClientHost, ClassicLimits.NameBytesMax)
        && SessionTimeoutMs > 0
        && RebalanceTimeoutMs > 0;
}

/// <summary>The bounds of groups of Kafka clients, beside those of <see cref="GroupLimits"/>. All are replicated.</summary>
internal static class ClassicLimits
{
    /// <summary>Ids and names in UTF-8.</summary>
    public const int NameBytesMax = 512;

    /// <summary>What the members of one group say of themselves and get: 4 KiB for each of the most that there may be.</summary>
    public const int DataBytesPerGroup = 4 * 1024 * 1024;

    /// <summary>What the members of all groups say of themselves and get.</summary>
    public const long DataBytesOfAllMax = 64 * 1024 * 1024;

    /// <summary>How long a group without members is kept that nobody uses, as in Kafka.</summary>
    public const long UnusedMsMax = 7 * 24 * 60 * 60_000L;

    /// <summary>The same for a group without offsets: Kafka's <c>offsets.retention.check.interval.ms</c>.</summary>
    public const long WithoutOffsetsMsMax = 10 * 60_000L;
}

/// <summary>A <see cref="ClassicGroup"/> as bytes, in the log and in the lookups.</summary>
internal static class ClassicGroupCodec
{
    private const int MemberBytesMin = (4 * sizeof(ushort)) + (4 * sizeof(int));

    public static byte[] Encode(ClassicGroup group) => FieldWriter.Encode((ref writer) => Write(ref writer, group));

    /// <summary>Reads what <see cref="Encode"/> wrote.</summary>
    public static ClassicGroup Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        ClassicGroup group = Read(ref reader);
        Invariant.Require(reader.IsWhole);
        return group;
    }

    public static void Write(ref FieldWriter writer, ClassicGroup group)
    {
        writer.Write(group.ProtocolType);
        writer.Write(group.Protocol);
        writer.Write(group.Leader);
        writer.Write((byte)(group.IsWhole ? 1 : 0));
        writer.Write(group.UsedUs);
        writer.Write(group.Members.Count);
        foreach (ClassicMember member in group.Members)
        {
            Write(ref writer, member);
        }
    }

    public static void Write(ref FieldWriter writer, ClassicMember member)
    {
        writer.Write(member.Id);
        writer.Write(member.InstanceId ?? "");
        writer.Write(member.ClientId);
        writer.Write(member.ClientHost);
        writer.Write(member.SessionTimeoutMs);
        writer.Write(member.RebalanceTimeoutMs);
        writer.Write(member.Metadata.Span);
        writer.Write(member.Assignment.Span);
    }

    public static ClassicGroup Read(ref FieldReader reader)
    {
        (string type, string protocol, string leader) = (reader.ReadText(), reader.ReadText(), reader.ReadText());
        (bool isWhole, long usedUs) = (reader.ReadFlag(), reader.ReadInt64());
        var members = new ClassicMember[reader.ReadCount(GroupLimits.MembersPerGroup, MemberBytesMin)];
        for (int i = 0; i < members.Length; i++)
        {
            members[i] = ReadMember(ref reader);
        }

        return new ClassicGroup(type, protocol, leader, isWhole, members) { UsedUs = usedUs };
    }

    public static ClassicMember ReadMember(ref FieldReader reader) => new(
        reader.ReadText(),
        reader.ReadText() is { Length: > 0 } instance ? instance : null,
        reader.ReadText(),
        reader.ReadText(),
        reader.ReadInt32(),
        reader.ReadInt32(),
        reader.ReadBytes(),
        reader.ReadBytes());
}
