using System.Collections.Concurrent;
using Confluent.Kafka;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Faults;
using Wiber.Testing.Transfers;

namespace Wiber.Trials.Transactions;

/// <summary>
/// Transfers between accounts while nodes are killed, suspended and isolated. Kafka consumers and Wiber's own reader follow the
/// ledger meanwhile, and each node is read at the end.
/// </summary>
internal static class TransfersTrial
{
    private const int Workers = 3;
    private const int FindingsShown = 10;

    private static readonly FaultKind[] Faults =
        [.. FaultInjector.ProcessFaults, FaultKind.CutLeader, FaultKind.CutFollower, FaultKind.CutLink, FaultKind.CutAll];

    public static async Task<int> RunAsync(int seconds, bool commitsHalfway)
    {
        // Small segments, so that undecided messages reach the archive.
        await using TestCluster cluster = await TestCluster.StartAsync(
            log: new LogOptions { SegmentBytes = 1 << 20 }, hasKafkaPorts: true, profile: TestProfile.Local);
        string bootstrap = string.Join(',', cluster.Config.Nodes.Select(node => node.KafkaAddress));
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = TransferWorker.Orders, Partitions = Workers });
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = TransferWorker.Ledger, Partitions = TransferWorker.LedgerPartitions });

        int seed = Random.Shared.Next(1_000_000);
        var attempts = new ConcurrentDictionary<long, TransferOutcome>();
        Dictionary<string, ConcurrentQueue<LedgerEntry>> readers = [];
        using CancellationTokenSource stopWriting = new(), stopReading = new();
        Task[] reading =
        [
            .. Enum.GetValues<IsolationLevel>().Select(level => (Level: level, Seen: readers[$"Kafka {level}"] = []))
                .Select(each => OnThread(() => Consume(bootstrap, each.Level, each.Seen, stopReading.Token))),
            ReceiveAsync(cluster.Client, readers["Wiber"] = [], stopReading.Token),
        ];
        Task<long>[] workers =
        [
            .. Enumerable.Range(0, Workers)
                .Select(worker => new TransferWorker(
                    () => TransferWorker.Configure(bootstrap), worker, (attempt, outcome) => attempts[attempt] = outcome, commitsHalfway))
                .Select(worker => OnThread(() => worker.Run(seed, stopWriting.Token))),
        ];
        var faults = new FaultInjector(cluster, seed, (_, _) => Task.CompletedTask);
        await faults.RunAsync(TimeSpan.FromSeconds(seconds), Faults);
        await stopWriting.CancelAsync();
        long[] offsets = await Task.WhenAll(workers).WaitAsync(TimeSpan.FromMinutes(2));

        await cluster.WaitForEqualHashesAsync();
        long count = (await cluster.Client.GetTopicAsync(TransferWorker.Ledger)).MessageCount;
        foreach (string node in cluster.NodeIds)
        {
            using WiberClient client = cluster.ClientOf(node);
            await ReceiveAsync(client, readers[node] = [], CancellationToken.None, count).WaitAsync(TimeSpan.FromMinutes(1));
        }

        await TestCluster.WaitUntilAsync(() => Task.FromResult(readers.Values.All(seen => seen.Count >= count)), "the readers");
        await stopReading.CancelAsync();
        await Task.WhenAll(reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        string[] findings =
        [
            .. readers.SelectMany(each => TransferChecker.Check(attempts, offsets, each.Value).Select(found => $"{each.Key}: {found}")),
            .. offsets.Where(offset => offset == 0).Select(_ => "a worker committed nothing"),
        ];
        Console.WriteLine($"seed {seed}; faults: {string.Join(", ", faults.Counts.Select(each => $"{each.Value} {each.Key}"))}");
        Console.WriteLine($"attempts: {string.Join(", ", attempts.Values.CountBy(each => each).Select(each => $"{each.Value} {each.Key}"))}");
        Console.WriteLine(findings.Length == 0
            ? $"{readers.Count} readers of {count} messages: no aborted read, no lost commit, no torn transaction"
            : $"{findings.Length} FINDINGS\n  {string.Join("\n  ", findings.Take(FindingsShown))}");
        return findings.Length == 0 ? 0 : 1;
    }

    private static Task<long> OnThread(Func<long> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static long Consume(string bootstrap, IsolationLevel level, ConcurrentQueue<LedgerEntry> seen, CancellationToken stop)
    {
        var config = new ConsumerConfig(TransferWorker.Configure(bootstrap))
        {
            GroupId = "none", EnableAutoCommit = false, IsolationLevel = level,
        };
        using IConsumer<Ignore, string> consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Assign(Enumerable.Range(0, TransferWorker.LedgerPartitions)
            .Select(partition => new TopicPartitionOffset(TransferWorker.Ledger, partition, 0)));
        while (!stop.IsCancellationRequested)
        {
            if (consumer.Consume(millisecondsTimeout: 200) is { } result)
            {
                seen.Enqueue(LedgerEntry.Parse(result.Message.Value));
            }
        }

        return seen.Count;
    }

    private static async Task ReceiveAsync(
        WiberClient client, ConcurrentQueue<LedgerEntry> seen, CancellationToken stop, long count = long.MaxValue)
    {
        await foreach (Message message in client.ReceiveAsync(TransferWorker.Ledger, FetchStart.Earliest, cancellationToken: stop))
        {
            seen.Enqueue(LedgerEntry.Parse(message.GetText()));
            if (seen.Count == count)
            {
                return;
            }
        }
    }
}
