using Wiber.Client;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

public sealed class HandshakeBurstTests
{
    private const int Clients = 128;

    [Fact]
    public async Task Clients_that_start_together_with_TLS_each_store_their_message_once()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.Client.PublishAsync("burst", "first");
        WiberClientOptions options = new WiberClientOptions { Token = cluster.AdminToken }.WithIdleTimeout(TimeSpan.FromMinutes(2));

        long?[] offsets = await Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
        {
            using var client = new WiberClient(cluster.Config, options);
            return (await client.PublishAsync("burst", "next")).Offset;
        }));

        Assert.Equal(Enumerable.Range(1, Clients).Select(offset => (long?)offset), offsets.Order());
    }
}
