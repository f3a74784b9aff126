using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Wiber.Client.Transport;

/// <summary>
/// Assigns a producer's sequence numbers, starting at 1, so that those in flight span at most <see cref="Size"/>. A node deduplicates
/// only a producer's last 1024 numbers and would store an older retry again, so limiting the count in flight is not enough.
/// </summary>
internal sealed class PublishWindow : IDisposable
{
    /// <summary>Numbers in the window; half of what a node remembers.</summary>
    public const int Size = 512;

    private readonly SemaphoreSlim _free = new(Size, Size);
    private readonly bool[] _closed = new bool[Size];
    private readonly object _sync = new();
    private ulong _oldest = 1;
    private ulong _next = 1;
    private bool _isRetired;

    /// <summary>Random, never 0.</summary>
    public ulong ProducerId { get; } = NewProducerId();

    public bool HasInFlight => _free.CurrentCount < Size;

    /// <summary>
    /// Takes the next number, and waits if the window is full. Returns null if the producer was retired meanwhile.
    /// </summary>
    public async Task<PublishIdentity?> TryOpenAsync(CancellationToken cancellationToken)
    {
        await _free.WaitAsync(cancellationToken).ConfigureAwait(false);
        return TakeNumber();
    }

    /// <summary>Takes the next number without waiting; null if the window is full or the producer was retired.</summary>
    public PublishIdentity? TryOpen() => _free.Wait(0) ? TakeNumber() : null;

    private PublishIdentity? TakeNumber()
    {
        lock (_sync)
        {
            if (!_isRetired)
            {
                return new PublishIdentity(ProducerId, _next++);
            }
        }

        _free.Release();
        return null;
    }

    /// <summary>Stops assigning sequence numbers, so that the earlier ones stay in the deduplication window.</summary>
    public void Retire()
    {
        lock (_sync)
        {
            _isRetired = true;
        }
    }

    /// <summary>Closes a number: its publish is over and will not be retried.</summary>
    public void Close(ulong sequence)
    {
        int freed = 0;
        lock (_sync)
        {
            _closed[sequence % Size] = true;
            while (_oldest < _next && _closed[_oldest % Size])
            {
                _closed[_oldest % Size] = false;
                _oldest++;
                freed++;
            }
        }

        if (freed > 0)
        {
            _free.Release(freed);
        }
    }

    public void Dispose() => _free.Dispose();

    private static ulong NewProducerId()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        ulong id;
        do
        {
            RandomNumberGenerator.Fill(bytes);
            id = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        }
        while (id == 0);
        return id;
    }
}
