using System.Net;
using System.Text;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api.Groups;

/// <summary>
/// Goal: attempts at a message are counted once each, whatever is repeated; after the last one the message is a dead letter with all
/// that it had, and the group is behind it. Method: a node of its own, asked as any client would.
/// </summary>
public sealed class AttemptTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task After_the_last_attempt_a_message_is_a_dead_letter_as_it_was()
    {
        var sent = new OutgoingMessage
        {
            Payload = Encoding.UTF8.GetBytes("tea"),
            Id = "order-7",
            Key = "ana",
            Sender = "shop",
            Headers = new Dictionary<string, string> { ["trace"] = "7" },
        };
        await _client.PublishAsync("orders", sent);
        await _client.PublishAsync("orders", OutgoingMessage.Text("next"));

        AttemptAnswer first = await FailAsync("orders", 0, "no price");
        AttemptAnswer second = await FailAsync("orders", 0, "no price");
        AttemptAnswer last = await FailAsync("orders", 0, "no price at all");

        Assert.Equal((1, 100), (first.Attempt, first.PauseMs));
        Assert.Equal((2, 150), (second.Attempt, second.PauseMs));
        Assert.Equal((3, null), (last.Attempt, last.PauseMs));
        Assert.Equal("orders.dead", last.Dead?.Topic);
        Message stored = await ReadDeadAsync("orders.dead");
        Assert.Equal(("tea", "ana", "shop", "7"), (stored.GetText(), stored.Key, stored.Sender, stored.Headers!["trace"]));
        DeadLetter letter = DeadLetter.Find(stored)!;
        Assert.Equal(("no price at all", 3, "billing"), (letter.Reason, letter.Attempts, letter.Group));
        Assert.Equal(("orders", 0, 0L, "order-7"), (letter.Topic, letter.Partition, letter.Offset, letter.Id));
        Assert.NotNull(letter.Time);
        Assert.Equal(1, Assert.Single((await _client.GetGroupAsync("billing")).Partitions, each => each.Topic == "orders").Offset);

        // The answer was lost, and the client asks again.
        AttemptAnswer again = await FailAsync("orders", 0, "no price at all", attempt: 3);
        Assert.Equal((last.Dead, null), (again.Dead, again.PauseMs));
        Assert.Equal(1, (await _client.GetTopicAsync("orders.dead")).Partitions[0].EndOffset);
    }

    [Fact]
    public async Task A_repeated_request_counts_once_and_the_text_of_the_consumer_stays()
    {
        await _client.PublishAsync("counted", OutgoingMessage.Text("x"));
        await _client.CommitAsync("texts", CommitOf("counted", "mine"));

        await FailAsync("counted", 0, "a", attempt: 1, group: "texts");
        AttemptAnswer repeated = await FailAsync("counted", 0, "a", attempt: 1, group: "texts");
        GroupAssignment joined = await _client.JoinGroupAsync("texts", "m", new GroupJoin { Topics = ["counted"] });

        Assert.Equal(1, repeated.Attempt);
        AssignedPartition partition = Assert.Single(joined.Partitions);
        Assert.Equal((0L, "mine", 1), (partition.Offset, partition.Metadata, partition.Attempts));
    }

    [Fact]
    public async Task A_text_that_leaves_no_room_for_the_count_is_kept_and_named()
    {
        await _client.PublishAsync("full", OutgoingMessage.Text("x"));
        await _client.CommitAsync("wordy", CommitOf("full", new string('x', 256)));

        WiberApiException refused = await Assert.ThrowsAsync<WiberApiException>(() => FailAsync("full", 0, "a", group: "wordy"));

        Assert.Equal("too_large", refused.Code);
        Assert.Contains("250 bytes", refused.Detail);
    }

    [Fact]
    public async Task An_attempt_that_begins_after_the_last_one_is_none()
    {
        await _client.PublishAsync("deadly", OutgoingMessage.Text("x"));
        for (int attempt = 1; attempt <= 3; attempt++)
        {
            Assert.Equal(0, (await FailAsync("deadly", 0, reason: null)).PauseMs);
        }

        AttemptAnswer last = await FailAsync("deadly", 0, reason: null);

        Assert.Equal((3, null), (last.Attempt, last.PauseMs));
        Assert.Contains("consumer stopped", DeadLetter.Find(await ReadDeadAsync("deadly.dead"))!.Reason);
    }

    [Fact]
    public async Task Dead_letters_that_fail_stay_where_they_are_unless_another_topic_is_named()
    {
        await _client.PublishAsync("old.dead", OutgoingMessage.Text("x"));

        AttemptAnswer many = await FailAsync("old.dead", 0, "a", attempt: 900);
        AttemptAnswer named = await FailAsync("old.dead", 0, "a", attempt: 900, deadTopic: "hopeless");

        Assert.Equal((150, null), (many.PauseMs, many.Dead));
        Assert.Equal("hopeless", named.Dead?.Topic);
    }

    [Fact]
    public async Task A_message_with_as_many_headers_as_may_be_does_not_hold_up_the_group()
    {
        var headers = Enumerable.Range(0, 256).ToDictionary(i => $"h{i}", i => $"{i}");
        await TestClusterVersionAsync();
        await _client.PublishAsync("decorated", new OutgoingMessage { Payload = default, Headers = headers });

        AttemptAnswer last = await FailAsync("decorated", 0, new string('é', 10_000), attempt: 3);

        Assert.NotNull(last.Dead);
        Assert.Equal(headers, (await ReadDeadAsync("decorated.dead")).Headers);
    }

    [Theory]
    [InlineData("""{"topic":"there","partition":0,"offset":1}""", HttpStatusCode.Conflict, "offset_out_of_range")]
    [InlineData("""{"topic":"there","partition":1,"offset":0}""", HttpStatusCode.NotFound, "unknown_partition")]
    [InlineData("""{"topic":"nowhere","partition":0,"offset":0}""", HttpStatusCode.NotFound, "unknown_topic")]
    [InlineData("""{"topic":"there","partition":0,"offset":0,"attempts":0}""", HttpStatusCode.BadRequest, "invalid_argument")]
    [InlineData("""{"topic":"there","partition":0,"offset":0,"pauseMs":9,"pauseMsMax":8}""", HttpStatusCode.BadRequest, "invalid_argument")]
    [InlineData("""{"topic":"there","partition":0,"offset":0,"deadTopic":"there"}""", HttpStatusCode.BadRequest, "invalid_argument")]
    [InlineData("""{"topic":"there","partition":0,"offset":0,"attempts":2,"deadTopic":"a b"}""", HttpStatusCode.BadRequest, "invalid_argument")]
    [InlineData("""{"topic":"there","partition":0,"offset":0,"member":"m"}""", HttpStatusCode.BadRequest, "invalid_argument")]
    [InlineData("""{"topic":"there","partition":0,"offset":0,"member":"m","joinedAt":1}""", HttpStatusCode.NotFound, "unknown_group")]
    public async Task What_cannot_be_counted_is_refused(string body, HttpStatusCode status, string code)
    {
        await _client.PublishAsync("there", OutgoingMessage.Text("x") with { Id = "one" });

        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using HttpResponseMessage answer = await node.Http.PostAsync("/v1/groups/refused/attempts", content);

        string text = await answer.Content.ReadAsStringAsync();
        Assert.True(status == answer.StatusCode, text);
        Assert.Equal(code, JsonDocument.Parse(text).RootElement.GetProperty("code").GetString());
    }

    private static GroupCommit CommitOf(string topic, string metadata) => new()
    {
        Offsets = [new CommitOffset { Topic = topic, Partition = 0, Offset = 0, Metadata = metadata }],
    };

    private Task<AttemptAnswer> FailAsync(
        string topic, long offset, string? reason, int? attempt = null, string group = "billing", string? deadTopic = null) =>
        _client.CountAttemptAsync(group, new GroupAttempt
        {
            Topic = topic,
            Partition = 0,
            Offset = offset,
            Attempt = attempt,
            Reason = reason,
            Attempts = 3,
            PauseMs = 100,
            PauseMsMax = 150,
            DeadTopic = deadTopic,
        });

    private async Task<Message> ReadDeadAsync(string topic) =>
        Assert.Single((await _client.FetchAsync(topic, FetchStart.Earliest)).Messages);

    private Task TestClusterVersionAsync() => Wiber.Testing.TestCluster.WaitUntilAsync(
        () => Task.FromResult(node.Broker.ClusterVersion >= Node.Broker.ClusterVersion.Kafka), "cluster version 2, which allows more headers");
}
