using System.Text.Json.Nodes;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api;

/// <summary>The rejection of a request body names its fault.</summary>
public sealed class JsonBodyTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData("topics", "", "is empty")]
    [InlineData("topics", "[]", "the request body must be a JSON object")]
    [InlineData("topics", "{}", "\"topic\" is missing")]
    [InlineData("topics", """{"topic":"a"} 1""", "not valid JSON at line 1, byte 15")]
    [InlineData("topics", """{"topic":"a","partitions":"3"}""", "\"partitions\" must be a 32-bit integer")]
    [InlineData("topics", """{"name":"a"}""", "\"name\" is unknown (supported fields: ")]
    [InlineData("topics", """{"\ud800":1}""", "not valid Unicode")]
    [InlineData("wait", """{"reads":{}}""", "\"reads\" must be an array")]
    [InlineData("wait", """{"reads":[{"topic":"a"},{"topic":1}]}""", "\"reads[1].topic\" must be a string")]
    [InlineData("wait", """{"reads":[{"topic":"a"},{}]}""", "\"reads[1].topic\" is missing")]
    [InlineData("groups/g/commits", """{"offsets":[{"topic":"a","partition":0}]}""", "\"offsets[0].offset\" is missing")]
    [InlineData("groups/g/commits", """{"offsets":null}""", "\"offsets\" must be an array")]
    [InlineData("groups/g/limit", "{}", "\"maxRunning\" is missing")]
    public async Task The_error_names_the_field(string path, string body, string expected)
    {
        using var http = new HttpClient { BaseAddress = node.Http.BaseAddress };
        using HttpResponseMessage response = await http.PostAsync($"/v1/{path}", new StringContent(body));

        JsonNode problem = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        Assert.Contains(expected, (string?)problem["detail"], StringComparison.Ordinal);
        Assert.Equal(400, (int)response.StatusCode);
    }
}
