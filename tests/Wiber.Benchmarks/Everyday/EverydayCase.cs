using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Wiber;
using Wiber.Benchmarks.Workloads;

namespace Wiber.Benchmarks.Everyday;

/// <summary>A common way to use Wiber, whose goal is a ratio to a baseline of the same run.</summary>
/// <param name="Id">The name on the command line. Several cases can share it.</param>
/// <param name="Measured">The numerator.</param>
/// <param name="Baseline">The denominator.</param>
/// <param name="Goal">The lowest acceptable ratio of rates, or the highest of costs. Null if the case is only reported.</param>
internal sealed record EverydayCase(string Id, CaseSide Measured, CaseSide Baseline, double? Goal)
{
    private const int FewJobs = 3_000;
    private const int ManyJobs = 100_000;
    private const int SingleJobs = 300;
    private const int ProcessJobs = 100;
    private const int ShownRows = 5_000;

    private const string SendRows = "$rows | Send-WiberMessage $topic";

    /// <summary>An ordered read holds messages back until they are older than its window.</summary>
    private const string SendRowsAndAge = $"{SendRows}; Start-Sleep 8";

    public static readonly string[] Ids =
        ["send-loop", "pipelines", "memory", "handler", "output", "queue", "isolated", "ids", "keys", "ndjson", "tls", "follower"];

    public string GoalText => Goal is null ? "none" : $"{(Measured.IsCost ? "at most" : "at least")} {Goal:0.##}";

    public bool IsMetBy(double ratio) => Goal is null || (Measured.IsCost ? ratio <= Goal : ratio >= Goal);

    /// <summary>Creates the cases that the options select. Cases share a side that they have in common.</summary>
    public static EverydayCase[] Create(BenchmarkOptions options)
    {
        int bytes = options.CasePayloadBytes;
        TimeSpan duration = options.Duration;
        long fewest = options.Lines.Min();
        var wiber = new WiberSystem(WiberWay.Client);
        var secure = new WiberSystem(WiberWay.Client) { IsSecure = true };
        var module = new ModuleLoad(bytes, duration, fewest);
        var cli = new CliLoad(bytes, duration);
        var delay = new ReaderDelay(bytes, duration);

        CaseSide plain = Send($"{fewest:N0} lines", fewest, LineField.None);
        CaseSide ids = SendIds(fewest);
        CaseSide one = OfWiber("A", async (cluster, token) =>
        {
            await MeasureRateAsync(cluster, "warm-up", new ProducersWorkload("A", 1, bytes, duration / CaseSide.WarmUpDivisor), token);
            return await MeasureRateAsync(cluster, CaseSide.Topic, new ProducersWorkload("A", 1, bytes, duration), token);
        });
        CaseSide bench = OfWiber("`wiber bench --batch 1000`", (cluster, token) => cli.BenchAsync(cluster, "--batch 1000", token));
        CaseSide loop = Script("`Send-WiberMessage` in a loop", module.SendInLoopAsync);
        CaseSide handler = Script("an empty `Register-WiberHandler`", module.HandleAsync);
        CaseSide oldHandler = OfWiber("the handler of wiber-baseline", module.HandleWithBaselineAsync) with
        {
            System = WiberBuildSystem.Baseline,
            Obstacle = ModuleLoad.BaselineObstacle,
        };
        CaseSide objects = Pipeline("objects into `Send-WiberMessage`", SendRows);
        CaseSide rows = Rows(FewJobs, isBaseline: false);
        long processes = options.HasJobs ? options.Jobs : ProcessJobs;
        EverydayCase[] all =
        [
            new("send-loop", loop, one, 0.7),
            new("tls", Secure(loop), Secure(one), 0.7),
            new("pipelines", objects, Pipeline("`Export-Csv`", "$rows | Export-Csv $file"), 0.4),
            new(
                "pipelines",
                objects,
                Script("a script with Confluent.Kafka", (cluster, token) => module.TimeKafkaScriptAsync(cluster, fewest, token)) with
                {
                    System = new WiberSystem(WiberWay.Kafka),
                },
                3),
            new(
                "pipelines",
                Pipeline("strings into `Send-WiberMessage`", "$lines | Send-WiberMessage $topic"),
                Pipeline("`Set-Content`", "$lines | Set-Content $file"),
                1),
            new(
                "pipelines",
                Pipeline("a property of received JSON", "Receive-WiberMessage $topic | & { process { $_.Payload.Customer } }", SendRows),
                Pipeline("of `Import-Csv`", "Import-Csv $file | & { process { $_.Customer } }", "$rows | Export-Csv $file"),
                0.7),
            new(
                "pipelines",
                Pipeline("`Receive-WiberMessage -Order Timestamp`", "Receive-WiberMessage $topic -Order Timestamp", SendRowsAndAge),
                Pipeline("without `-Order`", "Receive-WiberMessage $topic", SendRowsAndAge),
                0.5),
            new(
                "pipelines",
                Pipeline("displaying messages", "Receive-WiberMessage $topic | Out-String -Width 120", SendRows, ShownRows),
                Pipeline("`Format-Table` of rows", "$rows | Format-Table | Out-String -Width 120", countMax: ShownRows),
                0.5),
            .. options.Lines.Except([fewest]).SelectMany(
                count => (EverydayCase[])[Memory(count, receives: false), Memory(count, receives: true)]),
            new("handler", handler, oldHandler, 3),
            new("tls", Secure(handler), oldHandler, Goal: null),
            Kept("a string", "'copied 12 files'"),
            Kept("an object", "[pscustomobject] @{ Job = $_.Offset; Result = 'copied' }"),
            new("queue", rows, OfBaseline(Rows(FewJobs, isBaseline: true)), 4),
            new(
                "queue",
                rows,
                Script("`ForEach-Object -Parallel`", (cluster, token) => module.RunRowsInParallelAsync(cluster, FewJobs, token)),
                6),
            new("queue", Single(isBaseline: false), OfBaseline(Single(isBaseline: true)), 1.0 / 3),
            new("queue", Rows(ManyJobs, isBaseline: false) with { RunsOnce = true }, rows, 1),
            new(
                "isolated",
                Script(
                    $"{processes:N0} empty script files with `-FilePath`",
                    (cluster, token) => module.RunIsolatedAsync(cluster, processes, token)),
                Script("`Start-Job`, four at a time", (cluster, token) => module.RunStartJobAsync(cluster, processes, token)),
                1),
            new("ids", ids, plain, 0.7),
            .. options.Lines.Except([fewest]).Select(
                count => new EverydayCase("ids", SendIds(count) with { RunsOnce = true }, ids, 0.7)),
            new("keys", Send("5,000 keys, 100 partitions", fewest, LineField.Key), plain, 0.8),
            new("ndjson", plain, bench, 0.5),
            new(
                "follower",
                OfWiber("acknowledgement to a follower's reader", delay.OfFollowerAsync) with { Unit = "ms" },
                OfWiber("to the leader's reader", delay.OfLeaderAsync) with { Unit = "ms" },
                2),
        ];
        return [.. all.Where(each => options.Cases.Contains(each.Id))];

        CaseSide OfWiber(string name, Func<WiberCluster, CancellationToken, Task<double>> measure) =>
            new(name, wiber, (cluster, token) => measure((WiberCluster)cluster, token));

        CaseSide Script(string name, Func<WiberCluster, CancellationToken, Task<double>> measure) =>
            OfWiber(name, measure) with { Obstacle = ModuleLoad.Obstacle };

        CaseSide Pipeline(string name, string pipeline, string setUp = "", long countMax = long.MaxValue) =>
            Script(name, (cluster, token) => module.TimePipelineAsync(cluster, Math.Min(fewest, countMax), setUp, pipeline, token));

        EverydayCase Memory(long count, bool receives) =>
            new("memory", Session(count, receives) with { RunsOnce = true }, Session(fewest, receives), 2);

        CaseSide Session(long count, bool receives) => Script(
            $"a session that {(receives ? "receives" : "sends")} {count:N0} strings",
            (cluster, token) => module.MeasurePeakAsync(cluster, count, receives, token)) with { Unit = "MB" };

        CaseSide Rows(int count, bool isBaseline) => Script(
            $"{count:N0} jobs, objects in and out",
            (cluster, token) => module.RunRowsInQueueAsync(cluster, count, isBaseline, token)) with { JobCount = count };

        CaseSide Single(bool isBaseline) =>
            Script("one job, p50", (cluster, token) => module.TimeJobsAsync(cluster, SingleJobs, isBaseline, token)) with
            {
                Unit = "ms",
                JobCount = SingleJobs,
            };

        CaseSide OfBaseline(CaseSide side) => side with
        {
            Name = $"{side.Name}, wiber-baseline",
            System = WiberBuildSystem.Baseline,
            Obstacle = ModuleLoad.BaselineObstacle,
        };

        EverydayCase Kept(string output, string block) => new(
            "output",
            Script($"4 handlers keep {output}", (cluster, token) => module.RunJobsAsync(cluster, block, "-KeepOutput", token)),
            Script($"4 handlers emit {output}", (cluster, token) => module.RunJobsAsync(cluster, block, "", token)),
            0.5);

        CaseSide Send(string input, long count, LineField field) =>
            OfWiber($"`wiber send --ndjson`, {input}", (cluster, token) => cli.SendAsync(cluster, count, field, token));

        CaseSide SendIds(long count) => Send($"{count:N0} random UUIDs", count, LineField.Id);

        CaseSide Secure(CaseSide side) => side with { Name = $"{side.Name}, TLS and tokens", System = secure };
    }

    private static async Task<double> MeasureRateAsync(
        WiberCluster cluster, string name, ProducersWorkload workload, CancellationToken cancellationToken)
    {
        await using IBenchmarkTopic topic = await cluster.CreateTopicAsync(name, cancellationToken);
        Measurement measured = await workload.RunAsync(cluster, topic, cancellationToken);
        return measured.LostCount > 0
            ? throw new InvalidOperationException($"{measured.LostCount} acknowledged messages were LOST")
            : measured.MessageCount / measured.Duration.TotalSeconds;
    }
}

/// <summary>One of the two measurements of a case.</summary>
/// <param name="Name">The text in the table.</param>
/// <param name="System">The system, of which each measurement gets a new cluster.</param>
/// <param name="MeasureAsync">Returns a value in <see cref="Unit"/>.</param>
internal sealed record CaseSide(
    string Name, IBenchmarkSystem System, Func<IBenchmarkCluster, CancellationToken, Task<double>> MeasureAsync) : IRatioSide
{
    public const string Topic = "everyday";

    /// <summary>The length of a measurement divided by that of its warm-up.</summary>
    public const int WarmUpDivisor = 2;

    private const string Rate = "msg/s";

    /// <summary>Whether a lower value is better.</summary>
    public bool IsCost => Unit != Rate;

    public bool RunsOnce { get; init; }

    /// <summary>The number of jobs that a measurement runs, if the report has their cost.</summary>
    public int? JobCount { get; init; }

    /// <summary>Why it cannot be measured on this machine, or null.</summary>
    public string? Obstacle { get; init; }

    public string Unit { get; init; } = Rate;
}
