using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Kafka;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.KafkaTests;

/// <summary>Goal: the bridge waits for a fetch that is still arriving. Method: a node that advertises a relay of 1 Mbit/s.</summary>
public sealed class SlowBridgeTests
{
    [Fact]
    public async Task A_fetch_may_take_longer_than_every_timeout()
    {
        ShapedRelay? relay = null;
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1,
            hasKafkaPorts: true,
            profile: TestProfile.Local,
            prepare: async config =>
            {
                int? port = config.Nodes[0].KafkaPort;
                relay = new ShapedRelay(new Uri($"tcp://127.0.0.1:{port}"), new LinkShape(Megabits: 1));
                string text = await File.ReadAllTextAsync(config.FilePath);
                await File.WriteAllTextAsync(config.FilePath, text.Replace(
                    $"kafka_port = {port}", $"kafka_port = {port}\nkafka_advertised = \"{relay.Uri.Authority}\"", StringComparison.Ordinal));
            });
        using ShapedRelay link = relay!;
        byte[] payload = new byte[900_000];
        Random.Shared.NextBytes(payload);
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("small"));
        using KafkaBridge bridge = await KafkaBridge.StartAsync(new KafkaPlace(link.Uri.Authority));
        using WiberClient client = bridge.Connect(new WiberClientOptions().WithIdleTimeout(TimeSpan.FromSeconds(5)));

        // On a busy machine, connecting to the broker could use up the timeout.
        using (WiberClient patient = bridge.Connect(new WiberClientOptions { CallTimeout = TimeSpan.FromMinutes(1) }))
        {
            await patient.FetchAsync("t", FetchStart.At(0));
        }

        await cluster.Client.PublishAsync("t", new OutgoingMessage { Payload = payload, ContentType = "application/octet-stream" });
        FetchAnswer page = await client.FetchAsync("t", FetchStart.At(1));

        Assert.Equal(payload, Assert.Single(page.Messages).GetBytes());
        Assert.InRange(link.BytesDown, payload.Length, payload.Length * 1.1);
    }
}
