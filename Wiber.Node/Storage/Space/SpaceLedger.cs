using System.Numerics;

namespace Wiber.Node.Storage.Space;

/// <summary>
/// Owns the free space of a node's disk, and grants each byte once: to the log, to a <see cref="SpacePurpose"/>, or to metadata,
/// which alone may use the last quarter of the reserve. See "Disk reserve" in docs/internals/architecture.md. Thread-safe.
/// </summary>
/// <param name="measure">Measures the file system. That takes microseconds.</param>
/// <param name="reserveBytes">Returns the configured reserve per node: null for the default, 0 for none.</param>
/// <param name="disk">The folder for the ballast files; null to keep none.</param>
internal sealed class SpaceLedger(Func<Volume?> measure, Func<long?> reserveBytes, IDisk? disk = null)
{
    /// <summary>One part in this many of the default reserve fits into the ballast.</summary>
    public const int SmallWriteDivisor = 256;

    private const long Mebibyte = 1024 * 1024;
    private const long DefaultReserveBytesMin = 4 * Mebibyte;
    private const long DefaultReserveBytesMax = 256 * Mebibyte;
    private const long DefaultBallastBytes = 4 * Mebibyte;
    private const int BallastSteps = 8;
    private const long SegmentBytesMin = 256 * 1024;

    /// <summary>A file system allocates whole blocks, and some for its own bookkeeping.</summary>
    private const long RoundingBytes = 16 * 1024;

    private readonly Ballast? _metadataBallast = disk is null ? null : new(disk, StorageLayout.Spare);
    private readonly Ballast? _archiveBallast = disk is null ? null : new(disk, StorageLayout.ArchiveSpare);
    private readonly Lock _gate = new();
    private (long Current, long Previous) _grants;
    private long _reservedBytes;
    private long _lowestFreeBytes = long.MaxValue;
    private long _archiveBallastTarget;
    private volatile int _nodes;
    private volatile bool _wasInReserve;

    /// <summary>A ledger that grants everything, for offline work.</summary>
    public static SpaceLedger Unlimited => new(() => null, () => 0);

    /// <summary>Measures the file systems of the other nodes on this machine.</summary>
    public Func<IEnumerable<Volume?>> MeasureNeighbors { private get; init; } = () => [];

    /// <summary>The size of the ballast for metadata. A running node keeps a quarter of it for its next start.</summary>
    public long BallastBytes { private get; init; } = DefaultBallastBytes;

    /// <summary>Whether the log should wait for space instead of using up the reserve. A node assumes so at startup.</summary>
    public bool MayFallBehind { private get; set; } = true;

    /// <summary>Whether the cluster can commit again if this node stores a small backlog.</summary>
    public bool CompletesMajority { get; set; }

    /// <summary>Fault injection: makes the disk look as if another program had taken everything but a third of the reserve.</summary>
    public bool IsFilled { private get; set; }

    public SpaceLevel Level => Measure()?.Level ?? SpaceLevel.Normal;

    /// <summary>Whether the last measurement found no headroom. The log measures before each segment.</summary>
    public bool WasInReserve => _wasInReserve;

    /// <summary>Whether more than half of the ballast that a running node may release is gone.</summary>
    public bool IsBallastLow => _metadataBallast?.Bytes < BallastBytes * 5 / BallastSteps;

    /// <summary>Limits segments and archive files on a small disk, so that a copy of one fits into a quarter of the reserve.</summary>
    public long FileBytesMax => Measure() is { ReserveBytes: > 0 } usage ? usage.TotalBytes / usage.Nodes / 64 : long.MaxValue;

    /// <summary>Frees some space for a node that could not start. Returns false if none is left.</summary>
    public static bool TryFreeForStart(string folder) =>
        Directory.Exists(folder)
        && new Ballast(new PhysicalDisk(folder), StorageLayout.Spare).TryRelease(DefaultBallastBytes / BallastSteps);

    /// <summary>Measures the disk; null if its file system reports no size.</summary>
    public DiskUsage? Measure()
    {
        DiskUsage? usage = null;
        if (measure() is { } volume)
        {
            int nodes = _nodes > 0 ? _nodes : CountNodes(volume);
            long perNode = reserveBytes() ?? Math.Clamp(volume.TotalBytes / 10 / nodes, DefaultReserveBytesMin, DefaultReserveBytesMax);
            long freeBytes = IsFilled ? Math.Min(volume.FreeBytes, perNode * nodes / 3) : volume.FreeBytes;
            usage = new DiskUsage(freeBytes, volume.TotalBytes, perNode * nodes, nodes);
        }

        _wasInReserve = usage is { ReserveBytes: > 0, HeadroomBytes: <= 0 };
        return usage;
    }

    /// <summary>
    /// Returns the bytes by which a leader may grow this node's log; negative inside the reserve. The grant cannot be recalled, so
    /// it leaves out half of the headroom past the size of one reserve, for rewrites and the state store.
    /// </summary>
    public long GrantToLog(DiskUsage usage)
    {
        lock (_gate)
        {
            long headroom = usage.HeadroomBytes - _reservedBytes;
            long bytes = headroom - (Math.Max(0, headroom - usage.ReserveBytesPerNode) / 2);
            _grants.Current = Math.Max(_grants.Current, bytes);
            return bytes;
        }
    }

    /// <summary>Ends the grants from before the previous call. The interval must be at least the lifetime of a grant.</summary>
    public void ExpireGrants()
    {
        lock (_gate)
        {
            _grants = (0, _grants.Current);
        }
    }

    /// <summary>The largest reservation that would succeed now.</summary>
    public long Available(SpacePurpose purpose) =>
        Measure() is { ReserveBytes: > 0 } usage && FindBallast(purpose) is var ballast
            ? FindShare(usage, purpose, ballast) + ballast
            : long.MaxValue;

    /// <summary>Reserves space, or returns null. Dispose the reservation after the write, which measurements then include.</summary>
    public IDisposable? TryReserve(SpacePurpose purpose, long bytes)
    {
        DiskUsage? measured = Measure();
        long ballast = FindBallast(purpose);
        long missing;
        lock (_gate)
        {
            missing = measured is { ReserveBytes: > 0 } usage ? bytes - FindShare(usage, purpose, ballast) : 0;
            if (missing > ballast)
            {
                return null;
            }

            _reservedBytes += bytes;
        }

        if (missing > 0)
        {
            _archiveBallast!.TryRelease(missing + RoundingBytes);
        }

        return new Reservation(this, bytes);
    }

    /// <summary>Reserves space, as <see cref="TryReserve"/> does.</summary>
    /// <exception cref="DiskFullException">The space is not available for this purpose.</exception>
    public IDisposable Reserve(SpacePurpose purpose, long bytes) => TryReserve(purpose, bytes)
        ?? throw new DiskFullException($"not enough disk space to write {bytes} bytes: the rest is reserved") { IsDenied = true };

    /// <summary>
    /// Reserves space for messages in the log, or for a received snapshot. If the cluster needs this node, they get more, or count as
    /// metadata, because no delete can be committed before them.
    /// </summary>
    /// <param name="bytes">The space to allocate.</param>
    /// <param name="pendingBytes">The size of the whole write that needs it.</param>
    /// <exception cref="DiskFullException">The node must fall behind.</exception>
    public IDisposable? ReserveForLog(long bytes, long pendingBytes) =>
        !MayFallBehind || (CompletesMajority && pendingBytes <= Measure()?.ReserveBytesPerNode / SmallWriteDivisor)
            ? null
            : Reserve(CompletesMajority ? SpacePurpose.CompleteMajority : SpacePurpose.Replicate, bytes);

    /// <summary>Runs a write without which the node could not free space. On a full disk, it releases ballast and retries.</summary>
    public TResult WriteMetadata<TState, TResult>(TState state, Func<TState, TResult> write)
    {
        while (true)
        {
            try
            {
                return write(state);
            }
            catch (Exception exception) when (exception is IDiskFullError { IsDenied: false })
            {
                if (_metadataBallast?.TryRelease(BallastBytes / BallastSteps, keptBytes: BallastBytes / 4) != true)
                {
                    throw;
                }
            }
        }
    }

    /// <summary>
    /// The size of the next segment. A segment is preallocated, and the active one cannot be deleted, so segments shrink as the
    /// disk fills: otherwise one allocation could take the whole reserve.
    /// </summary>
    public long NextSegmentBytes(long configuredBytes)
    {
        if (Measure() is not { ReserveBytes: > 0 } usage)
        {
            return configuredBytes;
        }

        long inReserve = Math.Min(usage.FreeBytes, usage.ReserveBytes) / usage.Nodes / 16;
        return Math.Min(Math.Min(configuredBytes, FileBytesMax), Math.Max(Math.Max(usage.HeadroomBytes / 4, inReserve), SegmentBytesMin));
    }

    /// <summary>Counts the nodes on the disk again, and restores the ballast for metadata if there is space.</summary>
    public void Maintain()
    {
        Volume? volume = measure();
        if (volume is not null)
        {
            CountNodes(volume.Value);
        }

        if ((volume is null || volume.Value.FreeBytes >= 2 * BallastBytes) && _metadataBallast?.Bytes < BallastBytes)
        {
            _metadataBallast.Grow(BallastBytes);
        }
    }

    /// <summary>Sizes the archiver's ballast for the copy of one file. A disk that is far from full has none.</summary>
    /// <param name="findLargestFile">Returns the size of the largest segment or archive file.</param>
    public void PrepareReclaim(Func<long> findLargestFile)
    {
        // Powers of two keep a growing segment from resizing the file at every call.
        long target = Measure() is { } usage && usage.FreeBytes - usage.ReserveBytes < DiskUsage.LowBytesMax
            ? Math.Min(usage.ReserveBytesPerNode / 2, (long)BitOperations.RoundUpToPowerOf2((ulong)(findLargestFile() * 9 / 8)))
            : 0;
        Volatile.Write(ref _archiveBallastTarget, target);
        long missing = (target - _archiveBallast?.Bytes) ?? 0;
        if (missing < 0 && Measure()?.HeadroomBytes > -missing)
        {
            _archiveBallast!.TryRelease(-missing);
        }
        else if (missing > 0 && Measure()?.HeadroomBytes >= missing)
        {
            using IDisposable? reservation = TryReserve(SpacePurpose.Rewrite, missing);
            if (reservation is not null)
            {
                _archiveBallast!.Grow(target);
            }
        }
    }

    private long FindBallast(SpacePurpose purpose) => purpose == SpacePurpose.Reclaim ? _archiveBallast?.Bytes ?? 0 : 0;

    /// <summary>The part of the free space that a purpose can use.</summary>
    private long FindShare(DiskUsage usage, SpacePurpose purpose, long ballastBytes)
    {
        lock (_gate)
        {
            long reserve = usage.ReserveBytesPerNode;
            long free = usage.FreeBytes / usage.Nodes;
            long forMessages = free - (reserve / 2);
            long granted = Math.Clamp(forMessages, 0, Math.Max(_grants.Current, _grants.Previous) + (reserve / 2));

            // A reclaim may reuse what it has freed, even inside the part for metadata: that leaves the disk no fuller than it was.
            _lowestFreeBytes = forMessages >= 0 ? free : Math.Min(_lowestFreeBytes, free);
            long releasedBallast = Math.Clamp(Volatile.Read(ref _archiveBallastTarget) - ballastBytes, 0, granted);
            long share = purpose switch
            {
                SpacePurpose.Replicate => forMessages,
                SpacePurpose.CompleteMajority => free - (reserve / 4),
                SpacePurpose.Rewrite => free - granted - (reserve / 4),
                _ => free - granted + releasedBallast - Math.Min(_lowestFreeBytes, reserve / 4),
            };
            return Math.Max(0, share - _reservedBytes);
        }
    }

    /// <summary>Two disks of equal capacity count as one. That errs on the safe side, and needs no device numbers.</summary>
    private int CountNodes(Volume own) => _nodes = 1 + MeasureNeighbors().Count(other => other?.TotalBytes == own.TotalBytes);

    private sealed class Reservation(SpaceLedger ledger, long bytes) : IDisposable
    {
        public void Dispose()
        {
            lock (ledger._gate)
            {
                ledger._reservedBytes -= bytes;
            }
        }
    }
}
