using Wiber.Client;
using Wiber.Client.Api;
using Wiber.UnitTests.Api.OpenApi;

namespace Wiber.UnitTests.Client;

/// <summary>
/// Goal: who sends a request gets the answer to it, once and no other; who comes too late harms nobody. Method: a node of its own, with
/// workers and requesters at the same time.
/// </summary>
public sealed class RequestTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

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
        var options = new RequestOptions { Timeout = TimeSpan.FromSeconds(2) };

        WiberApiException late = await Assert.ThrowsAsync<WiberApiException>(() => _client.RequestAsync("slow", asked, options));

        Assert.Equal(WiberErrorCodes.NoAnswer, late.Code);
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
    public async Task A_message_that_asks_for_no_answer_gets_none()
    {
        await _client.PublishAsync("plain", OutgoingMessage.Text("x"));
        Message plain = Assert.Single((await _client.FetchAsync("plain", FetchStart.Earliest)).Messages);

        ArgumentException refused = await Assert.ThrowsAsync<ArgumentException>(() => _client.ReplyAsync(plain, OutgoingMessage.Text("y")));

        Assert.Contains("plain[0]@0: it is not a request", refused.Message, StringComparison.Ordinal);
    }

    private async Task AnswerAsync(string topic, CancellationToken stop)
    {
        await foreach (Message request in _client.ReceiveAsync(topic, FetchStart.Earliest, cancellationToken: stop))
        {
            await _client.ReplyAsync(request, $"{request.GetText()}!", stop);
        }
    }
}
