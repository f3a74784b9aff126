using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Tells every node to remove from its files all messages that are dead at this entry. The entry starts a new segment, so that all
/// earlier ones can be archived while the log keeps its last entry. Requires <see cref="ClusterFeature.Archive"/>.
/// </summary>
internal sealed record Reclaim : BrokerCommand
{
    private static readonly byte[] Encoded = new Reclaim().Encode();

    private protected override BrokerCommandType Type => BrokerCommandType.Reclaim;

    private protected override int FieldBytes => 0;

    /// <summary>Whether an entry holds this command.</summary>
    public static bool IsIn(LogEntry entry) => entry.Kind == EntryKind.Command && entry.Body.Span.SequenceEqual(Encoded);

    /// <summary>Reads the fields, of which there are none.</summary>
    public static Reclaim? Read(ReadOnlySpan<byte> fields) => fields.IsEmpty ? new Reclaim() : null;

    private protected override void WriteFields(Span<byte> target)
    {
    }
}
