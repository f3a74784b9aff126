using System.Diagnostics;
using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Lifecycle;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Writes every key of a compacted topic twice, the second time in another order, and reclaims the first values. With more keys,
/// the node must need about the same memory and the same CPU time per message.
/// </summary>
internal static class CompactionTrial
{
    private const int BatchMessages = 2_000;
    private const int ValueBytes = 100;
    private const int CheckedKeys = 200;
    private const double GrowthMax = 1.5;
    private const long Mebibyte = 1024 * 1024;
    private const string Topic = "state";

    /// <summary>A prime, so that its multiples visit every key once.</summary>
    private const long Stride = 2_654_435_761;

    public static async Task<int> RunAsync(int keys)
    {
        Console.WriteLine("| Keys | CPU time | Per message | Peak memory | State store | Peak write-ahead log |");
        Console.WriteLine("|---:|---:|---:|---:|---:|---:|");
        Cost small = await MeasureAsync(Math.Max(1, keys / 10));
        Cost large = await MeasureAsync(keys);
        (double time, double memory) = (large.MessageUs / small.MessageUs, (double)large.PeakBytes / small.PeakBytes);
        Console.WriteLine($"ten times the keys take {time:F2} times the CPU time per message and {memory:F2} times the memory");
        return small.IsCorrect && large.IsCorrect && time <= GrowthMax && memory <= GrowthMax ? 0 : 1;
    }

    private static async Task<Cost> MeasureAsync(int keys)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic, CleanupPolicy = CleanupPolicies.Compact });
        using Process node = Process.GetProcessById(cluster.Node("n1").GetState().Pid!.Value);
        TimeSpan startup = node.TotalProcessorTime;
        string store = Path.Combine(cluster.Address("n1").DataDirectory, "broker.db");
        long walBytes = 0;
        for (long first = 0; first < 2L * keys; first += BatchMessages)
        {
            int count = (int)Math.Min(BatchMessages, (2L * keys) - first);
            await cluster.Client.PublishBatchAsync(Topic, 0, CreateBatch(first, count, keys));
            walBytes = Math.Max(walBytes, new FileInfo(store + "-wal").Length);
        }

        IReadOnlyList<NodeReclaim> reclaim = await new SpaceReclaim(cluster.Client, _ => { }).RunAsync(TimeSpan.FromHours(1));
        node.Refresh();
        TimeSpan time = node.TotalProcessorTime - startup;
        var cost = new Cost(time.TotalMicroseconds / (2L * keys), node.PeakWorkingSet64, reclaim[0].Problem is null);
        Console.WriteLine(
            $"| {keys:N0} | {time.TotalSeconds:F0} s | {cost.MessageUs:F1} µs | {cost.PeakBytes / Mebibyte} MiB "
            + $"| {new FileInfo(store).Length / Mebibyte} MiB | {walBytes / Mebibyte} MiB |");
        return cost with { IsCorrect = cost.IsCorrect && await HasSecondValuesAsync(cluster, keys) };
    }

    /// <summary>Random values do not compress.</summary>
    private static OutgoingMessage[] CreateBatch(long firstOffset, int count, int keys)
    {
        byte[] values = new byte[count * ValueBytes];
        Random.Shared.NextBytes(values);
        return
        [
            .. Enumerable.Range(0, count).Select(each => new OutgoingMessage
            {
                Key = KeyAt(firstOffset + each, keys),
                Payload = values.AsMemory(each * ValueBytes, ValueBytes),
            }),
        ];
    }

    private static string KeyAt(long offset, int keys)
    {
        long number = offset < keys ? offset : (offset - keys) * Stride % keys;
        return unchecked((ulong)number * 0x9e3779b97f4a7c15).ToString("x16", CultureInfo.InvariantCulture);
    }

    /// <summary>Exactly the second half of the offsets must be left.</summary>
    private static async Task<bool> HasSecondValuesAsync(TestCluster cluster, int keys)
    {
        bool isCorrect = (await cluster.Client.GetTopicAsync(Topic)).MessageCount == keys;
        for (int sample = 0; sample < CheckedKeys; sample++)
        {
            long from = sample == 0 ? 0 : Random.Shared.NextInt64(keys, 2L * keys);
            long offset = Math.Max(from, keys);
            isCorrect &= (await cluster.Client.FetchAsync(Topic, FetchStart.At(from), limit: 1)).Messages is [var message]
                && (message.Offset, message.Key) == (offset, KeyAt(offset, keys));
        }

        if (!isCorrect)
        {
            Console.WriteLine("FINDING: the topic does not contain exactly the second value of each key");
        }

        return isCorrect;
    }

    private sealed record Cost(double MessageUs, long PeakBytes, bool IsCorrect);
}
