namespace Wiber.Node.Storage.Repair;

/// <summary>Reads an unreadable sector as zeros, so that the records around it can be used.</summary>
internal sealed class TolerantFile(IDiskFile file) : IDiskFile
{
    private const int SectorBytes = DoubleSlotFile.SectorBytesMax;

    /// <summary>A failed read can take seconds. After this many, the device counts as unavailable, and is not read again.</summary>
    private const int BadSectorsMax = 256;

    private readonly HashSet<long> _badSectors = [];

    /// <summary>Whether a read has failed. The zeros may then hide intact data.</summary>
    public bool HasFailed => _badSectors.Count > 0;

    public long Length => file.Length;

    public int Read(Span<byte> buffer, long position)
    {
        if (TryRead(buffer, position) is { } read)
        {
            return read;
        }

        int count = (int)Math.Clamp(Length - position, 0, buffer.Length);
        for (int done = 0; done < count;)
        {
            (long sector, long offset) = Math.DivRem(position + done, SectorBytes);
            Span<byte> part = buffer.Slice(done, Math.Min(SectorBytes - (int)offset, count - done));
            if (_badSectors.Contains(sector) || TryRead(part, position + done) is null)
            {
                _badSectors.Add(sector);
                part.Clear();
            }

            done += part.Length;
        }

        return count;
    }

    public void Reserve(long position, long bytes) => file.Reserve(position, bytes);

    public void Write(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long position) => file.Write(buffers, position);

    public void Shrink(long bytes) => file.Shrink(bytes);

    public void Sync() => file.Sync();

    public void Dispose() => file.Dispose();

    private int? TryRead(Span<byte> buffer, long position)
    {
        try
        {
            return _badSectors.Count < BadSectorsMax ? file.Read(buffer, position) : null;
        }
        catch (StorageException exception) when (exception.IsUnreadable)
        {
            return null;
        }
    }
}
