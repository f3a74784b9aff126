using System.Buffers.Binary;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// An open segment file. Which of its bytes are part of the log is not known here but in the <see cref="SegmentSpan"/>.
/// </summary>
internal sealed class Segment : IDisposable
{
    private readonly string _root;

    /// <summary>Readers may still use these after <see cref="Restore"/>.</summary>
    private readonly List<IDiskFile> _unlinked = [];
    private readonly Lock _checking = new();
    private volatile Action? _check;

    private Segment(IDisk disk, SegmentHeader header, IDiskFile file)
    {
        _root = disk.Root;
        Header = header;
        File = file;
        Capacity = file.Length;
        Positions = new PositionTable(First);
    }

    public SegmentHeader Header { get; }

    public IDiskFile File { get; private set; }

    public PositionTable Positions { get; }

    public LogIndex First => Header.Previous.Index.Next;

    public string Path => StorageLayout.SegmentPath(First);

    /// <summary>For messages to people.</summary>
    public string FullName => $"{_root}/{Path}";

    /// <summary>The length of the file: records that would end behind it need another segment.</summary>
    public long Capacity { get; private set; }

    /// <summary>Up to here the file was written since it is open, with zeros behind the log's part.</summary>
    public long FilledTo { get; set; }

    /// <summary>False if the content is only known from the headers around it, and nothing of it has been read.</summary>
    public bool IsChecked => _check is null;

    /// <summary>A segment that is whole and on the disk, but under a temporary name until <see cref="Install"/>.</summary>
    public static Segment Prepare(IDisk disk, SegmentHeader header, long bytes)
    {
        IDiskFile file = disk.Create(TemporaryPath(header), bytes);
        try
        {
            file.Write([header.ToBytes()], 0);
            file.Sync();
            return new Segment(disk, header, file);
        }
        catch (DiskFullException)
        {
            file.Dispose();
            disk.Delete(TemporaryPath(header));
            throw;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <exception cref="StorageException">The file is not what its name says, or its header is damaged.</exception>
    public static Segment Open(IDisk disk, LogIndex first, LogStoreOptions options)
    {
        string path = StorageLayout.SegmentPath(first);
        string name = $"{disk.Root}/{path}";
        IDiskFile file = disk.Open(path);
        try
        {
            byte[] bytes = new byte[SegmentHeader.Bytes];
            int read = file.Read(bytes, 0);
            SegmentHeader header = SegmentHeader.Read(name, bytes.AsSpan(0, read));
            if (header.Group != options.Group)
            {
                throw new StorageException(
                    $"{name}: the segment belongs to Raft group {header.Group}, not to group {options.Group}; "
                    + "check the node's data folder");
            }

            if (header.Previous.Index.Next != first)
            {
                throw StorageException.Corrupt(
                    $"{name}: corrupt: its header specifies first entry {header.Previous.Index.Next}, "
                    + "which does not match the file name");
            }

            return new Segment(disk, header, file);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Gives a prepared segment its name: from here on the log continues in it, whatever another file holds behind its first
    /// index.
    /// </summary>
    public void Install(IDisk disk)
    {
        disk.Rename(TemporaryPath(Header), Path);
        disk.SyncFolder(StorageLayout.LogFolder);
    }

    /// <summary>Puts the check of the content off until somebody reads it.</summary>
    /// <param name="check">Reads all of it, fills <see cref="Positions"/>, and throws if it is not as it should be.</param>
    public void CheckLater(Action check) => _check = check;

    /// <summary>Checks the content if that was put off; before that nothing of it may be used.</summary>
    /// <exception cref="StorageException">Damage.</exception>
    public void Check()
    {
        if (_check is null)
        {
            return;
        }

        lock (_checking)
        {
            _check?.Invoke();
            _check = null;
        }
    }

    /// <summary>Takes a prepared segment back.</summary>
    public void Abandon(IDisk disk)
    {
        Dispose();
        disk.Delete(TemporaryPath(Header));
    }

    /// <summary>Cuts off everything behind the log's part, durably. Nothing is written into the segment after that.</summary>
    public void Seal(long end)
    {
        if (Capacity > end)
        {
            File.Shrink(end);
            File.Sync();
            Capacity = end;
        }
    }

    public void Delete(IDisk disk)
    {
        Dispose();
        disk.Delete(Path);
        disk.SyncFolder(StorageLayout.LogFolder);
    }

    /// <summary>Copies the open file back to its path, after another program has deleted or replaced it there.</summary>
    public void Restore(IDisk disk)
    {
        IDiskFile copy = disk.Create(TemporaryPath(Header), Capacity);
        try
        {
            var window = new FileWindow(File);
            for (long position = 0; window.At(position, 1) is { IsEmpty: false } bytes; position += bytes.Length)
            {
                copy.Write([bytes], position);
            }

            copy.Shrink(Capacity);
            copy.Sync();
            Install(disk);
        }
        catch
        {
            copy.Dispose();
            throw;
        }

        _unlinked.Add(File);
        File = copy;
    }

    public void Dispose()
    {
        File.Dispose();
        _unlinked.ForEach(file => file.Dispose());
    }

    private static string TemporaryPath(SegmentHeader header) =>
        StorageLayout.SegmentPath(header.Previous.Index.Next) + StorageLayout.TemporarySuffix;
}

/// <summary>What one segment holds of the log; only whole segments can be removed.</summary>
/// <param name="First">Its first entry.</param>
/// <param name="Last">Its last durable entry; the one before the first if there is none yet.</param>
/// <param name="Bytes">The bytes up to the end of that entry. The last segment's file is longer, with space reserved.</param>
internal readonly record struct SegmentExtent(LogIndex First, LogIndex Last, long Bytes);

/// <summary>The part of a segment that belongs to the log.</summary>
/// <param name="Segment">The file.</param>
/// <param name="Last">Its last entry that does; the one before the first if none does.</param>
/// <param name="End">The byte at which that entry ends.</param>
internal readonly record struct SegmentSpan(Segment Segment, LogIndex Last, long End)
{
    public LogIndex First => Segment.First;

    /// <summary>The size of the records after an entry. A segment that has not been read yet counts whole.</summary>
    public long BytesAfter(LogIndex index) => index >= Last || Last < First ? 0
        : End - (index >= First && Segment.IsChecked ? Segment.Positions.PositionOf(index.Next) : SegmentHeader.Bytes);
}

/// <summary>
/// The 64 bytes in front of a segment's records. Little-endian:
/// <code>
///  0 magic "WBRSEGM1"   8 u32 version   12 u32 group
/// 16 u64 index         24 u64 term      32 u32 header checksum: of the entry before the first one
/// 36 u32 1 if the log begins here, whatever lies in front, else 0
/// 40 u64 number of the first write into this segment
/// 48 u64 index of the membership in force at the entry before the first one, 0 if that is not known
/// 56 zeros             60 u32 CRC-32C of bytes 0 to 59
/// </code>
/// </summary>
internal readonly record struct SegmentHeader(
    uint Group, LogLink Previous, ulong FirstWrite, bool BeginsLog = false, LogIndex MembershipIndex = default)
{
    public const int Bytes = 64;

    private const int ChecksumOffset = 60;

    private static ReadOnlySpan<byte> Magic => "WBRSEGM1"u8;

    public byte[] ToBytes()
    {
        byte[] target = new byte[Bytes];
        Magic.CopyTo(target);
        BinaryPrimitives.WriteUInt32LittleEndian(target.AsSpan(8), StorageLayout.FormatVersion);
        BinaryPrimitives.WriteUInt32LittleEndian(target.AsSpan(12), Group);
        BinaryPrimitives.WriteUInt64LittleEndian(target.AsSpan(16), Previous.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(target.AsSpan(24), Previous.Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target.AsSpan(32), Previous.Checksum);
        BinaryPrimitives.WriteUInt32LittleEndian(target.AsSpan(36), BeginsLog ? 1u : 0u);
        BinaryPrimitives.WriteUInt64LittleEndian(target.AsSpan(40), FirstWrite);
        BinaryPrimitives.WriteUInt64LittleEndian(target.AsSpan(48), MembershipIndex.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target.AsSpan(ChecksumOffset), Crc32C.Compute(target.AsSpan(0, ChecksumOffset)));
        return target;
    }

    /// <exception cref="StorageException">Damage, or another format version.</exception>
    public static SegmentHeader Read(string file, ReadOnlySpan<byte> source)
    {
        if (source.Length < Bytes || !source.StartsWith(Magic))
        {
            throw StorageException.Corrupt($"{file}: corrupt: it does not begin with the magic bytes of a log segment");
        }

        if (Crc32C.Compute(source[..ChecksumOffset]) != BinaryPrimitives.ReadUInt32LittleEndian(source[ChecksumOffset..]))
        {
            throw StorageException.Corrupt($"{file}: corrupt: checksum mismatch in the segment header");
        }

        // Every format has its checksum in this place, so only an intact header can be of another one.
        StorageLayout.CheckVersion(file, BinaryPrimitives.ReadUInt32LittleEndian(source[8..]));
        return new SegmentHeader(
            BinaryPrimitives.ReadUInt32LittleEndian(source[12..]),
            new LogLink(
                new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(source[16..])),
                new Term(BinaryPrimitives.ReadUInt64LittleEndian(source[24..])),
                BinaryPrimitives.ReadUInt32LittleEndian(source[32..])),
            BinaryPrimitives.ReadUInt64LittleEndian(source[40..]),
            BinaryPrimitives.ReadUInt32LittleEndian(source[36..]) != 0,
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(source[48..])));
    }
}
