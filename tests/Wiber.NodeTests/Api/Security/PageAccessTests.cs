using System.Net;
using System.Text;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api.Security;

/// <summary>
/// Goal: a web page that this machine serves can use the whole API, and no other page anything of it. Method: what browsers send for
/// such pages, before a request and with it.
/// </summary>
public sealed class PageAccessTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const string Page = "http://localhost:5173";

    [Theory]
    [InlineData("POST", "/v1/topics/chat/messages", "content-type, wiber-producer, wiber-sequence, authorization")]
    [InlineData("PATCH", "/v1/topics/chat", "content-type")]
    [InlineData("DELETE", "/v1/topics/chat", "")]
    [InlineData("PUT", "/v1/groups/readers/members/r1", "content-type")]
    [InlineData("GET", "/v1/topics/chat/stream", "last-event-id")]
    public async Task A_browser_that_asks_first_is_told_that_the_page_may(string method, string path, string headers)
    {
        using HttpResponseMessage answer = await AskAsync(Page, method, path, headers);

        Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode);
        Assert.Equal(Page, Header(answer, "Access-Control-Allow-Origin"));
        Assert.Contains(method, Header(answer, "Access-Control-Allow-Methods").Split(", "));
        Assert.Subset(
            Header(answer, "Access-Control-Allow-Headers").Split(", ").ToHashSet(StringComparer.OrdinalIgnoreCase),
            headers.Split(", ", StringSplitOptions.RemoveEmptyEntries).ToHashSet(StringComparer.OrdinalIgnoreCase));
        Assert.Equal("Origin", Header(answer, "Vary"));
    }

    [Fact]
    public async Task The_page_may_read_the_answer_and_its_headers()
    {
        using HttpResponseMessage stored = await SendAsync(Page, HttpMethod.Post, "/v1/topics/pages/messages", """{"payload":"a"}""");
        Assert.True(stored.IsSuccessStatusCode);
        Assert.Equal(Page, Header(stored, "Access-Control-Allow-Origin"));

        using HttpResponseMessage batches = await SendAsync(Page, HttpMethod.Get, "/v1/topics/pages/batches");
        string[] readable = Header(batches, "Access-Control-Expose-Headers").Split(", ");
        Assert.Subset(
            readable.ToHashSet(),
            batches.Headers.Select(header => header.Key).Where(name => name.StartsWith("Wiber-", StringComparison.Ordinal)).ToHashSet());
        Assert.Contains("Retry-After", readable);

        using HttpResponseMessage stream = await SendAsync(Page, HttpMethod.Get, "/v1/topics/pages/stream");
        Assert.Equal(Page, Header(stream, "Access-Control-Allow-Origin"));
    }

    [Theory]
    [InlineData("/v1/topics/none")]
    [InlineData("/v1/topics/pages/messages?limit=x")]
    [InlineData("/v1/nothing")]
    public async Task The_page_may_read_what_is_wrong(string path)
    {
        using HttpResponseMessage answer = await SendAsync(Page, HttpMethod.Get, path);
        Assert.False(answer.IsSuccessStatusCode);
        Assert.Equal(Page, Header(answer, "Access-Control-Allow-Origin"));
        Assert.Equal("Origin", Header(answer, "Vary"));
    }

    [Theory]
    [InlineData("http://evil.example")]
    [InlineData("https://localhost:5173")]
    [InlineData("null")]
    public async Task Pages_of_other_machines_are_refused_before_a_request_and_with_it(string origin)
    {
        using HttpResponseMessage question = await AskAsync(origin, "POST", "/v1/topics/chat/messages", "content-type");
        using HttpResponseMessage request = await SendAsync(origin, HttpMethod.Get, "/v1/topics");
        foreach (HttpResponseMessage answer in new[] { question, request })
        {
            Assert.Equal(HttpStatusCode.Forbidden, answer.StatusCode);
            Assert.Equal("Origin", Header(answer, "Vary"));
            Assert.DoesNotContain(
                answer.Headers, header => header.Key.StartsWith("Access-Control-", StringComparison.OrdinalIgnoreCase));
        }
    }

    [Fact]
    public async Task Whoever_is_no_page_is_told_only_that_answers_differ()
    {
        using HttpResponseMessage answer = await SendAsync(null, HttpMethod.Get, "/v1/topics");
        Assert.Equal("Origin", Header(answer, "Vary"));
        Assert.False(answer.Headers.Contains("Access-Control-Allow-Origin"));
    }

    private static string Header(HttpResponseMessage answer, string name) => answer.Headers.GetValues(name).Single();

    private async Task<HttpResponseMessage> AskAsync(string origin, string method, string path, string headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Options, path);
        request.Headers.Add("Origin", origin);
        request.Headers.Add("Access-Control-Request-Method", method);
        if (headers.Length > 0)
        {
            request.Headers.Add("Access-Control-Request-Headers", headers);
        }

        return await node.Http.SendAsync(request);
    }

    private async Task<HttpResponseMessage> SendAsync(string? origin, HttpMethod method, string path, string? body = null)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        return await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }
}
