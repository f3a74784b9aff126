namespace Wiber.Client.Api;

/// <summary>The disk that holds a node's data.</summary>
public sealed record DiskStatus
{
    /// <summary>The free space, including the reserve.</summary>
    public long FreeBytes { get; init; }

    /// <summary>The capacity.</summary>
    public long TotalBytes { get; init; }

    /// <summary>The free space at which producers are rejected: the reserve of all nodes on this disk.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>Whether less than 10% of the disk, and less than 5 GiB, is left before the reserve.</summary>
    public bool Low { get; init; }

    /// <summary>
    /// The voter whose full disk makes this node reject producers, which may be another node; null while producers are accepted.
    /// The leader's value decides.
    /// </summary>
    public string? FullNode { get; init; }
}
