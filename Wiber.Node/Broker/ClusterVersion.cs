using Wiber.Node.Raft;

namespace Wiber.Node.Broker;

/// <summary>
/// Versions of what may be in the log. A cluster begins with the first one, so that nodes of release 0.1.0 can belong to it. The
/// leader raises it with <see cref="RaiseVersion"/> once every member has said that it knows more, and it never goes back: from
/// that entry on an older build can neither apply the log nor take over the state. To check for a capability, use
/// <see cref="ClusterFeature"/> instead of comparing versions.
/// </summary>
internal static class ClusterVersion
{
    /// <summary>That of release 0.1.0.</summary>
    public const int First = 1;

    /// <summary>The version that introduced Kafka clients, among other features.</summary>
    public const int Kafka = 2;

    /// <summary>The version that introduced the archive, among other features.</summary>
    public const int Archive = 3;

    /// <summary>The version that introduced conditional publishing, among other features.</summary>
    public const int Conditions = 4;

    /// <summary>The version that introduced schedules, job control and quotas, among other features.</summary>
    public const int Schedules = 5;

    /// <summary>The version that introduced the run histories of schedules and prompt key expiry, among other features.</summary>
    public const int Clocks = 6;

    /// <summary>The version that introduced the details of failed attempts, among other features.</summary>
    public const int JobRecords = 7;

    /// <summary>The newest that this build knows.</summary>
    public const int Newest = JobRecords;
}

/// <summary>
/// The cluster has a newer <see cref="ClusterVersion"/> from this entry on; none that is older than what it has counts. A cluster
/// that was restored from a backup repeats it once, see <see cref="Duplicates.ProducerHorizon"/>.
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
