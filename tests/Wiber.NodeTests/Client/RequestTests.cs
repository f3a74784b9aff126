using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client;

/// <summary>
/// Goal: who sends a request gets the answer to it, once and no other; who comes too late harms nobody. Method: a node of its own, with
/// workers and requesters at the same time.
/// </summary>
public sealed class RequestTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Each_of_many_requesters_gets_the_answer_to_its_request()
    {
        using var stop = new CancellationTokenSource();
        Task worker = AnswerAsync("sums", stop.Token);
        var options = new RequestOptions { Timeout = TimeSpan.FromSeconds(60) };

        Message[] answers = await Task.WhenAll(
            Enumerable.Range(0, 100).Select(i => _client.RequestAsync("sums", $"{i}", options)));

        Assert.Equal(Enumerable.Range(0, 100).Select(i => $"{i}!"), answers.Select(answer => answer.GetText()));
        TopicDescription replies = await _client.GetTopicAsync(ReplyAddress.RepliesTopic);
        Assert.Equal((16, 600_000), (replies.Partitions.Count, replies.RetentionMs));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => worker);
    }

    [Fact]
    public async Task A_request_says_where_its_answer_goes_and_until_when()
    {
        OutgoingMessage asked = OutgoingMessage.Text("tea") with { Headers = new Dictionary<string, string> { ["trace"] = "7" } };
        var options = new RequestOptions { Timeout = TimeSpan.FromMinutes(5) };

        WiberApiException late = await TimeOutAsync("slow", asked, options);

        Assert.Equal(WiberErrorCodes.NoAnswer, late.Code);
        Assert.True(late.MayBeStored);
        Message request = Assert.Single((await _client.FetchAsync("slow", FetchStart.Earliest)).Messages);
        ReplyAddress address = ReplyAddress.Find(request)!;
        Assert.Equal("7", request.Headers!["trace"]);
        Assert.Equal((ReplyAddress.RepliesTopic, request.Timestamp + options.Timeout), (address.Topic, address.Deadline));

        // Too late, and then once more by a worker that got the request again: the first answer stays, and is nobody's.
        PublishAnswer first = await _client.ReplyAsync(request, OutgoingMessage.Text("3"));
        PublishAnswer second = await _client.ReplyAsync(request, OutgoingMessage.Text("4"));
        Assert.Equal((address.Partition, false), (first.Partition, first.Duplicate));
        Assert.Equal((first.Offset, true), (second.Offset, second.Duplicate));
    }

    [Fact]
    public async Task A_request_that_another_client_retries_with_its_id_gets_the_same_reply()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "retried", Partitions = 4 });
        using var stop = new CancellationTokenSource();
        using var restarted = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        Task worker = AnswerAsync("retried", stop.Token);
        var options = new RequestOptions { Timeout = TimeSpan.FromSeconds(60) };
        OutgoingMessage request = OutgoingMessage.Text("tea") with { Id = "order-1" };

        Message first = await _client.RequestAsync("retried", request, options);
        Message second = await restarted.RequestAsync("retried", request, options);

        Assert.Equal((first.Id, "tea!"), (second.Id, second.GetText()));
        WiberApiException other = await Assert.ThrowsAsync<WiberApiException>(
            () => _client.RequestAsync("retried", OutgoingMessage.Text("coffee") with { Id = request.Id }, options));
        Assert.Equal(WiberErrorCodes.IdConflict, other.Code);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => worker);
    }

    [Fact]
    public async Task A_failure_to_read_the_reply_reports_that_the_request_may_be_stored()
    {
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) =>
            context.Request.Path == $"/v1/topics/{ReplyAddress.RepliesTopic}/messages"
                ? FakeApiNode.ProblemAsync(context, 403, WiberErrorCodes.Forbidden)
                : FakeApiNode.ForwardAsync(context, body, node.Http));
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => client.RequestAsync("unread", "tea", new RequestOptions { Timeout = TimeSpan.FromSeconds(60) }));

        Assert.Equal((WiberErrorCodes.Forbidden, true), (error.Code, error.MayBeStored));
    }

    [Theory]
    [InlineData("/v1/topics/wiber.replies", 503, WiberErrorCodes.NoLeader, false)]
    [InlineData("/v1/topics/outage/messages", 504, WiberErrorCodes.OutcomeUnknown, true)]
    [InlineData("/v1/topics/wiber.replies/messages", 503, WiberErrorCodes.NoLeader, true)]
    public async Task A_timeout_during_an_outage_names_the_outage(string path, int status, string code, bool mayBeStored)
    {
        var clock = new SkippingClock();
        var options = new RequestOptions { Timeout = TimeSpan.FromMinutes(5) };
        int failures = 0;
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) =>
        {
            bool fails = context.Request.Path == path;
            clock.Skip(fails && ++failures == 2 ? options.Timeout : TimeSpan.Zero);
            return fails ? FakeApiNode.ProblemAsync(context, status, code) : FakeApiNode.ForwardAsync(context, body, node.Http);
        });
        using var client = new WiberClient([proxy.Uri], clock.Options);

        var error = await Assert.ThrowsAsync<WiberApiException>(() => client.RequestAsync("outage", "tea", options));

        bool isStored = path.EndsWith("replies/messages", StringComparison.Ordinal);
        Assert.Equal((isStored ? WiberErrorCodes.NoAnswer : code, !isStored, mayBeStored), (error.Code, error.IsTransient, error.MayBeStored));
        Assert.DoesNotContain("worker", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_message_that_asks_for_no_answer_gets_none()
    {
        await _client.PublishAsync("plain", OutgoingMessage.Text("x"));
        Message plain = Assert.Single((await _client.FetchAsync("plain", FetchStart.Earliest)).Messages);

        ArgumentException refused = await Assert.ThrowsAsync<ArgumentException>(() => _client.ReplyAsync(plain, OutgoingMessage.Text("y")));

        Assert.Contains("plain[0]@0: it is not a request", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>Sends a request, and skips its timeout when it begins to wait for the reply.</summary>
    private async Task<WiberApiException> TimeOutAsync(string topic, OutgoingMessage request, RequestOptions options)
    {
        var clock = new SkippingClock();
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) =>
        {
            clock.Skip(context.Request.Query["waitMs"] is [not "0"] ? options.Timeout : TimeSpan.Zero);
            return FakeApiNode.ForwardAsync(context, body, node.Http);
        });
        using var client = new WiberClient([proxy.Uri], clock.Options);
        return await Assert.ThrowsAsync<WiberApiException>(() => client.RequestAsync(topic, request, options).WaitAsync(TimeSpan.FromMinutes(1)));
    }

    private async Task AnswerAsync(string topic, CancellationToken stop)
    {
        await foreach (Message request in _client.ReceiveAsync(topic, FetchStart.Earliest, cancellationToken: stop))
        {
            await _client.ReplyAsync(request, $"{request.GetText()}!", stop);
        }
    }
}
