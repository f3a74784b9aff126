namespace Wiber.Node.Storage;

/// <summary>
/// The free space of a node's disk, and how much of it each kind of writer may use. Freeing space needs space, so the end of the
/// disk is a reserve that producers cannot use. Measurements are not cached: one takes microseconds. Thread-safe.
/// </summary>
/// <param name="folder">The node's folder.</param>
/// <param name="neighbors">Returns the folders of the other nodes on this machine.</param>
/// <param name="reserveBytes">Returns the configured reserve per node: null for the default, 0 for none.</param>
/// <param name="measure">Measures the file system of a folder.</param>
internal sealed class DiskSpace(string folder, Func<IEnumerable<string>> neighbors, Func<long?> reserveBytes, Func<string, Volume?> measure)
{
    private const long Mebibyte = 1024 * 1024;

    /// <summary>The default reserve of a node: a rewritten segment, the growth of its log files and of SQLite, and a margin.</summary>
    private const long DefaultReserveBytesMax = 256 * Mebibyte;

    private const long DefaultReserveBytesMin = 4 * Mebibyte;
    private const long SegmentBytesMin = 256 * 1024;

    /// <summary>Twice the size at which SQLite checkpoints its write-ahead log by default.</summary>
    private const long TightHeadroomBytes = 32 * Mebibyte;

    private readonly Ballast _ballast = new(folder);
    private volatile int _nodes;

    /// <summary>
    /// The bytes that background work that frees space, such as a rewrite, may write now. It includes most of the reserve.
    /// </summary>
    public long BackgroundBytes => Measure() is { ReserveBytes: > 0 } usage
        ? Math.Max(0, usage.FreeBytes - Math.Max(usage.ReserveBytes / 4, DiskUsage.ExhaustedBytes + Mebibyte)) / usage.Nodes
        : long.MaxValue;

    /// <summary>Whether the reserve is so near that files which grow for speed alone must stay small.</summary>
    public bool IsTight => Measure() is { ReserveBytes: > 0, HeadroomBytes: < TightHeadroomBytes };

    /// <summary>Whether producers are rejected, or about to be. Freeing space then takes priority over backups and followers.</summary>
    public bool IsAtReserve => Measure() is { ReserveBytes: > 0 } usage && usage.HeadroomBytes < usage.ReserveBytes / usage.Nodes / 4;

    /// <summary>Whether more than half of the ballast that a running node may release is gone.</summary>
    public bool IsBallastLow => _ballast.Bytes < (Ballast.FullBytes + Ballast.StartBytes) / 2;

    /// <summary>Measures the disk; null if its file system reports no size.</summary>
    public DiskUsage? Measure()
    {
        if (measure(folder) is not { } volume)
        {
            return null;
        }

        int nodes = _nodes > 0 ? _nodes : CountNodes(volume);
        long perNode = reserveBytes() ?? Math.Clamp(volume.TotalBytes / 10 / nodes, DefaultReserveBytesMin, DefaultReserveBytesMax);
        return new DiskUsage(volume.FreeBytes, volume.TotalBytes, perNode * nodes, nodes);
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
        return Math.Min(configuredBytes, Math.Max(Math.Max(usage.HeadroomBytes / 4, inReserve), SegmentBytesMin));
    }

    /// <summary>Frees a part of the ballast after a write found the disk full.</summary>
    /// <returns>True if the caller should retry the write immediately.</returns>
    public bool TryReleaseBallast() => _ballast.TryRelease(Ballast.StartBytes);

    /// <summary>Counts the nodes on the disk again, and restores the ballast if there is space.</summary>
    public void Maintain()
    {
        Volume? volume = measure(folder);
        if (volume is not null)
        {
            CountNodes(volume.Value);
        }

        if (volume is not { FreeBytes: < 2 * Ballast.FullBytes })
        {
            _ballast.Restore();
        }
    }

    /// <summary>Two disks of equal capacity count as one. That errs on the safe side, and needs no device numbers.</summary>
    private int CountNodes(Volume own) => _nodes = 1 + neighbors().Count(other => measure(other)?.TotalBytes == own.TotalBytes);
}

/// <summary>One measurement of a node's disk.</summary>
/// <param name="FreeBytes">The free space, including the reserve.</param>
/// <param name="TotalBytes">The capacity.</param>
/// <param name="ReserveBytes">The reserve of all nodes on the disk together; 0 if it is turned off.</param>
/// <param name="Nodes">The number of nodes on the disk.</param>
internal readonly record struct DiskUsage(long FreeBytes, long TotalBytes, long ReserveBytes, int Nodes)
{
    /// <summary>More than a step of the ballast frees, so that a release does not make the disk look usable.</summary>
    public const long ExhaustedBytes = 2 * 1024 * 1024;

    private const long LowBytesMax = 5L * 1024 * 1024 * 1024;

    /// <summary>The bytes that each node on the disk can write before the reserve; negative inside the reserve.</summary>
    public long HeadroomBytes => (FreeBytes - ReserveBytes) / Nodes;

    /// <summary>Whether it is time to warn: less than 10% of the disk, and less than 5 GiB, is left before the reserve.</summary>
    public bool IsLow => FreeBytes - ReserveBytes < Math.Min(TotalBytes / 10, LowBytesMax);

    /// <summary>Whether the reserve is gone too, which producers cannot cause.</summary>
    public bool IsExhausted => FreeBytes < Math.Min(ExhaustedBytes, ReserveBytes / 2);
}
