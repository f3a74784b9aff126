using System.Buffers;
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http;
using Wiber.Fuzz.Corpus;
using Wiber.Fuzz.Engine;
using Wiber.Node.Api.Publishing;
using Wiber.Protocol.Api;

namespace Wiber.Fuzz.Targets;

/// <summary>The POST fast path: Kestrel's parser reads the same target, headers and body from every request that it accepts.</summary>
internal sealed class PlainPostTarget : FuzzTarget
{
    private static readonly HttpParser<Head> Kestrel = new();

    public override string Name => "plain-post";

    public override int Weight => 40;

    public override IReadOnlyList<byte[]> Corpus { get; } = SampleTexts.Utf8(
        "POST /v1/topics/t/messages HTTP/1.1\r\nHost: localhost\r\nContent-Length: 14\r\n\r\n{\"payload\": 1}",
        "POST /v1/topics/a.b:c/messages?acks=quorum HTTP/1.1\r\nhost: [::1]:7000\r\nUser-Agent: curl/8.5.0\r\nAccept: */*\r\n"
        + "Connection: keep-alive\r\nContent-Type: application/json\r\nWiber-Producer: 7\r\nWiber-Sequence: 0\r\n"
        + "Content-Length: 2\r\n\r\n{}");

    public override IReadOnlyList<byte[]> Words { get; } = SampleTexts.Utf8(
        "\r\n", "\r", "\n", " ", "\t", ":", "\0", "%2e", "..", "?", "Host: a\r\n", "Host:\r\n", "Accept: a\r\n", "Content-Length: 2\r\n",
        "Transfer-Encoding: chunked\r\n", "Wiber-Producer: 1\r\n", "Wiber-Sequence: 1\r\n");

    public override Verdict Try(FuzzInput input)
    {
        if (!PlainPost.TryRead(input.Bytes, out PlainPost post))
        {
            return Verdict.Refused;
        }

        var head = new Head();
        var reader = new SequenceReader<byte>(new ReadOnlySequence<byte>(input.Bytes));
        Require(Kestrel.ParseRequestLine(head, ref reader) && Kestrel.ParseHeaders(head, ref reader), "Kestrel finds no complete head");
        string target = $"/v1/topics/{Encoding.Latin1.GetString(post.Topic)}/messages{(post.AsksQuorum ? "?acks=quorum" : "")}";
        Require(head.Target == target, $"Kestrel reads the target {head.Target}");
        Require(head.Headers["Host"] == Encoding.Latin1.GetString(post.Host), "Kestrel reads another host");
        Require(head.Number("Content-Length") == (ulong)post.Body.Length, "Kestrel reads another length");
        Require(head.Number(WiberHeaders.Producer) == post.Identity?.ProducerId, "Kestrel reads another producer");
        Require(head.Number(WiberHeaders.Sequence) == post.Identity?.Sequence, "Kestrel reads another sequence");
        RequireEqual(reader.UnreadSpan, post.Body, "the body");
        return Verdict.Accepted;
    }

    private sealed class Head : IHttpRequestLineHandler, IHttpHeadersHandler
    {
        public string Target { get; private set; } = "";

        public Dictionary<string, string> Headers { get; } = new(StringComparer.OrdinalIgnoreCase);

        public ulong? Number(string header) =>
            Headers.TryGetValue(header, out string? value) ? ulong.Parse(value, NumberStyles.None, CultureInfo.InvariantCulture) : null;

        public void OnStartLine(HttpVersionAndMethod versionAndMethod, TargetOffsetPathLength targetPath, Span<byte> startLine) =>
            Target = Encoding.Latin1.GetString(startLine[targetPath.Offset..]);

        public void OnHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value) =>
            Require(Headers.TryAdd(Encoding.Latin1.GetString(name), Encoding.Latin1.GetString(value)), "a header is repeated");

        public void OnHeadersComplete(bool endStream)
        {
        }

        public void OnStaticIndexedHeader(int index) => throw new NotSupportedException("HTTP/1.1 has no static header table");

        public void OnStaticIndexedHeader(int index, ReadOnlySpan<byte> value) => OnStaticIndexedHeader(index);
    }
}
