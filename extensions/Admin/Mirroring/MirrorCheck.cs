using System.Globalization;

namespace Wiber.Client.Mirroring;

/// <summary>Represents the result of comparing a partition with its mirror, up to the mirror's checkpoint.</summary>
public sealed record MirrorCheck
{
    /// <summary>Gets the topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the partition.</summary>
    public required int Partition { get; init; }

    /// <summary>Gets the number of messages present on both sides.</summary>
    public long Count { get; internal set; }

    /// <summary>Gets the number of those messages that differ in key, payload, headers or timestamp.</summary>
    public long DifferentCount { get; internal set; }

    /// <summary>Gets the number of messages missing from the target.</summary>
    public long MissingCount { get; internal set; }

    /// <summary>Gets the number of copies that are duplicated or out of order.</summary>
    public long RepeatedCount { get; internal set; }

    /// <summary>
    /// Gets the number of keys of a compacted topic that have a value on the target but not on the source, typically because
    /// their tombstones expired before they were copied.
    /// </summary>
    public long StaleCount { get; internal set; }

    /// <summary>Gets the number of offsets that the source removed before they were copied.</summary>
    public long ExpiredCount { get; internal set; }

    /// <summary>Gets the number of copies whose originals were deleted individually.</summary>
    public long DeletedCount { get; internal set; }

    /// <summary>Gets the number of source messages whose copies the target's retention has removed.</summary>
    public long TrimmedCount { get; internal set; }

    /// <summary>
    /// Gets the hexadecimal SHA-256 hash of the messages present on both sides. Identical messages produce the same hash.
    /// </summary>
    public string Hash { get; internal set; } = "";

    /// <summary>Gets the source offset of the first mismatch, or null if there is none.</summary>
    public long? FirstFault { get; internal set; }

    /// <summary>
    /// Gets a value indicating whether every mirrored message is present exactly once, in order and unchanged, unless it was
    /// removed from either side since.
    /// </summary>
    public bool IsRight => FirstFault is null;

    /// <summary>Gets a value indicating whether there is no mismatch, and no removal that made the two sides differ.</summary>
    public bool IsIdentical => IsRight && ExpiredCount + DeletedCount + TrimmedCount == 0;

    /// <summary>Describes the result in a few words, such as <c>identical</c> or <c>2 missing, first at 17</c>.</summary>
    public string Describe()
    {
        (long Count, string Text)[] findings =
        [
            (MissingCount, "missing"),
            (RepeatedCount, "repeated"),
            (DifferentCount, "different"),
            (StaleCount, "stale (key deleted on the source)"),
            (ExpiredCount, "expired before copying"),
            (DeletedCount, "deleted on the source only"),
            (TrimmedCount, "expired on the target only"),
        ];
        string text = string.Join(
            ", ",
            findings.Where(each => each.Count > 0)
                .Select(each => string.Create(CultureInfo.InvariantCulture, $"{each.Count} {each.Text}")));
        return IsIdentical ? "identical"
            : IsRight ? text
            : string.Create(CultureInfo.InvariantCulture, $"{text}, first at {FirstFault}");
    }
}
