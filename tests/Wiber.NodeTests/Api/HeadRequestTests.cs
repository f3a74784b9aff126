using System.Text.RegularExpressions;
using Wiber.NodeTests.Api.Limits;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api;

/// <summary>
/// Goal: load balancers and uptime monitors that ask with HEAD learn what GET would say. Method: every path of a node that knows
/// GET is asked both ways, paths of older systems too.
/// </summary>
public sealed partial class HeadRequestTests(SingleNode node) : IClassFixture<SingleNode>
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private IEnumerable<string> Paths => node.AllRoutes
        .Where(route => route.StartsWith("GET ", StringComparison.Ordinal))
        .Select(route => Placeholder().Replace(route["GET ".Length..], "0"));

    [Fact]
    public async Task Every_path_that_knows_get_answers_head_alike()
    {
        Assert.NotEmpty(Paths);
        foreach (string path in Paths)
        {
            Assert.Equal((path, await AskAsync(HttpMethod.Get, path)), (path, await AskAsync(HttpMethod.Head, path)));
        }
    }

    [Theory]
    [InlineData("/healthz")]
    [InlineData("/v1/status")]
    [InlineData("/v1/backup")]
    [InlineData("/v1/topics/events/stream")]
    [InlineData("/v1/nothing")]
    public async Task An_answer_to_head_ends_behind_its_headers(string path)
    {
        using RawClient client = await RawClient.ConnectAsync(node.Http.BaseAddress!);
        await client.SendAsync($"HEAD {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        string answer = "";
        string more;
        while ((more = await client.ReadSomeAsync(Patience)).Length > 0)
        {
            answer += more;
        }

        Assert.StartsWith("HTTP/1.1 ", answer, StringComparison.Ordinal);
        Assert.Equal(answer.Length, answer.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4);
    }

    [Fact]
    public async Task What_a_path_allows_names_head()
    {
        using HttpResponseMessage answer = await node.Http.DeleteAsync("/healthz");
        Assert.Equal(["GET", "HEAD"], answer.Content.Headers.Allow.Order());
    }

    [Fact]
    public async Task A_stream_tells_proxies_to_pass_its_events_on_at_once()
    {
        using HttpResponseMessage answer = await node.Http.GetAsync(
            "/v1/topics/events/stream", HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal("text/event-stream", answer.Content.Headers.ContentType?.MediaType);
        Assert.Equal("no", answer.Headers.GetValues("X-Accel-Buffering").Single());
        Assert.Equal("no-cache", answer.Headers.GetValues("Cache-Control").Single());
    }

    /// <summary>Status and media type; of an answer without an end that is all that there is to compare.</summary>
    private async Task<string> AskAsync(HttpMethod method, string path)
    {
        using var patience = new CancellationTokenSource(Patience);
        using var request = new HttpRequestMessage(method, path);
        using HttpResponseMessage answer = await node.Http.SendAsync(
            request, HttpCompletionOption.ResponseHeadersRead, patience.Token);
        return $"{(int)answer.StatusCode} {(answer.IsSuccessStatusCode ? answer.Content.Headers.ContentType : "")}";
    }

    [GeneratedRegex(@"\{(\w+)\}")]
    private static partial Regex Placeholder();
}
