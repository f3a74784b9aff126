using Wiber.NodeTests.Api.Limits;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api;

/// <summary>
/// A client that reads no answer before it has sent all of its body hears why it was refused, and goes on with its connection.
/// </summary>
public sealed class LingeringCloseTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const int Piece = 1024 * 1024;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("/v1/topics/t/messages", 9, "413")]
    [InlineData("/v1/topics/t/messages", 100, "413")]
    [InlineData("/v1/topics", 100, "413")]
    [InlineData("/send", 100, "413")]
    [InlineData("/v1/nothing", 100, "404")]
    [InlineData("/v1/topics/t/messages?acks=some", 100, "400")]
    public async Task A_refusal_arrives_however_much_is_sent(string path, int mebibytes, string status)
    {
        using RawClient client = await RawClient.ConnectAsync(node.Http.BaseAddress!);
        await client.SendAsync($"POST {path} HTTP/1.1\r\nHost: node\r\nContent-Length: {(long)mebibytes * Piece}\r\n\r\n");
        for (int i = 0; i < mebibytes; i++)
        {
            await client.SendAsync(new byte[Piece]);
        }

        await RequireNextAsync(client, status);
    }

    [Fact]
    public async Task A_refusal_arrives_however_much_is_sent_in_chunks()
    {
        using RawClient client = await RawClient.ConnectAsync(node.Http.BaseAddress!);
        await client.SendAsync("POST /v1/topics/t/messages HTTP/1.1\r\nHost: node\r\nTransfer-Encoding: chunked\r\n\r\n");
        for (int i = 0; i < 100; i++)
        {
            await client.SendAsync("100000\r\n");
            await client.SendAsync(new byte[Piece]);
            await client.SendAsync("\r\n");
        }

        await client.SendAsync("0\r\n\r\n");
        await RequireNextAsync(client, "413");
    }

    private static async Task RequireNextAsync(RawClient client, string status)
    {
        Assert.StartsWith($"HTTP/1.1 {status}", await client.ReadSomeAsync(Patience), StringComparison.Ordinal);

        // What is left of the refusal comes first.
        await client.SendAsync("GET /healthz HTTP/1.1\r\nHost: node\r\n\r\n");
        string answer = "";
        await TestCluster.WaitUntilAsync(
            async () => (answer += await client.ReadSomeAsync(Patience)).Contains("HTTP/1.1 200", StringComparison.Ordinal),
            "the next answer");
    }
}
