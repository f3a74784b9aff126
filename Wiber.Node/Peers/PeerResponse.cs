using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Wiber.Node.Peers;

/// <summary>
/// An HTTP/1.1 response on the peer port. Peers require its length, so the body is buffered. An archive page has megabytes, and pooled
/// segments hold it without the copies that a growing array would leave in the heap.
/// </summary>
internal sealed class PeerResponse : HttpResponseFeature, IDisposable
{
    /// <summary>The payload of a full TLS record.</summary>
    private const int SegmentBytes = 16 * 1024;

    private static readonly PipeOptions NonBlocking = new(pauseWriterThreshold: 0, minimumSegmentSize: SegmentBytes);

    private readonly Pipe _body = new(NonBlocking);

    public Stream Content => _body.Writer.AsStream(leaveOpen: true);

    /// <summary>A partial body cannot be cleared, so a failure after the first write aborts the connection, as in Kestrel.</summary>
    public override bool HasStarted
    {
        get
        {
            bool hasContent = _body.Reader.TryRead(out ReadResult written);
            if (hasContent)
            {
                _body.Reader.AdvanceTo(written.Buffer.Start);
            }

            return hasContent;
        }
    }

    /// <summary>Responds to a malformed request. The caller then closes the connection.</summary>
    public static void Reject(Stream connection, BadHttpRequestException problem) => connection.Write(Encoding.Latin1.GetBytes(
        $"{FormatStatusLine(problem.StatusCode)}Content-Type: text/plain\r\nContent-Length: {problem.Message.Length}\r\n"
        + $"Connection: close\r\n\r\n{problem.Message}"));

    /// <summary>Sends the response. A small one takes a single write.</summary>
    /// <param name="connection">The connection of the request.</param>
    /// <param name="isLast">Whether the connection closes afterward.</param>
    public void Send(Stream connection, bool isLast)
    {
        ReadOnlySequence<byte> body = _body.Reader.TryRead(out ReadResult written) ? written.Buffer : ReadOnlySequence<byte>.Empty;
        connection.Write([.. Encoding.Latin1.GetBytes(FormatHead(body.Length, isLast)), .. body.FirstSpan]);
        foreach (ReadOnlyMemory<byte> segment in body.Slice(body.First.Length))
        {
            if (!segment.IsEmpty)
            {
                connection.Write(segment.Span);
            }
        }
    }

    public void Dispose()
    {
        _body.Writer.Complete();
        _body.Reader.Complete();
    }

    private static string FormatStatusLine(int status) => $"HTTP/1.1 {status} {ReasonPhrases.GetReasonPhrase(status)}\r\n";

    private string FormatHead(long bodyBytes, bool isLast)
    {
        var head = new StringBuilder(FormatStatusLine(StatusCode));
        foreach ((string name, StringValues values) in Headers)
        {
            if (!name.Equals(HeaderNames.ContentLength, StringComparison.OrdinalIgnoreCase))
            {
                head.Append(CultureInfo.InvariantCulture, $"{name}: {values}\r\n");
            }
        }

        if (StatusCode != StatusCodes.Status204NoContent)
        {
            head.Append(CultureInfo.InvariantCulture, $"Content-Length: {bodyBytes}\r\n");
        }

        return head.Append(isLast ? "Connection: close\r\n\r\n" : "\r\n").ToString();
    }
}
