using System.Net;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Publishing;
using Wiber.Client.Security;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Api;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Publishing;

/// <summary>An id that belongs to another payload is an error, unless the sender keeps the first message.</summary>
public sealed class DifferentPayloadTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    private static readonly OutgoingMessage First = OutgoingMessage.Text("first") with { Id = "a" };
    private static readonly OutgoingMessage Second = OutgoingMessage.Text("second") with { Id = "a" };

    [Theory]
    [InlineData("a", "a", false)]
    [InlineData("a", "b", true)]
    [InlineData("a", "", true)]
    [InlineData("{a}", "{b}", true)]
    [InlineData("[1,2]", "[2,1]", true)]
    [InlineData("""{"a":1,"b":{"c":2,"d":3}}""", """{ "b":{"d":3,"c":2}, "a":1 }""", false)]
    [InlineData("""{"a":1,"b":2}""", """{"b":1,"a":2}""", true)]
    public async Task Single_batched_and_delayed_messages_are_compared(string first, string second, bool differs)
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Write));
        OutgoingMessage again = OutgoingMessage.Text(second) with { Id = Guid.NewGuid().ToString(), KeepFirst = true };
        Assert.False((await client.PublishAsync("compared", OutgoingMessage.Text(first) with { Id = again.Id })).PayloadDiffers);

        Assert.Equal(differs, (await client.PublishAsync("compared", again)).PayloadDiffers);
        IReadOnlyList<PublishAnswer> results =
            await client.PublishAsync("compared", [OutgoingMessage.Text("new"), again, again with { Delay = TimeSpan.FromHours(1) }]);
        Assert.Equal([false, differs, differs], results.Select(result => result.PayloadDiffers));
    }

    [Fact]
    public async Task A_resent_file_reports_only_its_corrected_rows()
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Write));
        OutgoingMessage[] rows = [.. Enumerable.Range(0, 5_000).Select(i => OutgoingMessage.Text($"row {i}") with { Id = $"r{i}" })];
        await client.PublishAsync("resent", rows);
        rows[4_321] = OutgoingMessage.Text("corrected") with { Id = "r4321" };

        WiberApiException error = await AssertConflictAsync(() => client.PublishAsync("resent", rows));
        Assert.Equal("r4321", Assert.Single(error.Results, result => result.PayloadDiffers).Id);
    }

    [Fact]
    public async Task Every_way_to_publish_fails_and_stores_the_other_messages()
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Admin));
        await client.CreateQueueAsync("ways");
        await using var publisher = new TopicPublisher(client, "ways");
        await client.PublishAsync("ways", First);

        // The later of these use the pipelined connection.
        for (int i = 0; i < 50; i++)
        {
            Assert.False((await AssertConflictAsync(() => client.PublishAsync("ways", Second))).MayBeStored);
            await AssertConflictAsync(() => client.StartJobAsync("ways", Second));
        }

        await AssertConflictAsync(() => client.StartJobAsync("ways", Second with { Delay = TimeSpan.FromHours(1) }));
        await AssertConflictAsync(() => client.RequestAsync("ways", Second));
        WiberApiException list = await AssertConflictAsync(() => client.PublishAsync("ways", [Second, "1"]));
        WiberApiException batch = await AssertConflictAsync(() => client.PublishBatchAsync("ways", 0, [Second, "2"]));
        Task<PublishAnswer>[] shared = [.. ((OutgoingMessage[])["3", "4", Second, "5"]).Select(each => publisher.PublishAsync(each))];
        await AssertConflictAsync(() => shared[2]);
        await Task.WhenAll(shared[0], shared[1], shared[3]);

        Assert.All([list, batch], error => Assert.True(error is { MayBeStored: true, Results: [{ PayloadDiffers: true }, { PayloadDiffers: false }] }));
        Assert.Equal(0, (await client.PublishBatchAsync("ways", 0, [First, Second with { KeepFirst = true }])).StoredCount);
        Assert.Equal(6, (await client.GetTopicAsync("ways")).MessageCount);
    }

    [Theory]
    [InlineData(CleanupPolicies.Delete)]
    [InlineData(CleanupPolicies.Compact)]
    public async Task A_deleted_or_compacted_original_is_compared(string policy)
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Admin));
        string topic = $"removed-{policy}";
        (OutgoingMessage first, OutgoingMessage second) = (First with { Key = "k" }, Second with { Key = "k" });
        await client.CreateTopicAsync(new NewTopic { Topic = topic, CleanupPolicy = policy });
        await client.PublishAsync(
            topic, [OutgoingMessage.Text("before") with { Key = "other" }, first, OutgoingMessage.Text("newer") with { Key = "k" }]);
        await (policy == CleanupPolicies.Compact ? client.RequestReclaimAsync(default) : client.DeleteMessageAsync(topic, 0, 1));
        await TestCluster.WaitUntilAsync(async () => (await client.GetTopicAsync(topic)).MessageCount == 2, "the removal");

        await AssertConflictAsync(() => client.PublishAsync(topic, second));
        await AssertConflictAsync(() => client.PublishAsync(topic, [second, second]));
        await AssertConflictAsync(() => client.PublishAsync(topic, second with { Delay = TimeSpan.FromHours(1) }));
        WiberApiException batch = await AssertConflictAsync(() => client.PublishBatchAsync(topic, 0, [second]));

        Assert.Contains("\"a\"", batch.Message, StringComparison.Ordinal);
        Assert.True(await client.PublishAsync(topic, first) is { Duplicate: true, PayloadDiffers: false });
        Assert.False((await client.PublishAsync(topic, first with { Delay = TimeSpan.FromHours(1) })).PayloadDiffers);
        Assert.Equal(2, (await client.GetTopicAsync(topic)).MessageCount);
    }

    [Theory]
    [InlineData("""{"a":1,"b":{"c":[2],"d":3}}""", """ { "b":{"d":3,"c":[ 2 ]}, "a":1 }""", false)]
    [InlineData("""{"a":1,"b":2}""", """{"b":1,"a":2}""", true)]
    [InlineData("""{"a":{"b":1},"c":2}""", """{"a":{"b":1,"c":2}}""", true)]
    [InlineData("""{"a":1}""", """{"a":"1"}""", true)]
    [InlineData("[1,2]", "[2,1]", true)]
    [InlineData("[1] [2]", "[1] [3]", true)]
    [InlineData("{a}", "{a}", false)]
    public async Task Compaction_does_not_change_how_json_is_compared(string first, string second, bool differs)
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Admin));
        string topic = $"compacted-{Guid.NewGuid():N}";
        OutgoingMessage again = OutgoingMessage.Text(second) with { Id = "a", Key = "k", KeepFirst = true };
        await client.CreateTopicAsync(new NewTopic { Topic = topic, CleanupPolicy = CleanupPolicies.Compact });
        await client.PublishAsync(
            topic,
            [
                OutgoingMessage.Text("before") with { Key = "other" },
                OutgoingMessage.Text(first) with { Id = "a", Key = "k" },
                OutgoingMessage.Text("newer") with { Key = "k" },
            ]);
        Assert.Equal(differs, (await client.PublishAsync(topic, again)).PayloadDiffers);

        await client.RequestReclaimAsync(default);
        await TestCluster.WaitUntilAsync(async () => (await client.GetTopicAsync(topic)).MessageCount == 2, "the compaction");

        PublishAnswer result = await client.PublishAsync(topic, again);
        Assert.True(result is { Duplicate: true, Timestamp: null });
        Assert.Equal(differs, result.PayloadDiffers);
    }

    [Fact]
    public async Task With_acks_leader_a_known_id_is_compared_and_a_new_one_does_not_wait()
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Write));
        await client.PublishAsync("weak", First);

        // The later of these use the pipelined connection.
        await Task.WhenAll(Enumerable.Range(0, 5).Select(async _ =>
        {
            for (int i = 0; i < 10; i++)
            {
                await AssertConflictAsync(() => client.PublishAsync("weak", Second, Acks.Leader));
            }
        }));
        await AssertConflictAsync(() => client.PublishAsync("weak", ["new", Second], Acks.Leader));
        await AssertConflictAsync(() => client.PublishBatchAsync("weak", 0, [Second], Acks.Leader));

        Assert.True((await client.PublishAsync("weak", First, Acks.Leader)).Duplicate);
        Assert.Null((await client.PublishAsync("weak", First with { Id = "b" }, Acks.Leader)).Offset);
        Assert.Equal("quorum", (await client.GetTopicAsync("weak")).Acks);
    }

    [Fact]
    public async Task A_conditional_message_with_a_used_id_is_compared()
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Admin));
        await client.CreateTopicAsync(new NewTopic { Topic = "locks", CleanupPolicy = CleanupPolicies.Compact });
        OutgoingMessage create = First with { Key = "k", ExpectedOffset = OutgoingMessage.NoValue };
        await client.PublishAsync("locks", create);

        Assert.True((await client.PublishAsync("locks", create)).Duplicate);
        await AssertConflictAsync(() => client.PublishAsync("locks", create with { Payload = Second.Payload }));
    }

    [Fact]
    public async Task A_delayed_message_does_not_replace_one_that_waits_with_its_id()
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Admin));
        await client.PublishAsync("later", First with { Delay = TimeSpan.FromDays(2) });
        OutgoingMessage sooner = Second with { Delay = TimeSpan.FromDays(1) };

        await AssertConflictAsync(() => client.PublishAsync("later", sooner));
        Assert.True((await client.PublishAsync("later", sooner with { KeepFirst = true })).Duplicate);

        var filter = new MessageFilter { Headers = new Dictionary<string, string> { [PlannedDeliveryHeaders.Topic] = "later" } };
        FetchAnswer waiting = await client.FetchAsync(PlannedDelivery.WaitingTopic, FetchStart.Earliest, filter: filter);
        Assert.Equal("first", Assert.Single(waiting.Messages).GetText());
    }

    [Fact]
    public async Task Http_fails_with_the_result_of_each_message_even_through_a_relay()
    {
        const string Path = "/v1/topics/plain/messages";
        const string Body = """[{"id":"a","payload":"second"},{"id":"b","payload":"other"}]""";
        using WiberClient client = Connect(node.TokenOf(ApiRole.Write));
        await client.PublishAsync("plain", First);
        using var content = new StringContent(Body);

        using HttpResponseMessage direct = await node.Http.PostAsync(new Uri(Path, UriKind.Relative), content);
        using HttpResponseMessage relayed = await client.RelayAsync(
            new RelayRequest { Method = HttpMethod.Post, PathAndQuery = Path, Body = await content.ReadAsByteArrayAsync() });
        using HttpResponseMessage kept = await node.Http.PostAsync(new Uri($"{Path}?keepFirst=true", UriKind.Relative), content);

        Assert.Equal(HttpStatusCode.OK, kept.StatusCode);
        foreach (HttpResponseMessage response in (HttpResponseMessage[])[direct, relayed])
        {
            var problem = JsonElement.Parse(await response.Content.ReadAsStringAsync());
            Assert.Equal((HttpStatusCode.Conflict, "id_conflict"), (response.StatusCode, problem.GetProperty("code").GetString()));
            Assert.Equal(
                [(0, true), (1, false)],
                problem.GetProperty("results").EnumerateArray()
                    .Select(each => (each.GetProperty("offset").GetInt32(), each.TryGetProperty("payloadDiffers", out _))));
        }
    }

    [Theory]
    [InlineData("tenant", true)]
    [InlineData("traceparent", false)]
    [InlineData("wiber-job-origin", false)]
    public async Task Children_are_compared_by_the_headers_of_their_sender(string header, bool differs)
    {
        using WiberClient client = Connect(node.TokenOf(ApiRole.Admin));
        await client.CreateQueueAsync(header);
        await client.StartJobAsync(header, First);
        await client.StartChildrenAsync(header, $"{header}/a", [First with { HeaderList = [new("same", "1"), new(header, "ana")] }]);

        Exception? error = await Record.ExceptionAsync(
            () => client.StartChildrenAsync(header, $"{header}/a", [First with { HeaderList = [new(header, "bo"), new("same", "1")] }]));

        Assert.Equal(differs ? WiberErrorCodes.RunConflict : null, ((WiberApiException?)error)?.Code);
    }

    [Fact]
    public async Task A_token_that_may_not_read_gets_the_conflict_but_not_the_payload()
    {
        var rights = new TokenRights([.. TokenRights.Of(ApiRole.Write).Rules, AccessRule.Parse("deny:read:topic:pins")]);
        using WiberClient client = Connect(await node.AddTokenAsync("blind", ApiRole.Write, rights));
        await client.PublishAsync("pins", OutgoingMessage.Text("secret") with { Id = Second.Id });

        await AssertConflictAsync(() => client.PublishAsync("pins", Second));
        await AssertConflictAsync(() => client.PublishAsync("pins", [Second, Second]));
        await AssertConflictAsync(() => client.PublishBatchAsync("pins", 0, [Second]));
        using HttpResponseMessage response = await client.RelayAsync(new RelayRequest
        {
            Method = HttpMethod.Post,
            PathAndQuery = "/v1/topics/pins/messages",
            Body = """{"id":"a","payload":"second"}"""u8.ToArray(),
        });

        string body = await response.Content.ReadAsStringAsync();
        Assert.Equal(HttpStatusCode.Conflict, response.StatusCode);
        Assert.DoesNotContain("secret", body, StringComparison.Ordinal);
        Assert.Equal(
            ["topic", "partition", "offset", "id", "duplicate", "timestamp", "payloadDiffers"],
            JsonElement.Parse(body).GetProperty("results")[0].EnumerateObject().Select(each => each.Name));
    }

    private static async Task<WiberApiException> AssertConflictAsync(Func<Task> publish)
    {
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(publish);
        Assert.Equal(WiberErrorCodes.IdConflict, error.Code);
        return error;
    }

    private WiberClient Connect(string token) => new([node.Http.BaseAddress!], LongTimeouts.Client with { Token = token });
}
