namespace Wiber.Node.Peers;

/// <summary>
/// Applies an injected <see cref="LinkSlowdown"/> to a connection, below TLS. The whole delay is added to the bytes that this node
/// sends. Outgoing connections use the asynchronous members, and accepted ones the blocking members.
/// </summary>
internal sealed class ThrottledStream(Stream inner, PeerIsolation faults) : Stream
{
    /// <summary>A writer waits while this much is delayed, as it would for a TCP window.</summary>
    private const int DelayedBytesMax = 4 * 1024 * 1024;

    private Task _lastDelayed = Task.CompletedTask;
    private int _delayedBytes;
    private bool _isResponding;

    public override bool CanRead => inner.CanRead;

    public override bool CanWrite => inner.CanWrite;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        _isResponding = false;
        if (faults.Throttle is not { } throttle)
        {
            return inner.Read(buffer);
        }

        int read = inner.Read(buffer[..Math.Min(buffer.Length, throttle.SliceBytes)]);
        Thread.Sleep(throttle.ReserveReceive(read));
        return read;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        faults.Throttle is { } throttle
            ? ReadSlowlyAsync(buffer, throttle, cancellationToken)
            : inner.ReadAsync(buffer, cancellationToken);

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <summary>An accepted connection sends only responses, so delaying the start of each one delays all of its bytes.</summary>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int bytes = buffer.Length;
            if (faults.Throttle is { } throttle)
            {
                bytes = Math.Min(bytes, throttle.SliceBytes);
                Thread.Sleep(throttle.ReserveSend(bytes) + (_isResponding ? TimeSpan.Zero : throttle.Slowdown.Delay));
            }

            _isResponding = true;
            inner.Write(buffer[..bytes]);
            buffer = buffer[bytes..];
        }
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        faults.Throttle is null && _lastDelayed.IsCompletedSuccessfully
            ? inner.WriteAsync(buffer, cancellationToken)
            : WriteSlowlyAsync(buffer, cancellationToken);

    public override void Flush() => inner.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<int> ReadSlowlyAsync(Memory<byte> buffer, LinkThrottle throttle, CancellationToken cancellationToken)
    {
        int read = await inner.ReadAsync(buffer[..Math.Min(buffer.Length, throttle.SliceBytes)], cancellationToken);
        await Task.Delay(throttle.ReserveReceive(read), cancellationToken);
        return read;
    }

    private async ValueTask WriteSlowlyAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
    {
        while (!buffer.IsEmpty)
        {
            LinkThrottle? throttle = faults.Throttle;
            if (throttle is null || Volatile.Read(ref _delayedBytes) >= DelayedBytesMax)
            {
                await _lastDelayed.WaitAsync(cancellationToken);
            }

            if (throttle is null)
            {
                await inner.WriteAsync(buffer, cancellationToken);
                return;
            }

            if (!inner.CanWrite)
            {
                throw new IOException("the connection is closed");
            }

            int bytes = Math.Min(buffer.Length, throttle.SliceBytes);
            await Task.Delay(throttle.ReserveSend(bytes), cancellationToken);
            _lastDelayed = WriteLaterAsync(buffer[..bytes].ToArray(), throttle.Slowdown.Delay, _lastDelayed);
            buffer = buffer[bytes..];
        }
    }

    /// <summary>A failure closes the connection, because the writer has moved on and may never await this task.</summary>
    private async Task WriteLaterAsync(byte[] bytes, TimeSpan delay, Task previous)
    {
        Interlocked.Add(ref _delayedBytes, bytes.Length);
        await Task.Delay(delay);
        await previous;
        try
        {
            await inner.WriteAsync(bytes);
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            await inner.DisposeAsync();
        }

        Interlocked.Add(ref _delayedBytes, -bytes.Length);
    }
}
