using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Sets the policy of a queue, and creates the queue if it is missing. A group without members keeps its offsets and becomes a queue.
/// Requires <see cref="ClusterFeature.DeclaredQueues"/>.
/// <code>
/// text group, the policy, u8 start
/// </code>
/// </summary>
internal sealed record DeclareQueue(string Group, StoredPolicy Policy, QueueStart Start = QueueStart.Earliest) : GroupCommand(Group)
{
    public override bool IsValid => base.IsValid && Policy.IsValid && Enum.IsDefined(Start);

    private protected override BrokerCommandType Type => BrokerCommandType.DeclareQueue;

    /// <summary>Reads the fields, or returns null if they are not valid.</summary>
    public static DeclareQueue? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        return Accept(new DeclareQueue(reader.ReadText(), StoredPolicy.Read(ref reader), (QueueStart)reader.ReadByte()), reader);
    }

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
