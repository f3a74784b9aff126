namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Adds one of the <see cref="Model.TimeRewinds"/>. It names the target and not the amount, so a repeated one does not go
/// further.
/// </summary>
/// <param name="ToUs">The cluster time of this entry.</param>
internal sealed record RewindTime(long ToUs) : BrokerCommand
{
    public override CommandInfo Info =>
        new(BrokerCommandType.RewindTime, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: true);

    public override bool IsValid => ToUs > 0;

    private protected override void Write(ref FieldWriter writer) => writer.Write(ToUs);
}
