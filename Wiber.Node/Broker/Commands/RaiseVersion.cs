using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// The cluster has a newer <see cref="ClusterVersion"/> from this entry on; none that is older than what it has counts. A cluster
/// that was restored from a backup repeats it once, see <see cref="Model.ProducerHorizon"/>.
/// <code>
/// i32 version, u64 restored to
/// </code>
/// </summary>
/// <param name="Version">The version.</param>
/// <param name="RestoredTo">The last entry of the backup; 0 if the cluster was not made from one.</param>
internal sealed record RaiseVersion(int Version, LogIndex RestoredTo) : BrokerCommand
{
    private protected override BrokerCommandType Type => BrokerCommandType.RaiseVersion;

    private protected override int FieldBytes => sizeof(int) + sizeof(ulong);

    private bool IsKnown => Version is >= ClusterVersion.First and <= ClusterVersion.Newest;

    /// <summary>Reads the fields, or nothing if they are not whole, or if this build does not know the version.</summary>
    public static RaiseVersion? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        var command = new RaiseVersion(reader.ReadInt32(), reader.ReadIndex());
        return reader.IsWhole && command.IsKnown ? command : null;
    }

    private protected override void WriteFields(Span<byte> target)
    {
        Invariant.Require(IsKnown);
        var writer = new FieldWriter(target);
        writer.Write(Version);
        writer.Write(RestoredTo);
    }
}
