using System.Security.Cryptography;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Reading;

public sealed class PooledFetchTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task A_page_from_several_log_reads_keeps_the_buffer_of_each()
    {
        using var client = new WiberClient([node.Http.BaseAddress!]);
        byte[][] payloads = [.. Enumerable.Range(0, 3).Select(_ => RandomNumberGenerator.GetBytes(600_000))];
        foreach (byte[] payload in payloads)
        {
            await client.PublishAsync("pooled", new OutgoingMessage { Payload = payload, ContentType = "application/octet-stream" });
        }

        FetchAnswer page = await client.FetchAsync("pooled", FetchStart.At(0), payloads.Length, partition: 0);

        Assert.Equal(payloads.Select(payload => Crc32C.Compute(payload)), page.Messages.Select(each => Crc32C.Compute(each.GetBytes())));
    }
}
