using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: a client times out on lack of progress, unless its caller set a deadline. Method: a response that takes longer than
/// the attempt timeout, through a relay that counts the bytes.
/// </summary>
public sealed class SlowClientLinkTests
{
    [Fact]
    public async Task A_slow_response_is_fetched_once_and_only_a_deadline_ends_it()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        byte[] payload = new byte[800_000];
        Random.Shared.NextBytes(payload);
        await cluster.Client.PublishAsync("t", new OutgoingMessage { Payload = payload, ContentType = "application/octet-stream" });
        using var relay = new ShapedRelay(cluster.Address("n1").ClientUri, new LinkShape(Megabits: 1));
        using var client = new WiberClient([relay.Uri]);
        using var limited = new WiberClient([relay.Uri], new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(1) });

        FetchAnswer page = await client.FetchAsync("t", FetchStart.At(0));

        Assert.Equal(payload, Assert.Single(page.Messages).GetBytes());
        Assert.InRange(relay.BytesDown, payload.Length, 1.4 * payload.Length);
        await Assert.ThrowsAsync<WiberApiException>(() => limited.FetchAsync("t", FetchStart.At(0)));
    }
}
