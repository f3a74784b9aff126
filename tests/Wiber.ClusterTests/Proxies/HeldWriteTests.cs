using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Proxies;

/// <summary>
/// Goal: a write that advances out of the client's sight is neither resent nor failed. Method: the client has only a follower's
/// address, through a relay that accepts the whole body at once and counts the bytes.
/// </summary>
public sealed class HeldWriteTests
{
    private const int PayloadBytes = 750_000;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_body_is_uploaded_once(bool isBeforeTheNode)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 2, profile: TestProfile.Local);
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("creates the topic"));
        string leader = await cluster.WaitForLeaderAsync();
        Uri follower = cluster.Address(cluster.NodeIds.First(id => id != leader)).ClientUri;
        using var link = new ShapedRelay(follower, isBeforeTheNode ? new LinkShape(Megabits: 1) : null);
        using var buffer = new ShapedRelay(link.Uri);
        if (!isBeforeTheNode)
        {
            await cluster.Client.SlowAsync(cluster.Address(leader).ClientUri, new NodeSlowdown { LinkBitsPerSecond = 1_000_000 });
        }

        using var client = new WiberClient([buffer.Uri], new WiberClientOptions { AttemptTimeout = TimeSpan.FromSeconds(4) });
        byte[] payload = new byte[PayloadBytes];
        Random.Shared.NextBytes(payload);

        await client.PublishBatchAsync("t", 0, [new OutgoingMessage { Payload = payload, ContentType = "application/octet-stream" }]);

        Assert.InRange(buffer.BytesUp, PayloadBytes, PayloadBytes * 1.1);
    }
}
