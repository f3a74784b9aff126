using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Nats;
using Wiber.Benchmarks.Systems.Wiber;
using Wiber.Benchmarks.Workloads;

namespace Wiber.Benchmarks.Everyday;

/// <summary>A common way to use Wiber, whose goal is a ratio to a baseline of the same run.</summary>
/// <param name="Id">The name on the command line. Several cases can share it.</param>
/// <param name="Measured">The numerator.</param>
/// <param name="Baseline">The denominator.</param>
/// <param name="Goal">The lowest acceptable ratio of rates, or the highest of latencies.</param>
internal sealed record EverydayCase(string Id, CaseSide Measured, CaseSide Baseline, double Goal)
{
    public static readonly string[] Ids = ["send-loop", "handler", "ids", "keys", "ndjson", "tls", "follower", "nats"];

    /// <summary>From this many messages on, the index of ids does not fit into the nodes' caches.</summary>
    private const long ManyIds = 3_000_000;

    private const int ConnectingMessages = 50;

    public bool IsMetBy(double ratio) => Measured.IsLatency ? ratio <= Goal : ratio >= Goal;

    /// <summary>Creates the cases that the options select. Cases share a side that they have in common.</summary>
    public static EverydayCase[] Create(BenchmarkOptions options)
    {
        int bytes = options.PayloadBytes[0];
        TimeSpan duration = options.Duration;
        long fewest = options.Lines.Min();
        var wiber = new WiberSystem(WiberWay.Client);
        var secure = new WiberSystem(WiberWay.Client) { IsSecure = true };
        var module = new ModuleLoad(bytes, duration, fewest);
        var cli = new CliLoad(bytes, duration);
        var delay = new ReaderDelay(bytes, duration);

        Dictionary<long, CaseSide> plain = options.Lines.Distinct().ToDictionary(
            count => count, count => Send($"{count:N0} lines", count, LineField.None));
        CaseSide one = Run("A", wiber, time => new ProducersWorkload("A", 1, bytes, time));
        CaseSide many = Run("B", wiber, time => new ProducersWorkload("B", 64, bytes, time));
        CaseSide batches = Run("C", wiber, time => new PipelineWorkload(bytes, time));
        EverydayCase[] all =
        [
            new("send-loop", Script("`Send-WiberMessage` in a loop", module.SendInLoopAsync), one, 0.7),
            new(
                "handler",
                Script("an empty `Register-WiberHandler`", module.HandleAsync),
                Script("`Receive-WiberMessage`", module.ReceiveAsync),
                0.2),
            .. plain.Select(each => new EverydayCase(
                "ids", Send("a random UUID per line", each.Key, LineField.Id), each.Value, each.Key < ManyIds ? 0.7 : 0.6)),
            new("keys", Send("5,000 keys, 100 partitions", fewest, LineField.Key), plain[fewest], 0.8),
            new("ndjson", plain[fewest], OfWiber("`wiber bench --batch 1000`", cli.BenchAsync), 0.5),
            .. new[] { one, many, batches }.Select(side => new EverydayCase(
                "tls", side with { Name = $"{side.Name}, TLS and tokens", System = secure }, side, 0.85)),
            new(
                "follower",
                OfWiber("acknowledgement to a follower's reader", delay.OfFollowerAsync) with { IsLatency = true },
                OfWiber("to the leader's reader", delay.OfLeaderAsync) with { IsLatency = true },
                2),
            new("nats", one, one with { Name = "A, NATS without sync", System = new NatsSystem(isSynced: false) }, 1),
        ];
        return [.. all.Where(each => options.Cases.Contains(each.Id))];

        CaseSide OfWiber(string name, Func<WiberCluster, CancellationToken, Task<double>> measure) =>
            new(name, wiber, (cluster, token) => measure((WiberCluster)cluster, token));

        CaseSide Script(string name, Func<WiberCluster, CancellationToken, Task<double>> measure) =>
            OfWiber(name, measure) with { Obstacle = ModuleLoad.Obstacle };

        CaseSide Send(string input, long count, LineField field) =>
            OfWiber($"`wiber send --ndjson`, {input}", (cluster, token) => cli.SendAsync(cluster, count, field, token));

        CaseSide Run(string name, IBenchmarkSystem system, Func<TimeSpan, IWorkload> create) =>
            new(name, system, async (cluster, token) =>
            {
                await MeasureRateAsync(cluster, "warm-up", create(duration / CaseSide.WarmUpDivisor), token);
                return await MeasureRateAsync(cluster, CaseSide.Topic, create(duration), token);
            });
    }

    private static async Task<double> MeasureRateAsync(
        IBenchmarkCluster cluster, string name, IWorkload workload, CancellationToken cancellationToken)
    {
        await using IBenchmarkTopic topic = await cluster.CreateTopicAsync(name, cancellationToken);

        // The topic has a new client, whose handshakes are not part of the rate. These payloads have no number, so they are not counted.
        for (int i = 0; i < ConnectingMessages; i++)
        {
            await topic.PublishAsync("connecting"u8.ToArray(), cancellationToken);
        }

        Measurement measured = await workload.RunAsync(cluster, topic, cancellationToken);
        return measured.LostCount > 0
            ? throw new InvalidOperationException($"{measured.LostCount} acknowledged messages were LOST")
            : measured.MessageCount / measured.Duration.TotalSeconds;
    }
}

/// <summary>One of the two measurements of a case.</summary>
/// <param name="Name">The text in the table.</param>
/// <param name="System">The system, of which each measurement gets a new cluster.</param>
/// <param name="MeasureAsync">Returns messages per second, or milliseconds for a latency.</param>
internal sealed record CaseSide(
    string Name, IBenchmarkSystem System, Func<IBenchmarkCluster, CancellationToken, Task<double>> MeasureAsync)
{
    public const string Topic = "everyday";

    /// <summary>The length of a measurement divided by that of its warm-up.</summary>
    public const int WarmUpDivisor = 2;

    public bool IsLatency { get; init; }

    /// <summary>Why it cannot be measured on this machine, or null.</summary>
    public string? Obstacle { get; init; }

    public string Unit => IsLatency ? "ms" : "msg/s";
}
