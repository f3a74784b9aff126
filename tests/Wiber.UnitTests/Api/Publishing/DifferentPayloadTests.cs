using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.UnitTests.Api.Security;
using Wiber.UnitTests.Client.Consuming;

namespace Wiber.UnitTests.Api.Publishing;

/// <summary>A sender learns that its payload is discarded because an earlier message has the id.</summary>
public sealed class DifferentPayloadTests(GuardedNode node) : IClassFixture<GuardedNode>
{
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
        OutgoingMessage again = OutgoingMessage.Text(second) with { Id = Guid.NewGuid().ToString() };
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

        Assert.Equal("r4321", Assert.Single(await client.PublishAsync("resent", rows), result => result.PayloadDiffers).Id);
    }

    [Fact]
    public async Task A_token_that_may_not_read_cannot_test_a_guess()
    {
        var rights = new TokenRights([.. TokenRights.Of(ApiRole.Write).Rules, AccessRule.Parse("deny:read:topic:pins")]);
        using WiberClient client = Connect(await node.AddTokenAsync("blind", ApiRole.Write, rights));
        await client.PublishAsync("pins", OutgoingMessage.Text("1234") with { Id = "ana" });
        OutgoingMessage guess = OutgoingMessage.Text("0000") with { Id = "ana" };

        PublishAnswer[] results = [await client.PublishAsync("pins", guess), .. await client.PublishAsync("pins", [guess, guess])];
        Assert.All(results, result => Assert.True(result is { Duplicate: true, PayloadDiffers: false }));
    }

    private WiberClient Connect(string token) => new([node.Http.BaseAddress!], LongTimeouts.Client with { Token = token });
}
