using System.Buffers;
using K4os.Compression.LZ4;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage.Archive;

/// <summary>Collects entries, sorted by partition and index, into compressed blocks.</summary>
internal sealed class BlockBuilder(BlockSink sink)
{
    /// <summary>A block is stored uncompressed unless compression saves at least one part in this many.</summary>
    private const int SavingDivisor = 8;

    private readonly ArrayBufferWriter<byte> _raw = new();
    private ArchiveBlock _block;

    /// <summary>The encoded size of all entries so far, before compression.</summary>
    public long AddedBytes { get; private set; }

    /// <param name="partition">The entry's partition.</param>
    /// <param name="entry">An entry with at least one message that was not removed.</param>
    /// <param name="blockBytes">The target size of the partition's blocks, before compression.</param>
    public void Add(ArchivedPartition partition, ArchivedEntry entry, int blockBytes)
    {
        if (partition != _block.Partition || _raw.WrittenCount + entry.Bytes > blockBytes)
        {
            Flush();
        }

        if (_raw.WrittenCount == 0)
        {
            long firstOffset = entry.BaseOffset;
            while (entry.IsRemoved(firstOffset))
            {
                firstOffset++;
            }

            _block = default(ArchiveBlock) with
            {
                Partition = partition,
                FirstIndex = entry.Entry.Index,
                FirstOffset = firstOffset,
            };
        }

        entry.Write(_raw.GetSpan(entry.Bytes));
        _raw.Advance(entry.Bytes);
        AddedBytes += entry.Bytes;
        _block = _block with
        {
            LastIndex = entry.Entry.Index,
            EndOffset = entry.EndOffset,
            MessageCount = _block.MessageCount + entry.StoredCount - (entry.Removed.IsEmpty ? 0 : entry.RemovedOffsets.Count()),
        };
    }

    /// <summary>Completes the current block, if there is one.</summary>
    public void Flush()
    {
        ReadOnlySpan<byte> raw = _raw.WrittenSpan;
        if (raw.IsEmpty)
        {
            return;
        }

        using BufferPool.Lease rented = BufferPool.Shared.Borrow(LZ4Codec.MaximumOutputSize(raw.Length));
        Span<byte> compressed = rented.Span;
        int bytes = LZ4Codec.Encode(raw, compressed);
        ReadOnlySpan<byte> stored = bytes > 0 && bytes < raw.Length - (raw.Length / SavingDivisor) ? compressed[..bytes] : raw;
        sink(_block with { StoredBytes = stored.Length, RawBytes = raw.Length, Checksum = Crc32C.Compute(stored) }, stored);
        _raw.ResetWrittenCount();
    }
}
