using System.Text.Json.Nodes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Reading;

/// <summary><c>POST /v1/wait</c> with the token of a team.</summary>
public sealed class WaitTests(GuardedNode node) : IClassFixture<GuardedNode>, IDisposable
{
    private const string Own = "0123456789abcdef0123456789abcdef";

    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client with { Token = node.TeamToken });

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData("", 400)]
    [InlineData("null", 400)]
    [InlineData("{}", 400)]
    [InlineData("""{"topic":"shop. a"}""", 400)]
    [InlineData("""{"topic":"shop.a","offset":1}""", 400)]
    [InlineData("""{"topic":"shop.a","partition":-1}""", 400)]
    [InlineData("""{"topic":"shop.a","cursor":"x"}""", 400)]
    [InlineData("""{"topic":"shop.a","partition":0,"correlationId":"x"}""", 400)]
    [InlineData("""{"topic":"shop.a","filter":"offset=1"}""", 400)]
    [InlineData("""{"topic":"shop.a","filter":"header=x"}""", 400)]
    [InlineData("""{"topic":"shop.a"},{"topic":"bank.a"}""", 403)]
    [InlineData("""{"topic":"wiber.replies","partition":0,"correlationId":"short"}""", 403)]
    [InlineData($$"""{"topic":"wiber.replies","partition":0,"correlationId":"{{Own}}"},{"topic":"wiber.replies"}""", 403)]
    [InlineData($$"""{"topic":"wiber.replies","partition":99,"correlationId":"{{Own}}"}""", 200)]
    public async Task Each_read_is_validated_and_authorized(string reads, int status) =>
        Assert.Equal(status, (await WaitAsync(reads, waitMs: 0)).Status);

    [Fact]
    public async Task The_number_of_reads_is_limited() => Assert.Equal(
        400, (await WaitAsync(string.Join(',', Enumerable.Repeat("""{"topic":"shop.a"}""", WaitRequest.ReadsMax + 1)), waitMs: 0)).Status);

    [Fact]
    public async Task A_read_is_ready_when_its_topic_appears_grows_or_is_deleted()
    {
        var first = WaitAsync("""{"topic":"shop.life","partition":0},{"topic":"shop.life","partition":1},{"topic":"shop.life"}""");
        await _client.CreateTopicAsync(new NewTopic { Topic = "shop.life", Partitions = 2 });
        await WaitForWaitersAsync(1);
        await _client.PublishAsync("shop.life", "x", partition: 1);
        Assert.Equal("[1,2]", (await first).Ready);

        FetchAnswer page = await _client.FetchAsync("shop.life", FetchStart.Earliest);
        var second = WaitAsync($$"""{"topic":"shop.life","cursor":"{{page.Cursor}}"}""");
        await WaitForWaitersAsync(1);
        await _client.DeleteTopicAsync("shop.life");
        Assert.Equal("[0]", (await second).Ready);
    }

    [Theory]
    [InlineData("key=")]
    [InlineData("sender=")]
    [InlineData("recipient=")]
    [InlineData("id=")]
    [InlineData("header=h:")]
    [InlineData("text=")]
    public async Task A_message_makes_only_the_reads_ready_that_it_matches(string filter)
    {
        string topic = $"shop.by-{filter.Split('=')[0]}";
        Task PublishAsync(string value) => _client.PublishAsync(topic, OutgoingMessage.Text(value) with
        {
            Key = value, Sender = value, Recipient = value, Id = value, HeaderList = [new("h", value)],
        });
        await PublishAsync("a");
        var waiting = WaitAsync($$"""
            {"topic":"{{topic}}","filter":"{{filter}}a","cursor":"0-1"},
            {"topic":"{{topic}}","filter":"{{filter}}b&until=2000-01-01T00:00:00Z"},
            {"topic":"{{topic}}","filter":"{{filter}}b","partition":1},
            {"topic":"{{topic}}","filter":"{{filter}}b"}
            """);

        await PublishAsync("c");
        await PublishAsync("b");

        Assert.Equal("[3]", (await waiting).Ready);
    }

    [Fact]
    public async Task A_request_ends_the_earlier_one_with_its_id()
    {
        const string Read = """{"topic":"shop.idle"}""";
        await _client.CreateTopicAsync(new NewTopic { Topic = "shop.idle" });
        var unrelated = WaitAsync(Read, id: "b");
        await WaitForWaitersAsync(1);
        var first = WaitAsync(Read);
        await WaitForWaitersAsync(2);

        await WaitAsync(Read, waitMs: 0);

        Assert.Equal("[]", (await first).Ready);
        await _client.PublishAsync("shop.idle", "x");
        Assert.Equal("[0]", (await unrelated).Ready);
        await WaitForWaitersAsync(0);
    }

    [Fact]
    public async Task A_reply_makes_only_its_own_read_ready()
    {
        var waiting = WaitAsync($$"""
            {"topic":"wiber.replies","partition":0,"correlationId":"other{{Own}}"},
            {"topic":"wiber.replies","partition":0,"correlationId":"{{Own}}"}
            """);

        foreach (string id in (string[])["unrelated", Own])
        {
            var headers = new Dictionary<string, string> { [ReplyHeaders.CorrelationId] = id };
            await _client.PublishAsync(ReplyAddress.RepliesTopic, OutgoingMessage.Text("x") with { Headers = headers }, partition: 0);
        }

        Assert.Equal("[1]", (await waiting).Ready);
        Assert.EndsWith("~0-2", (await waiting).RepliesCursor, StringComparison.Ordinal);
    }

    private Task WaitForWaitersAsync(int count) =>
        TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.WaiterCount == count), $"{count} waiting readers");

    private async Task<(int Status, string? Ready, string? RepliesCursor)> WaitAsync(string reads, int waitMs = 60_000, string id = "a")
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/v1/wait?waitMs={waitMs}");
        request.Content = new StringContent($$"""{"id":"{{id}}","reads":[{{reads}}]}""");
        request.Headers.Authorization = new("Bearer", node.TeamToken);
        using HttpResponseMessage response = await node.Http.SendAsync(request);
        JsonNode body = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        return ((int)response.StatusCode, body["ready"]?.ToJsonString(), (string?)body["repliesCursor"]);
    }
}
