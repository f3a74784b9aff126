using System.Diagnostics;
using System.Globalization;
using System.Text;
using Wiber.Admin.Measuring;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Two clusters, one with ten times the messages and topics of the other, under the same load in turns: what was stored before must
/// not slow down what comes. Then the larger one is started again.
/// </summary>
internal static class ScaleTrial
{
    private const int Factor = 10;
    private const int PayloadBytes = 256;
    private const int BatchMessages = 1024;
    private const int Rounds = 5;
    private const double SlowerMax = 0.10;
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan StartMax = TimeSpan.FromSeconds(2);

    private static readonly (string Name, LoadOptions Load)[] Loads =
    [
        ("A: one in flight", new LoadOptions { Duration = Turn }),
        ("B: 64 producers", new LoadOptions { Duration = Turn, Producers = 64 }),
        ("C: batches", new LoadOptions { Duration = Turn, Producers = 4, MessagesPerPublish = BatchMessages }),
    ];

    public static async Task<int> RunAsync(int messages, int topics)
    {
        await using TestCluster small = await FillAsync(messages / Factor, topics / Factor);
        await using TestCluster large = await FillAsync(messages, topics);
        var failures = new List<string>();
        foreach ((string name, LoadOptions load) in Loads)
        {
            var ratios = new List<double>();

            // The first round counts for none, and another one begins each time.
            for (int round = 0; round <= Rounds; round++)
            {
                double[] speeds = new double[2];
                foreach (int turn in (int[])[round % 2, 1 - (round % 2)])
                {
                    speeds[turn] = await MeasureAsync(turn == 0 ? small : large, load);
                }

                Console.WriteLine($"{name}: {speeds[0]:N0} and {speeds[1]:N0} messages/s");
                if (round > 0)
                {
                    ratios.Add(speeds[1] / speeds[0]);
                }
            }

            double median = ratios.Median();
            Console.WriteLine($"{name}: the larger one has {median:P0} of the speed");
            if (median < 1 - SlowerMax)
            {
                failures.Add($"{name}: {median:P0}");
            }
        }

        TimeSpan start = await RestartAsync(large);
        Console.WriteLine($"start of the larger one to its first acknowledgement: {start.TotalMilliseconds:N0} ms");
        if (start > StartMax)
        {
            failures.Add("the start");
        }

        Console.WriteLine(failures.Count == 0 ? "as fast with ten times as much" : $"TOO SLOW: {string.Join("; ", failures)}");
        return failures.Count;
    }

    private static async Task<TestCluster> FillAsync(int messages, int topics)
    {
        TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        long began = Stopwatch.GetTimestamp();
        await Parallel.ForEachAsync(
            Enumerable.Range(0, topics),
            new ParallelOptions { MaxDegreeOfParallelism = 64 },
            async (topic, stop) => await cluster.Client.CreateTopicAsync(new NewTopic { Topic = TopicOf(topic), Partitions = 1 }, stop));
        double topicSeconds = Stopwatch.GetElapsedTime(began).TotalSeconds;

        // Every topic has some, and those that are measured are among them.
        OutgoingMessage[] batch = MakeBatch();
        await Parallel.ForEachAsync(
            Enumerable.Range(0, messages / BatchMessages),
            new ParallelOptions { MaxDegreeOfParallelism = 4 },
            async (number, stop) => await cluster.Client.PublishBatchAsync(TopicOf(number % topics), 0, batch, cancellationToken: stop));
        Console.WriteLine(
            $"{topics:N0} topics made in {topicSeconds:N1} s, {messages:N0} messages stored, "
            + $"{Stopwatch.GetElapsedTime(began).TotalSeconds:N1} s in all");
        return cluster;
    }

    private static async Task<double> MeasureAsync(TestCluster cluster, LoadOptions options)
    {
        OutgoingMessage[] batch = MakeBatch();
        var load = new LoadGenerator(options, async (_, stop) =>
        {
            if (options.MessagesPerPublish > 1)
            {
                await cluster.Client.PublishBatchAsync(TopicOf(0), 0, batch, cancellationToken: stop);
            }
            else
            {
                await cluster.Client.PublishAsync(TopicOf(0), batch[0], cancellationToken: stop);
            }

            return true;
        });
        await load.RunAsync(CancellationToken.None);
        return load.AcknowledgedCount / load.Elapsed.TotalSeconds;
    }

    private static async Task<TimeSpan> RestartAsync(TestCluster cluster)
    {
        await Task.WhenAll(cluster.NodeIds.Select(node => cluster.Node(node).StopAsync()));
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(cluster.StartAllAsync(), cluster.Client.PublishAsync(TopicOf(0), OutgoingMessage.Text("after a start")));
        return Stopwatch.GetElapsedTime(began);
    }

    private static OutgoingMessage[] MakeBatch() =>
        [.. Enumerable.Range(0, BatchMessages).Select(_ => new OutgoingMessage { Payload = Encoding.UTF8.GetBytes(new string('x', PayloadBytes)) })];

    private static string TopicOf(int number) => string.Create(CultureInfo.InvariantCulture, $"scale-{number}");
}
