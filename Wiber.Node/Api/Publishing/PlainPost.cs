using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// An HTTP/1.1 <c>POST /v1/topics/{topic}/messages</c> that arrived in one receive and has only headers that the fast path understands.
/// </summary>
/// <remarks>
/// The grammar is a strict subset of Kestrel's: Kestrel accepts every such request and reads the same values from it. When in doubt,
/// reject the request, and Kestrel decides.
/// </remarks>
internal readonly ref struct PlainPost
{
    /// <summary>Request line and headers together. Below Kestrel's limit for either one.</summary>
    private const int HeadBytesMax = 4 * 1024;

    private static readonly SearchValues<byte> HostNameBytes =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"u8);

    private static readonly SearchValues<byte> IPv6Bytes = SearchValues.Create("ABCDEFabcdef0123456789.:"u8);

    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    public ReadOnlySpan<byte> Topic { get; private init; }

    /// <summary>Whether the query has <c>acks=quorum</c>. Otherwise the topic's setting applies.</summary>
    public bool AsksQuorum { get; private init; }

    /// <summary>The Host header, including the port.</summary>
    public ReadOnlySpan<byte> Host { get; private init; }

    /// <summary>The cluster that the request is meant for; empty for any.</summary>
    public ReadOnlySpan<byte> ClusterId { get; private init; }

    /// <summary>The member that the request is meant for; empty for any.</summary>
    public ReadOnlySpan<byte> Node { get; private init; }

    /// <summary>The producer id and sequence number, or null.</summary>
    public (ulong ProducerId, ulong Sequence)? Identity { get; private init; }

    public ReadOnlySpan<byte> Body { get; private init; }

    /// <summary>Returns false unless the bytes are exactly one complete request of this kind.</summary>
    public static bool TryRead(ReadOnlySpan<byte> received, out PlainPost post)
    {
        post = default;
        ReadOnlySpan<byte> begin = "POST /v1/topics/"u8;
        int headEnd = received.IndexOf("\r\n\r\n"u8);
        if (headEnd is < 0 or > HeadBytesMax || !received.StartsWith(begin))
        {
            return false;
        }

        ReadOnlySpan<byte> head = received[begin.Length..headEnd];
        ReadOnlySpan<byte> target = TakeLine(ref head);
        int topicEnd = Math.Max(target.IndexOf((byte)'/'), 0);
        bool asksQuorum = target[topicEnd..].SequenceEqual("/messages?acks=quorum HTTP/1.1"u8);
        if (!asksQuorum && !target[topicEnd..].SequenceEqual("/messages HTTP/1.1"u8))
        {
            return false;
        }

        var headers = default(Headers);
        while (!head.IsEmpty)
        {
            if (!headers.TryAdd(TakeLine(ref head)))
            {
                return false;
            }
        }

        ReadOnlySpan<byte> body = received[(headEnd + (2 * LineEnd.Length))..];
        post = new PlainPost
        {
            Topic = target[..topicEnd],
            AsksQuorum = asksQuorum,
            Host = headers.Host,
            ClusterId = headers.ClusterId,
            Node = headers.Node,
            Identity = headers.Producer is { } producer && headers.Sequence is { } sequence ? (producer, sequence) : null,
            Body = body,
        };
        return headers.ContentLength == (ulong)body.Length
            && TopicName.IsValid(post.Topic)
            && IsHost(headers.Host)
            && headers.Producer is null == headers.Sequence is null
            && headers.Producer != 0;
    }

    /// <summary>A name, an IPv4 address or a bracketed IPv6 address, with an optional port.</summary>
    private static bool IsHost(ReadOnlySpan<byte> value)
    {
        int colon = value.LastIndexOfAnyExceptInRange((byte)'0', (byte)'9');
        bool hasPort = colon >= 0 && colon < value.Length - 1 && value[colon] == ':';
        ReadOnlySpan<byte> host = hasPort ? value[..colon] : value;
        if (host is [(byte)'[', .. var address, (byte)']'])
        {
            return address.Length >= "::1"u8.Length && !address.ContainsAnyExcept(IPv6Bytes);
        }

        // ASP.NET Core decodes Punycode labels, which start with "xn--".
        return !host.IsEmpty && !host.ContainsAnyExcept(HostNameBytes) && host.IndexOf("--"u8) < 0;
    }

    private static ReadOnlySpan<byte> TakeLine(scoped ref ReadOnlySpan<byte> text)
    {
        int end = text.IndexOf(LineEnd);
        ReadOnlySpan<byte> line = end < 0 ? text : text[..end];
        text = end < 0 ? default : text[(end + LineEnd.Length)..];
        return line;
    }

    [Flags]
    private enum Header
    {
        None = 0,
        Host = 1 << 0,
        ContentLength = 1 << 1,
        Producer = 1 << 2,
        Sequence = 1 << 3,
        ContentType = 1 << 4,
        Connection = 1 << 5,
        UserAgent = 1 << 6,
        Accept = 1 << 7,
        AcceptEncoding = 1 << 8,
        ClusterId = 1 << 9,
        Node = 1 << 10,
        Forward = 1 << 11,
    }

    /// <summary>The supported headers. None may repeat: Kestrel joins repeated values, and limits the number of headers.</summary>
    private ref struct Headers
    {
        public ReadOnlySpan<byte> Host;
        public ReadOnlySpan<byte> ClusterId;
        public ReadOnlySpan<byte> Node;
        public ulong? ContentLength;
        public ulong? Producer;
        public ulong? Sequence;
        private Header _seen;

        public bool TryAdd(ReadOnlySpan<byte> line)
        {
            int nameEnd = line.IndexOf((byte)':');
            if (nameEnd < 0 || line.ContainsAnyExceptInRange((byte)' ', (byte)'~'))
            {
                return false;
            }

            Header header = Identify(line[..nameEnd]);
            if ((_seen & header) != Header.None)
            {
                return false;
            }

            _seen |= header;
            ReadOnlySpan<byte> value = line[(nameEnd + 1)..].Trim((byte)' ');
            if (header == Header.Host)
            {
                Host = value;
            }

            return header switch
            {
                Header.ClusterId => !(ClusterId = value).IsEmpty,
                Header.Node => !(Node = value).IsEmpty,
                Header.ContentLength => TryParse(value, out ContentLength),
                Header.Producer => TryParse(value, out Producer),
                Header.Sequence => TryParse(value, out Sequence),
                Header.ContentType => Is(value, "application/json"u8) || Is(value, "application/json; charset=utf-8"u8),
                Header.Connection => Is(value, "keep-alive"u8),
                _ => header != Header.None,
            };
        }

        private static Header Identify(ReadOnlySpan<byte> name) =>
            Is(name, "Host"u8) ? Header.Host
            : Is(name, "Content-Length"u8) ? Header.ContentLength
            : Is(name, "Wiber-Producer"u8) ? Header.Producer
            : Is(name, "Wiber-Sequence"u8) ? Header.Sequence
            : Is(name, "Content-Type"u8) ? Header.ContentType
            : Is(name, "Connection"u8) ? Header.Connection
            : Is(name, "User-Agent"u8) ? Header.UserAgent
            : Is(name, "Accept"u8) ? Header.Accept
            : Is(name, "Accept-Encoding"u8) ? Header.AcceptEncoding
            : Is(name, "Wiber-Cluster-Id"u8) ? Header.ClusterId
            : Is(name, "Wiber-Node"u8) ? Header.Node
            : Is(name, "Wiber-Forward"u8) ? Header.Forward
            : Header.None;

        private static bool Is(ReadOnlySpan<byte> text, ReadOnlySpan<byte> known) => Ascii.EqualsIgnoreCase(text, known);

        private static bool TryParse(ReadOnlySpan<byte> value, out ulong? field)
        {
            bool isNumber = Utf8Parser.TryParse(value, out ulong number, out int used) && used == value.Length;
            field = number;
            return isNumber;
        }
    }
}
