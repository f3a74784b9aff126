using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Sets the policy of a queue, and creates the queue if it is missing. A group without members keeps its offsets and becomes a queue.
/// <code>
/// text group, the policy, u8 start
/// </code>
/// </summary>
internal sealed record DeclareQueue(string Group, StoredPolicy Policy, QueueStart Start = QueueStart.Earliest) : GroupCommand(Group)
{
    public override bool IsValid => base.IsValid && Policy.IsValid && Enum.IsDefined(Start);

    public override CommandInfo Info =>
        new(BrokerCommandType.DeclareQueue, ClusterFeature.DeclaredQueues, ClientAction.ManageGroup, RunsOnFullDisk: true);

    public static DeclareQueue Read(ref FieldReader reader) =>
        new(reader.ReadText(), StoredPolicy.Read(ref reader), (QueueStart)reader.ReadByte());

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Policy.Write(ref writer);
        writer.Write((byte)Start);
    }
}

/// <summary>Where a declared queue starts in partitions without an offset. The numbers are in the log: never change one.</summary>
internal enum QueueStart : byte
{
    Earliest = 0,

    /// <summary>The earlier messages count as finished, so the topic's retention applies to them.</summary>
    Latest = 1,

    /// <summary>The earlier messages stay until another group has finished them; see <see cref="CommittedOffset.StartOffset"/>.</summary>
    LatestKeepingEarlier = 2,
}
