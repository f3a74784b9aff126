using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Compares the nodes' CPU time and memory with few and with many partitions, readers, groups and transactional ids. Each case has
/// its own cluster.
/// </summary>
internal sealed class IdleTrial(int nodes, int messages)
{
    private const int PartitionsPerTopic = 5;
    private const int InFlight = 256;
    private const int Operations = 10_000;

    /// <summary>Equal costs differ by up to this factor between two measurements.</summary>
    private const double SameCost = 1.3;

    private static readonly OutgoingMessage Payload = OutgoingMessage.Text(RandomData.CreateText(64));
    private static readonly HttpClient Http = new();

    private int _failures;

    public async Task<int> RunAsync(string selection)
    {
        (string Name, Func<TestCluster, Task> Run)[] cases =
            [("partitions", PartitionsAsync), ("readers", ReadersAsync), ("groups", GroupsAsync), ("transactions", TransactionsAsync)];
        Console.WriteLine("| Measurement | Few | Many | Ratio | Goal |\n|---|---:|---:|---:|---:|");
        foreach ((_, Func<TestCluster, Task> run) in cases.Where(each => selection == "all" || each.Name == selection))
        {
            await using TestCluster cluster = await TestCluster.StartAsync(nodes, profile: TestProfile.Local);
            await TestCluster.WaitUntilAsync(
                async () => (await cluster.GetStatusesAsync()).All(node => node.ClusterVersion > 1), "the cluster version to be raised");
            await CreateTopicAsync(cluster, 0);
            await run(cluster);
        }

        return _failures;
    }

    private static async Task CreateTopicAsync(TestCluster cluster, int topic) =>
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = $"t{topic}", Partitions = PartitionsPerTopic });

    private static Uri UriOf(TestCluster cluster, string path) => new(cluster.Address(cluster.NodeIds.Min()!).ClientUri, path);

    private static double ResidentMegabytes(TestCluster cluster) =>
        cluster.NodeIds.Average(id => NodeUsage.ResidentBytes(cluster.Node(id))) / 1e6;

    /// <summary>Returns the CPU time of all nodes per operation, in microseconds.</summary>
    private static async Task<double> MeasureAsync(TestCluster cluster, int count, Func<int, Task> operation, int inFlight = InFlight)
    {
        double CpuUs() => cluster.NodeIds.Sum(id => NodeUsage.CpuTime(cluster.Node(id)).TotalMicroseconds);

        double before = CpuUs();
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = inFlight }, (i, _) => new ValueTask(operation(i)));
        return (CpuUs() - before) / count;
    }

    /// <summary>Like <see cref="MeasureAsync"/>, but the lowest of three rounds, which excludes the warm-up.</summary>
    private static async Task<double> MeasureBestAsync(TestCluster cluster, int count, Func<int, Task> operation, int inFlight = InFlight)
    {
        double best = double.MaxValue;
        for (int round = 0; round < 3; round++)
        {
            best = Math.Min(best, await MeasureAsync(cluster, count, operation, inFlight));
        }

        return best;
    }

    private async Task PartitionsAsync(TestCluster cluster)
    {
        const int Topics = 10_000;

        // The prime stride reaches every partition before it repeats one, and never visits neighbors in a row.
        Func<int, Task> PublishTo(int topics) => i =>
        {
            (long topic, long partition) = Math.DivRem(i * 7_919L % (topics * PartitionsPerTopic), PartitionsPerTopic);
            return cluster.Client.PublishAsync($"t{topic}", Payload, partition: (int)partition);
        };

        await MeasureAsync(cluster, messages / 10, PublishTo(1));
        double few = await MeasureAsync(cluster, messages / 5, PublishTo(1));
        await cluster.Client.DeleteTopicAsync("t0");
        await MeasureAsync(cluster, Topics, topic => CreateTopicAsync(cluster, topic));
        await MeasureAsync(cluster, messages / 10, PublishTo(Topics));
        double memory = ResidentMegabytes(cluster);
        double many = await MeasureAsync(cluster, messages - (messages / 10), PublishTo(Topics));
        Report("CPU µs per message, 5 and 50,000 partitions", few, many, goal: 3);
        Report($"resident MB with 50,000 partitions, {messages / 10:N0} and {messages:N0} messages", memory, ResidentMegabytes(cluster), 1.2);
    }

    private async Task ReadersAsync(TestCluster cluster)
    {
        List<Stream> streams = [];
        OutgoingMessage message = Payload with { Recipient = "someone-else" };
        async Task<double> MeasureWithAsync(int readers)
        {
            while (streams.Count < readers)
            {
                streams.Add(await Http.GetStreamAsync(UriOf(cluster, $"/v1/topics/t0/stream?recipient=r{streams.Count}")));
            }

            return await MeasureBestAsync(cluster, Operations, _ => cluster.Client.PublishAsync("t0", message), inFlight: 1);
        }

        Report("CPU µs per publish, 20 and 2,000 readers of other recipients", await MeasureWithAsync(20), await MeasureWithAsync(2_000));
        streams.ForEach(stream => stream.Dispose());
    }

    private async Task GroupsAsync(TestCluster cluster)
    {
        var commit = new GroupCommit { Offsets = [new CommitOffset { Topic = "t0", Partition = 0, Offset = 0 }] };
        async Task<double> MeasureWithAsync(int groups)
        {
            await MeasureAsync(cluster, groups, group => cluster.Client.CommitAsync($"g{group}", commit));
            _failures += (await cluster.Client.GetGroupsAsync()).Count > groups - InFlight ? 0 : 1;
            return await MeasureBestAsync(cluster, Operations, i => cluster.Client.CommitAsync($"g{i % 100}", commit));
        }

        Report("CPU µs per offset commit, 100 and 100,000 groups", await MeasureWithAsync(100), await MeasureWithAsync(100_000));
    }

    private async Task TransactionsAsync(TestCluster cluster)
    {
        int created = 0;
        async Task InitAsync(int id)
        {
            using HttpResponseMessage response = await Http.PostAsync(UriOf(cluster, $"/v1/transactions/id{id}/init"), null);
            response.EnsureSuccessStatusCode();
        }

        Func<int, Task> create = _ => InitAsync(Interlocked.Increment(ref created));
        await MeasureBestAsync(cluster, Operations, _ => InitAsync(0));
        double few = await MeasureAsync(cluster, Operations, create);
        await MeasureAsync(cluster, (3 * Operations) - 1, create);
        Report("CPU µs per new transactional id, first and last 10,000 of 50,000", few, await MeasureAsync(cluster, Operations, create));
    }

    private void Report(string measurement, double few, double many, double goal = SameCost)
    {
        Console.WriteLine($"| {measurement} | {few:F1} | {many:F1} | {many / few:F2} | {goal} |");
        _failures += many / few <= goal ? 0 : 1;
    }
}
