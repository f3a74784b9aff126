using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// Merges the archived entries that one or several cursors want into log order. A block is read only when its first entry would be
/// the next one.
/// </summary>
/// <param name="archive">The archive.</param>
/// <param name="last">The last entry to return.</param>
/// <param name="read">Reads a block.</param>
/// <param name="skip">Moves a cursor past messages that cannot match a filter; returns false if it did not move.</param>
internal sealed class ArchiveScanner(
    ArchiveView archive, LogIndex last, Func<BlockLocation, IReadOnlyList<ArchivedEntry>> read, Func<PartitionCursor, bool>? skip)
{
    private readonly PriorityQueue<Lane, LogIndex> _lanes = new();
    private Lane? _current;

    /// <inheritdoc cref="LogScanner.IsForCopy"/>
    public bool SkipsAudit { private get; init; }

    /// <summary>The cursor that wants <see cref="Entry"/>.</summary>
    public PartitionCursor Cursor => _current!.Cursor;

    /// <summary>The entry that <see cref="MoveNext"/> moved to.</summary>
    public ArchivedEntry Entry { get; private set; }

    /// <exception cref="ArchiveCorruptException">A part of the archive is missing.</exception>
    public void Add(PartitionCursor cursor) => Enqueue(new Lane(cursor));

    /// <exception cref="ArchiveCorruptException">A block is corrupt or missing.</exception>
    /// <exception cref="ObjectDisposedException">A file was replaced in the meantime.</exception>
    public bool MoveNext()
    {
        // The caller may have moved the cursor since the last call, so its next entry is chosen only now.
        if (_current is not null)
        {
            Enqueue(_current);
        }

        while (_lanes.TryDequeue(out _current, out _))
        {
            if (_current.Unread is not { } location)
            {
                Entry = _current.Entries[_current.Position++];
                return true;
            }

            if (skip?.Invoke(_current.Cursor) is not true)
            {
                _current.Load(Read(location, _current), location.Block.LastIndex);
            }

            Enqueue(_current);
        }

        return false;
    }

    private IReadOnlyList<ArchivedEntry> Read(BlockLocation location, Lane lane)
    {
        PartitionCursor cursor = lane.Cursor;
        try
        {
            IReadOnlyList<ArchivedEntry> entries = read(location);
            foreach (ArchiveGap gap in SkipsAudit ? [] : ArchiveAudit.FindInBlock(cursor.Partition, location, () => entries))
            {
                if (gap.Affects(lane.NextBlockFrom, LogIndex.Min(last, cursor.Bounds.LastIndex), cursor.Next))
                {
                    throw ArchiveView.Missing(gap.After, gap.Through);
                }
            }

            return entries;
        }
        catch (ArchiveCorruptException)
        {
            // The checksummed index proves which offsets the block held. If all are removed, a rewritten file would omit it too.
            if (cursor.Partition.CountRetained(Math.Max(location.Block.FirstOffset, cursor.Next), location.Block.EndOffset) > 0)
            {
                throw;
            }

            return [];
        }
    }

    private void Enqueue(Lane lane)
    {
        PartitionCursor cursor = lane.Cursor;
        LogIndex to = LogIndex.Min(last, cursor.Bounds.LastIndex);
        lane.Unread = null;
        if (cursor.IsDone)
        {
            return;
        }

        if (lane.FindWanted() is { } wanted)
        {
            if (wanted <= to)
            {
                _lanes.Enqueue(lane, wanted);
            }
        }
        else if (archive.Find(cursor.Partition.ArchiveKey, lane.NextBlockFrom, to, cursor.Next) is { } location)
        {
            lane.Unread = location;
            _lanes.Enqueue(lane, LogIndex.Max(location.Block.FirstIndex, lane.NextBlockFrom));
        }
    }

    /// <summary>The position of one cursor in the archive.</summary>
    private sealed class Lane(PartitionCursor cursor)
    {
        public PartitionCursor Cursor => cursor;

        /// <summary>The block to read next, after <see cref="Entries"/> is used up.</summary>
        public BlockLocation? Unread { get; set; }

        public IReadOnlyList<ArchivedEntry> Entries { get; private set; } = [];

        public int Position { get; set; }

        public LogIndex NextBlockFrom { get; private set; } = cursor.ScanIndex;

        public void Load(IReadOnlyList<ArchivedEntry> entries, LogIndex lastIndex) =>
            (Entries, Position, NextBlockFrom) = (entries, 0, lastIndex.Next);

        /// <summary>Moves to the next entry of the loaded block that the cursor wants, and returns its index.</summary>
        public LogIndex? FindWanted()
        {
            for (; Position < Entries.Count; Position++)
            {
                ArchivedEntry entry = Entries[Position];
                if (entry.Entry.Index >= cursor.ScanIndex && entry.EndOffset > cursor.Next)
                {
                    return entry.Entry.Index;
                }
            }

            return null;
        }
    }
}
