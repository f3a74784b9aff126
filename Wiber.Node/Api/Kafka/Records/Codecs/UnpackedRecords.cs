using System.Buffers;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Storage;

namespace Wiber.Node.Api.Kafka.Records.Codecs;

/// <summary>What comes out of packed records, in one piece of pooled memory. It grows with what comes, up to a limit.</summary>
/// <param name="bytesMax">The most that may come.</param>
/// <param name="bytesExpected">Room to begin with.</param>
/// <param name="budget">Is charged for the records as they grow.</param>
internal sealed class UnpackedRecords(int bytesMax, int bytesExpected, IMemoryBudget? budget) : IBufferWriter<byte>, IDisposable
{
    private byte[] _buffer = BufferPool.Shared.Rent(Math.Min(bytesExpected, bytesMax));
    private int _bytes;
    private int _reservedBytes;

    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, _bytes);

    /// <summary>How many more bytes may come.</summary>
    public int BytesLeft => bytesMax - _bytes;

    public static KafkaException TooLarge(int bytesMax) =>
        new(
            KafkaError.MessageTooLarge,
            $"the uncompressed records of the batch exceed the limit of {bytesMax} bytes; lower the producer's batch.size");

    /// <exception cref="KafkaException">So many more are too many.</exception>
    public void RequireRoom(long bytes)
    {
        if (bytes > BytesLeft)
        {
            throw TooLarge(bytesMax);
        }
    }

    /// <exception cref="KafkaException">These are too many.</exception>
    public void Advance(int count)
    {
        RequireRoom(count);
        _bytes += count;
        Reserve(_bytes);
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = checked(_bytes + Math.Max(sizeHint, 1));
        if (needed > _buffer.Length)
        {
            Reserve(Math.Min(needed, bytesMax));
            byte[] grown = BufferPool.Shared.Rent(Math.Max(needed, Math.Min(2 * _buffer.Length, bytesMax)));
            _buffer.AsSpan(0, _bytes).CopyTo(grown);
            BufferPool.Shared.Return(_buffer);
            _buffer = grown;
        }

        return _buffer.AsMemory(_bytes);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Dispose()
    {
        byte[] buffer = _buffer;
        _buffer = [];
        _bytes = 0;
        BufferPool.Shared.Return(buffer);
    }

    private void Reserve(int totalBytes)
    {
        if (totalBytes > _reservedBytes)
        {
            budget?.Reserve(totalBytes - _reservedBytes);
            _reservedBytes = totalBytes;
        }
    }
}
