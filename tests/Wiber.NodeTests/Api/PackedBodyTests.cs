using System.IO.Compression;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api;

/// <summary>
/// Bodies that come packed are taken as if they were not, up to the same size; what cannot be unpacked is refused with the reason.
/// </summary>
public sealed class PackedBodyTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData("gzip", "/v1/topics/packed/messages", """{"payload":"hello"}""")]
    [InlineData("GZip", "/v1/topics/packed/messages", """{"payload":"hello"}""")]
    [InlineData("deflate", "/v1/topics/packed/messages", """{"payload":"hello"}""")]
    [InlineData("br", "/v1/topics/packed/messages", """{"payload":"hello"}""")]
    [InlineData("identity", "/v1/topics/packed/messages", """{"payload":"hello"}""")]
    [InlineData("gzip", "/v1/groups/packed/commits", """{"offsets":[{"topic":"none","partition":0,"offset":0}]}""")]
    [InlineData("gzip", "/send", """{"payload":"hello"}""")]
    public async Task A_packed_body_is_taken_as_what_is_in_it(string encoding, string path, string body)
    {
        using HttpResponseMessage answer = await PostAsync(path, encoding, Pack(encoding, Encoding.UTF8.GetBytes(body)));
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData("gzip", "/v1/topics/packed/messages")]
    [InlineData("br", "/v1/topics/packed/messages")]
    [InlineData("gzip", "/v1/topics")]
    public async Task No_more_is_unpacked_than_a_body_may_have(string encoding, string path)
    {
        // 100 MB come as less than 100 KB.
        byte[] packed = Pack(encoding, new byte[100_000_000]);
        Assert.InRange(packed.Length, 1, 100_000);
        await RequireAsync(HttpStatusCode.RequestEntityTooLarge, "too_large", await PostAsync(path, encoding, packed));
    }

    [Theory]
    [InlineData("gzip")]
    [InlineData("deflate")]
    [InlineData("br")]
    public async Task What_is_not_packed_as_it_says_is_refused(string encoding)
    {
        const string Path = "/v1/topics/packed/messages";

        // What is missing of the second is only space behind the message, or a checksum.
        byte[] packed = Pack(encoding, Encoding.UTF8.GetBytes($$"""{"payload":"{{Guid.NewGuid()}}"}{{new string(' ', 100)}}"""));
        await RequireAsync(HttpStatusCode.BadRequest, "invalid_argument", await PostAsync(Path, encoding, "{\"payload\":\"plain\"}"u8.ToArray()));
        await RequireAsync(HttpStatusCode.BadRequest, "invalid_argument", await PostAsync(Path, encoding, packed[..^4]));
    }

    [Theory]
    [InlineData("zstd")]
    [InlineData("gzip, br")]
    public async Task Who_packs_otherwise_is_told_what_is_known(string encoding)
    {
        string detail = await RequireAsync(
            HttpStatusCode.UnsupportedMediaType,
            "unsupported_content_type",
            await PostAsync("/v1/topics/packed/messages", encoding, [1, 2, 3]));
        Assert.Contains("gzip, deflate or br", detail, StringComparison.Ordinal);
    }

    private static byte[] Pack(string encoding, byte[] content)
    {
        var packed = new MemoryStream();
        using (Stream packing = encoding.ToUpperInvariant() switch
        {
            "GZIP" => new GZipStream(packed, CompressionLevel.Optimal, leaveOpen: true),
            "DEFLATE" => new ZLibStream(packed, CompressionLevel.Optimal, leaveOpen: true),
            "BR" => new BrotliStream(packed, CompressionLevel.Fastest, leaveOpen: true),
            _ => new BufferedStream(new MemoryStream()),
        })
        {
            packing.Write(content);
        }

        return packed.Length == 0 ? content : packed.ToArray();
    }

    private async Task<HttpResponseMessage> PostAsync(string path, string encoding, byte[] body)
    {
        using var content = new ByteArrayContent(body) { Headers = { ContentType = new MediaTypeHeaderValue("application/json") } };
        content.Headers.TryAddWithoutValidation("Content-Encoding", encoding);
        return await node.Http.PostAsync(path, content);
    }

    private static async Task<string> RequireAsync(HttpStatusCode status, string code, HttpResponseMessage answer)
    {
        using (answer)
        {
            string text = await answer.Content.ReadAsStringAsync();
            Assert.True(status == answer.StatusCode, text);
            Assert.Contains($"\"code\":\"{code}\"", text, StringComparison.Ordinal);
            return text;
        }
    }
}
