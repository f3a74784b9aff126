using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Repair;

/// <summary>A segment that is known only by its name, because any of its bytes may be corrupt.</summary>
/// <param name="Path">The file.</param>
/// <param name="First">Its first entry.</param>
/// <param name="Last">The entry before the next segment. Later records were truncated.</param>
internal sealed record SegmentFile(string Path, LogIndex First, LogIndex Last)
{
    /// <summary>The segments of a folder, oldest first.</summary>
    public static List<SegmentFile> List(IDisk disk, string folder)
    {
        var found = new List<SegmentFile>();
        foreach (string name in disk.ListIfPresent(folder).OrderDescending(StringComparer.Ordinal))
        {
            if (StorageLayout.TryReadSegmentName(name, out LogIndex first) && first > LogIndex.Zero)
            {
                found.Add(new SegmentFile($"{folder}/{name}", first, found is [.., var next] ? next.First.Previous : LogIndex.MaxValue));
            }
        }

        found.Reverse();
        return found;
    }

    public TolerantFile Open(IDisk disk) => new(disk.Open(Path));

    /// <summary>Returns null if the header is corrupt or unreadable.</summary>
    /// <exception cref="StorageException">A newer release wrote the file.</exception>
    public SegmentHeader? ReadHeader(IDisk disk)
    {
        using TolerantFile file = Open(disk);
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        try
        {
            SegmentHeader header = SegmentHeader.Read($"{disk.Root}/{Path}", bytes[..file.Read(bytes, 0)]);
            return header.Previous.Index.Next == First ? header : null;
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            return null;
        }
    }

    public IEnumerable<ScannedRecord> Scan(IDiskFile file, uint group) =>
        new RecordScan(new FileWindow(file), group) { Last = Last }.From(SegmentHeader.Bytes, First);

    /// <summary>The write number of the first intact mark at or after a byte, given an earlier write of the log.</summary>
    public ulong FindWrite(IDiskFile file, uint group, long position, ulong earlier) =>
        earlier + (Scan(file, group).FirstOrDefault(each => each.Position >= position && each.Mark is not null)?.Mark?.WritesAfter(earlier) ?? 0);
}
