using System.Diagnostics;
using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Streams many times its retention through one topic, beside a slow topic that is kept forever. Each node must stay under twice the
/// live data plus four segments, and keep every slow message. Reads Linux's /proc for memory and bytes written.
/// </summary>
internal static class ArchiveTrial
{
    private const long Megabyte = 1_000_000;
    private const long RetentionBytes = 100 * Megabyte;
    private const int PayloadBytes = 10_000;
    private const int BatchMessages = 100;
    private const int Reports = 10;

    public static async Task<int> RunAsync(long megabytes, int nodes)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes, profile: TestProfile.Local);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "stream", RetentionBytes = RetentionBytes });
        OutgoingMessage[] batch = [.. Enumerable.Range(0, BatchMessages).Select(_ => OutgoingMessage.Text(RandomText(PayloadBytes)))];
        await using PublishLoad slow = PublishLoad.Start(cluster, "slow", publishers: 1, messagesPerSecond: 10);

        var clock = Stopwatch.StartNew();
        long mostBytes = 0;
        for (long sent = 1; sent <= megabytes; sent++)
        {
            await cluster.Client.PublishAsync("stream", batch);
            mostBytes = Math.Max(mostBytes, cluster.NodeIds.Max(id => MeasureFolder(cluster.Address(id).DataDirectory)));
            if (sent % Math.Max(1, megabytes / Reports) == 0)
            {
                long memory = cluster.NodeIds.Max(id => ReadProc(cluster, id, "status", "VmRSS:")) * 1024;
                Console.WriteLine(
                    $"{sent,7:N0} MB after {clock.Elapsed.TotalSeconds,4:F0} s: largest folder so far {mostBytes / Megabyte} MB, "
                    + $"largest resident memory now {memory / Megabyte} MB");
            }
        }

        await slow.StopAsync();
        long written = cluster.NodeIds.Max(id => ReadProc(cluster, id, "io", "write_bytes:"));
        long bytesMax = (2 * RetentionBytes) + (4L * new LogOptions().SegmentBytes);
        Console.WriteLine($"a node wrote {(double)written / (megabytes * Megabyte):F2} bytes per byte published");
        return await TrialReport.EndAsync(
            cluster, slow, mostBytes < bytesMax ? [] : [$"a folder reached {mostBytes:N0} bytes; the limit is {bytesMax:N0}"]);
    }

    /// <summary>Random text does not compress, so compression cannot hide dead data.</summary>
    private static string RandomText(int length)
    {
        byte[] bytes = new byte[length * 3 / 4];
        Random.Shared.NextBytes(bytes);
        return Convert.ToBase64String(bytes);
    }

    private static long ReadProc(TestCluster cluster, string node, string file, string field) => long.Parse(
        File.ReadLines($"/proc/{cluster.Node(node).GetState().Pid}/{file}")
            .First(line => line.StartsWith(field, StringComparison.Ordinal))
            .Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1],
        CultureInfo.InvariantCulture);

    /// <summary>A file that is deleted during the listing counts as empty.</summary>
    private static long MeasureFolder(string folder) =>
        new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);
}
