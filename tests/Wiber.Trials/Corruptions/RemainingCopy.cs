using System.Buffers.Binary;

namespace Wiber.Trials.Corruptions;

/// <summary>
/// What a node's files still hold after at most one corruption. The state survives that in either the state store or the checkpoint.
/// </summary>
internal sealed record RemainingCopy(LogSurvey Before, LogSurvey After, Corruption? Corruption)
{
    /// <summary>The position of the range of entries in the footer of an archive file.</summary>
    private const int RangeBytesFromEnd = 48;
    private const int OwnerStampBytes = 64;

    /// <summary>Returns why the cluster may wait for an operator, or null if it must recover by itself.</summary>
    public static string? FindExemption(IReadOnlyList<RemainingCopy> copies)
    {

        if (copies.All(copy => copy.Corruption is { Kind: "members", Damage: not (Damage.Bit or Damage.Page) }))
        {
            return "the membership has no intact copy";
        }

        // Any entry that a majority had may have been acknowledged.
        long acknowledged = copies.Select(copy => copy.Before.Last).OrderDescending().ElementAt(copies.Count / 2);
        for (long index = 1; index <= acknowledged; index++)
        {
            if (!copies.Any(copy => copy.Has(index)))
            {
                return $"entry {index} has no intact copy";
            }
        }

        return null;
    }

    private static bool Covers(ReadOnlySpan<byte> file, long index)
    {
        ReadOnlySpan<byte> range = file[^(RangeBytesFromEnd + (file[^OwnerStampBytes..].StartsWith("WBROWNR1"u8) ? OwnerStampBytes : 0))..];
        return index > BinaryPrimitives.ReadInt64LittleEndian(range) && index <= BinaryPrimitives.ReadInt64LittleEndian(range[sizeof(long)..]);
    }

    /// <summary>A corrupt archive file counts as lost completely, and so do the files that an older manifest does not list.</summary>
    private bool Has(long index) => index >= Before.First ? After.Records.Any(record => record.Index == index) : Corruption switch
    {
        { Kind: Corruptor.Manifest, Damage: Damage.OlderCopy } => false,
        { Kind: Corruptor.Archive, Original: { Length: >= OwnerStampBytes + RangeBytesFromEnd } file } => !Covers(file, index),
        _ => true,
    };
}
