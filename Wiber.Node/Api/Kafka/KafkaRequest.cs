using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Security;
using Wiber.Node.Storage;
using Wiber.Platform.Measuring;

namespace Wiber.Node.Api.Kafka;

/// <summary>A request as it came, behind its size; or why none can be taken.</summary>
internal sealed class KafkaRequest : IDisposable
{
    /// <summary>Stands for a request that was handed over.</summary>
    public static readonly KafkaRequest None = new("none");

    private readonly byte[] _buffer;
    private readonly int _bytes;

    /// <summary>Copies a request, whose pieces need not lie together.</summary>
    public KafkaRequest(ReadOnlySequence<byte> request)
    {
        _bytes = (int)request.Length;
        _buffer = BufferPool.Shared.Rent(_bytes);
        request.CopyTo(_buffer);
    }

    public KafkaRequest(string fault)
    {
        _buffer = [];
        Fault = fault;
    }

    /// <summary>Good until this is disposed of.</summary>
    public ReadOnlyMemory<byte> Bytes => _buffer.AsMemory(0, _bytes);

    /// <summary>Why the connection cannot go on; null if it can.</summary>
    public string? Fault { get; }

    public void Dispose()
    {
        if (Fault is null)
        {
            BufferPool.Shared.Return(_buffer);
        }
    }
}

/// <summary>Reads the requests of a Kafka client: a size of four bytes, and so many bytes.</summary>
internal sealed class KafkaRequestReader(PipeReader input, TimeSpan requestTimeout, ResourceLimit memory, SessionAccess access)
    : RequestReader<KafkaRequest>(input, requestTimeout, BytesMax, memory)
{
    /// <summary>
    /// Bytes of a request. Clients send 1 MB at most if nobody tells them otherwise, and a batch for each of many partitions may be as
    /// large as the log takes one.
    /// </summary>
    public const int BytesMax = 32 * 1024 * 1024;

    /// <summary>The limit before login, so that clients without a token cannot use up the memory for requests.</summary>
    private const int AnonymousBytesMax = 16 * 1024;

    private const int SizeBytes = sizeof(int);

    /// <summary>The first bytes of a TLS handshake: a record of type 22, version 3.</summary>
    private const int TlsHandshake = 0x1603;

    protected override KafkaRequest? TryTake(ref ReadOnlySequence<byte> buffer)
    {
        if (buffer.Length < SizeBytes)
        {
            return null;
        }

        Span<byte> size = stackalloc byte[SizeBytes];
        buffer.Slice(0, SizeBytes).CopyTo(size);
        int bytes = BinaryPrimitives.ReadInt32BigEndian(size);
        if (bytes is < 0 or > BytesMax)
        {
            return new KafkaRequest(Explain(size));
        }

        if (bytes > AnonymousBytesMax && !access.IsOpen)
        {
            return new KafkaRequest($"the client sent a request of {bytes} bytes before it authenticated; {KafkaSession.HowToLogIn}");
        }

        if (buffer.Length - SizeBytes < bytes)
        {
            return null;
        }

        var request = new KafkaRequest(buffer.Slice(SizeBytes, bytes));
        buffer = buffer.Slice(SizeBytes + bytes);
        return request;
    }

    protected override KafkaRequest TooSlow(string reason) => new($"the request timed out: {reason}");

    protected override KafkaRequest TooLong(int limit) => new($"the request exceeds the limit of {limit} bytes");

    protected override KafkaRequest TooMuch() => new("this node has reached its memory limit for requests (request_bytes_max)");

    private static string Explain(ReadOnlySpan<byte> size) =>
        BinaryPrimitives.ReadInt16BigEndian(size) == TlsHandshake
            ? "the client started a TLS handshake, but this port does not use TLS: set security.protocol to plaintext or sasl_plaintext"
        : size.IndexOfAnyExceptInRange((byte)' ', (byte)'z') < 0
            ? "the client sent text, such as HTTP, instead of the Kafka protocol; HTTP clients must use the node's HTTP port"
        : $"invalid request size of {BinaryPrimitives.ReadInt32BigEndian(size)} bytes; the limit is {BytesMax}";
}
