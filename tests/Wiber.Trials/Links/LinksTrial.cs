using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Lifecycle;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.Trials.Links;

/// <summary>Three nodes with default settings and TLS on limited links.</summary>
/// <remarks>
/// <para><c>--rate</c> limits each direction between a node and all others together; 0 is unlimited. <c>--loss</c> also applies
/// to each direction.</para>
/// <para>Five producers with default options and unlimited links send requests of 200 bytes to 8 MiB without a pause, and read
/// each one back. The trial fails on an election, an error, a lost or duplicated message, or a node with more than 1 GiB of
/// memory. In a run of ten minutes or more, a node's peak memory in the last third must be within 25 % plus 64 MiB of that in the
/// first.</para>
/// <para><c>catch-up</c> wipes a follower twice: it recovers from the log, and then from a snapshot and the archive. The bytes
/// that reach it, with packet headers, must be at most 1.2 times the payloads, which are random.</para>
/// </remarks>
internal sealed class LinksTrial(LinksOptions options, NodeNetwork network, TestCluster cluster, CancellationToken interrupted)
{
    private const int MiB = 1 << 20;
    private const long MemoryBytesMax = 1024 * MiB;
    private const double GrowthMax = 1.25;
    private const long GrowthNoiseBytes = 64 * MiB;
    private const double ReceivedPerNeededMax = 1.2;

    // In a shorter run, the caches of the nodes are still filling during the first third.
    private const int GrowthMinutesMin = 10;

    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StallMax = TimeSpan.FromMinutes(3);

    private readonly ConcurrentQueue<string> _failures = new();

    public static async Task<int> RunAsync(LinksOptions options)
    {
        if (NodeNetwork.FindShapingObstacle() is { } obstacle)
        {
            Console.WriteLine($"cannot run: {obstacle}");
            return 1;
        }

        using var interrupted = new CancellationTokenSource();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
        using NodeNetwork network = NodeNetwork.Create(3);
        await using TestCluster cluster = await TestCluster.StartAsync(surroundings: network.Surroundings);
        var trial = new LinksTrial(options, network, cluster, interrupted.Token);
        await trial.CatchAsync("the trial", trial.RunWithoutElectionAsync);
        Console.WriteLine(trial._failures.IsEmpty
            ? "ok: no election, no error, nothing lost or duplicated"
            : string.Join('\n', trial._failures.Select(failure => $"FAILED: {failure}")));
        return trial._failures.IsEmpty ? 0 : 1;

        void Interrupt(PosixSignalContext signal)
        {
            signal.Cancel = true;
            interrupted.Cancel();
        }
    }

    private async Task RunWithoutElectionAsync()
    {
        await cluster.WaitForConnectionsAsync();
        long before = (await cluster.GetStatusesAsync()).Max(status => status.Term);
        Console.WriteLine($"{options.Link}; the data of n1 is in {cluster.Address("n1").DataDirectory}");
        await CatchAsync("the trial", () => options.CatchUpMegabytes is { } megabytes ? CatchUpAsync(megabytes) : SaturateAsync());
        long after = (await cluster.GetStatusesAsync()).Max(status => status.Term);
        Check(after == before, $"elections raised the term from {before} to {after}");
        foreach (string node in _failures.IsEmpty ? [] : cluster.NodeIds)
        {
            Console.WriteLine($"the log of {node} ends with:\n{string.Join('\n', cluster.LogLines(node, "").TakeLast(12))}");
        }
    }

    private async Task SaturateAsync()
    {
        VerifiedProducer[] producers = await SaturatingLoad.CreateAsync(cluster);
        network.ShapeNodes(options.Link);
        var clock = Stopwatch.StartNew();
        Task load = Task.WhenAll(producers.Select(
            producer => CatchAsync(producer.Topic, () => producer.ProduceAsync(cluster, TimeSpan.FromMinutes(options.Minutes)))));
        await WatchMemoryAsync(clock, load);
        await load.WaitAsync(StallMax, interrupted);

        Array.ForEach(producers, Console.WriteLine);
        double megabytes = producers.Sum(producer => producer.Bytes) / 1e6;
        double seconds = clock.Elapsed.TotalSeconds;
        Console.WriteLine(
            $"acknowledged {megabytes:N0} MB in {seconds:F0} s: {megabytes * 8 / seconds:F1} Mbit/s, "
            + "which the leader's link carries once for each follower");
        if (_failures.IsEmpty)
        {
            await cluster.WaitForEqualHashesAsync();
            foreach (string node in cluster.NodeIds)
            {
                using WiberClient client = cluster.ClientOf(node);
                await Task.WhenAll(producers.Select(each => CatchAsync($"{each.Topic} on {node}", () => each.VerifyEndAsync(client))));
            }
        }
    }

    private async Task WatchMemoryAsync(Stopwatch clock, Task load)
    {
        Dictionary<string, long[]> peaks = cluster.NodeIds.ToDictionary(node => node, _ => new long[3]);
        for (int third = 0; third < 3 && !load.IsCompleted; third++)
        {
            while (clock.Elapsed.TotalMinutes < options.Minutes * (third + 1) / 3 && !load.IsCompleted)
            {
                await Task.Delay(SampleInterval, interrupted);
                foreach ((string node, long[] bytes) in peaks)
                {
                    bytes[third] = Math.Max(bytes[third], NodeUsage.ResidentBytes(cluster.Node(node)));
                }
            }

            NodeStatus[] statuses = await cluster.GetStatusesAsync();
            Console.WriteLine(
                $"third {third + 1}: peak memory {string.Join(", ", peaks.Select(each => $"{each.Key} {each.Value[third] / MiB} MiB"))}; "
                + $"disk {statuses.Max(status => status.Storage?.DiskBytes) / MiB} MiB, term {statuses.Max(status => (long?)status.Term)}");
        }

        foreach ((string node, long[] bytes) in peaks)
        {
            Check(bytes.Max() <= MemoryBytesMax, $"{node} used {bytes.Max() / MiB} MiB; the limit is {MemoryBytesMax / MiB} MiB");
            Check(
                options.Minutes < GrowthMinutesMin || bytes[2] <= (bytes[0] * GrowthMax) + GrowthNoiseBytes,
                $"{node} grew from {bytes[0] / MiB} MiB in the first third to {bytes[2] / MiB} MiB in the last");
        }
    }

    private async Task CatchUpAsync(int megabytes)
    {
        var producer = new VerifiedProducer("kept", 100, 10_000);
        while (producer.Bytes < megabytes * 1e6)
        {
            await producer.PublishAsync(cluster.Client);
        }

        await WipeFollowerAsync(producer, fromArchive: false);
        await new SpaceReclaim(cluster.Client, _ => { }).RunAsync(StallMax, interrupted);
        await WipeFollowerAsync(producer, fromArchive: true);
    }

    /// <summary>Compares all bytes that reach the follower, including packet headers, with the payloads alone.</summary>
    private async Task WipeFollowerAsync(VerifiedProducer producer, bool fromArchive)
    {
        string source = fromArchive ? "snapshot and archive" : "log";
        string leader = await cluster.WaitForLeaderAsync();
        string follower = cluster.NodeIds.First(node => node != leader);
        NodeStatus goal = await cluster.Client.GetStatusAsync(cluster.Address(leader).ClientUri);
        Check((fromArchive ? goal.Storage!.LogBytes : goal.Storage!.ArchiveBytes) < producer.Bytes / 2, $"the data is not in the {source}");
        await cluster.WipeAsync(follower);
        network.Shape(follower, options.Link);
        long before = network.BytesReceived(follower);
        TimeSpan timeout = StallMax + TimeSpan.FromSeconds(options.Link.Megabits == 0 ? 0 : producer.Bytes * 8 / options.Link.BitsPerSecond);
        var clock = Stopwatch.StartNew();
        await cluster.Node(follower).StartAsync();

        bool isDone = false;
        double received = 0;
        while (!isDone && received < 2 * producer.Bytes && clock.Elapsed < timeout)
        {
            await Task.Delay(SampleInterval, interrupted);
            isDone = await HasCaughtUpAsync();
            received = network.BytesReceived(follower) - before;
        }

        string result = $"from the {source}: {follower} {(isDone ? "caught up" : "did not catch up")} in {clock.Elapsed.TotalSeconds:F0} s, "
            + $"received {received / 1e6:F1} MB and needed {producer.Bytes / 1e6:F1} MB: "
            + $"{received / producer.Bytes:F2} times (limit {ReceivedPerNeededMax})";
        Console.WriteLine(result);
        Check(isDone && received <= ReceivedPerNeededMax * producer.Bytes, result);

        network.Shape(follower, LinkShape.Unlimited);
        await TestCluster.WaitUntilAsync(HasCaughtUpAsync, $"{follower} to catch up on an unlimited link");
        await cluster.WaitForRoleAsync(follower, "voter");
        using WiberClient client = cluster.ClientOf(follower);
        await producer.VerifyAsync(client, 0, ReadConsistency.Local);

        async Task<bool> HasCaughtUpAsync() => (await cluster.GetStatusesAsync())
            .Any(status => status.Node == follower && status.AppliedIndex >= goal.CommitIndex && status.Storage!.IsComplete);
    }

    private void Check(bool holds, string failure)
    {
        if (!holds)
        {
            _failures.Enqueue(failure);
        }
    }

    private async Task CatchAsync(string subject, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception error)
        {
            _failures.Enqueue($"{subject}: {(error as WiberApiException)?.Code ?? error.GetType().Name}: {error.Message}");
        }
    }
}
