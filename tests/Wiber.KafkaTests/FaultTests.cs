using System.Diagnostics;
using System.Globalization;
using System.Text;
using Wiber.Testing.Faults;
using Wiber.Testing.Histories;
using Wiber.Testing.Linearizability;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: whatever happens to the nodes, Kafka clients see one log: what was acknowledged is there once, in order, at its offset.
/// Method: nodes are killed, suspended, cut off from each other and restarted under load. What producers were told, what a reader got
/// meanwhile and what is there in the end are compared, and the history must be linearizable.
/// <c>WIBER_KAFKA_FAULT_SECONDS</c> makes it longer.
/// </summary>
public sealed class FaultTests(ElectingKafkaNodes nodes, ITestOutputHelper output) : IClassFixture<ElectingKafkaNodes>
{
    private const int Producers = 3;

    /// <summary>What happens to nodes, and what happens between them while clients reach them all.</summary>
    public static TheoryData<string, FaultKind[]> Faults => new()
    {
        {
            "nodes",
            [
                FaultKind.KillLeader, FaultKind.KillFollower, FaultKind.KillAll, FaultKind.SuspendLeader, FaultKind.SuspendLeaderBriefly,
                FaultKind.Restart, FaultKind.MoveLeader,
            ]
        },
        { "partitions", [FaultKind.CutLeader, FaultKind.CutFollower, FaultKind.CutLink, FaultKind.CutAll] },
    };

    [Theory]
    [MemberData(nameof(Faults))]
    public async Task Kafka_clients_see_one_log_whatever_happens(string what, FaultKind[] kinds)
    {
        string? seconds = Environment.GetEnvironmentVariable("WIBER_KAFKA_FAULT_SECONDS");
        var duration = TimeSpan.FromSeconds(seconds is null ? 12 : int.Parse(seconds, CultureInfo.InvariantCulture));
        int seed = Random.Shared.Next();
        string topic = await nodes.CreateTopicAsync();
        await using KafkaLoad load = KafkaLoad.Start(nodes.Bootstrap, topic, Producers);
        var faults = new FaultInjector(nodes.Cluster, seed, (_, _) => Task.CompletedTask);

        await faults.RunAsync(duration, kinds);
        IReadOnlyCollection<string> failures = await load.FinishAsync();

        output.WriteLine(
            $"{what}, seed {seed}: {load.Acknowledged.Count} messages; {load.History.OfType<ReadOperation>().Count()} ends told, not told: "
            + $"{string.Join(", ", load.Unanswered)}; faults: {string.Join(", ", faults.Counts)}");
        Assert.Empty(failures);
        string[] stored = [.. nodes.ReadAll(topic, load.Acknowledged.Count).Select(each => Encoding.UTF8.GetString(each.Message.Value))];
        Assert.Equal(stored.Length, load.Seen.Count);
        Assert.All(stored.Index(), each => Assert.Equal((each.Item, each.Item), (load.Acknowledged[each.Index], load.Seen[each.Index])));
        load.History.Enqueue(new ReadOperation
        {
            Topic = topic,
            Client = "last reader",
            Node = "",
            From = 0,
            Limit = stored.Length,
            Payloads = stored,
            End = stored.Length,
            Invoked = Stopwatch.GetTimestamp(),
            Completed = Stopwatch.GetTimestamp(),
        });
        TopicVerdict verdict = Assert.Single(HistoryChecker.Check(load.History));
        Assert.Empty(verdict.Anomalies);
        Assert.Equal(LinearizabilityVerdict.Linearizable, verdict.Search.Verdict);
        for (int producer = 0; producer < Producers; producer++)
        {
            string[] own = [.. stored.Where(text => text.StartsWith($"p{producer} ", StringComparison.Ordinal))];
            Assert.Equal(Enumerable.Range(0, own.Length).Select(number => $"p{producer} {number}"), own);
        }
    }
}
