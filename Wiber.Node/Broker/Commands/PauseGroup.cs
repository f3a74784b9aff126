namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Pauses or resumes a group. A paused queue leases no jobs. A paused group revokes all partitions, which also stops consumers
/// that do not know about pausing.
/// <code>
/// text group, u8 paused
/// </code>
/// </summary>
internal sealed record PauseGroup(string Group, bool IsPaused) : GroupCommand(Group)
{
    private protected override BrokerCommandType Type => BrokerCommandType.PauseGroup;

    /// <summary>Reads the fields, or returns null if they are not valid.</summary>
    public static PauseGroup? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        return Accept(new PauseGroup(reader.ReadText(), reader.ReadFlag()), reader);
    }

    private protected override void WriteRest(ref FieldWriter writer) => writer.Write((byte)(IsPaused ? 1 : 0));
}
