namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Updates the members of runs that an earlier entry left, and removes old runs. One entry changes a bounded number of members,
/// so the leader repeats it while work is left. <code> i64 timestamp </code>
/// </summary>
/// <param name="NowUs">A timestamp that has certainly passed.</param>
internal sealed record MaintainRuns(long NowUs) : BrokerCommand
{
    public override bool IsValid => NowUs is >= 0 and < long.MaxValue / 4;

    public override CommandInfo Info =>
        new(BrokerCommandType.MaintainRuns, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    private protected override void Write(ref FieldWriter writer) => writer.Write(NowUs);
}
