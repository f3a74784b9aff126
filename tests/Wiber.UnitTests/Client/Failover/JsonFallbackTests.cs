using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Goal: an encoded publish never reports a wrong outcome, even if it is resent as JSON. Method: a scripted node.</summary>
public sealed class JsonFallbackTests
{
    private static readonly OutgoingMessage[] Messages = [.. Enumerable.Repeat(OutgoingMessage.Text("x"), 64)];

    [Fact]
    public async Task A_rejection_of_the_JSON_form_does_not_settle_an_unconfirmed_attempt()
    {
        var responses = new Queue<(int Status, string Code)>(
            [(504, "outcome_unknown"), (400, "invalid_message"), (413, "too_large"), (413, "too_large")]);
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
        {
            (int status, string code) = responses.Dequeue();
            return FakeApiNode.ProblemAsync(context, status, code);
        });
        using var client = new WiberClient([node.Uri], LongTimeouts.Client);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.StartJobsAsync("t", Messages));

        Assert.Equal((WiberErrorCodes.OutcomeUnknown, true), (error.Code, error.MayBeStored));
        error = await Assert.ThrowsAsync<WiberApiException>(() => client.StartJobsAsync("t", error.Unacknowledged));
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
