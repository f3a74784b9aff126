using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Testing.Networks;

/// <summary>Producers that saturate the links between nodes with requests of all sizes, up to the largest.</summary>
public static class SaturatingLoad
{
    private const long RetentionBytes = 32 << 20;

    // Eight of these and their other fields fill the largest legal request.
    private const int LargePayloadBytes = (MessageBatchLimits.BatchBytesMax / 8) - 96;

    public static LinkShape DefaultLink { get; } = new(100, 30);

    /// <summary>Creates the producers and their topics.</summary>
    public static async Task<VerifiedProducer[]> CreateAsync(TestCluster cluster)
    {
        VerifiedProducer[] producers =
        [
            new("largest-a", 8, LargePayloadBytes),
            new("largest-b", 8, LargePayloadBytes),
            new("megabyte", 1, MessageBatchLimits.PayloadBytesMax),
            new("batches", 500, 200),
            new("single", 1, 200),
        ];
        await Task.WhenAll(producers.Select(
            producer => cluster.Client.CreateTopicAsync(new NewTopic { Topic = producer.Topic, RetentionBytes = RetentionBytes })));
        return producers;
    }
}
