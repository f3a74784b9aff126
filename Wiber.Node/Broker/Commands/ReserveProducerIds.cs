using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>Asks for ids for producers of Kafka; it changes nothing, because its entry alone says which they are.</summary>
internal sealed record ReserveProducerIds : BrokerCommand
{
    public override CommandInfo Info =>
        new(BrokerCommandType.ReserveProducerIds, ClusterFeature.Baseline, ClientAction.Publish, RunsOnFullDisk: false);

    private protected override void Write(ref FieldWriter writer)
    {
    }
}

/// <summary>
/// Ids that no other producer ever gets. They are the hybrid times that belong to one entry alone: those of a cluster never come
/// again, and those of one that was restored from a backup are later than all before it. An index would: what was given out after
/// the backup would be given out again, while its first owner may still run.
/// </summary>
/// <param name="First">The first one. It fits into a signed number, and is later than all ids of entries before.</param>
/// <param name="Count">How many there are, one behind the other.</param>
internal readonly record struct ProducerIdBlock(ulong First, int Count)
{
    // Hybrid times have 64 bits, ids of Kafka have 63.
    private const int TicksPerId = 16;

    /// <summary>What an applied <see cref="ReserveProducerIds"/> gave.</summary>
    public static ProducerIdBlock Of(LogEntry entry) =>
        new(entry.Header.HybridTime / TicksPerId, (int)(HybridClock.TicksPerRecord / TicksPerId));
}
