using System.Text.Json.Serialization;
using Wiber.Client.Backups;

namespace Wiber.Platform.Backups;

/// <summary>Describes a backup. It is stored as JSON in the first frame.</summary>
internal sealed record BackupManifest
{
    /// <summary>Gets the cluster name.</summary>
    public required string Cluster { get; init; }

    /// <summary>
    /// Gets the ID that distinguishes the cluster from others of its name, including those restored from it. It is null after a salvage,
    /// or if the node did not record it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ClusterId { get; init; }

    /// <summary>Gets the ID of the node that the backup was taken from.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the version of that node.</summary>
    public required string WiberVersion { get; init; }

    /// <summary>Gets the time at which the backup started, by the node's clock.</summary>
    public required DateTimeOffset CreatedAt { get; init; }

    /// <summary>Gets the index of the entry that precedes the first log entry in the backup.</summary>
    public required ulong PreviousIndex { get; init; }

    /// <summary>Gets the term of the preceding entry.</summary>
    public required ulong PreviousTerm { get; init; }

    /// <summary>Gets the header checksum of the preceding entry, to which the first entry is chained.</summary>
    public required uint PreviousChecksum { get; init; }

    /// <summary>Gets the index of the last log entry. The backup represents the cluster as of this entry.</summary>
    public required ulong LastIndex { get; init; }

    /// <summary>Gets the term of the last entry.</summary>
    public required ulong LastTerm { get; init; }

    /// <summary>Gets the last log index included in the state store. Later entries are replayed on restore.</summary>
    public required ulong StateIndex { get; init; }

    /// <summary>Gets the hash of all entries applied up to that index, as 16 hexadecimal digits.</summary>
    public required string StateHash { get; init; }

    /// <summary>Gets the size in bytes of the state frames, which contain the state store and then the archive.</summary>
    public required long StateBytes { get; init; }

    /// <summary>Gets the number of bytes in <see cref="StateBytes"/> that belong to the archive.</summary>
    public long ArchiveBytes { get; init; }

    /// <summary>Gets the number of archive files.</summary>
    public int ArchiveFileCount { get; init; }

    /// <summary>Gets the offsets that a salvage could not recover, or null if the backup was not salvaged.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<LostOffsets>? Lost { get; init; }

    /// <summary>Whether its numbers can belong to one log.</summary>
    internal bool IsPlausible =>
        Cluster.Length > 0
        && Node.Length > 0
        && StateBytes > ArchiveBytes
        && ArchiveBytes >= 0
        && ArchiveFileCount >= 0
        && PreviousIndex <= StateIndex
        && StateIndex <= LastIndex
        && PreviousTerm <= LastTerm
        && ulong.TryParse(
            StateHash,
            System.Globalization.NumberStyles.AllowHexSpecifier,
            System.Globalization.CultureInfo.InvariantCulture,
            out _);
}

/// <summary>Provides source-generated JSON serialization for backup metadata.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(BackupManifest))]
[JsonSerializable(typeof(BackupSummary))]
internal sealed partial class BackupJsonContext : JsonSerializerContext;
