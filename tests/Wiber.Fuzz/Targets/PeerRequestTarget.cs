using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Fuzz.Corpus;
using Wiber.Fuzz.Engine;
using Wiber.Node.Peers;

namespace Wiber.Fuzz.Targets;

/// <summary>
/// HTTP requests on the peer port: they do not depend on how the network splits the bytes, each body is bounded and has exactly the
/// declared framing, and a rejection is a well-formed response.
/// </summary>
internal sealed class PeerRequestTarget : FuzzTarget
{
    private const int ChunkBytes = 7;

    public override string Name => "peer-request";

    public override int Weight => 40;

    public override long AllocationBytesBase => 512 * 1024;

    public override int AllocationBytesPerByte => 1_000;

    public override IReadOnlyList<byte[]> Corpus { get; } = SampleTexts.Utf8(
        $"GET {PeerProtocol.IdentityPath} HTTP/1.1\r\nHost: n1:5001\r\nWiber-From: n2\r\n\r\n",
        $"POST {PeerProtocol.JoinPath} HTTP/1.1\r\nHost: n1\r\nContent-Length: 13\r\n\r\n{{\"node\":\"n2\"}}"
        + $"GET {PeerProtocol.TimePath}?a=1 HTTP/1.1\r\nHost: n1\r\nConnection: close\r\n\r\n",
        $"POST {PeerProtocol.JoinPath} HTTP/1.1\r\nHost: n1\r\nTransfer-Encoding: chunked\r\n\r\n"
        + "2\r\n{}\r\na;x=y\r\n0123456789\r\n0\r\nA: b\r\n\r\n");

    public override IReadOnlyList<byte[]> Words { get; } = SampleTexts.Utf8(
        "\r\n", "\r\n\r\n", "\n", " ", ":", "\0", "%", "*", "\u00e9", "GET ", " HTTP/1.0", " HTTP/2.0", "http://n1/",
        "Content-Length: 2\r\n", "Content-Length: -1\r\n", "Transfer-Encoding: chunked\r\n", "Transfer-Encoding: gzip\r\n",
        "7fffffff\r\n", "ffffffff\r\n", "4001\r\n");

    public override Verdict Try(FuzzInput input)
    {
        List<string> whole = ReadAll(new MemoryStream(input.Bytes), out bool isRejected);
        Require(whole.SequenceEqual(ReadAll(new ChunkedStream(input.Bytes), out _)), "the requests depend on how the network splits them");
        return isRejected || whole.Count == 0 ? Verdict.Refused : Verdict.Accepted;
    }

    private static List<string> ReadAll(Stream connection, out bool isRejected)
    {
        var input = new PeerInput(connection);
        var requests = new List<string>();
        try
        {
            while (PeerRequest.ReadHead(input) is { } request)
            {
                PeerRequest.ReadBody(request, input);
                requests.Add(Describe(request));
            }

            isRejected = false;
        }
        catch (BadHttpRequestException exception)
        {
            using var response = new MemoryStream();
            PeerResponse.Reject(response, exception);
            string[] parts = Encoding.Latin1.GetString(response.ToArray()).Split("\r\n\r\n", 2);
            Require(parts[0].Contains($"\r\nContent-Length: {parts[1].Length}\r\n", StringComparison.Ordinal), "the length of a rejection");
            isRejected = true;
        }

        return requests;
    }

    private static string Describe(HttpRequestFeature request)
    {
        byte[] body = ((MemoryStream)request.Body).ToArray();
        string? length = request.Headers["Content-Length"];
        string? encoding = request.Headers.TransferEncoding;
        Require(body.Length <= PeerRequest.BodyBytesMax, $"a body of {body.Length} bytes");
        Require(
            encoding is null
                ? long.TryParse(length ?? "0", NumberStyles.None, CultureInfo.InvariantCulture, out long declared)
                    && declared == body.Length
                : length is null && encoding.Equals("chunked", StringComparison.OrdinalIgnoreCase),
            $"a body of {body.Length} bytes with Content-Length \"{length}\" and Transfer-Encoding \"{encoding}\"");

        // The routes read the path as a PathString, which throws unless it starts with a slash.
        Require(request.Path.StartsWith('/'), $"the path \"{request.Path}\"");
        return $"{request.Method} {request.Path} {string.Join(' ', request.Headers)} {Convert.ToHexString(body)}";
    }

    private sealed class ChunkedStream(byte[] bytes) : MemoryStream(bytes)
    {
        public override int Read(Span<byte> buffer) => base.Read(buffer[..Math.Min(buffer.Length, ChunkBytes)]);
    }
}
