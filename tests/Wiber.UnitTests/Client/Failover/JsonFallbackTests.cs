using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.UnitTests.Client.Consuming;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: a large publish is stored once by nodes of earlier releases, which accept only JSON. Method: a scripted node.
/// </summary>
public sealed class JsonFallbackTests
{
    private static readonly OutgoingMessage[] Messages = [.. Enumerable.Repeat(OutgoingMessage.Text("x"), 64)];

    [Fact]
    public async Task A_rejected_media_type_is_retried_as_JSON_with_the_same_identity_and_is_remembered()
    {
        string results = string.Concat(Messages.Select((_, i) => $"{{\"topic\":\"t\",\"partition\":0,\"offset\":{i}}}\n"));
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
            context.Request.ContentType == BatchFrame.MediaType
                ? FakeApiNode.ProblemAsync(context, 415, "unsupported_content_type")
                : FakeApiNode.JsonAsync(context, results));
        using var client = new WiberClient([node.Uri], LongTimeouts.Client);

        Assert.Equal(63, (await client.PublishAsync("t", Messages))[^1].Offset);
        await client.PublishAsync("t", Messages);

        Assert.Equal(
            [(BatchFrame.MediaType, "1"), ("application/x-ndjson", "1"), ("application/x-ndjson", "2")],
            node.Requests.Select(request => (request.ContentType, request.Sequence)));
    }

    [Fact]
    public async Task A_rejection_of_the_JSON_form_does_not_settle_an_unconfirmed_attempt()
    {
        var responses = new Queue<(int Status, string Code)>(
            [(504, "outcome_unknown"), (415, "unsupported"), (413, "too_large"), (413, "too_large")]);
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
        {
            (int status, string code) = responses.Dequeue();
            return FakeApiNode.ProblemAsync(context, status, code);
        });
        using var client = new WiberClient([node.Uri], LongTimeouts.Client);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", Messages));

        Assert.Equal((WiberErrorCodes.OutcomeUnknown, true), (error.Code, error.MayBeStored));
        error = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", error.Unacknowledged));
        Assert.True(error.MayBeStored);
        Assert.Empty(responses);
    }

    [Theory]
    [InlineData("""{"batches":[{"partition":0,"count":63}]}""")]
    [InlineData("""{"batches":[{"partition":0,"count":63},{"partition":1,"count":1}],"order":[0,2]}""")]
    [InlineData("""{"batches":[{"count":64}]}""")]
    [InlineData("""{"batches":[{"partition":"0","count":64}]}""")]
    public async Task A_summary_that_does_not_match_the_request_is_an_unknown_outcome(string summary)
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) => FakeApiNode.JsonAsync(context, summary));
        using var client = new WiberClient([node.Uri], LongTimeouts.Client);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", Messages));

        Assert.Equal(WiberErrorCodes.OutcomeUnknown, error.Code);
    }
}
