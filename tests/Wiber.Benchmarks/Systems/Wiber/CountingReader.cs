using System.Buffers.Binary;
using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Protocol.Api;

namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>
/// Reads stored batches as they lie in the log, and only counts their messages: how fast a node gives them out when the reader
/// costs next to nothing.
/// </summary>
internal sealed class CountingReader(Uri leader, string topic)
{
    private const int FetchBytes = 4 << 20;

    /// <summary>Where a batch says how many messages it has.</summary>
    private const int MessageCountPosition = 24;

    private byte[] _body = new byte[FetchBytes * 2];

    /// <summary>Counts the messages of the topic's only partition.</summary>
    public async Task<long> CountAsync(CancellationToken cancellationToken)
    {
        using var http = new HttpClient { BaseAddress = leader };
        long count = 0;
        Task<HttpResponseMessage>? asked = AskAsync(http, 0, cancellationToken);
        while (asked is not null)
        {
            using HttpResponseMessage answer = (await asked).EnsureSuccessStatusCode();

            // The head says where to go on, so the node looks that up while this answer is read.
            long next = ReadOffset(answer, WiberHeaders.NextOffset);
            asked = next < ReadOffset(answer, WiberHeaders.EndOffset) ? AskAsync(http, next, cancellationToken) : null;
            count += CountMessages((await ReadBodyAsync(answer.Content, cancellationToken)).Span);
        }

        return count;
    }

    /// <summary>Each batch has a frame with its place in front.</summary>
    private static long CountMessages(ReadOnlySpan<byte> body)
    {
        long count = 0;
        while (!body.IsEmpty)
        {
            _ = TakeFrame(ref body);
            count += BinaryPrimitives.ReadUInt32LittleEndian(TakeFrame(ref body)[MessageCountPosition..]);
        }

        return count;
    }

    private static ReadOnlySpan<byte> TakeFrame(ref ReadOnlySpan<byte> body)
    {
        int end = BatchFrame.HeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(body);
        ReadOnlySpan<byte> content = body[BatchFrame.HeaderBytes..end];
        body = body[end..];
        return content;
    }

    private static long ReadOffset(HttpResponseMessage answer, string header) =>
        long.Parse(answer.Headers.GetValues(header).Single(), CultureInfo.InvariantCulture);

    private Task<HttpResponseMessage> AskAsync(HttpClient http, long offset, CancellationToken cancellationToken) => http.GetAsync(
        $"/v1/topics/{topic}/batches?offset={offset}&bytesMax={FetchBytes}",
        HttpCompletionOption.ResponseHeadersRead,
        cancellationToken);

    private async Task<ReadOnlyMemory<byte>> ReadBodyAsync(HttpContent content, CancellationToken cancellationToken)
    {
        int bytes = (int)content.Headers.ContentLength!.Value;
        if (_body.Length < bytes)
        {
            _body = new byte[bytes * 2];
        }

        await using Stream stream = await content.ReadAsStreamAsync(cancellationToken);
        await stream.ReadExactlyAsync(_body.AsMemory(0, bytes), cancellationToken);
        return _body.AsMemory(0, bytes);
    }
}
