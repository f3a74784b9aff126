using System.IO.Compression;
using Wiber.Node.Api.Problems;

namespace Wiber.Node.Api.Json;

/// <summary>A decompressing request body that reports corrupt data as the client's error.</summary>
/// <param name="decompressor">Reads the compressed body.</param>
/// <param name="encoding">The value of <c>Content-Encoding</c>.</param>
internal sealed class DecompressedBody(Stream decompressor, string encoding) : Stream
{
    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            return await decompressor.ReadAsync(buffer, cancellationToken);
        }
        catch (Exception exception) when (IsCorruptData(exception))
        {
            throw new ProblemException(Problem.InvalidArgument(
                $"the body is corrupt or truncated: it cannot be decompressed as {encoding}, which Content-Encoding specifies"));
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    /// <summary>
    /// Brotli throws <see cref="InvalidOperationException"/>, and zlib also has an exception type that is not public.
    /// <see cref="Exception.Source"/> cannot tell them from other errors, because native code does not set it.
    /// </summary>
    private bool IsCorruptData(Exception exception) =>
        exception is InvalidDataException
        || (exception is InvalidOperationException && decompressor is BrotliStream)
        || exception.GetType().Namespace == typeof(ZLibStream).Namespace;
}
