using System.Text.Json.Serialization;
using Wiber.Client.Backups;

namespace Wiber.Client.Api;

/// <summary>Describes the space that messages take on one node, and the state of the node's archive.</summary>
public sealed record StorageStatus
{
    /// <summary>Gets the estimated part of <see cref="DiskBytes"/> that holds readable messages.</summary>
    public long LiveBytes { get; init; }

    /// <summary>Gets the size of the log and the archive together.</summary>
    public long DiskBytes { get; init; }

    /// <summary>Gets the rest of <see cref="DiskBytes"/>, which a reclaim frees.</summary>
    public long ReclaimableBytes { get; init; }

    /// <summary>Gets the size of the log, without preallocated space.</summary>
    public long LogBytes { get; init; }

    /// <summary>Gets the size of the archive files.</summary>
    public long ArchiveBytes { get; init; }

    /// <summary>Gets the size of the state store and its copies, in addition to <see cref="DiskBytes"/>.</summary>
    public long StateBytes { get; init; }

    /// <summary>Gets the number of archive files.</summary>
    public int ArchiveFiles { get; init; }

    /// <summary>Gets the size of the sealed log segments that are not archived yet.</summary>
    public long BacklogBytes { get; init; }

    /// <summary>Gets the number of archive files that are lost or known to be corrupt.</summary>
    public int CorruptFiles { get; init; }

    /// <summary>Gets the offsets of up to 1,000 corrupt blocks that the node has failed to repair, or null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<LostOffsets>? CorruptOffsets { get; init; }

    /// <summary>Gets the number of log entries whose messages the node has yet to fetch from other nodes.</summary>
    public long MissingEntries { get; init; }

    /// <summary>Gets the bytes received from other nodes for the archive file that is being written.</summary>
    public long FetchedBytes { get; init; }

    /// <summary>Gets the log index of the last reclaim that the node has applied, or 0.</summary>
    public long ReclaimRequestedIndex { get; init; }

    /// <summary>Gets the log index of the last reclaim that the node has finished, or 0.</summary>
    public long ReclaimedIndex { get; init; }

    /// <summary>Gets a value indicating whether no part of the archive is missing or known to be corrupt.</summary>
    [JsonIgnore]
    public bool IsComplete => CorruptFiles == 0 && MissingEntries == 0;
}

/// <summary>Represents the response to a request to reclaim space.</summary>
/// <param name="Index">The log index of the request. See <see cref="StorageStatus.ReclaimedIndex"/>.</param>
internal sealed record ReclaimResponse(long Index);
