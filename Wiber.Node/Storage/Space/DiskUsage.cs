namespace Wiber.Node.Storage.Space;

/// <summary>One measurement of a node's disk.</summary>
/// <param name="FreeBytes">The free space, including the reserve.</param>
/// <param name="TotalBytes">The capacity.</param>
/// <param name="ReserveBytes">The reserve of all nodes on the disk together; 0 if it is turned off.</param>
/// <param name="Nodes">The number of nodes on the disk.</param>
internal readonly record struct DiskUsage(long FreeBytes, long TotalBytes, long ReserveBytes, int Nodes)
{
    /// <summary>A disk with more headroom is never low.</summary>
    public const long LowBytesMax = 5L * 1024 * 1024 * 1024;

    private const long ExhaustedBytesMax = 2 * 1024 * 1024;

    public long ReserveBytesPerNode => ReserveBytes / Nodes;

    /// <summary>The bytes that each node on the disk can write before the reserve; negative inside the reserve.</summary>
    public long HeadroomBytes => (FreeBytes - ReserveBytes) / Nodes;

    /// <summary>A sixth of the smallest default reserve is more than one step of the ballast, which so cannot end an exhaustion.</summary>
    public SpaceLevel Level =>
        FreeBytes < Math.Min(ExhaustedBytesMax, ReserveBytes / 6) ? SpaceLevel.Exhausted
        : HeadroomBytes < ReserveBytesPerNode / 4 ? SpaceLevel.Reserve
        : FreeBytes - ReserveBytes < Math.Min(TotalBytes / 10, LowBytesMax) ? SpaceLevel.Low
        : SpaceLevel.Normal;

    public bool IsLow => Level >= SpaceLevel.Low;
}

/// <summary>How short of space a node is. Each level includes the previous ones.</summary>
internal enum SpaceLevel
{
    Normal,

    /// <summary>Less than 10% of the disk, and less than 5 GiB, is left before the reserve. The node warns.</summary>
    Low,

    /// <summary>The headroom is used up, or nearly. Freeing space takes priority over backups and followers.</summary>
    Reserve,

    /// <summary>The reserve is gone too, which producers cannot cause.</summary>
    Exhausted,
}
