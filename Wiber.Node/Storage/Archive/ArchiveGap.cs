using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Archive;

/// <summary>Offsets that the archive lacks, although some are live, and the log entries that had them.</summary>
internal readonly record struct ArchiveGap(
    ArchivedPartition Partition, long FirstOffset, long EndOffset, LogIndex After, LogIndex Through)
{
    /// <summary>Whether a scan of these entries, which starts at this offset, would skip the gap.</summary>
    public bool Affects(LogIndex from, LogIndex to, long offset) => offset < EndOffset && from <= Through && to > After;
}

/// <summary>The gaps inside the blocks of a file, which its index does not show. Thread-safe.</summary>
internal sealed class BlockGaps(int blockCount)
{
    private readonly ArchiveGap[]?[] _gaps = new ArchiveGap[]?[blockCount];
    private bool _hasNew;

    /// <summary>The gaps of a block; null if it was not audited.</summary>
    public ArchiveGap[]? this[int slot]
    {
        get => Volatile.Read(ref _gaps[slot]);
        set
        {
            if (Interlocked.Exchange(ref _gaps[slot], value) is null && value is [_, ..])
            {
                Volatile.Write(ref _hasNew, true);
            }
        }
    }

    /// <summary>Returns whether a gap was found since the previous call.</summary>
    public bool TakeNew() => Interlocked.Exchange(ref _hasNew, false);
}
