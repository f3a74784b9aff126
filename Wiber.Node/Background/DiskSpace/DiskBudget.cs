using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.DiskSpace;

/// <summary>
/// The bytes that may still be appended to the log before no majority has any headroom left. <see cref="DiskWatch"/> sets it from
/// measurements, and every batch subtracts its size, so no producer can run through the reserve between two measurements.
/// </summary>
/// <remarks>
/// The majority with the most space limits the budget, because it must be able to store the entry that deletes a topic. The other
/// voters fall behind when they run short.
/// </remarks>
internal sealed class DiskBudget(SpaceLedger? space = null)
{
    /// <summary>Far from an overflow in both directions.</summary>
    private const long Unlimited = long.MaxValue / 4;

    /// <summary>The bound on lag, so that a voter with a large disk can stay slower than the producers without stopping them.</summary>
    private const long LagBytesMax = 1024 * 1024 * 1024;

    /// <summary>For each voter, the log position since which this node has been the leader and has reached the voter.</summary>
    private Dictionary<NodeId, long> _reachedSince = [];

    private long _bytes = Unlimited;
    private volatile Limit? _limit;
    private volatile bool _isRejecting;

    /// <summary>
    /// This node, if its disk limits producers. They then stop as soon as its ledger finds that another program has taken the
    /// headroom.
    /// </summary>
    public VoterDisk? Local { private get; set; }

    /// <summary>The voter whose disk makes this node reject producers; null while it accepts them.</summary>
    public VoterDisk? FullDisk => _isRejecting ? _limit?.Voter : null;

    /// <summary>Whether the half of the reserve that dead letters and delayed messages may use has space left.</summary>
    public bool HasReserve => Volatile.Read(ref _bytes) + (_limit?.ReserveBytes ?? 0) > 0;

    /// <summary>Whether the last space is needed for the commands that free space, so that all others must be rejected.</summary>
    public bool IsDepleted => _limit is { IsDepleted: true };

    /// <summary>Takes the space for a batch.</summary>
    /// <param name="bytes">Its size in the log.</param>
    /// <param name="mayUseReserve">Whether it moves messages that were already acknowledged.</param>
    /// <returns>Null if it fits; otherwise the voter that lacks the space.</returns>
    public VoterDisk? Take(long bytes, bool mayUseReserve = false)
    {
        if (!mayUseReserve && FullDisk is { } full)
        {
            return full;
        }

        if (!mayUseReserve && space is { WasInReserve: true } && Local is { } local && space.Measure() is { HeadroomBytes: <= 0 } usage)
        {
            return local with { Disk = local.Disk! with { FreeBytes = usage.FreeBytes, ReserveBytes = usage.ReserveBytes } };
        }

        long left = Interlocked.Add(ref _bytes, -bytes);
        if (left >= 0 || _limit is not { } limit || (mayUseReserve && left + limit.ReserveBytes >= 0))
        {
            return null;
        }

        // Smaller batches are rejected from now on too, or they would overtake this one.
        Interlocked.Add(ref _bytes, bytes);
        _isRejecting = true;
        return limit.Voter;
    }

    /// <summary>Subtracts entries that are appended whether they fit or not.</summary>
    public void Charge(long bytes) => Interlocked.Add(ref _bytes, -bytes);

    /// <summary>Sets the budget from the latest reports. One thread at a time.</summary>
    /// <param name="voters">The voters that are reachable.</param>
    /// <param name="majority">The number of voters that must store an entry.</param>
    /// <param name="logBytes">The bytes of all entries that were ever appended, as in <see cref="PeerDisk.LogBytes"/>.</param>
    /// <param name="isBallastLow">Whether this node has used up much of its ballast.</param>
    /// <param name="isLeader">Whether this node is the leader. A follower's position also advances while it catches up.</param>
    public void Update(IReadOnlyList<VoterDisk> voters, int majority, long logBytes, bool isBallastLow, bool isLeader)
    {
        _reachedSince = voters.ToDictionary(
            voter => voter.Id, voter => isLeader ? _reachedSince.GetValueOrDefault(voter.Id, logBytes) : logBytes);
        bool hasMajority = voters.Count(voter => voter.Disk is not { IsExhausted: true }) >= majority;
        VoterDisk[] limiting =
        [
            .. voters
                .Select(voter => voter with { LagBytes = voter.Disk is { } disk ? CountLag(disk, logBytes, _reachedSince[voter.Id]) : 0 })
                .OrderBy(voter => (voter.Disk is { IsExhausted: true }, voter.IsFarBehind(logBytes), -BytesLeft(voter)))
                .Take(majority)
                .Where(voter => voter.HasLimit),
        ];
        if (limiting.MinBy(BytesLeft) is not { Disk: { } tightest } voter)
        {
            Volatile.Write(ref _bytes, Unlimited);
            _isRejecting = false;
            _limit = null;
            return;
        }

        long bytes = BytesLeft(voter);
        long withReserve = limiting.Min(each => BytesLeft(each) + (each.Disk!.ReserveBytesPerNode / 2));
        _limit = new Limit(voter, withReserve - bytes, !hasMajority && tightest.IsExhausted && isBallastLow);
        Volatile.Write(ref _bytes, bytes);

        // The gap between the two thresholds keeps writes from stopping and resuming with every measurement.
        if (bytes <= 0)
        {
            _isRejecting = true;
        }
        else if (bytes >= tightest.ReserveBytesPerNode / 4)
        {
            _isRejecting = false;
        }
    }

    private static long BytesLeft(VoterDisk voter) =>
        !voter.HasLimit ? Unlimited
        : voter.Disk!.IsExhausted ? -voter.Disk.ReserveBytesPerNode
        : voter.Disk.HeadroomBytes - voter.LagBytes;

    /// <summary>
    /// The entries that a voter has not applied yet will need space too. Retention may have removed most of the entries from before
    /// <paramref name="reachedSince"/>, so those count only up to four reserves.
    /// </summary>
    private static long CountLag(PeerDisk disk, long logBytes, long reachedSince)
    {
        long olderBytesMax = 4 * disk.ReserveBytesPerNode;
        long bytesMax = Math.Max(olderBytesMax, Math.Min(olderBytesMax + logBytes - reachedSince, LagBytesMax));
        return Math.Clamp(logBytes - disk.LogBytes, 0, bytesMax);
    }

    /// <param name="Voter">The voter with the least space.</param>
    /// <param name="ReserveBytes">How far below zero the batches that may use the reserve can take the budget.</param>
    /// <param name="IsDepleted">See <see cref="DiskBudget.IsDepleted"/>.</param>
    private sealed record Limit(VoterDisk Voter, long ReserveBytes, bool IsDepleted);
}

/// <summary>A voter and its latest report.</summary>
/// <param name="Id">The voter.</param>
/// <param name="Disk">Null if no request for it has succeeded lately.</param>
/// <param name="LagBytes">The space that <see cref="DiskBudget"/> counts for the entries that the voter has not applied yet.</param>
internal sealed record VoterDisk(NodeId Id, PeerDisk? Disk, long LagBytes = 0)
{
    public bool HasLimit => Disk is { IsExhausted: true } or { ReserveBytes: > 0 };

    /// <summary>Whether the voter lags so much that commits must not depend on it.</summary>
    public bool IsFarBehind(long logBytes) => Disk is { ReserveBytes: > 0 } && logBytes - Disk.LogBytes > 4 * Disk.ReserveBytesPerNode;
}
