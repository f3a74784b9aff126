using System.Buffers.Binary;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// The file of a snapshot that is being received, with its whole space from the start. Two slots of 512 bytes at 0 and 4096 say
/// in turn how far it has come; from 8192 on lie its bytes as they came. Each write brings bytes and one slot, and is synced
/// before the next, so the slot before tells what was there before; if the last write is torn, that counts again.
/// </summary>
internal sealed class ReceivedSnapshotFile : IDisposable
{
    public const int SlotBytes = 512;
    public const int SlotDistanceBytes = DoubleSlotFile.SectorBytesMax;
    public const int DataOffset = 2 * SlotDistanceBytes;

    private const string TemporaryPath = StorageLayout.ReceivedSnapshot + StorageLayout.TemporarySuffix;

    private static readonly SlotFormat Format = new("WBRRECV1", SlotBytes);

    private readonly IDisk _disk;
    private IDiskFile? _file;
    private IDiskFile? _reserved;
    private ulong _sequence;
    private SnapshotProgress _progress;

    private ReceivedSnapshotFile(IDisk disk)
    {
        _disk = disk;
    }

    /// <summary>What is there, all of it on the disk.</summary>
    public ReceivedSnapshot? State => _file is null ? null : _progress.Snapshot;

    private string Name => $"{_disk.Root}/{StorageLayout.ReceivedSnapshot}";

    /// <summary>Reads what a snapshot's file holds, if there is one; a torn last write does not count.</summary>
    /// <exception cref="StorageException">Damage, or another format version.</exception>
    public static ReceivedSnapshotFile Open(IDisk disk)
    {
        var snapshot = new ReceivedSnapshotFile(disk);
        try
        {
            snapshot.Recover();
            return snapshot;
        }
        catch
        {
            snapshot.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Makes sure that there is room for these pieces. A snapshot that they take the place of is gone then, even if there is not.
    /// </summary>
    /// <exception cref="DiskFullException">No room for the whole snapshot.</exception>
    public void Reserve(IReadOnlyList<SnapshotChunk> chunks)
    {
        Check(chunks);
        if (chunks is [{ Offset: 0 } first, ..])
        {
            Remove();
            _reserved = _disk.Create(TemporaryPath, checked(DataOffset + first.TotalBytes));
        }

        if (chunks.Count > 0)
        {
            // A new file's slots need room too.
            long start = _reserved is null ? DataOffset + chunks[0].Offset : 0;
            ReserveUpTo(_reserved ?? _file!, start, DataOffset + chunks[^1].Offset + chunks[^1].Data.Length);
        }
    }

    /// <summary>Writes pieces, for which there is room, as one. Returns once they are on the disk.</summary>
    public void Write(IReadOnlyList<SnapshotChunk> chunks)
    {
        if (chunks.Count == 0)
        {
            return;
        }

        SnapshotChunk first = chunks[0];
        bool begins = first.Offset == 0;
        uint checksum = begins ? uint.MaxValue : ~_progress.Checksum;
        long end = first.Offset;
        foreach (SnapshotChunk chunk in chunks)
        {
            checksum = Crc32C.Update(checksum, chunk.Data.Span);
            end += chunk.Data.Length;
        }

        _sequence = begins ? 1 : _sequence + 1;
        _progress = new SnapshotProgress(
            new ReceivedSnapshot(first.SnapshotId, first.StateIndex, first.StateTerm, first.TotalBytes, end),
            first.Offset,
            ~checksum);
        _file = begins ? _reserved : _file;
        _reserved = null;
        _file!.Write([.. chunks.Select(chunk => chunk.Data)], DataOffset + first.Offset);
        WriteSlot();
        _file.Sync();
        if (begins)
        {
            _disk.Rename(TemporaryPath, StorageLayout.ReceivedSnapshot);
            _disk.SyncFolder(StorageLayout.SnapshotFolder);
        }
    }

    /// <summary>Reads the whole snapshot; the caller disposes the stream.</summary>
    public Stream OpenRead()
    {
        Invariant.Require(State is { IsWhole: true }, "the received snapshot was opened before it was complete");
        return new ReceivedSnapshotStream(
            Name, _disk.Open(StorageLayout.ReceivedSnapshot), _progress.Snapshot.TotalBytes, _progress.Checksum);
    }

    /// <summary>Removes the file, durably. A stream that reads it may go on.</summary>
    public void Remove()
    {
        if (_file is null)
        {
            return;
        }

        _file.Dispose();
        _file = null;
        _disk.Delete(StorageLayout.ReceivedSnapshot);
        _disk.SyncFolder(StorageLayout.SnapshotFolder);
    }

    public void Dispose()
    {
        _file?.Dispose();
        _reserved?.Dispose();
    }

    private void Check(IReadOnlyList<SnapshotChunk> chunks)
    {
        if (chunks.Count == 0)
        {
            return;
        }

        SnapshotChunk first = chunks[0];
        var snapshot = new ReceivedSnapshot(first.SnapshotId, first.StateIndex, first.StateTerm, first.TotalBytes, first.Offset);
        Invariant.Require(first.Offset == 0 || State == snapshot, "a snapshot chunk does not continue the partly received snapshot");
        long end = first.Offset;
        foreach (SnapshotChunk chunk in chunks)
        {
            Invariant.Require(
                (chunk.SnapshotId, chunk.StateIndex, chunk.StateTerm, chunk.TotalBytes)
                == (first.SnapshotId, first.StateIndex, first.StateTerm, first.TotalBytes));
            Invariant.Require(chunk.Offset == end);
            end += chunk.Data.Length;
            Invariant.Require(end <= chunk.TotalBytes);
        }
    }

    private void ReserveUpTo(IDiskFile file, long start, long end)
    {
        try
        {
            file.Reserve(start, end - start);
        }
        catch (DiskFullException) when (_reserved is not null)
        {
            _reserved.Dispose();
            _reserved = null;
            _disk.Delete(TemporaryPath);
            throw;
        }
    }

    private void WriteSlot()
    {
        byte[] slot = new byte[SlotBytes];
        Format.Write(slot, new Slot(_sequence, _progress.ToBytes()));
        _file!.Write([slot], (long)(_sequence % 2) * SlotDistanceBytes);
    }

    private void Recover()
    {
        if (_disk.Exists(TemporaryPath))
        {
            _disk.Delete(TemporaryPath);
        }

        // The name that is there may have been given just before a crash.
        _disk.SyncFolder(StorageLayout.SnapshotFolder);
        if (!_disk.Exists(StorageLayout.ReceivedSnapshot))
        {
            return;
        }

        _file = _disk.Open(StorageLayout.ReceivedSnapshot);
        byte[] slots = new byte[SlotDistanceBytes + SlotBytes];
        _file.Read(slots, 0);
        Slot[] found =
        [
            .. new[] { Format.Read(Name, slots), Format.Read(Name, slots.AsSpan(SlotDistanceBytes)) }
                .OfType<Slot>()
                .OrderBy(slot => slot.Sequence),
        ];
        if (found.Length == 0)
        {
            throw Damage("neither of its two slots has a valid checksum");
        }

        if (!found.All(slot => SnapshotProgress.IsValid(slot.Content)))
        {
            throw Damage("a slot has a valid checksum but invalid content");
        }

        Slot whole = LastWhole(found);
        _sequence = whole.Sequence;
        _progress = SnapshotProgress.Read(whole.Content);
        MakeLastWriteDurable();
    }

    /// <summary>The newest slot whose bytes are all there, of one or two in order.</summary>
    private Slot LastWhole(Slot[] slots)
    {
        var window = new FileWindow(_file!);
        uint checksum = uint.MaxValue;
        long position = 0;
        Slot? whole = null;
        foreach (Slot slot in slots)
        {
            SnapshotProgress progress = SnapshotProgress.Read(slot.Content);
            long end = progress.Snapshot.ReceivedBytes;
            while (position < end)
            {
                ReadOnlySpan<byte> bytes = window.At(DataOffset + position, 1).Span;
                bytes = bytes[..(int)Math.Min(bytes.Length, end - position)];
                if (bytes.IsEmpty)
                {
                    break;
                }

                checksum = Crc32C.Update(checksum, bytes);
                position += bytes.Length;
            }

            whole = position == end && ~checksum == progress.Checksum ? slot : whole;
        }

        return whole ?? throw Damage(
            $"checksum mismatch in bytes {DataOffset} to {DataOffset + SnapshotProgress.Read(slots[0].Content).Snapshot.ReceivedBytes}");
    }

    /// <summary>What was read may be only in the system's cache, as with the log's last write.</summary>
    private void MakeLastWriteDurable()
    {
        var window = new FileWindow(_file!);
        long end = _progress.Snapshot.ReceivedBytes;
        for (long position = _progress.LastWriteOffset; position < end;)
        {
            Memory<byte> bytes = window.At(DataOffset + position, 1);
            bytes = bytes[..(int)Math.Min(bytes.Length, end - position)];
            _file!.Write([bytes], DataOffset + position);
            position += bytes.Length;
        }

        WriteSlot();
        _file!.Sync();
    }

    private StorageException Damage(string what) =>
        StorageException.Corrupt($"{Name}: corrupt: {what}");
}

/// <summary>
/// How far a snapshot that is being received has come. Little-endian:
/// <code>
///  0 u64 snapshot id     8 u64 state index  16 u64 state term  24 i64 total bytes
/// 32 i64 received bytes 40 i64 where the last write began: the rest was synced before it
/// 48 u32 CRC-32C of all received bytes
/// </code>
/// </summary>
/// <param name="Snapshot">What of which snapshot is there.</param>
/// <param name="LastWriteOffset">Where the write began that brought the last of it.</param>
/// <param name="Checksum">The checksum of all of it.</param>
internal readonly record struct SnapshotProgress(ReceivedSnapshot Snapshot, long LastWriteOffset, uint Checksum)
{
    private const int Bytes = 52;

    public byte[] ToBytes()
    {
        byte[] target = new byte[Bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(target, Snapshot.SnapshotId);
        BinaryPrimitives.WriteUInt64LittleEndian(target.AsSpan(8), Snapshot.StateIndex.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(target.AsSpan(16), Snapshot.StateTerm.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target.AsSpan(24), Snapshot.TotalBytes);
        BinaryPrimitives.WriteInt64LittleEndian(target.AsSpan(32), Snapshot.ReceivedBytes);
        BinaryPrimitives.WriteInt64LittleEndian(target.AsSpan(40), LastWriteOffset);
        BinaryPrimitives.WriteUInt32LittleEndian(target.AsSpan(48), Checksum);
        return target;
    }

    /// <summary>Whether a slot's content is a progress that can be.</summary>
    public static bool IsValid(ReadOnlySpan<byte> source)
    {
        if (source.Length != Bytes)
        {
            return false;
        }

        SnapshotProgress progress = Read(source);
        long receivedBytes = progress.Snapshot.ReceivedBytes;
        return progress.LastWriteOffset >= 0
            && progress.LastWriteOffset <= receivedBytes
            && receivedBytes <= progress.Snapshot.TotalBytes
            && progress.Snapshot.TotalBytes <= long.MaxValue - ReceivedSnapshotFile.DataOffset;
    }

    public static SnapshotProgress Read(ReadOnlySpan<byte> source) => new(
        new ReceivedSnapshot(
            BinaryPrimitives.ReadUInt64LittleEndian(source),
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(source[8..])),
            new Term(BinaryPrimitives.ReadUInt64LittleEndian(source[16..])),
            BinaryPrimitives.ReadInt64LittleEndian(source[24..]),
            BinaryPrimitives.ReadInt64LittleEndian(source[32..])),
        BinaryPrimitives.ReadInt64LittleEndian(source[40..]),
        BinaryPrimitives.ReadUInt32LittleEndian(source[48..]));
}
