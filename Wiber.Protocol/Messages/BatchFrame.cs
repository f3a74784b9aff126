using System.Buffers;
using System.Buffers.Binary;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Messages;

/// <summary>
/// Encodes a sequence of message batches in one body of type <see cref="MediaType"/>. Each frame is the batch length and its
/// CRC-32C, both little-endian u32, followed by the batch in the format of <see cref="MessageBatchReader"/>. In a fetch
/// response, each batch is preceded by a frame with its <see cref="BatchPlace"/>.
/// </summary>
internal static class BatchFrame
{
    public const string MediaType = "application/vnd.wiber.batches";

    /// <summary>The <c>Accept</c> value of a fetch. Without it, a node of 0.9.0 converts batches to version 1, with losses.</summary>
    public const string NewestMediaType = MediaType + ";version=2";

    /// <summary>The size of a frame header in bytes.</summary>
    public const int HeaderBytes = 8;

    /// <summary>Appends a framed batch to the buffer.</summary>
    public static void Write(IBufferWriter<byte> target, ReadOnlySpan<byte> batch)
    {
        WriteHeader(target.GetSpan(HeaderBytes), batch.Length, Crc32C.Compute(batch));
        target.Advance(HeaderBytes);
        target.Write(batch);
    }

    /// <summary>Writes a frame header.</summary>
    /// <param name="target">The destination, at least <see cref="HeaderBytes"/> long.</param>
    /// <param name="bytes">The length of the batch.</param>
    /// <param name="checksum">The CRC-32C of the batch.</param>
    public static void WriteHeader(Span<byte> target, int bytes, uint checksum)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target, bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(target[sizeof(int)..], checksum);
    }

    /// <summary>Tries to read the next batch from a body, without parsing its contents.</summary>
    /// <param name="body">The remaining body. On success, it is advanced past the batch.</param>
    /// <param name="batch">The batch.</param>
    /// <param name="checksum">The verified CRC-32C of the batch.</param>
    /// <param name="problem">On failure, an error message for the sender.</param>
    public static bool TryRead(
        ref ReadOnlySpan<byte> body, out ReadOnlySpan<byte> batch, out uint checksum, out string problem)
    {
        batch = default;
        checksum = 0;
        problem = "the body is truncated inside a batch header";
        if (body.Length < HeaderBytes)
        {
            return false;
        }

        uint bytes = BinaryPrimitives.ReadUInt32LittleEndian(body);
        checksum = BinaryPrimitives.ReadUInt32LittleEndian(body[sizeof(uint)..]);
        problem = $"the batch is larger than {MessageBatchLimits.BatchBytesMax} bytes";
        if (bytes > MessageBatchLimits.BatchBytesMax)
        {
            return false;
        }

        ReadOnlySpan<byte> rest = body[HeaderBytes..];
        problem = "the body is truncated inside a batch";
        if (rest.Length < bytes)
        {
            return false;
        }

        batch = rest[..(int)bytes];
        problem = "the batch is corrupt: its checksum does not match";
        if (Crc32C.Compute(batch) != checksum)
        {
            return false;
        }

        body = rest[(int)bytes..];
        problem = "";
        return true;
    }
}

/// <summary>The exception that is thrown when fetched batches have a wrong checksum or are inconsistent.</summary>
public sealed class DamagedBatchException : Exception
{
    /// <summary>Initializes a new instance that describes a corrupt batch.</summary>
    /// <param name="batch">The zero-based index of the batch in the response.</param>
    /// <param name="problem">A one-sentence description of the problem.</param>
    public DamagedBatchException(int batch, string problem)
        : base($"batch {batch} of the response: {problem}") => Batch = batch;

    /// <summary>Gets the zero-based index of the batch in the response.</summary>
    public int Batch { get; }
}
