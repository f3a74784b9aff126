using System.Buffers.Binary;
using Wiber.Node.Storage.Repair;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage.Archive;

/// <summary>
/// Identifies the data folder in which an archive file was written. It follows the size that the manifest lists, so older releases
/// ignore it, and backups omit it.
/// <code>
/// 0 magic "WBROWNR1"   8 u64 disk number   16 u32 checksum   20 zeros
/// </code>
/// </summary>
internal static class OwnerStamp
{
    /// <summary>The size of an index row, so that the rows can be found from the end of any file.</summary>
    public const int Bytes = ArchiveBlock.Bytes;

    public static byte[] Encode(ulong owner)
    {
        byte[] stamp = new byte[Bytes];
        "WBROWNR1"u8.CopyTo(stamp);
        BinaryPrimitives.WriteUInt64LittleEndian(stamp.AsSpan(8), owner);
        BinaryPrimitives.WriteUInt32LittleEndian(stamp.AsSpan(16), Crc32C.Compute(stamp.AsSpan(0, 16)));
        return stamp;
    }

    /// <summary>Returns the disk number, or null if the bytes are not a stamp.</summary>
    public static ulong? Decode(ReadOnlySpan<byte> stamp) =>
        BinaryPrimitives.ReadUInt64LittleEndian(stamp[8..]) is var owner && stamp.SequenceEqual(Encode(owner)) ? owner : null;

    /// <summary>Whether a file has the stamp of another disk. An <paramref name="owner"/> of 0 is unknown, and matches any.</summary>
    public static bool IsForeign(IDisk disk, string path, ulong owner)
    {
        using var file = new TolerantFile(disk.Open(path));
        Span<byte> stamp = stackalloc byte[Bytes];
        return owner != 0 && file.Read(stamp, Math.Max(0, file.Length - Bytes)) == Bytes && (Decode(stamp) ?? owner) != owner;
    }

    /// <summary>The manifest may have come with a foreign file, so moving only that file away could hide a lost range.</summary>
    /// <exception cref="ForeignFolderException">An archive file has the stamp of another disk.</exception>
    public static void VerifyAll(IDisk disk, ulong owner)
    {
        if (ListedFile.ListPaths(disk).FirstOrDefault(path => IsForeign(disk, path, owner)) is { } foreign)
        {
            throw new ForeignFolderException(
                $"{disk.Root}/{foreign} belongs to another node or cluster. Move it away, with any manifest that was copied with it, "
                + "and start the node again; it then fetches the messages that it lacks");
        }
    }
}
