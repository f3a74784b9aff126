using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.DiskSpace;

/// <summary>Decides whether the cluster needs this node's disk.</summary>
/// <param name="own">This node's report.</param>
/// <param name="others">The other voters that are reachable.</param>
/// <param name="majority">The number of voters that must store an entry.</param>
internal sealed class DiskQuorum(PeerDisk own, IReadOnlyList<VoterDisk> others, int majority)
{
    private readonly long _logBytes = others.Select(voter => voter.Disk?.LogBytes ?? 0).Append(own.LogBytes).Max();

    /// <inheritdoc cref="PeerDisk.IsUnreliable"/>
    public bool IsUnreliable(NodeId peer) => others.Any(voter => voter.Id == peer && voter.Disk is { IsUnreliable: true });

    /// <summary>Whether producers must stop when this node has no headroom.</summary>
    public bool LimitsProducers => !own.IsExhausted && others.Count(voter => HasSpace(voter, 0) && !voter.IsFarBehind(_logBytes)) < majority;

    /// <summary>The space that the readable messages take on the voter that has applied the most; null if it is unknown.</summary>
    public long? LiveBytes => others.Where(voter => voter.Disk?.LogBytes == _logBytes).Min(voter => voter.Disk!.LiveBytes);

    /// <inheritdoc cref="SpaceLedger.CompletesMajority"/>
    public bool CompletesMajority => WritableCount < majority
        && others.Count + 1 >= majority
        && others.All(voter => voter.Disk is not null)
        && BacklogBytes <= Math.Max(
            own.HeadroomBytes + (own.ReserveBytesPerNode * 3 / 4), own.ReserveBytesPerNode / SpaceLedger.SmallWriteDivisor);

    private int WritableCount => others.Count(voter => HasSpace(voter, -voter.Disk?.ReserveBytesPerNode / 2));

    private long BacklogBytes => _logBytes - own.LogBytes;

    /// <summary>
    /// A node keeps a part of its reserve, with which it can free space later. It gives that up only if no majority has
    /// space, even with the unreachable voters, and if its backlog is known to be small. The reports omit uncommitted entries, so
    /// it also waits while a majority of the others still stores entries.
    /// </summary>
    public bool MayFallBehind(bool isLeader, int unreachable) =>
        WritableCount + unreachable >= majority
        || others.Count(voter => voter.Disk is not { IsExhausted: true }) >= majority
        || BacklogBytes > own.ReserveBytesPerNode / 4
        || (!isLeader && others.Count == 0);

    /// <summary>A full follower still replies to heartbeats, but the segments that it holds must not fill this node's disk too.</summary>
    public bool MayHoldLog(NodeId follower) => !own.IsLow || others.All(voter => voter.Id != follower || HasSpace(voter, 0));

    private static bool HasSpace(VoterDisk voter, long? headroomMin) =>
        !voter.HasLimit || (!voter.Disk!.IsExhausted && voter.Disk.HeadroomBytes > headroomMin);
}
