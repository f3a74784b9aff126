using System.Diagnostics;
using System.Globalization;
using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Kafka;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Mirrors a topic to the Kafka port of another cluster, and from there to a third name in the first one, while the mirror, what speaks to Kafka
/// for it, and the leaders are killed again and again. Then every message is read and looked at. Brokers of a Kafka cluster that runs already can
/// take the place of the second one: they are not killed.
/// </summary>
internal static class MirrorTrial
{
    public const string Topic = "mirrored";

    private const int Partitions = 3;
    private const int BatchMessages = 1_000;
    private const int PageMessages = 10_000;
    private const int KillsEachWay = 6;

    private static readonly TimeSpan LeaderAbsence = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CopyTimeMax = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(50);

    /// <param name="messages">How many.</param>
    /// <param name="brokers">Some of the Kafka cluster that they go through; null for the Kafka port of a cluster of its own.</param>
    public static async Task<int> RunAsync(int messages, string? brokers)
    {
        await using TestCluster first = await TestCluster.StartAsync(hasKafkaPorts: true, profile: TestProfile.Local);
        await using TestCluster? second = brokers is null ? await TestCluster.StartAsync(
            hasKafkaPorts: true, profile: TestProfile.Local) : null;
        await using TestCluster third = await TestCluster.StartAsync(profile: TestProfile.Local);
        await FillAsync(first, messages);
        string kafka = second is null ? $"{KafkaPlace.Scheme}{brokers}" : MirrorRun.KafkaOf(second.Config);
        using KafkaBridge? bridge = brokers is null ? null : await KafkaBridge.StartAsync(new KafkaPlace(brokers));
        using WiberClient? reader = bridge?.Connect();
        try
        {
            int findings = await MirrorAsync(first.Config.FilePath, kafka, second, second?.Client ?? reader!, messages);
            findings += await MirrorAsync(kafka, third.Config.FilePath, third, third.Client, messages);
            Console.WriteLine(findings == 0 ? "nothing lost, doubled or reordered" : $"{findings} FINDINGS");
            return findings == 0 ? 0 : 1;
        }
        finally
        {
            await (reader?.DeleteTopicAsync(Topic) ?? Task.CompletedTask);
        }
    }

    public static async Task FillAsync(TestCluster cluster, int messages)
    {
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = Partitions });
        await Parallel.ForAsync(0, Partitions, async (partition, stop) =>
        {
            for (int from = 0; from < messages / Partitions; from += BatchMessages)
            {
                OutgoingMessage[] batch =
                [
                    .. Enumerable.Range(from, Math.Min(BatchMessages, (messages / Partitions) - from)).Select(number => new OutgoingMessage
                    {
                        Payload = Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture).PadRight(100)),
                        Key = $"k{number % 100}",
                    }),
                ];
                await cluster.Client.PublishBatchAsync(Topic, partition, batch, cancellationToken: stop);
            }
        });
    }

    /// <param name="from">The source, as the verb takes it.</param>
    /// <param name="to">The target.</param>
    /// <param name="target">The target's nodes; null if they are not to be killed.</param>
    /// <param name="reader">Reads from the target.</param>
    /// <param name="messages">How many there are.</param>
    private static async Task<int> MirrorAsync(string from, string to, TestCluster? target, WiberClient reader, int messages)
    {
        long start = Stopwatch.GetTimestamp();
        for (int kill = 0; kill < KillsEachWay; kill++)
        {
            using MirrorRun run = MirrorRun.Start(from, to, "--topic", Topic, "--no-check");
            await Task.WhenAny(run.WaitAsync(), WaitForCopiesAsync(reader, (kill + 1) * (messages / (KillsEachWay + 1))));
            bool hasEnded = run.HasEnded;
            string what = (kill % 3) switch
            {
                1 => "what speaks to Kafka for it",
                2 when target is not null => "it and the leader of the target",
                _ => "the mirror",
            };
            if (kill % 3 == 1)
            {
                run.KillBridges();
            }
            else if (kill % 3 == 2 && target is not null)
            {
                string leader = await target.WaitForLeaderAsync();
                await target.Node(leader).KillAsync();
                await Task.Delay(LeaderAbsence);
                await target.Node(leader).StartAsync();
            }

            await run.KillAsync();
            Console.WriteLine($"killed {what}{(hasEnded ? ", when all was copied" : "")}");
        }

        using MirrorRun last = MirrorRun.Start(from, to, "--topic", Topic);
        (int exitCode, string output, string errors) = await last.WaitAsync();
        Console.WriteLine($"{errors}{output}exit code {exitCode}, {Stopwatch.GetElapsedTime(start).TotalSeconds:N1} s in all");
        int findings = exitCode;
        for (int partition = 0; partition < Partitions; partition++)
        {
            findings += await CountFaultsAsync(reader, partition, messages / Partitions);
        }

        return findings;
    }

    /// <summary>Compares offsets, because Kafka does not count messages.</summary>
    private static async Task WaitForCopiesAsync(WiberClient reader, int wanted)
    {
        long start = Stopwatch.GetTimestamp();
        while ((await reader.GetTopicsAsync()).FirstOrDefault(each => each.Topic == Topic) is not { } topic
            || topic.Partitions.Sum(each => each.EndOffset) < wanted)
        {
            if (Stopwatch.GetElapsedTime(start) > CopyTimeMax)
            {
                throw new TimeoutException($"there were no {wanted:N0} copies after {CopyTimeMax}");
            }

            await Task.Delay(PollTime);
        }
    }

    /// <summary>Reads every message: the numbers must be consecutive. Offsets have gaps where transactions ended.</summary>
    private static async Task<int> CountFaultsAsync(WiberClient reader, int partition, int messages)
    {
        (int faults, long count, long next) = (0, 0, 0);
        while (true)
        {
            FetchAnswer page = await reader.FetchAsync(
                Topic, FetchStart.At(next), PageMessages, partition: partition, consistency: ReadConsistency.Linearizable);
            if (page is { Messages.Count: 0, Complete: not false })
            {
                Console.WriteLine($"partition {partition}: {count:N0} messages");
                return faults + (count == messages ? 0 : 1);
            }

            faults += page.Messages.Count(each => each.GetText().TrimEnd() != (count++).ToString(CultureInfo.InvariantCulture));
            next = page.NextOffset;
        }
    }
}
