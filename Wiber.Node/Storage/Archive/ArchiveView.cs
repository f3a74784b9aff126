using System.Collections.Immutable;
using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Archive;

/// <summary>The archive at one moment. It is immutable, so readers need no lock.</summary>
/// <param name="Through">The archive holds every live message up to this entry.</param>
/// <param name="Files">The files in log order.</param>
/// <param name="Cache">The cache of decoded blocks.</param>
internal sealed record ArchiveView(LogIndex Through, ImmutableArray<ArchiveFile> Files, BlockCache Cache)
{
    public static readonly ArchiveView Empty = new(LogIndex.Zero, [], new BlockCache());

    /// <inheritdoc cref="ArchiveMarks"/>
    public ArchiveMarks Marks { get; init; }

    /// <summary>
    /// The live messages that the files are known to lack. They are not saved, because every start finds them again.
    /// </summary>
    public ImmutableArray<ArchiveGap> Gaps { get; init; } = [];

    /// <summary>Whether the files' indexes await the audit, as after a start or a fetch. Until then, the state may lag.</summary>
    public bool NeedsAudit { get; init; }

    /// <summary>Whether nothing up to <see cref="Through"/> is known to be missing or corrupt.</summary>
    public bool IsIntact => Gaps.IsEmpty && Files.All(file => file.Corruption is null);

    /// <summary>The number of files that are lost, are known to be corrupt, or have a gap.</summary>
    public int CorruptFiles => Files
        .Where(file => file.Corruption is not null)
        .Select(file => (file.Listed.After, file.Listed.Through))
        .Union(Gaps.Select(gap => Align(gap.After, gap.Through)))
        .Count();

    /// <summary>The total size of the files.</summary>
    public long Bytes => Files.Sum(file => file.Listed.Bytes);

    /// <summary>The part of the archive that belongs with a log. A node that is catching up has fetched files past its end.</summary>
    /// <param name="previous">The entry before the log's first one.</param>
    /// <param name="last">The log's last entry.</param>
    public ArchiveView Within(LogIndex previous, LogIndex last)
    {
        if (Through <= last)
        {
            return this;
        }

        int count = CountBefore(last.Next);
        LogIndex through = LogIndex.Max(previous, count > 0 ? Files[count - 1].Listed.Through : LogIndex.Zero);
        through = count < Files.Length ? LogIndex.Min(through, Files[count].Listed.After) : through;
        return this with { Through = through, Files = Files[..count] };
    }

    public ArchiveManifest ToManifest() => new(Through, [.. Files.Select(file => file.Listed)], Marks);

    /// <summary>Extends a range of the log to the files that overlap it.</summary>
    public (LogIndex After, LogIndex Through) Align(LogIndex after, LogIndex through) =>
        Files.Select(file => file.Listed).Where(file => file.After < through && file.Through > after).Aggregate(
            (After: after, Through: through),
            (range, file) => (LogIndex.Min(range.After, file.After), LogIndex.Max(range.Through, file.Through)));

    /// <summary>
    /// Finds the first block of a partition that overlaps the entries from <paramref name="from"/> to <paramref name="to"/> and
    /// ends after <paramref name="offset"/>; null if there is none.
    /// </summary>
    /// <exception cref="ArchiveCorruptException">A part of the archive that could contain the block is missing.</exception>
    public BlockLocation? Find(ArchivedPartition partition, LogIndex from, LogIndex to, long offset)
    {
        if (from > to)
        {
            return null;
        }

        BlockLocation? found = FindBlock(partition, from, to, offset);
        foreach (ArchiveGap gap in Gaps)
        {
            if (gap.Partition == partition && gap.Affects(from, to, offset) && !(found?.Block.EndOffset <= gap.FirstOffset))
            {
                throw Missing(gap.After, gap.Through);
            }
        }

        return found;
    }

    /// <summary>The number of files that end before an entry.</summary>
    public int CountBefore(LogIndex index)
    {
        int low = 0;
        int high = Files.Length;
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            (low, high) = Files[middle].Listed.Through < index ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    public static ArchiveCorruptException Missing(LogIndex after, LogIndex through) => new(
        $"log entries {after.Next} to {through} are missing from the archive, which stores this node's older messages; "
        + "the node fetches them from other nodes");

    private BlockLocation? FindBlock(ArchivedPartition partition, LogIndex from, LogIndex to, long offset)
    {
        for (int position = CountBefore(from); position < Files.Length && Files[position].Listed.After < to; position++)
        {
            ArchiveFile file = Files[position];
            file.ThrowIfLost();
            int slot = file.Seek(partition, from, offset);
            if (slot < file.Blocks.Length && file.Blocks[slot].Partition == partition)
            {
                return file.Blocks[slot].FirstIndex <= to ? new BlockLocation(file, slot) : null;
            }
        }

        return to <= Through ? null : throw Missing(Through, to);
    }
}

/// <summary>A block in a file.</summary>
internal readonly record struct BlockLocation(ArchiveFile File, int Slot)
{
    public ArchiveBlock Block => File.Blocks[Slot];
}
