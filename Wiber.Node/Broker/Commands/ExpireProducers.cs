namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Removes the Kafka producers and the transactional ids that were last used before a timestamp. The leader decides, because the
/// log cannot tell idle time from a gap in time.
/// <code>
/// i64 timestamp for producers, i64 timestamp for transactional ids
/// </code>
/// </summary>
internal sealed record ExpireProducers(long ProducersUs, long IdsUs) : BrokerCommand
{
    public override CommandInfo Info =>
        new(BrokerCommandType.ExpireProducers, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    public static ExpireProducers Read(ref FieldReader reader) => new(reader.ReadInt64(), reader.ReadInt64());

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(ProducersUs);
        writer.Write(IdsUs);
    }
}
