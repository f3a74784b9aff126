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
    public override CommandInfo Info =>
        new(BrokerCommandType.PauseGroup, ClusterFeature.Baseline, ClientAction.ManageGroup, RunsOnFullDisk: true);

    public static PauseGroup Read(ref FieldReader reader) => new(reader.ReadText(), reader.ReadFlag());

    private protected override void WriteRest(ref FieldWriter writer) => writer.Write((byte)(IsPaused ? 1 : 0));
}
