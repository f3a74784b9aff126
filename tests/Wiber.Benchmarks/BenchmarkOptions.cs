using System.Globalization;
using Wiber.Benchmarks.Everyday;
using Wiber.Benchmarks.Goals;
using Wiber.Benchmarks.Jobs;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Machine;
using Wiber.Benchmarks.Pauses;
using Wiber.Benchmarks.Systems;
using Wiber.Client.Messages;

namespace Wiber.Benchmarks;

/// <summary>What to measure, as the command line says.</summary>
internal sealed record BenchmarkOptions
{
    public const string Usage = """
        Publishes the same load to Wiber and to other systems on this machine, in turns. Prints a table of each workload.

          --systems wiber,nats,...   what to measure: wiber; wiber-http, which is JSON over HTTP and has only A and B; wiber-kafka, which
                                     is a client of Kafka and has A to D; wiber-archive, which runs D on archived messages;
                                     wiber-baseline, which is another build; kafka-mock, which is a Kafka client and next to no server;
                                     wiber-tls, which has TLS and tokens; wiber-2ms and nats-2ms, whose hosts are 2 ms apart (needs root);
                                     wiber-trimmed, which has the kind of node that Windows users get;
                                     kafka; nats; nats-sync, which syncs every write; rabbitmq; etcd (all); one that is not installed is skipped
          --floor                    in A, B and J also measure the least that three synced copies cost
          --workloads A,B,...        A one in flight, B 64 producers, C 4,096 outstanding, D read back, E leader kill,
                                     F cold start, H empty jobs through a queue, I eight workers against one,
                                     J from publish to handler at a fixed rate (all)
          --sizes 256,1024           bytes of a payload for A to D; E, J and the cases have the first (cases: 64)
          --rounds N                 how often everything is measured; tables have the medians (3)
          --seconds N                how long A, B, C, I and the timed cases take each; J takes twice as long (10)
          --warm-up N                seconds of load of each kind before anything but F is measured (20)
          --messages N               how many messages D reads back; fewer if storing them takes 3 times --seconds (5,000,000)
          --jobs N                   how many jobs H measures; its backlog is five times as many (200,000)
          --rate N                   messages per second of J (500)
          --kills N                  how often E kills the leader in each round; fewer once they have taken twice --seconds (5)
          --markdown FILE            also write the tables, the machine and the settings to this file, replacing its content
          --quick                    only Wiber and the floor, fractions of a second each: whether it works, not how fast it is

        Instead of the workloads, it can measure cases of everyday use, each as a ratio to a baseline. --markdown then replaces only
        their section of the file.

          --cases all|NAME,...       send-loop, pipelines, memory, handler, output, queue, isolated, ids, keys, ndjson, tls, follower
          --lines N,...              the messages of the cases ids and memory; the other cases use the lowest number
                                     (300000,3000000). Each higher number is measured only once
          --jobs N                   the jobs of the case isolated (100)
          --short                    all cases in about two minutes: --cases all --seconds 1.5 --lines 300000

        Or it measures how long it takes to count dead jobs by cause, and to search them.

          --causes N,...             the numbers of dead jobs, such as 10000,100000

        Or it compares a default read with a local read and a commit, on the leader and on a follower.

          --reads N                  the number of each, such as 10000

        Or it measures the performance goals, in about ten minutes. --markdown replaces only their section, too.

          --goals                    all goals, with --sizes 256 --seconds 2 --warm-up 1 --messages 2000000; later options override these.
                                     J after D takes 5 times --seconds, and the slow link, which needs root, 30 times
          --goal NAME,...            some of them: activity, loop, publish, p99, p50, floor, trimmed, memory, tls, start

        Or it measures the CLI, the module and the library on slow links, each as a ratio to kcat. A cell has as many payloads as its
        link carries in --seconds.

          --links N,...              the rates of the links in Mbit/s, such as 10,1; each has a round trip of 50 ms

        Or it measures the longest pause of a client while the leader or a follower of wiber, nats and etcd has a fault. A fault
        lasts for --seconds, and the table has the worst of --rounds. This needs root, iproute2 and strace.

          --pauses all|NAME,...      none, crash, freeze, silence, slow-link, hanging-disk, slow-disk, full-disk

        Or it compares job queues: starts, draining, latency and awaited results, with 32 callers and 32 handlers.

          --job-systems all|NAME,... wiber; hosting, which is the same through Wiber.Client.Hosting; wiber-1, which has one node;
                                     bullmq, which needs node and redis-server; hangfire, which needs PostgreSQL's initdb
          --jobs N                   the jobs that are started and drained; a quarter as many are awaited, and hangfire gets a tenth (20,000)

        Environment variables:

          WIBER_NODE                 the wiber-node to measure, such as a native one (that of the build)
          WIBER_CONSOLE              the wiber CLI of the cases and the goals (that of the build)
          WIBER_TRIMMED_NODE         the wiber-node of wiber-trimmed
          WIBER_PWSH                 the PowerShell of the cases (pwsh on the PATH)
          WIBER_MODULE               the Wiber.psd1 of the cases (that of the build)
          WIBER_BASELINE_NODE        the wiber-node of wiber-baseline, such as that of the last release
          WIBER_BASELINE_MODULE      the Wiber.psd1 of the same build, for the cases handler, queue and tls
          BULLMQ_HOME                a folder in which `npm install bullmq ioredis` has run
          KAFKA_HOME                 the folder of Apache Kafka; java must be on the PATH, or its folder in JAVA_HOME
          NATS_SERVER                the nats-server to measure (that on the PATH); nats-sync needs 2.10 or later
        """;

    public static readonly string[] AllWorkloads = ["A", "B", "C", "D", "E", "F", "H", "I", "J"];

    public IReadOnlyList<string> Systems { get; init; } = SystemNames.All;

    /// <summary>Measure the least that three synced copies cost, too.</summary>
    public bool HasFloor { get; init; }

    public IReadOnlyList<string> Workloads { get; init; } = AllWorkloads;

    public IReadOnlyList<int> PayloadBytes { get; init; } = [256, 1024];

    public int Rounds { get; init; } = 3;

    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long J runs, because its tail needs many samples, and the total downtime after which E stops killing.</summary>
    public TimeSpan LongDuration => 2 * Duration;

    /// <summary>How long D stores messages at most. A slow system has fewer to read.</summary>
    public TimeSpan FillMax => 3 * Duration;

    public TimeSpan WarmUp { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>How long a warm-up is repeated at most while the load generator compiles code.</summary>
    public TimeSpan JitTimeout { get; init; } = TimeSpan.FromSeconds(20);

    public long ReadBackMessages { get; init; } = 5_000_000;

    public long Jobs { get; init; } = 200_000;

    public double Rate { get; init; } = 500;

    /// <summary>The goals to measure instead of the workloads.</summary>
    public IReadOnlyList<string> Goals { get; init; } = [];

    /// <summary>How long J runs after D for the goals. It must include the background work that a bulk load causes.</summary>
    public TimeSpan AfterBulkLoadDuration => 5 * Duration;

    /// <summary>How long the goals saturate a slow link.</summary>
    public TimeSpan SaturationDuration => 30 * Duration;

    public bool HasWorkloads => this is { LinkMegabits: [], Faults: [], Cases: [], Goals: [], JobSystems: [] };

    /// <summary>The job queues to compare instead of the workloads.</summary>
    public IReadOnlyList<string> JobSystems { get; init; } = [];

    public int CasePayloadBytes { get; init; } = 64;

    /// <summary>Whether --jobs is specified.</summary>
    public bool HasJobs { get; init; }

    /// <summary>The numbers of dead jobs whose causes are counted.</summary>
    public IReadOnlyList<int> DeadJobs { get; init; } = [];

    /// <summary>How many default reads are compared with local reads and commits.</summary>
    public int ReadCount { get; init; }

    /// <summary>The everyday cases to measure.</summary>
    public IReadOnlyList<string> Cases { get; init; } = [];

    public IReadOnlyList<long> Lines { get; init; } = [300_000, 3_000_000];

    /// <summary>The rates of the slow links to measure instead of the workloads.</summary>
    public IReadOnlyList<double> LinkMegabits { get; init; } = [];

    /// <summary>The faults whose pauses to measure instead of the workloads.</summary>
    public IReadOnlyList<string> Faults { get; init; } = [];

    public int Kills { get; init; } = 5;

    public string? MarkdownFile { get; init; }

    public MachineDescription Machine { get; } = new();

    /// <summary>Reads a command line.</summary>
    /// <exception cref="ArgumentException">It cannot be used; the message says why.</exception>
    public static BenchmarkOptions Parse(IReadOnlyList<string> arguments)
    {
        var options = new BenchmarkOptions();
        for (int i = 0; i < arguments.Count; i++)
        {
            string name = arguments[i];
            if (name == "--quick")
            {
                options = options with
                {
                    Systems = [SystemNames.Wiber, SystemNames.WiberHttp, SystemNames.WiberKafka],
                    HasFloor = true,
                    PayloadBytes = [256],
                    Rounds = 1,
                    Duration = TimeSpan.FromSeconds(0.3),
                    WarmUp = TimeSpan.FromSeconds(0.1),
                    JitTimeout = TimeSpan.Zero,
                    ReadBackMessages = 5_000,
                    Jobs = 1_000,
                    Kills = 1,
                };
                continue;
            }

            if (name == "--goals")
            {
                options = options.WithGoals(Goal.Ids);
                continue;
            }

            if (name == "--short")
            {
                options = options with { Cases = EverydayCase.Ids, Duration = TimeSpan.FromSeconds(1.5), Lines = [300_000] };
                continue;
            }

            if (name == "--floor")
            {
                options = options with { HasFloor = true };
                continue;
            }

            string value = i + 1 < arguments.Count ? arguments[++i] : throw new ArgumentException($"{name} needs a value");
            options = name switch
            {
                "--systems" => options with { Systems = Choices(name, value, SystemNames.All) },
                "--workloads" => options with { Workloads = Choices(name, value, AllWorkloads) },
                "--sizes" => options.WithSizes(
                    [.. value.Split(',').Select(size => (int)Number(name, size, Payload.NumberBytes, MessageBatchLimits.PayloadBytesMax))]),
                "--rounds" => options with { Rounds = (int)Number(name, value, 1, 100) },
                "--seconds" => options with { Duration = TimeSpan.FromSeconds(Number(name, value, 0.1, 3600)) },
                "--warm-up" => options with { WarmUp = TimeSpan.FromSeconds(Number(name, value, 0.1, 3600)) },
                "--messages" => options with { ReadBackMessages = (long)Number(name, value, 1, 100_000_000) },
                "--jobs" => options with { Jobs = (long)Number(name, value, 2, 10_000_000), HasJobs = true },
                "--rate" => options with { Rate = Number(name, value, 1, 100_000) },
                "--goal" => options.WithGoals(Choices(name, value, Goal.Ids)),
                "--cases" => options with { Cases = value == "all" ? EverydayCase.Ids : Choices(name, value, EverydayCase.Ids) },
                "--causes" => options with { DeadJobs =
                    [.. value.Split(',').Select(count => (int)Number(name, count, 10, 1_000_000)).Distinct()] },
                "--reads" => options with { ReadCount = (int)Number(name, value, 1, 1_000_000) },
                "--lines" => options with { Lines = [.. value.Split(',').Select(count => (long)Number(name, count, 2, 100_000_000))] },
                "--links" => options with { LinkMegabits = [.. value.Split(',').Select(rate => Number(name, rate, 0.1, 100))] },
                "--pauses" => options with { Faults = value == "all" ? Fault.Names : Choices(name, value, Fault.Names) },
                "--job-systems" => options with
                {
                    JobSystems = value == "all" ? JobComparison.Names : Choices(name, value, JobComparison.Names),
                },
                "--kills" => options with { Kills = (int)Number(name, value, 1, 100) },
                "--markdown" => options with { MarkdownFile = value },
                _ => throw new ArgumentException($"there is no option {name}"),
            };
        }

        return options;
    }

    private BenchmarkOptions WithSizes(int[] sizes) => this with { PayloadBytes = sizes, CasePayloadBytes = sizes[0] };

    private BenchmarkOptions WithGoals(string[] goals) => this with
    {
        Goals = goals,
        PayloadBytes = [256],
        Duration = TimeSpan.FromSeconds(2),
        WarmUp = TimeSpan.FromSeconds(1),
        ReadBackMessages = 2_000_000,
    };

    private static string[] Choices(string name, string value, string[] all)
    {
        string[] chosen = value.Split(',');
        return chosen.FirstOrDefault(each => !all.Contains(each)) is { } unknown
            ? throw new ArgumentException($"{name} is of {string.Join(", ", all)}, and not \"{unknown}\"")
            : chosen;
    }

    private static double Number(string name, string text, double min, double max) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double value) && value >= min && value <= max
            ? value
            : throw new ArgumentException(string.Create(
                CultureInfo.InvariantCulture, $"{name} must be {min} to {max}, not \"{text}\""));
}
