using System.Text.Json.Nodes;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api;

/// <summary>Requests take a duration wherever they take milliseconds.</summary>
public sealed class DurationTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData("text", "\"1h30m\"", 5_400_000)]
    [InlineData("number", "5400000", 5_400_000)]
    [InlineData("none", "null", 0)]
    public async Task A_field_takes_a_duration(string topic, string value, long ms)
    {
        JsonNode created = await SendAsync(HttpMethod.Post, "topics", $$"""{"topic":"{{topic}}","retentionMs":{{value}}}""");

        Assert.Equal(ms, (long?)created["retentionMs"]);
    }

    [Theory]
    [InlineData("\"7\"")]
    [InlineData("\"5M\"")]
    [InlineData("\"24:00:00\"")]
    [InlineData("1.5")]
    [InlineData("true")]
    public async Task A_field_rejects_anything_else(string value)
    {
        JsonNode problem = await SendAsync(HttpMethod.Post, "topics", $$"""{"topic":"rejected","retentionMs":{{value}}}""");

        Assert.Contains("\"retentionMs\" must be a number of milliseconds, or a duration", (string?)problem["detail"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_query_parameter_takes_a_duration_up_to_its_limit()
    {
        await SendAsync(HttpMethod.Post, "topics", """{"topic":"polled"}""");

        Assert.Empty((await SendAsync(HttpMethod.Get, "topics/polled/messages?waitMs=0s5ms", null))["messages"]!.AsArray());
        JsonNode problem = await SendAsync(HttpMethod.Get, "topics/polled/messages?waitMs=1h30m", null);
        Assert.StartsWith("waitMs must be at most", (string?)problem["detail"], StringComparison.Ordinal);
    }

    private async Task<JsonNode> SendAsync(HttpMethod method, string path, string? body)
    {
        using var http = new HttpClient { BaseAddress = node.Http.BaseAddress };
        using var request = new HttpRequestMessage(method, $"/v1/{path}") { Content = body is null ? null : new StringContent(body) };
        using HttpResponseMessage response = await http.SendAsync(request);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }
}
