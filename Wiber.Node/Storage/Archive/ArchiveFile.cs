using System.Buffers.Binary;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage.Archive;

/// <summary>
/// An immutable file with the entries of a range of the log that were live when it was written. It contains the blocks, sorted by
/// partition and index, then the <see cref="ArchiveBlock"/> of each, a footer, and usually an <see cref="OwnerStamp"/>. Thread-safe.
/// <code>
/// footer  0 magic "WBRARCH1"   8 u32 version   12 i32 blocks   16 u64 after   24 u64 through   32 zeros   60 u32 checksum
/// </code>
/// </summary>
internal sealed class ArchiveFile : IDisposable
{
    public const int FooterBytes = 64;

    private const uint FormatVersion = 1;
    private const int ChecksumOffset = 60;
    private const int BlocksPerIndexRead = 1024;

    private readonly IDiskFile? _file;
    private readonly ArchiveBlock[] _blocks;

    // One more than there are blocks, so that the size of any run of blocks is a difference.
    private readonly long[] _positions;
    private volatile string? _corruption;
    private volatile ReadError? _readError;

    private ArchiveFile(IDisk disk, ListedFile listed, IDiskFile? file, ArchiveBlock[] blocks)
    {
        Listed = listed;
        FullName = $"{disk.Root}/{listed.Path}";
        _file = file;
        _blocks = blocks;
        Gaps = new BlockGaps(blocks.Length);
        _positions = new long[blocks.Length + 1];
        for (int slot = 0; slot < blocks.Length; slot++)
        {
            _positions[slot + 1] = _positions[slot] + blocks[slot].StoredBytes;
        }
    }

    public ListedFile Listed { get; }

    public string FullName { get; }

    public ReadOnlySpan<ArchiveBlock> Blocks => _blocks;

    public BlockGaps Gaps { get; }

    /// <summary>The file is missing or its index is corrupt or unreadable, so it is unknown which partitions it held.</summary>
    public bool IsLost => _file is null;

    /// <summary>The first corruption that was found, or else the read error; null if there is neither.</summary>
    public string? Corruption => _corruption ?? _readError?.Message;

    /// <summary>Whether the only problem is a failed read, which may succeed later.</summary>
    public bool IsUnreadable => _corruption is null && _readError is not null;

    private static ReadOnlySpan<byte> Magic => "WBRARCH1"u8;

    /// <summary>Opens a file and reads its index. If that fails, the result <see cref="IsLost"/>.</summary>
    public static ArchiveFile Open(IDisk disk, ListedFile listed)
    {
        if (!disk.Exists(listed.Path))
        {
            return Lost(disk, listed, "the file is missing");
        }

        IDiskFile file = disk.Open(listed.Path);
        ArchiveFile? opened =
            ReadIndex(file, listed, out ReadError? error) is { } blocks ? new ArchiveFile(disk, listed, file, blocks) : null;
        if (opened is not null && opened._positions[^1] + IndexBytes(opened._blocks.Length) == listed.Bytes)
        {
            return opened;
        }

        file.Dispose();
        return error is null ? Lost(disk, listed, "the index is corrupt") : new ArchiveFile(disk, listed, null, []) { _readError = error };
    }

    /// <summary>Describes a file without the manifest; null if it is not an archive file, or its footer is corrupt.</summary>
    /// <exception cref="StorageException">The read failed.</exception>
    public static ListedFile? ReadFooter(IDisk disk, string path)
    {
        ListedFile named = default(ListedFile) with { Id = ListedFile.IdOf(path) };
        if (named.Path != path)
        {
            return null;
        }

        using IDiskFile file = disk.Open(path);
        return ReadFooter(file) is { } found ? found with { Id = named.Id } : null;
    }

    /// <summary>Returns the range and the size of a file, without its id; null if its footer is corrupt.</summary>
    public static ListedFile? ReadFooter(IDiskFile file) => ReadFooter(file, file.Length - OwnerStamp.Bytes) ?? ReadFooter(file, file.Length);

    /// <summary>The size of everything after the blocks.</summary>
    public static long IndexBytes(int blockCount) => ((long)blockCount * ArchiveBlock.Bytes) + FooterBytes;

    public static void WriteFooter(Span<byte> target, int blockCount, LogIndex after, LogIndex through)
    {
        target[..FooterBytes].Clear();
        Magic.CopyTo(target);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], FormatVersion);
        BinaryPrimitives.WriteInt32LittleEndian(target[12..], blockCount);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], after.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(target[24..], through.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[ChecksumOffset..], Crc32C.Compute(target[..ChecksumOffset]));
    }

    /// <summary>The space that the blocks from one slot up to, but not including, another take, with their index.</summary>
    public long BytesBetween(int first, int end) => _positions[end] - _positions[first] + ((long)(end - first) * ArchiveBlock.Bytes);

    /// <summary>
    /// The slot of the first block of a partition that contains an entry at or after <paramref name="index"/> and an offset at or
    /// after <paramref name="offset"/>. If there is none, the slot after the partition's blocks.
    /// </summary>
    public int Seek(ArchivedPartition partition, LogIndex index, long offset)
    {
        int low = 0;
        int high = _blocks.Length;
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            ref readonly ArchiveBlock block = ref _blocks[middle];
            bool isBefore = block.Partition == partition
                ? block.LastIndex < index || block.EndOffset <= offset
                : block.Partition.Order < partition.Order;
            (low, high) = isBefore ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Reads and decodes a block.</summary>
    /// <param name="slot">The block.</param>
    /// <param name="allocate">Returns a buffer of at least the given size, which the entries reference.</param>
    /// <exception cref="ArchiveCorruptException">The block is corrupt.</exception>
    /// <exception cref="ObjectDisposedException">The file was replaced.</exception>
    public List<ArchivedEntry> ReadEntries(int slot, Func<int, byte[]> allocate)
    {
        ArchiveBlock block = _blocks[slot];
        Memory<byte> raw = allocate(block.RawBytes).AsMemory(0, block.RawBytes);
        if (block.IsCompressed)
        {
            using BufferPool.Lease rented = BufferPool.Shared.Borrow(block.StoredBytes);
            Span<byte> stored = ReadStored(slot, rented.Span);
            Require(block.TryDecompress(stored, raw.Span), slot, "cannot be decompressed");
        }
        else
        {
            ReadStored(slot, raw.Span);
        }

        List<ArchivedEntry>? entries = ArchivedEntry.ReadAll(raw);
        Require(entries is not null, slot, "contains an invalid entry");
        return entries!;
    }

    /// <summary>Checks the checksum of a block.</summary>
    /// <param name="slot">The block.</param>
    /// <param name="reopened">The handle to read; null for the one that serves reads.</param>
    /// <exception cref="ArchiveCorruptException">The block is corrupt.</exception>
    public void Verify(int slot, IDiskFile? reopened = null)
    {
        using BufferPool.Lease rented = BufferPool.Shared.Borrow(_blocks[slot].StoredBytes);
        ReadStored(slot, rented.Span, reopened);
    }

    /// <summary>Checks the index on disk, which is otherwise read only at startup, and sets <see cref="Corruption"/>.</summary>
    public void VerifyIndex(IDiskFile? reopened = null)
    {
        if (_file is not null && (ReadIndex(reopened ?? _file, Listed, out ReadError? error) is null || !EndsIntact(reopened ?? _file, out error)))
        {
            if (error is null)
            {
                _corruption ??= $"{FullName}: the index is corrupt";
            }

            _readError ??= error;
        }
    }

    /// <summary>Repeats the read that failed, with both handles, and clears the error if it succeeds.</summary>
    public bool TryReadAgain(IDiskFile? reopened)
    {
        ReadError error = _readError!;
        byte[] buffer = new byte[error.Bytes];
        bool isRead = TryFill(_file!, buffer, error.Position, out _) && TryFill(reopened ?? _file!, buffer, error.Position, out _);
        _readError = isRead ? null : error;
        return isRead;
    }

    /// <summary>Sets <see cref="Corruption"/>. The open file remains readable, so the repair needs no other node.</summary>
    public void MarkMissing() => _corruption ??= $"{FullName}: the file is missing";

    /// <summary>Reads bytes of the file without checking them, and returns their number.</summary>
    /// <exception cref="ArchiveCorruptException">The read failed.</exception>
    public int Read(Span<byte> buffer, long position) => Read(_file!, buffer, position);

    /// <exception cref="ArchiveCorruptException">The file <see cref="IsLost"/>.</exception>
    public void ThrowIfLost()
    {
        if (IsLost)
        {
            throw new ArchiveCorruptException(Corruption!);
        }
    }

    public void Dispose() => _file?.Dispose();

    public static ArchiveFile Lost(IDisk disk, ListedFile listed, string reason)
    {
        var lost = new ArchiveFile(disk, listed, null, []);
        lost._corruption = $"{lost.FullName}: {reason}";
        return lost;
    }

    private static ListedFile? ReadFooter(IDiskFile file, long end)
    {
        Span<byte> footer = stackalloc byte[FooterBytes];
        bool isRead = end >= FooterBytes && file.Read(footer, end - FooterBytes) == FooterBytes;
        var after = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(footer[16..]));
        var through = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(footer[24..]));
        Span<byte> expected = stackalloc byte[FooterBytes];
        WriteFooter(expected, BinaryPrimitives.ReadInt32LittleEndian(footer[12..]), after, through);
        return isRead && footer.SequenceEqual(expected) ? new ListedFile(0, after, through, end) : null;
    }

    private static ArchiveBlock[]? ReadIndex(IDiskFile file, ListedFile listed, out ReadError? error)
    {
        error = null;
        Span<byte> footer = stackalloc byte[FooterBytes];
        if (listed.Bytes < FooterBytes || !TryFill(file, footer, listed.Bytes - FooterBytes, out error))
        {
            return null;
        }

        int count = BinaryPrimitives.ReadInt32LittleEndian(footer[12..]);
        Span<byte> expected = stackalloc byte[FooterBytes];
        WriteFooter(expected, count, listed.After, listed.Through);
        if (!footer.SequenceEqual(expected) || count < 1 || IndexBytes(count) > Math.Min(listed.Bytes, Array.MaxLength))
        {
            return null;
        }

        byte[] index = new byte[Math.Min(count, BlocksPerIndexRead) * ArchiveBlock.Bytes];
        var blocks = new ArchiveBlock[count];
        bool isValid = true;
        for (int slot = 0; isValid && slot < count; slot++)
        {
            int start = slot % BlocksPerIndexRead * ArchiveBlock.Bytes;
            int bytes = Math.Min(count - slot, BlocksPerIndexRead) * ArchiveBlock.Bytes;
            isValid = (start > 0 || TryFill(file, index.AsSpan(0, bytes), listed.Bytes - IndexBytes(count - slot), out error))
                && ArchiveBlock.TryRead(index.AsSpan(start), out blocks[slot])
                && (slot == 0 || blocks[slot].Follows(blocks[slot - 1]));
        }

        return isValid ? blocks : null;
    }

    private static bool TryFill(IDiskFile file, Span<byte> buffer, long position, out ReadError? error)
    {
        try
        {
            error = null;
            return file.Read(buffer, position) == buffer.Length;
        }
        catch (StorageException exception)
        {
            error = new ReadError(exception.Message, position, buffer.Length);
            return false;
        }
    }

    private bool EndsIntact(IDiskFile file, out ReadError? error)
    {
        Span<byte> stamp = stackalloc byte[OwnerStamp.Bytes];
        return TryFill(file, stamp, Listed.Bytes, out error) ? OwnerStamp.Decode(stamp) is not null : error is null && file.Length == Listed.Bytes;
    }

    /// <summary>A read error does not stop the node, which reads again later or fetches the messages from another node.</summary>
    private int Read(IDiskFile file, Span<byte> buffer, long position)
    {
        try
        {
            return file.Read(buffer, position);
        }
        catch (StorageException exception)
        {
            _readError ??= new ReadError(exception.Message, position, buffer.Length);
            throw new ArchiveCorruptException(exception.Message);
        }
    }

    private Span<byte> ReadStored(int slot, Span<byte> buffer, IDiskFile? reopened = null)
    {
        Span<byte> stored = buffer[.._blocks[slot].StoredBytes];
        Require(Read(reopened ?? _file!, stored, _positions[slot]) == stored.Length, slot, "cannot be read");
        Require(Crc32C.Compute(stored) == _blocks[slot].Checksum, slot, "has a wrong checksum");
        return stored;
    }

    private void Require(bool condition, int slot, string problem)
    {
        if (!condition)
        {
            ArchiveBlock block = _blocks[slot];
            string message = $"{FullName}: the block at byte {_positions[slot]} {problem} (topic number {block.Partition.Topic}, "
                + $"partition {block.Partition.Partition}, offsets {block.FirstOffset} to {block.EndOffset - 1})";
            _corruption ??= message;
            throw new ArchiveCorruptException(message);
        }
    }

    private sealed record ReadError(string Message, long Position, int Bytes);
}

/// <summary>
/// Archived messages are corrupt or missing on this node. Unlike a <see cref="StorageException"/>, this does not stop the node,
/// which fetches them from another one.
/// </summary>
internal sealed class ArchiveCorruptException(string message, Exception? inner = null) : Exception(message, inner);
