using System.Buffers;
using System.Numerics;

namespace Wiber.Node.Storage;

/// <summary>
/// A pool that keeps a bounded amount of large buffers for all threads. <see cref="ArrayPool{T}.Shared"/> keeps a buffer of each
/// size for each thread until a full garbage collection, so it serves only the small sizes. Thread-safe.
/// </summary>
internal sealed class BufferPool(int idleBytesMax)
{
    private const int SmallBytesMax = 64 * 1024;

    private readonly Lock _gate = new();

    // In the order of their return.
    private readonly List<(byte[] Buffer, int Period)> _idle = [];
    private long _idleBytes;
    private int _period;

    public static BufferPool Shared { get; } = new(32 * 1024 * 1024);

    /// <summary>Returns an uninitialized buffer of at least this size.</summary>
    public byte[] Rent(int bytes)
    {
        if (bytes <= SmallBytesMax)
        {
            return ArrayPool<byte>.Shared.Rent(bytes);
        }

        lock (_gate)
        {
            // The newest first, so that surplus buffers expire.
            for (int i = _idle.Count - 1; i >= 0; i--)
            {
                int length = _idle[i].Buffer.Length;
                if (length >= bytes && length / 2 < bytes)
                {
                    return RemoveAt(i);
                }
            }
        }

        return GC.AllocateUninitializedArray<byte>(RoundUp(bytes));
    }

    /// <summary>Rents a buffer for a <c>using</c> statement.</summary>
    public Lease Borrow(int bytes) => new(this, Rent(bytes));

    public void Return(byte[] buffer)
    {
        if (buffer.Length <= SmallBytesMax)
        {
            ArrayPool<byte>.Shared.Return(buffer);
            return;
        }

        lock (_gate)
        {
            _idle.Add((buffer, _period));
            _idleBytes += buffer.Length;
            while (_idleBytes > idleBytesMax)
            {
                RemoveAt(0);
            }
        }
    }

    /// <summary>Drops the buffers that have been idle since the previous call.</summary>
    public void Expire()
    {
        lock (_gate)
        {
            while (_idle.Count > 0 && _idle[0].Period != _period)
            {
                RemoveAt(0);
            }

            _period++;
        }
    }

    /// <summary>Limits are powers of two, and a header on top of one must not double the buffer.</summary>
    private static int RoundUp(int bytes)
    {
        long power = BitOperations.RoundUpToPowerOf2((uint)bytes);
        long halfWithHeader = (power / 2) + (power / 32);
        return (int)Math.Min(bytes <= halfWithHeader ? halfWithHeader : power, Array.MaxLength);
    }

    private byte[] RemoveAt(int index)
    {
        byte[] buffer = _idle[index].Buffer;
        _idle.RemoveAt(index);
        _idleBytes -= buffer.Length;
        return buffer;
    }

    internal readonly ref struct Lease(BufferPool pool, byte[] buffer)
    {
        public Span<byte> Span => buffer;

        public void Dispose() => pool.Return(buffer);
    }
}
