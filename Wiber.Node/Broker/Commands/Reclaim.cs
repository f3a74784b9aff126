using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Tells every node to remove from its files all messages that are dead at this entry. The entry starts a new segment, so that all
/// earlier ones can be archived while the log keeps its last entry.
/// </summary>
internal sealed record Reclaim : BrokerCommand
{
    private static readonly byte[] Encoded = new Reclaim().Encode();

    public override CommandInfo Info =>
        new(BrokerCommandType.Reclaim, ClusterFeature.Baseline, ClientAction.ManageCluster, RunsOnFullDisk: true);

    /// <summary>Whether an entry holds this command.</summary>
    public static bool IsIn(LogEntry entry) => entry.Kind == EntryKind.Command && entry.Body.Span.SequenceEqual(Encoded);

    private protected override void Write(ref FieldWriter writer)
    {
    }
}
