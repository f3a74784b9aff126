using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http;
using Microsoft.Net.Http.Headers;

namespace Wiber.Node.Peers;

/// <summary>
/// The requests by which nodes find each other and begin their streams: HTTP/1.1 as far as they need it, read by a
/// thread that blocks on the connection.
/// </summary>
internal static class PeerRequest
{
    /// <summary>Bytes of a request's head.</summary>
    public const int HeadBytesMax = 32 * 1024;

    /// <summary>Bytes of a request's body; that of a stream is none.</summary>
    public const int BodyBytesMax = 16 * 1024;

    /// <summary>Bytes of a forwarded Kafka request, which may name a thousand topics with their configs.</summary>
    private const int KafkaBodyBytesMax = 256 * 1024;

    private static readonly HttpParser<HeadFeature> Parser = new();

    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    private static ReadOnlySpan<byte> HeadEnd => "\r\n\r\n"u8;

    /// <summary>Waits for a request and reads its head; nothing if none comes any more.</summary>
    /// <exception cref="BadHttpRequestException">It is none of HTTP/1.1, or too large.</exception>
    public static HttpRequestFeature? ReadHead(PeerInput input)
    {
        int end;
        while ((end = input.Waiting.IndexOf(HeadEnd)) < 0)
        {
            if (input.Waiting.Length > HeadBytesMax)
            {
                throw new BadHttpRequestException(
                    $"the request headers exceed the peer port's limit of {HeadBytesMax} bytes",
                    StatusCodes.Status431RequestHeaderFieldsTooLarge);
            }

            if (!input.TryFill())
            {
                return null;
            }
        }

        int bytes = end + HeadEnd.Length;
        var head = new HeadFeature();
        var reader = new SequenceReader<byte>(new ReadOnlySequence<byte>(input.Waiting[..bytes].ToArray()));
        input.Take(bytes);
        return Parser.ParseRequestLine(head, ref reader) && Parser.ParseHeaders(head, ref reader)
            ? head
            : throw new BadHttpRequestException("the request line or headers are malformed");
    }

    /// <summary>Reads the body behind a head.</summary>
    /// <exception cref="BadHttpRequestException">It is too large, or not what the head says.</exception>
    public static void ReadBody(HttpRequestFeature request, PeerInput input)
    {
        // Ambiguous framing would make the body the start of the next request (RFC 9112, 6.3).
        string? length = request.Headers[HeaderNames.ContentLength];
        string? encoding = request.Headers.TransferEncoding;
        if (encoding is not null)
        {
            bool isChunked = length is null && encoding.Equals("chunked", StringComparison.OrdinalIgnoreCase);
            request.Body = isChunked ? ReadChunks(input) : throw Broken();
            return;
        }

        long bytes = long.TryParse(length ?? "0", NumberStyles.None, CultureInfo.InvariantCulture, out long declared)
            ? declared
            : throw Broken();
        int bytesMax = request.Path == PeerProtocol.KafkaPath ? KafkaBodyBytesMax
            : request.Path == PeerClient.TokenChangePath ? PeerTokenChange.BytesMax
            : BodyBytesMax;
        byte[] body = new byte[bytes <= bytesMax ? bytes : throw TooLarge()];
        request.Body = input.TryRead(body) ? new MemoryStream(body) : throw Broken();
    }

    private static MemoryStream ReadChunks(PeerInput input)
    {
        var body = new MemoryStream();
        while (true)
        {
            byte[] size = ReadLine(input);
            if (!Utf8Parser.TryParse(size, out int bytes, out _, 'x') || bytes < 0)
            {
                throw Broken();
            }

            if (bytes == 0)
            {
                while (ReadLine(input).Length > 0)
                {
                    // Fields behind the body mean nothing here.
                }

                body.Position = 0;
                return body;
            }

            byte[] chunk = new byte[bytes + body.Length <= BodyBytesMax ? bytes : throw TooLarge()];
            if (!input.TryRead(chunk) || ReadLine(input).Length > 0)
            {
                throw Broken();
            }

            body.Write(chunk);
        }
    }

    private static byte[] ReadLine(PeerInput input)
    {
        int end;
        while ((end = input.Waiting.IndexOf(LineEnd)) < 0)
        {
            if (input.Waiting.Length > BodyBytesMax || !input.TryFill())
            {
                throw Broken();
            }
        }

        byte[] line = input.Waiting[..end].ToArray();
        input.Take(end + LineEnd.Length);
        return line;
    }

    private static BadHttpRequestException Broken() => new("the request body is malformed");

    private static BadHttpRequestException TooLarge() =>
        new("the request body is too large", StatusCodes.Status413PayloadTooLarge);

    /// <summary>A request's head as it is parsed.</summary>
    private sealed class HeadFeature : HttpRequestFeature, IHttpRequestLineHandler, IHttpHeadersHandler
    {
        public void OnStartLine(HttpVersionAndMethod versionAndMethod, TargetOffsetPathLength targetPath, Span<byte> startLine)
        {
            int methodEnd = startLine.IndexOf((byte)' ');
            Method = Encoding.ASCII.GetString(startLine[..methodEnd]);
            Path = startLine.Slice(targetPath.Offset, targetPath.Length) is [(byte)'/', ..] path
                ? Encoding.ASCII.GetString(path)
                : throw new BadHttpRequestException("the request target must be a path that starts with /");
            Protocol = versionAndMethod.Version == HttpVersion.Http11
                ? HttpProtocol.Http11
                : throw new BadHttpRequestException("the peer port supports only HTTP/1.1", StatusCodes.Status505HttpVersionNotsupported);
        }

        public void OnHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
            Headers.Append(Encoding.ASCII.GetString(name), Encoding.Latin1.GetString(value));

        public void OnHeadersComplete(bool endStream)
        {
        }

        public void OnStaticIndexedHeader(int index) => throw new NotSupportedException("HTTP/1.1 has no static header table");

        public void OnStaticIndexedHeader(int index, ReadOnlySpan<byte> value) => OnStaticIndexedHeader(index);
    }
}
