namespace Wiber.Node.Broker.Groups.Queues;

/// <summary>
/// Sets the policy of a queue, and creates the queue if it is missing. A group without members keeps its offsets and becomes a queue.
/// Requires <see cref="ClusterFeature.DeclaredQueues"/>.
/// <code>
/// text group, the policy, u8 starts at latest
/// </code>
/// </summary>
internal sealed record DeclareQueue(string Group, StoredPolicy Policy, bool StartsAtLatest) : GroupCommand(Group)
{
    public override bool IsValid => base.IsValid && Policy.IsValid;

    private protected override BrokerCommandType Type => BrokerCommandType.DeclareQueue;

    /// <summary>Reads the fields, or returns null if they are not valid.</summary>
    public static DeclareQueue? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        return Accept(new DeclareQueue(reader.ReadText(), StoredPolicy.Read(ref reader), reader.ReadFlag()), reader);
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Policy.Write(ref writer);
        writer.Write((byte)(StartsAtLatest ? 1 : 0));
    }
}
