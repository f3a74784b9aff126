using System.Buffers.Binary;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// The last entry that a member has synced. Without it, a log that has lost its end looks like a torn write. The mark is a lower
/// bound, so advancing it needs no sync, and an invalid one is ignored. After a graceful stop it is final: the log ends exactly there.
/// </summary>
/// <param name="disk">The data folder.</param>
/// <param name="diskNumber">Identifies the log that the mark belongs to.</param>
internal sealed class CommitMark(IDisk disk, ulong diskNumber) : IDisposable
{
    /// <summary>Release 0.4.0 wrote only the index, the disk number and their checksum.</summary>
    private const int ShortBytes = 20;
    private const int Bytes = 36;

    private readonly byte[] _buffer = new byte[Bytes];
    private IDiskFile? _file;

    /// <summary>Returns zero if there is no valid mark for this disk number, or for any if it is null.</summary>
    public static LogIndex Read(IDisk disk, ulong? diskNumber) => Read(disk, diskNumber, ShortBytes)?.Link.Index ?? LogIndex.Zero;

    /// <summary>Returns null if there is no valid mark with a term and a checksum.</summary>
    public static LogLink? ReadLink(IDisk disk, ulong? diskNumber) =>
        (Read(disk, diskNumber, Bytes) ?? Read(disk, diskNumber, Bytes, isFinal: true))?.Link;

    public static bool IsFinal(IDisk disk, ulong? diskNumber) => Read(disk, diskNumber, Bytes, isFinal: true) is not null;

    /// <summary>The disk number of a valid mark, which identifies the log even if the identity file is lost.</summary>
    public static ulong? ReadDiskNumber(IDisk disk) => Read(disk, null, ShortBytes)?.Disk;

    /// <summary>Empties the mark durably. It must precede every truncation of the log.</summary>
    public static void Clear(IDisk disk)
    {
        if (disk.Exists(StorageLayout.CommitMark))
        {
            using IDiskFile file = disk.Open(StorageLayout.CommitMark);
            file.Shrink(0);
            file.Sync();
        }
    }

    /// <summary>
    /// Replaces a final mark durably, before the log can grow. It does so without reading the file, because an earlier attempt may have
    /// reached only the page cache.
    /// </summary>
    public void Resume(LogLink last)
    {
        if (!disk.Exists(StorageLayout.CommitMark))
        {
            return;
        }

        try
        {
            _file = disk.Open(StorageLayout.CommitMark);
            Write(_file, last, isFinal: false);
            _file.Sync();
        }
        catch (DiskFullException)
        {
            Clear(disk);
        }
    }

    /// <summary>Marks a durable entry, if this node is a member.</summary>
    public void Advance(LogLink last, Membership membership, bool isFinal = false)
    {
        if (_file is null && !membership.Members.Any(member => member.Id.Disk == diskNumber))
        {
            return;
        }

        try
        {
            _file ??= disk.Exists(StorageLayout.CommitMark)
                ? disk.Open(StorageLayout.CommitMark)
                : disk.Create(StorageLayout.CommitMark, Bytes);
            Write(_file, last, isFinal);
        }
        catch (StorageException exception) when (exception is DiskFullException or FileAccessException)
        {
            // The entry is durable without the mark, and the next write retries.
        }
    }

    /// <summary>Whether the next start would find a mark at or past an entry. For any thread.</summary>
    public bool Reaches(LogIndex index)
    {
        try
        {
            return ReadLink(disk, diskNumber)?.Index >= index;
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            return false;
        }
    }

    /// <summary>Opens the file again before it marks an entry, because the open one may have been deleted or replaced.</summary>
    public void Restore(LogLink last, Membership membership)
    {
        _file?.Dispose();
        _file = null;
        Advance(last, membership);
    }

    public void Dispose() => _file?.Dispose();

    private static (LogLink Link, ulong Disk)? Read(IDisk disk, ulong? diskNumber, int bytes, bool isFinal = false)
    {
        if (!disk.Exists(StorageLayout.CommitMark))
        {
            return null;
        }

        using var file = new Repair.TolerantFile(disk.Open(StorageLayout.CommitMark));
        Span<byte> stored = stackalloc byte[Bytes];
        Span<byte> expected = stackalloc byte[Bytes];
        int count = file.Read(stored[..bytes], 0);
        var link = new LogLink(
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(stored)),
            new Term(BinaryPrimitives.ReadUInt64LittleEndian(stored[20..])),
            BinaryPrimitives.ReadUInt32LittleEndian(stored[28..]));
        diskNumber ??= BinaryPrimitives.ReadUInt64LittleEndian(stored[8..]);
        Encode(expected, link, diskNumber.Value, isFinal);
        return stored[..count].SequenceEqual(expected[..bytes]) ? (link, diskNumber.Value) : null;
    }

    private static void Encode(Span<byte> target, LogLink link, ulong diskNumber, bool isFinal)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(target, link.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(target[8..], diskNumber);
        BinaryPrimitives.WriteUInt64LittleEndian(target[20..], link.Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[28..], link.Checksum);

        // A CRC over data and its CRC is constant, so the second checksum must skip the first one to depend on the index.
        uint first = Crc32C.Compute(target[..16]);
        BinaryPrimitives.WriteUInt32LittleEndian(target[16..], first);
        uint second = ~Crc32C.Update(~first, target[20..32]);
        BinaryPrimitives.WriteUInt32LittleEndian(target[32..], isFinal ? ~second : second);
    }

    private static bool IsReadable(IDiskFile file)
    {
        try
        {
            file.Read(stackalloc byte[Bytes], 0);
            return true;
        }
        catch (StorageException exception) when (exception.IsUnreadable)
        {
            return false;
        }
    }

    private void Write(IDiskFile file, LogLink last, bool isFinal)
    {
        Encode(_buffer, last, diskNumber, isFinal);
        try
        {
            file.Write([_buffer], 0);
        }
        catch (StorageException exception) when (exception is not (DiskFullException or FileAccessException))
        {
            if (IsReadable(file))
            {
                throw;
            }

            // The system reads a sector before it changes a part of it. Truncation releases a bad one.
            file.Shrink(0);
            file.Write([_buffer], 0);
        }
    }
}
