using System.Diagnostics;
using Confluent.Kafka;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Requests;

namespace Wiber.Trials.Transactions;

/// <summary>
/// Measures with librdkafka on three nodes, in turns: a transaction of one message against a plain publish, and plain producing
/// and fetching against an earlier build. librdkafka hands each step of a transaction between its threads, so the goal for a
/// transaction is checked with a <see cref="RawProducer"/>.
/// </summary>
internal static class TransactionCostTrial
{
    private const int Singles = 1_000;
    private const int BulkMessages = 500_000;
    private const double TransactionRatioMax = 4;

    /// <summary>Runs of one build differ by about this much.</summary>
    private const double SlowdownMax = 1.1;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly Message<Null, byte[]> Sample = new() { Value = new byte[256] };

    public static async Task<int> RunAsync(string before, string after, int rounds)
    {
        List<Round> earlier = [], current = [];
        for (int round = 0; round < rounds; round++)
        {
            earlier.Add(await MeasureAsync(before, hasTransactions: false));
            current.Add(await MeasureAsync(after, hasTransactions: true));
        }

        Console.WriteLine($"median of {rounds} rounds, in ms        before     after   ratio");
        bool isMet = Compare("one plain publish", round => round.PublishMs)
            & Compare($"produce {BulkMessages:N0} messages", round => round.ProduceMs)
            & Compare($"fetch {BulkMessages:N0} messages", round => round.FetchMs);
        double ratio = current.Select(round => round.RawRatio).Median();
        Console.WriteLine(
            $"a transaction of one message, in plain publishes: {ratio:F2} with raw requests (goal: at most {TransactionRatioMax}), "
            + $"{current.Select(round => round.TransactionMs / round.PublishMs).Median():F2} with librdkafka");
        return isMet && ratio <= TransactionRatioMax ? 0 : 1;

        bool Compare(string what, Func<Round, double> select)
        {
            (double beforeMs, double afterMs) = (earlier.Select(select).Median(), current.Select(select).Median());
            Console.WriteLine($"{what,-30} {beforeMs,10:F3} {afterMs,9:F3} {afterMs / beforeMs,7:F2}");
            return afterMs <= beforeMs * SlowdownMax;
        }
    }

    private static async Task<Round> MeasureAsync(string program, bool hasTransactions)
    {
        Environment.SetEnvironmentVariable(NodeExecutable.PathVariable, Path.GetFullPath(program));
        await using TestCluster cluster = await TestCluster.StartAsync(hasKafkaPorts: true, profile: TestProfile.Local);
        string bootstrap = string.Join(',', cluster.Config.Nodes.Select(node => node.KafkaAddress));
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "single" });
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "bulk" });

        using IProducer<Null, byte[]> plain = CreateProducer(bootstrap, lingerMs: 0, transactionalId: null);
        using IProducer<Null, byte[]>? transactional = hasTransactions ? CreateProducer(bootstrap, lingerMs: 0, "cost") : null;
        transactional?.InitTransactions(Timeout);
        double publishMs = Enumerable.Range(0, Singles).Select(_ => Time(() => Publish(plain))).Median();
        double transactionMs = transactional is null ? 0 : Enumerable.Range(0, Singles).Select(_ => Time(() =>
        {
            transactional.BeginTransaction();
            Publish(transactional);
            transactional.CommitTransaction(Timeout);
        })).Median();
        double rawRatio = hasTransactions ? MeasureRawRatio(cluster.Address(await cluster.WaitForLeaderAsync())) : 0;
        return new Round(publishMs, transactionMs, rawRatio, MeasureProduce(bootstrap), MeasureFetch(bootstrap));
    }

    private static double MeasureRawRatio(NodeConfig leader)
    {
        return MeasureMs([.. "raw"u8]) / MeasureMs(null);

        double MeasureMs(byte[]? transactionalId)
        {
            using var producer = new RawProducer(leader, "single"u8, transactionalId);
            return Enumerable.Range(0, Singles).Select(_ => Time(() => producer.Send(Sample.Value))).Median();
        }
    }

    private static void Publish(IProducer<Null, byte[]> producer) => producer.ProduceAsync("single", Sample).GetAwaiter().GetResult();

    private static double MeasureProduce(string bootstrap)
    {
        using IProducer<Null, byte[]> producer = CreateProducer(bootstrap, lingerMs: 5, transactionalId: null);
        producer.ProduceAsync("bulk", Sample).GetAwaiter().GetResult();
        return Time(() =>
        {
            for (int sent = 0; sent < BulkMessages; sent++)
            {
                producer.Produce("bulk", Sample);
            }

            producer.Flush(Timeout);
        });
    }

    private static double MeasureFetch(string bootstrap)
    {
        var config = new ConsumerConfig { BootstrapServers = bootstrap, GroupId = "none", FetchQueueBackoffMs = 1, EnableAutoCommit = false };
        using IConsumer<Ignore, Ignore> consumer = new ConsumerBuilder<Ignore, Ignore>(config).Build();
        consumer.Assign(new TopicPartitionOffset("bulk", 0, 0));
        consumer.Consume(Timeout);
        return Time(() =>
        {
            for (int read = 0; read < BulkMessages; read++)
            {
                _ = consumer.Consume(Timeout) ?? throw new TimeoutException($"only {read} of {BulkMessages} messages arrived");
            }
        });
    }

    private static IProducer<Null, byte[]> CreateProducer(string bootstrap, int lingerMs, string? transactionalId) =>
        new ProducerBuilder<Null, byte[]>(new ProducerConfig
        {
            BootstrapServers = bootstrap,
            EnableIdempotence = true,
            LingerMs = lingerMs,
            SocketNagleDisable = true,
            TransactionalId = transactionalId,
            QueueBufferingMaxMessages = BulkMessages + 1,
        }).Build();

    private static double Time(Action action)
    {
        long start = Stopwatch.GetTimestamp();
        action();
        return Stopwatch.GetElapsedTime(start).TotalMilliseconds;
    }

    private sealed record Round(double PublishMs, double TransactionMs, double RawRatio, double ProduceMs, double FetchMs);
}
