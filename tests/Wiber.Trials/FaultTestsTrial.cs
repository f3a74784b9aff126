using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Faults;
using Wiber.Client.Testing;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>Times application tests on a shared cluster, from the clearing to the verdict, and verdicts on many messages.</summary>
internal static class FaultTestsTrial
{
    private const int Orders = 20;
    private const double SecondsMax = 2;
    private const double GrowthMax = 12;

    public static async Task<int> RunAsync(int rounds)
    {
        await using WiberTestCluster cluster = await WiberTestCluster.StartAsync();
        double slowest = await TimeTestsAsync(cluster, rounds);
        double few = await TimeVerdictAsync(cluster, 10_000, rounds);
        double growth = await TimeVerdictAsync(cluster, 100_000, rounds) / few;
        Console.WriteLine($"ten times the messages take {growth:F1} times as long");
        return slowest < SecondsMax && growth <= GrowthMax ? 0 : 1;
    }

    private static async Task<double> TimeTestsAsync(WiberTestCluster cluster, int rounds)
    {
        var results = new ConcurrentQueue<string>();
        await cluster.Client.CreateTopicAsync(new() { Topic = "orders" });

        // With the default interval, each commit would add a second of the client's own waiting.
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(
            cluster.Client, "billing", new() { Topics = ["orders"], CommitInterval = TimeSpan.FromMilliseconds(50) });
        using var stop = new CancellationTokenSource();
        Task consuming = consumer.HandleAsync(
            (message, _) =>
            {
                results.Enqueue(message.GetText());
                return Task.CompletedTask;
            },
            stop.Token);
        Fault[] faults =
        [
            new(FaultKind.Hold) { At = 7, Run = _ => Task.CompletedTask },
            new(FaultKind.LoseAck) { At = 7 },
            new(FaultKind.Redeliver) { At = 7 },
            new(FaultKind.Rebalance) { At = 7 },
            new(FaultKind.Cut) { At = 7, Duration = TimeSpan.FromMilliseconds(200) },
            new(FaultKind.Delay) { At = 7, Duration = TimeSpan.FromMilliseconds(200), Delay = TimeSpan.FromMilliseconds(50) },
        ];
        double slowest = 0;
        foreach (Fault fault in faults)
        {
            slowest = Math.Max(slowest, await TimeAsync($"a test of {Orders} messages with {fault.Kind}", rounds, async () =>
            {
                await cluster.RecoverAsync();
                results.Clear();
                await cluster.AddFaultAsync(fault);
                await SendOrdersAsync(cluster);
                await cluster.AssertDeliveryAsync(new DeliveryCheck("orders") { Group = "billing", Results = () => results });
            }));
        }

        await stop.CancelAsync();
        await consuming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return slowest;
    }

    private static async Task SendOrdersAsync(WiberTestCluster cluster)
    {
        for (int order = 1; order <= Orders;)
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(500));
            Task sending = cluster.Client.PublishAsync("orders", order.ToString(CultureInfo.InvariantCulture), cancellationToken: timeout.Token);
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            order += sending.IsCompletedSuccessfully ? 1 : 0;
        }
    }

    private static async Task<double> TimeVerdictAsync(WiberTestCluster cluster, int count, int rounds)
    {
        await cluster.RecoverAsync();
        string topic = $"verdict-{count}";
        string[] names = [.. Enumerable.Range(0, count).Select(i => i.ToString(CultureInfo.InvariantCulture))];
        foreach (string[] batch in names.Chunk(1_000))
        {
            await cluster.Client.PublishAsync(topic, [.. batch.Select(name => OutgoingMessage.Text(name))]);
        }

        var check = new DeliveryCheck(topic) { Results = () => names, Once = true, InOrder = true };
        return await TimeAsync($"a verdict on {count:N0} messages", rounds, () => cluster.AssertDeliveryAsync(check));
    }

    /// <summary>Returns the median in seconds. The first round also compiles the code, and is not counted.</summary>
    private static async Task<double> TimeAsync(string name, int rounds, Func<Task> run)
    {
        var times = new List<TimeSpan>();
        for (int round = 0; round <= rounds; round++)
        {
            long start = Stopwatch.GetTimestamp();
            await run();
            times.Add(Stopwatch.GetElapsedTime(start));
        }

        TimeSpan[] later = [.. times.Skip(1).Order()];
        Console.WriteLine($"{name}: median {later.Median().TotalMilliseconds:F0} ms, worst {later[^1].TotalMilliseconds:F0} ms");
        return later.Median().TotalSeconds;
    }
}
