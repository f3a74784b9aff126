using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Compares writes that follow their keys across partitions with plain keyed writes. The keys get their values before the topic is
/// compacted, in partitions that differ from their hashes.
/// </summary>
internal static class MovedKeysTrial
{
    private const int Partitions = 4;
    private const int RequestMessages = 1_000;
    private const int Rounds = 3;
    private const double RatioMin = 0.5;

    public static async Task<int> RunAsync(int keys)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3, profile: TestProfile.Local);
        (string Name, int Copies)[] cases = [("plain keyed write", 0), ("value in another partition", 1), ("values in two partitions", 2)];
        List<double>[] rates = [.. cases.Select(_ => new List<double>())];
        for (int round = 0; round < Rounds; round++)
        {
            for (int i = 0; i < cases.Length; i++)
            {
                rates[i].Add(await MeasureAsync(cluster.Client, $"keys-{round}-{i}", keys, cases[i].Copies));
            }
        }

        double[] medians = [.. rates.Select(each => each.Order().ElementAt(Rounds / 2))];
        Console.WriteLine("| Case | Messages per second | Ratio |\n|---|---:|---:|");
        foreach (((string name, _), double rate) in cases.Zip(medians))
        {
            Console.WriteLine($"| {name} | {rate:N0} | {rate / medians[0]:F2} |");
        }

        return medians.Min() >= RatioMin * medians[0] ? 0 : 1;
    }

    /// <summary>Writes a tombstone for each key, in another order than the values. Without copies, the values are where their hashes put them.</summary>
    private static async Task<double> MeasureAsync(WiberClient client, string topic, int keys, int copies)
    {
        await client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = Partitions });
        OutgoingMessage[] values = [.. Enumerable.Range(0, keys).Select(key => OutgoingMessage.Text(new string('v', 100)) with { Key = $"key-{key}" })];
        foreach (OutgoingMessage[] request in values.Chunk(RequestMessages))
        {
            for (int copy = 0; copy < Math.Max(copies, 1); copy++)
            {
                await client.PublishAsync(topic, request, partition: copies == 0 ? null : copy);
            }
        }

        await client.AlterTopicAsync(topic, new TopicSettings { CleanupPolicy = CleanupPolicies.Compact });
        OutgoingMessage[] tombstones = [.. values.Select(value => new OutgoingMessage { Key = value.Key, Payload = default, IsPayloadNull = true }).Shuffle()];

        // The client retries this one until the leader has indexed the keys.
        await client.PublishAsync(topic, tombstones[0]);
        long start = Stopwatch.GetTimestamp();
        foreach (OutgoingMessage[] request in tombstones.Chunk(RequestMessages))
        {
            await client.PublishAsync(topic, request);
        }

        return keys / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }
}
