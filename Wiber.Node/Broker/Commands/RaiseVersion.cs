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
    /// <summary>The replica accepts it at any version. Its proposer checks the new version with the members.</summary>
    public override CommandInfo Info =>
        new(BrokerCommandType.RaiseVersion, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    public override bool IsValid => Version is >= ClusterVersion.First and <= ClusterVersion.Newest;

    public static RaiseVersion Read(ref FieldReader reader) => new(reader.ReadInt32(), reader.ReadIndex());

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(Version);
        writer.Write(RestoredTo);
    }
}
