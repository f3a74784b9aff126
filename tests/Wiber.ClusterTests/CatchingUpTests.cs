using System.Net;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

public sealed class CatchingUpTests
{
    /// <summary>At the slowed rate, the one large entry before the topic takes two minutes.</summary>
    [Fact]
    public async Task A_wiped_node_with_few_large_entries_to_fetch_is_not_ready_and_reports_nothing_as_unknown()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        byte[] payload = new byte[1_000_000];
        Random.Shared.NextBytes(payload);
        await cluster.Client.PublishAsync("first", new OutgoingMessage { Payload = payload, ContentType = "application/octet-stream" });
        await cluster.Client.PublishAsync("t", new OutgoingMessage { Payload = "x"u8.ToArray() });
        Uri wiped = cluster.Address("n3").ClientUri;
        using HttpClient http = cluster.CreateHttpClient();

        // The node must be slowed before any other node can send it the log.
        await cluster.WaitForEqualHashesAsync();
        await cluster.KillAllAsync();
        await cluster.WipeAsync("n3");
        await cluster.Node("n3").StartAsync();
        await cluster.Client.SlowAsync(wiped, new NodeSlowdown { LinkBitsPerSecond = 64_000 });
        await cluster.StartAllAsync();
        await TestCluster.WaitUntilAsync(
            async () => (await cluster.GetStatusesAsync()).Any(status => status is { Node: "n3", Health: "catching_up" }), "the verdict");

        string[] paths =
            ["/v1/topics", "/v1/topics/t", "/v1/topics/t/messages", "/v1/topics/t/batches", "/v1/groups", "/v1/groups/g"];
        IEnumerable<string> localReads = paths.Select(path => $"{path}?consistency=local");
        Assert.All(await Task.WhenAll(localReads.Append("/readyz").Select(GetAsync)), code => Assert.Equal(HttpStatusCode.ServiceUnavailable, code));

        await cluster.Client.HealAsync(wiped);
        await TestCluster.WaitUntilAsync(async () => await GetAsync("/readyz") == HttpStatusCode.OK, "readiness");
        Assert.Equal(HttpStatusCode.OK, await GetAsync("/v1/topics/t"));

        async Task<HttpStatusCode> GetAsync(string path)
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(wiped, path));
            return response.StatusCode;
        }
    }
}
