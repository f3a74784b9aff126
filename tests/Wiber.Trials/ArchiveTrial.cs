using System.Diagnostics;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Streams many times its retention through one topic, beside a slow topic that is kept forever and a compacted topic. Each node must
/// stay under twice the live data plus four segments, and return every retained message.
/// </summary>
internal static class ArchiveTrial
{
    private const string Stream = "stream";
    private const string Table = "table";
    private const long Megabyte = 1_000_000;
    private const long RetentionBytes = 100 * Megabyte;
    private const int Keys = 10_000;
    private const int ValueBytes = 1_000;
    private const int UpdatesPerMegabyte = 50;
    private const int Reports = 10;

    public static async Task<int> RunAsync(long megabytes, int nodes)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes, profile: TestProfile.Local);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = Stream, RetentionBytes = RetentionBytes });
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = Table, CleanupPolicy = CleanupPolicies.Compact });
        OutgoingMessage[] batch = RandomData.CreateMegabyte();
        var values = new Dictionary<string, string>();
        await using PublishLoad slow = PublishLoad.Start(cluster, "slow", publishers: 1, messagesPerSecond: 10);

        var clock = Stopwatch.StartNew();
        long mostBytes = 0;
        for (long sent = 1; sent <= megabytes; sent++)
        {
            await Task.WhenAll(
                cluster.Client.PublishBatchAsync(Stream, 0, batch), cluster.Client.PublishBatchAsync(Table, 0, UpdateKeys(values)));
            mostBytes = Math.Max(mostBytes, cluster.NodeIds.Max(id => MeasureFolder(cluster.Address(id).DataDirectory)));
            if (sent % Math.Max(1, megabytes / Reports) == 0)
            {
                long memory = cluster.NodeIds.Max(id => NodeUsage.ResidentBytes(cluster.Node(id)));
                Console.WriteLine(
                    $"{sent,7:N0} MB after {clock.Elapsed.TotalSeconds,4:F0} s: largest folder so far {mostBytes / Megabyte} MB, "
                    + $"largest resident memory now {memory / Megabyte} MB");
            }
        }

        await slow.StopAsync();
        await cluster.WaitForCatchUpAsync();
        long written = cluster.NodeIds.Max(id => NodeUsage.WrittenBytes(cluster.Node(id)));
        long published = megabytes * (Megabyte + (UpdatesPerMegabyte * ValueBytes));
        long bytesMax = (2 * (RetentionBytes + (values.Count * ValueBytes))) + (4L * new LogOptions().SegmentBytes);
        Console.WriteLine($"a node wrote {(double)written / published:F2} bytes per byte published; folder limit {bytesMax / Megabyte} MB");

        List<string> failures = mostBytes < bytesMax ? [] : [$"a folder reached {mostBytes:N0} bytes; the limit is {bytesMax:N0}"];
        foreach (string id in cluster.NodeIds)
        {
            failures.AddRange(CheckStream(id, await cluster.ReadAllAsync(id, Stream), batch, endOffset: megabytes * batch.Length));
            failures.AddRange(CheckTable(id, await cluster.ReadAllAsync(id, Table), values));
        }

        return await TrialReport.EndAsync(cluster, slow, failures);
    }

    private static OutgoingMessage[] UpdateKeys(Dictionary<string, string> values) =>
    [
        .. Enumerable.Range(0, UpdatesPerMegabyte)
            .Select(_ => $"key-{Random.Shared.Next(Keys)}")
            .Select(key => OutgoingMessage.Text(values[key] = RandomData.CreateText(ValueBytes)) with { Key = key }),
    ];

    private static IEnumerable<string> CheckStream(string node, IReadOnlyList<Message> messages, OutgoingMessage[] batch, long endOffset)
    {
        Console.WriteLine($"{node}: {messages.Count} messages of the stream");

        // Retention counts the stored size, which is slightly more than the payloads.
        long keptMin = Math.Min(endOffset, RetentionBytes / Megabyte * batch.Length * 95 / 100);
        bool isIntact = messages.Index().All(each => each.Item.Offset == endOffset - messages.Count + each.Index
            && each.Item.GetText() == Encoding.UTF8.GetString(batch[each.Item.Offset % batch.Length].Payload.Span));
        return isIntact && messages.Count >= keptMin ? [] : [$"{node} lacks retained messages of the stream, or changed them"];
    }

    private static IEnumerable<string> CheckTable(string node, IReadOnlyList<Message> messages, Dictionary<string, string> values)
    {
        var latest = messages.GroupBy(message => message.Key!).ToDictionary(key => key.Key, key => key.Last().GetText());
        Console.WriteLine($"{node}: {messages.Count} messages for {latest.Count} keys");
        return values.Where(value => latest.GetValueOrDefault(value.Key) != value.Value)
            .Select(value => $"{node} does not return the latest value of {value.Key}");
    }

    /// <summary>A file that is deleted during the listing counts as empty.</summary>
    private static long MeasureFolder(string folder) =>
        new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);
}
