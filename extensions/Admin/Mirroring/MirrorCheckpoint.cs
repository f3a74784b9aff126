using System.Text.Json.Serialization;

namespace Wiber.Admin.Mirroring;

/// <summary>
/// The progress of one partition, and the topics that its offsets belong to. It is stored as JSON on the target.
/// </summary>
internal sealed record MirrorCheckpoint
{
    /// <summary>The incarnation of the source topic.</summary>
    public required TopicIdentity Source { get; init; }

    /// <summary>The incarnation of the target topic, or null if the target does not report one.</summary>
    public string? TargetTopicId { get; init; }

    /// <summary>Identifies the source partition in the headers of its copies.</summary>
    public required string Tag { get; init; }

    /// <summary>The next source offset to copy.</summary>
    public long Next { get; init; }

    /// <summary>The source offset of the last message processed, or null if there was none.</summary>
    public long? LastOffset { get; init; }

    /// <summary>The <see cref="MirrorCopy.Fingerprint"/> of that message, which shows whether the source still has it.</summary>
    public string? LastHash { get; init; }

    /// <summary>The target offset before which there is no copy from this source.</summary>
    public long TargetStart { get; init; }

    /// <summary>The target offset before which untagged copies, written by release 0.2.0, are from this source.</summary>
    public long UntaggedEnd { get; init; }

    /// <summary>
    /// The target offset from which there may be copies that this checkpoint does not count yet. Null if copies and
    /// checkpoints are committed together.
    /// </summary>
    public long? TargetNext { get; init; }

    /// <summary>The number of offsets that the source removed before they were copied.</summary>
    public long ExpiredCount { get; init; }

    /// <summary>The last source message that was skipped because it is a copy from the target.</summary>
    public CopyMark? Returned { get; init; }

    /// <summary>Returns the source offset in a target message's headers, or null if they are not those of this mirror.</summary>
    public long? FindOriginal(Message message) =>
        message.Offset >= TargetStart && MirrorCopy.FindMark(message) is { } mark
        && (mark.Path.Length == 0 ? message.Offset < UntaggedEnd : mark.Path.EndsWith(Tag, StringComparison.Ordinal))
            ? mark.Offset
            : null;

    /// <summary>Returns the checkpoint after a source message.</summary>
    /// <param name="offset">Its source offset.</param>
    /// <param name="message">The message or its copy.</param>
    public MirrorCheckpoint After(long offset, Message message) =>
        this with { Next = offset + 1, LastOffset = offset, LastHash = MirrorCopy.Fingerprint(message) };
}

/// <summary>Records that a mirror has started to write to a topic. The last claim in the checkpoint topic wins.</summary>
/// <param name="Run">Identifies the running mirror.</param>
/// <param name="Number">Counts the claims of that mirror.</param>
/// <param name="TransactionalId">The id through which to fence it, or null if it writes without transactions.</param>
internal sealed record MirrorClaim(string Run, int Number, string? TransactionalId);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(MirrorCheckpoint))]
[JsonSerializable(typeof(MirrorClaim))]
internal sealed partial class CheckpointJsonContext : JsonSerializerContext;
