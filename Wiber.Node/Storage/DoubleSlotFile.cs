using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// A small state, twice. Each save writes and syncs one slot and then the other, so at every moment one of them is whole. A save
/// takes no new space, so a full disk does not keep anything from being saved.
/// </summary>
internal sealed class DoubleSlotFile : IDisposable
{
    /// <summary>Drives that write this much at a time cannot tear two slots in one go if no two share such a piece.</summary>
    public const int SectorBytesMax = 4096;

    private readonly SlotFormat _format;
    private readonly byte[] _buffer;
    private IDiskFile _file;
    private Slot _newest;

    private DoubleSlotFile(SlotFormat format, IDiskFile file, Slot newest)
    {
        _format = format;
        _file = file;
        _newest = newest;
        _buffer = new byte[format.Bytes];
    }

    public ReadOnlySpan<byte> Content => _newest.Content;

    /// <summary>
    /// Opens the file, or makes it if <paramref name="isNew"/>. Afterwards both slots are whole and on the disk.
    /// </summary>
    /// <param name="disk">The node's folder.</param>
    /// <param name="path">The file.</param>
    /// <param name="format">Its slots.</param>
    /// <param name="first">The content of a file that is made.</param>
    /// <param name="isNew">The folder is new.</param>
    /// <param name="need">For people: what would be wrong without the file.</param>
    /// <exception cref="StorageException">It is missing, both slots are damaged, or they are of another version.</exception>
    public static DoubleSlotFile Open(IDisk disk, string path, SlotFormat format, byte[] first, bool isNew, string need)
    {
        string name = $"{disk.Root}/{path}";
        if (!disk.Exists(path))
        {
            if (!isNew)
            {
                throw StorageException.Corrupt($"{name}: the file is missing, and the node cannot start: {need}");
            }

            Create(disk, path, format, first);
        }

        IDiskFile file = disk.Open(path);
        try
        {
            return Read(name, file, format);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Creates or replaces the file atomically. It must not be open.</summary>
    public static void Create(IDisk disk, string path, SlotFormat format, byte[] content) =>
        SmallFile.Create(disk, path, Encode(format, new Slot(0, content), new byte[2 * Distance(format)]));

    /// <summary>Returns once the content is on the disk.</summary>
    public void Save(byte[] content)
    {
        _newest = new Slot(_newest.Sequence + 1, content);
        WriteSlot(0);
        WriteSlot(1);
    }

    /// <summary>Whether the file at the path has the saved state. During a save, the result can be a wrong false.</summary>
    public bool IsIntact(IDisk disk, string path)
    {
        using IMemoryOwner<byte> rented = MemoryPool<byte>.Shared.Rent(2 * Distance(_format));
        return SmallFile.Matches(disk, path, Encode(_format, _newest, rented.Memory).Span);
    }

    /// <summary>Writes the file again. An existing one is overwritten, because Windows cannot replace an open file.</summary>
    public void Repair(IDisk disk, string path)
    {
        Memory<byte> content = Encode(_format, _newest, new byte[2 * Distance(_format)]);
        if (!disk.Exists(path))
        {
            SmallFile.Create(disk, path, content);
        }

        IDiskFile file = disk.Open(path);
        _file.Dispose();
        _file = file;
        file.Write([content], 0);
        file.Shrink(content.Length);
        file.Sync();
    }

    public void Dispose() => _file.Dispose();

    private static Memory<byte> Encode(SlotFormat format, Slot slot, Memory<byte> buffer)
    {
        buffer.Span[format.Bytes..Distance(format)].Clear();
        format.Write(buffer.Span, slot);
        buffer[..format.Bytes].CopyTo(buffer[Distance(format)..]);
        return buffer[..(Distance(format) + format.Bytes)];
    }

    private static DoubleSlotFile Read(string name, IDiskFile file, SlotFormat format)
    {
        byte[] content = new byte[Distance(format) + format.Bytes];
        file.Read(content, 0);
        Slot? first = format.Read(name, content);
        Slot? second = format.Read(name, content.AsSpan(Distance(format)));
        if (first is null && second is null)
        {
            throw StorageException.Corrupt(
                $"{name}: corrupt: neither of the two copies of the record in this file has a valid checksum");
        }

        if (first is { } left && second is { } right
            && left.Sequence == right.Sequence && !left.Content.AsSpan().SequenceEqual(right.Content))
        {
            throw StorageException.Corrupt(
                $"{name}: corrupt: both copies of the record in this file have sequence number {left.Sequence}, "
                + "but their contents differ");
        }

        int newest = second is null || (first is not null && first.Value.Sequence >= second.Value.Sequence) ? 0 : 1;
        var opened = new DoubleSlotFile(format, file, newest == 0 ? first!.Value : second!.Value);

        // What was read may never have reached the disk: the last process may have died, or failed, before its sync. The other
        // slot goes first, because this one may be the only whole one.
        opened.WriteSlot(1 - newest);
        opened.WriteSlot(newest);
        return opened;
    }

    private static int Distance(SlotFormat format) => (format.Bytes + SectorBytesMax - 1) / SectorBytesMax * SectorBytesMax;

    private void WriteSlot(int slot)
    {
        _format.Write(_buffer, _newest);
        _file.Write([_buffer], slot * Distance(_format));
        _file.Sync();
    }
}

/// <summary>
/// The hard state, in two slots of 512 bytes at 0 and 4096 (see <see cref="DoubleSlotFile"/>). The content is, little-endian:
/// <code>
///  0 u64 term  8 u64 disk of the node voted for  16 its name (UTF-8), empty for no vote
/// </code>
/// </summary>
internal sealed class VoteFile : IDisposable
{
    public const int SlotBytes = 512;
    public const int SlotDistanceBytes = DoubleSlotFile.SectorBytesMax;

    private const int NameOffset = 16;
    private const int NameBytesMax = 255;

    private static readonly SlotFormat Format = new("WBRVOTE1", SlotBytes);

    private VoteFile(DoubleSlotFile slots, HardState state)
    {
        Slots = slots;
        State = state;
    }

    public DoubleSlotFile Slots { get; }

    public HardState State { get; private set; }

    /// <summary>Creates or replaces the closed file.</summary>
    public static void Replace(IDisk disk, HardState state) => DoubleSlotFile.Create(disk, StorageLayout.Vote, Format, Encode(state));

    /// <summary>
    /// Opens the file, or makes it if <paramref name="isNew"/>. Afterwards both slots are whole and on the disk.
    /// </summary>
    /// <exception cref="StorageException">It is missing, both slots are damaged, or they are of another version.</exception>
    public static VoteFile Open(IDisk disk, bool isNew)
    {
        DoubleSlotFile slots = DoubleSlotFile.Open(
            disk, StorageLayout.Vote, Format, Encode(default), isNew, "without it the node could vote twice in a term");
        try
        {
            return new VoteFile(slots, Decode($"{disk.Root}/{StorageLayout.Vote}", slots.Content));
        }
        catch
        {
            slots.Dispose();
            throw;
        }
    }

    /// <summary>Returns once the state is on the disk.</summary>
    public void Save(HardState state)
    {
        if (state != State)
        {
            Slots.Save(Encode(state));
            State = state;
        }
    }

    public void Dispose() => Slots.Dispose();

    private static byte[] Encode(HardState state)
    {
        string name = state.VotedFor?.Value ?? "";
        int nameBytes = Encoding.UTF8.GetByteCount(name);
        Invariant.Require(nameBytes <= NameBytesMax && (nameBytes > 0) == state.VotedFor.HasValue);
        byte[] content = new byte[NameOffset + nameBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(content, state.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(8), state.VotedFor?.Disk ?? 0);
        Encoding.UTF8.GetBytes(name, content.AsSpan(NameOffset));
        return content;
    }

    private static HardState Decode(string file, ReadOnlySpan<byte> content)
    {
        if (content.Length < NameOffset || !Utf8.IsValid(content[NameOffset..]))
        {
            throw StorageException.Corrupt($"{file}: corrupt: the stored vote cannot be decoded");
        }

        string name = Encoding.UTF8.GetString(content[NameOffset..]);
        ulong disk = BinaryPrimitives.ReadUInt64LittleEndian(content[8..]);
        return new HardState(
            new Term(BinaryPrimitives.ReadUInt64LittleEndian(content)), name.Length == 0 ? null : new NodeId(name, disk));
    }
}

/// <summary>
/// Who belonged to the group where the log begins, because the entry that says so may be gone. It is saved before the log's
/// beginning is moved, together with what held at the old beginning, so it is right whether the move happened or not. Two slots
/// of 20 KiB (see <see cref="DoubleSlotFile"/>); the content is, little-endian:
/// <code>
/// 0 u32 count, 0 to 2; then each: u64 index of the entry, u32 bytes, the entry's body
/// </code>
/// </summary>
internal sealed class MembersFile : IDisposable
{
    public const int SlotBytes = 5 * DoubleSlotFile.SectorBytesMax;

    private const int PlacedHeaderBytes = 12;
    private const int SavedMax = 2;

    private static readonly SlotFormat Format = new("WBRMEMB1", SlotBytes);

    private List<PlacedMembership> _saved;

    private MembersFile(DoubleSlotFile slots, List<PlacedMembership> saved)
    {
        Slots = slots;
        _saved = saved;
    }

    public DoubleSlotFile Slots { get; }

    public bool IsEmpty => _saved.Count == 0;

    /// <summary>Replaces the closed file with one that has only this membership.</summary>
    public static void Replace(IDisk disk, PlacedMembership only) =>
        DoubleSlotFile.Create(disk, StorageLayout.Members, Format, Encode(only.Membership.IsUnknown ? [] : [only]));

    /// <summary>
    /// Opens the file, or makes it if <paramref name="isNew"/>. Afterwards both slots are whole and on the disk.
    /// </summary>
    /// <exception cref="StorageException">It is missing, both slots are damaged, or they are of another version.</exception>
    public static MembersFile Open(IDisk disk, bool isNew)
    {
        DoubleSlotFile slots = DoubleSlotFile.Open(
            disk, StorageLayout.Members, Format, Encode([]), isNew, "without it the node may not know the members of its cluster");
        try
        {
            return new MembersFile(slots, Decode($"{disk.Root}/{StorageLayout.Members}", slots.Content));
        }
        catch
        {
            slots.Dispose();
            throw;
        }
    }

    /// <summary>
    /// The membership in force at the entry before the log's first one. Of the two that may be saved, the later one is in force
    /// from its own entry on.
    /// </summary>
    public PlacedMembership? At(LogIndex previous)
    {
        int place = _saved.FindLastIndex(each => each.Index <= previous);
        return place < 0 ? null : _saved[place];
    }

    /// <summary>Checks that the file has the membership that the header of the log's first segment names.</summary>
    /// <exception cref="StorageException">It does not.</exception>
    public void Require(IDisk disk, LogIndex previous, LogIndex membership)
    {
        if ((At(previous)?.Index ?? LogIndex.Zero) < membership)
        {
            throw StorageException.Corrupt(
                $"{disk.Root}/{StorageLayout.Members}: corrupt: it lacks the membership of entry {membership}, "
                + "so it is an older copy or a log segment is missing");
        }
    }

    /// <summary>
    /// Saves the membership in force where the log will begin; what was in force where it begins now stays. Returns once it is on
    /// the disk.
    /// </summary>
    public void Save(LogIndex previous, PlacedMembership next)
    {
        PlacedMembership? current = At(previous);
        if (next.Membership.IsUnknown || current?.Index == next.Index)
        {
            return;
        }

        List<PlacedMembership> saved = current is { } kept ? [kept, next] : [next];
        Slots.Save(Encode(saved));
        _saved = saved;
    }

    public void Dispose() => Slots.Dispose();

    private static byte[] Encode(List<PlacedMembership> saved)
    {
        using var content = new MemoryStream();
        Span<byte> header = stackalloc byte[PlacedHeaderBytes];
        BinaryPrimitives.WriteInt32LittleEndian(header, saved.Count);
        content.Write(header[..sizeof(int)]);
        foreach (PlacedMembership placed in saved)
        {
            byte[] body = placed.Membership.Encode();
            BinaryPrimitives.WriteUInt64LittleEndian(header, placed.Index.Value);
            BinaryPrimitives.WriteInt32LittleEndian(header[8..], body.Length);
            content.Write(header);
            content.Write(body);
        }

        return content.ToArray();
    }

    private static List<PlacedMembership> Decode(string name, ReadOnlySpan<byte> content)
    {
        var saved = new List<PlacedMembership>();
        uint left = content.Length < sizeof(int) ? uint.MaxValue : BinaryPrimitives.ReadUInt32LittleEndian(content);
        content = content[Math.Min(sizeof(int), content.Length)..];
        while (left is > 0 and <= SavedMax && TryTake(ref content, out PlacedMembership placed))
        {
            saved.Add(placed);
            left--;
        }

        return left == 0 && content.IsEmpty
            ? saved
            : throw StorageException.Corrupt($"{name}: corrupt: the stored cluster membership cannot be decoded");
    }

    private static bool TryTake(ref ReadOnlySpan<byte> content, out PlacedMembership placed)
    {
        placed = default;
        if (content.Length < PlacedHeaderBytes)
        {
            return false;
        }

        var index = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(content));
        uint bytes = BinaryPrimitives.ReadUInt32LittleEndian(content[8..]);
        content = content[PlacedHeaderBytes..];
        if (bytes > content.Length || !Membership.TryDecode(content[..(int)bytes], out Membership? membership))
        {
            return false;
        }

        placed = new PlacedMembership(index, membership);
        content = content[(int)bytes..];
        return true;
    }
}

/// <summary>A state and how often it was written: of two whole slots the one with the higher sequence is newer.</summary>
internal readonly record struct Slot(ulong Sequence, byte[] Content);

/// <summary>
/// A small state at a fixed place of a file, written over in place: its checksum tells whether it is whole. Little-endian:
/// <code>
///  0 magic, eight bytes  8 u32 version  12 u32 bytes of the content
/// 16 u64 sequence       24 content, then zeros up to the last four bytes: CRC-32C of all before
/// </code>
/// </summary>
/// <param name="magic">Eight ASCII characters.</param>
/// <param name="bytes">The length of a slot.</param>
internal sealed class SlotFormat(string magic, int bytes)
{
    private const int ContentOffset = 24;
    private const int ChecksumBytes = 4;

    private readonly byte[] _magic = Encoding.ASCII.GetBytes(magic);

    public int Bytes => bytes;

    private int ChecksumOffset => bytes - ChecksumBytes;

    /// <summary>The slot that is there, or null if what is there is not a whole one.</summary>
    /// <exception cref="StorageException">It is whole, but of another format version or no slot of this format.</exception>
    public Slot? Read(string file, ReadOnlySpan<byte> source)
    {
        source = source[..bytes];
        if (Crc32C.Compute(source[..ChecksumOffset]) != BinaryPrimitives.ReadUInt32LittleEndian(source[ChecksumOffset..])
            || !source.StartsWith(_magic))
        {
            return null;
        }

        StorageLayout.CheckVersion(file, BinaryPrimitives.ReadUInt32LittleEndian(source[8..]));
        int contentBytes = BinaryPrimitives.ReadInt32LittleEndian(source[12..]);
        if (contentBytes < 0 || contentBytes > ChecksumOffset - ContentOffset)
        {
            throw StorageException.Corrupt(
                $"{file}: corrupt: a record in this file has a valid checksum but an invalid length of {contentBytes} bytes");
        }

        return new Slot(
            BinaryPrimitives.ReadUInt64LittleEndian(source[16..]), source.Slice(ContentOffset, contentBytes).ToArray());
    }

    public void Write(Span<byte> target, Slot slot)
    {
        Invariant.Require(slot.Content.Length <= ChecksumOffset - ContentOffset);
        target = target[..bytes];
        target.Clear();
        _magic.CopyTo(target);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], StorageLayout.FormatVersion);
        BinaryPrimitives.WriteInt32LittleEndian(target[12..], slot.Content.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], slot.Sequence);
        slot.Content.CopyTo(target[ContentOffset..]);
        BinaryPrimitives.WriteUInt32LittleEndian(target[ChecksumOffset..], Crc32C.Compute(target[..ChecksumOffset]));
    }
}
