using System.Buffers.Binary;
using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Archive;

/// <summary>
/// A log entry in the archive. It keeps its index, term and times. Because the archive omits dead entries, each one also records
/// its offsets.
/// <code>
/// 0 i64 base offset   8 i32 stored messages   12 i32 bytes of the bitmap
/// 16 the bitmap, padded with zeros to a multiple of eight bytes, then the log record
/// </code>
/// </summary>
/// <param name="Entry">The entry. Messages that were removed or never stored are erased, and keep their position.</param>
/// <param name="BaseOffset">The offset of its first stored message.</param>
/// <param name="StoredCount">The number of offsets that it was assigned.</param>
/// <param name="Removed">One bit per offset, set if the message was removed; empty if none was.</param>
internal readonly record struct ArchivedEntry(LogEntry Entry, long BaseOffset, int StoredCount, ReadOnlyMemory<byte> Removed)
{
    private const int PrefixBytes = 16;

    /// <summary>The last bytes of a record header are the log's write mark, which has no meaning here.</summary>
    private const int WriteMarkBytes = 8;

    public long EndOffset => BaseOffset + StoredCount;

    /// <summary>The size of the encoded form.</summary>
    public int Bytes => RecordStart(Removed.Length) + Entry.Record.Length;

    /// <summary>The offsets of the removed messages, in ascending order.</summary>
    public IEnumerable<long> RemovedOffsets
    {
        get
        {
            for (int bit = 0; bit < StoredCount && !Removed.IsEmpty; bit++)
            {
                if (IsRemoved(BaseOffset + bit))
                {
                    yield return BaseOffset + bit;
                }
            }
        }
    }

    /// <summary>Creates the value of <see cref="Removed"/>.</summary>
    public static byte[] MarkRemoved(long baseOffset, int storedCount, Func<long, bool> isRemoved)
    {
        byte[] bits = new byte[BitmapBytes(storedCount)];
        for (int bit = 0; bit < storedCount; bit++)
        {
            bits[bit / 8] |= (byte)(isRemoved(baseOffset + bit) ? 1 << (bit % 8) : 0);
        }

        return bits;
    }

    /// <summary>Decodes the entry at the start of <paramref name="source"/>, which it continues to reference.</summary>
    public static bool TryRead(Memory<byte> source, out ArchivedEntry entry)
    {
        entry = default;
        if (source.Length < PrefixBytes)
        {
            return false;
        }

        int storedCount = BinaryPrimitives.ReadInt32LittleEndian(source.Span[8..]);
        int bitmapBytes = BinaryPrimitives.ReadInt32LittleEndian(source.Span[12..]);
        if (storedCount < 1
            || (bitmapBytes != 0 && bitmapBytes != BitmapBytes(storedCount))
            || RecordStart(bitmapBytes) > source.Length
            || LogEntry.Read(source[RecordStart(bitmapBytes)..], out LogEntry? record) == 0)
        {
            return false;
        }

        long baseOffset = BinaryPrimitives.ReadInt64LittleEndian(source.Span);
        entry = new ArchivedEntry(record!, baseOffset, storedCount, source.Slice(PrefixBytes, bitmapBytes));
        return true;
    }

    /// <summary>Decodes consecutive entries; null if one is invalid.</summary>
    public static List<ArchivedEntry>? ReadAll(Memory<byte> source)
    {
        var entries = new List<ArchivedEntry>();
        for (; TryRead(source, out ArchivedEntry entry); source = source[entry.Bytes..])
        {
            entries.Add(entry);
        }

        return source.IsEmpty ? entries : null;
    }

    public bool IsRemoved(long offset)
    {
        int bit = (int)(offset - BaseOffset);
        return !Removed.IsEmpty && (Removed.Span[bit / 8] & (1 << (bit % 8))) != 0;
    }

    /// <summary>Writes <see cref="Bytes"/> bytes.</summary>
    public void Write(Span<byte> target)
    {
        int recordStart = RecordStart(Removed.Length);
        target[..recordStart].Clear();
        BinaryPrimitives.WriteInt64LittleEndian(target, BaseOffset);
        BinaryPrimitives.WriteInt32LittleEndian(target[8..], StoredCount);
        BinaryPrimitives.WriteInt32LittleEndian(target[12..], Removed.Length);
        Removed.Span.CopyTo(target[PrefixBytes..]);
        Entry.Record.Span.CopyTo(target[recordStart..]);
        target.Slice(recordStart + LogRecordHeader.Bytes - WriteMarkBytes, WriteMarkBytes).Clear();
    }

    private static int BitmapBytes(int storedCount) => ((storedCount - 1) / 8) + 1;

    private static int RecordStart(int bitmapBytes) => PrefixBytes + ((bitmapBytes + 7) & ~7);
}
