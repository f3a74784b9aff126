using System.Buffers.Binary;
using Wiber.Client;
using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>
/// The last durable entry of a cluster's only member. A log that has lost its end looks like a torn write, and that node has no peer
/// to correct it. The mark is a lower bound, so it is never synced, and an invalid one is ignored.
/// </summary>
/// <param name="disk">The data folder.</param>
/// <param name="diskNumber">Identifies the log that the mark belongs to.</param>
internal sealed class CommitMark(IDisk disk, ulong diskNumber) : IDisposable
{
    private const int ChecksumOffset = 2 * sizeof(ulong);
    private const int Bytes = ChecksumOffset + sizeof(uint);

    private IDiskFile? _file;

    /// <summary>Returns zero if there is no valid mark for this disk number, or for any if it is null.</summary>
    public static LogIndex Read(IDisk disk, ulong? diskNumber)
    {
        if (!disk.Exists(StorageLayout.CommitMark))
        {
            return LogIndex.Zero;
        }

        using IDiskFile file = disk.Open(StorageLayout.CommitMark);
        Span<byte> stored = stackalloc byte[Bytes];
        int count = file.Read(stored, 0);
        var index = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(stored));
        diskNumber ??= BinaryPrimitives.ReadUInt64LittleEndian(stored[sizeof(ulong)..]);
        return stored[..count].SequenceEqual(Encode(index, diskNumber.Value)) ? index : LogIndex.Zero;
    }

    /// <summary>Marks a durable entry, if no other member can replace it.</summary>
    public void Advance(LogIndex last, Membership membership)
    {
        if (membership.Members is not [var only] || only.Id.Disk != diskNumber)
        {
            return;
        }

        try
        {
            _file ??= disk.Create(StorageLayout.CommitMark, Bytes);
            _file.Write([Encode(last, diskNumber)], 0);
        }
        catch (StorageException exception) when (exception is DiskFullException or FileAccessException)
        {
            // The entry is durable without the mark, and the next write retries.
        }
    }

    public void Dispose() => _file?.Dispose();

    private static byte[] Encode(LogIndex index, ulong diskNumber)
    {
        byte[] content = new byte[Bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(content, index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(sizeof(ulong)), diskNumber);
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(ChecksumOffset), Crc32C.Compute(content.AsSpan(0, ChecksumOffset)));
        return content;
    }
}
