using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Diagnostics;
using Wiber.FrontEndTests.Tui.Monitor;
using Wiber.Protocol.Api;
using Wiber.Tui.Formatting;
using Wiber.Tui.Workers;

namespace Wiber.FrontEndTests.Tui;

/// <summary>A made-up cluster in the morning. After a bad night it has a stopped node, long names, large numbers and long errors.</summary>
internal sealed class SampleNight(bool isBad)
{
    public static readonly DateTimeOffset Now = new(2026, 3, 10, 6, 30, 0, TimeSpan.Zero);

    private const string Run = "nightly@2026-03-10T02:00:00Z";
    private const string LongQueue = "customer-statement-exports-for-the-eu-west-region";
    private const string LongError = "System.Data.SqlClient.SqlException: A network-related or instance-specific error occurred while "
        + "establishing a connection to SQL Server. The server was not found or was not accessible.";

    public ClusterStatus Status => new()
    {
        Cluster = "shop",
        Leader = "n1",
        Term = isBad ? 1_204 : 3,
        Nodes = [Node(1, "leader"), Node(2, "follower"), isBad ? new() { Id = "n3", Url = UrlOf(3), State = "down" } : Node(3, "follower")],
    };

    public ClusterFinding[] Findings => isBad
        ?
        [
            ClusterFinding.Error("Node", "n3", "the node does not run", "Start it with `wiber start n3`."),
            ClusterFinding.Warning(
                "Queue", LongQueue, $"2000 jobs are dead; latest error: {LongError}", $"See `wiber jobs {LongQueue} --state dead`."),
        ]
        : [ClusterFinding.Ok("Quorum", "cluster", "3 of 3 nodes are up"), ClusterFinding.Ok("Queue", "cluster", "no job is dead")];

    public ClusterTimeDocument Time => isBad
        ? new([Clock("n1", "leading", 0), Clock("n2", "following", -86_400_000_000)], ["n3"])
        : new([Clock("n1", "leading", 0), Clock("n2", "following", 312), Clock("n3", "following", -95)], []);

    public QueueSummary[] Queues => isBad
        ?
        [
            Queue("import", workers: 2, new() { Waiting = 1_204_000, Postponed = 1, Running = 8, Retrying = 31, Dead = 2_000, Done = 98_765_432, Failing = true }),
            Queue($"{LongQueue}-1", workers: 0, new() { Waiting = 12, Running = 0, Retrying = 0, Dead = 0 }),
            Queue($"{LongQueue}-2", workers: 1, new() { Waiting = 40, Running = 0, Retrying = 0, Dead = 0 }, isPaused: true),
        ]
        :
        [
            Queue("import", workers: 2, new() { Waiting = 0, Running = 0, Retrying = 0, Dead = 0, Done = 2_001 }),
            Queue("mail", workers: 1, new() { Waiting = 3, Running = 1, Retrying = 0, Dead = 0, Done = 118 }),
        ];

    public QueueDescription Declared => new()
    {
        Queue = "import",
        Topic = "import",
        Policy = new()
        {
            Attempts = isBad ? 3 : 10, PauseMs = 30_000, PauseMsMax = 7_200_000, TimeLimitMs = 3_600_000, RetentionMs = 604_800_000, KeepOutput = true,
        },
    };

    public QueueJob[] Jobs => isBad
        ?
        [
            Job("import", 17, $"{Run}/row-17", "dead", 3, LongError),
            Job("import", 18, $"{Run}/row-18", "retrying", 1, "exit code 1"),
            Job("import", 19, "statement-2026-03-customer-00017-with-all-attachments.pdf", "running", 1),
            Job("import", 20, "statement-2026-03-customer-00018-with-all-attachments.pdf", "waiting", 0),
            Job("import", 21, "月次報告書-月次報告書-月次報告書-月次報告書-東京", "waiting", 0),
            Job($"{LongQueue}-1", 41, "4711.0", "waiting", 0),
        ]
        : [Job("import", 17, $"{Run}/row-17", "done", 1), Job("mail", 7, "welcome-ana", "running", 1), Job("mail", 8, "4711.0", "waiting", 0)];

    public Schedule[] Schedules =>
    [
        Schedule("nightly", "0 2 * * *", "import", error: null),
        .. isBad ? [Schedule(LongQueue, "*/15 6-18 * * MON-FRI", $"{LongQueue}-1", "its owner's token was revoked")] : Array.Empty<Schedule>(),
    ];

    public List<WorkerStatus> Workers =>
    [
        new("import", "", isBad ? "failed" : "running", "ana",
            $"wiber queue run -- import ./import{(isBad ? " --server db.internal.example.org --database statements --verbose" : "")}",
            "", "", "0.8.0", ""),
    ];

    public TopicDescription[] Topics =>
    [
        .. ((string[])["orders", isBad ? $"{LongQueue}.audit" : "chat"]).Select(name =>
            SampleCluster.Topic(name, isBad ? 1_234_567_890 : 1_200, partitionCount: 2) with
            {
                LiveBytes = Bytes, DiskBytes = 3 * Bytes, ReclaimableBytes = 2 * Bytes, MessageBytesMax = 1 << 20,
            }),
    ];

    public GroupSummary[] Groups =>
    [
        .. ((string[])["billing", isBad ? LongQueue : "audit"]).Select(name => new GroupSummary
        {
            Group = name, Kind = "wiber", State = "stable", Generation = 2, MemberCount = 1, OffsetCount = 2, Lag = Group.Lag, Failing = isBad,
        }),
    ];

    public GroupDescription Group => SampleCluster.Group("billing", isBad ? 1_234_567 : 0) with { Members = [Member(1)] };

    public DeadLetter Letter => new()
    {
        Message = SampleCluster.Message(3, "tea"),
        Reason = isBad ? LongError : "no price",
        Attempts = 5,
        Group = isBad ? LongQueue : "billing",
        Topic = "orders",
        Partition = 0,
        Offset = 41,
    };

    private long Bytes => isBad ? 123_456_789_012 : 3_800_000;

    private static NodeTime Clock(string node, string state, long offsetUs) => new()
    {
        Node = node, ReceiveTimeUs = 0, SendTimeUs = 0, State = state, Time = Now, OffsetUs = offsetUs, BoundUs = 480,
        InBound = Math.Abs(offsetUs) < 1_000, Source = "n1", LastSync = Now.AddSeconds(-2), Peers = [],
    };

    private static GroupMemberDescription Member(int number) => new()
    {
        Member = $"night-{number}-{new string('a', 32)}", Client = $"night-{number}/4711", Topics = ["orders"], SessionTimeoutMs = 10_000,
        PartitionCount = 1, RevokingCount = 0,
    };

    private static QueueSummary Queue(string name, int workers, QueueJobs jobs, bool isPaused = false) => new(
        SampleCluster.Group(name, jobs.Ready + jobs.Running) with
        {
            Jobs = jobs, Paused = isPaused, Members = [.. Enumerable.Range(1, workers).Select(Member)],
        },
        jobs);

    private static QueueJob Job(string queue, long offset, string id, string state, int attempts, string? error = null) => new()
    {
        Queue = queue,
        Topic = queue,
        Offset = offset,
        Id = id,
        State = state,
        Attempts = attempts,
        Preview = $$"""{"Customer":"c-{{offset}}","File":"/srv/imports/2026-03-10/customers.csv"}""",
        Worker = attempts > 0 ? Member(1).Member : null,
        Client = attempts > 0 ? Member(1).Client : null,
        Since = Now.AddHours(-4),
        NextRetry = state == "retrying" ? Now.AddSeconds(90) : null,
        LastError = error,
        Progress = state == "running" ? "page 3 of 12" : null,
    };

    private string UrlOf(int number) => isBad ? $"https://wiber-{number}.internal.shop.example.org:9101" : $"http://127.0.0.1:910{number}";

    private ClusterNodeStatus Node(int number, string role) => new()
    {
        Id = $"n{number}", Url = UrlOf(number), Pid = 1_204_710 + number, State = "up", Role = role, Term = isBad ? 1_204 : 3, Version = "0.8.0",
        CommitIndex = Bytes / 100, AppliedIndex = Bytes / 100, Storage = new() { DiskBytes = 3 * Bytes, ReclaimableBytes = Bytes },
    };

    private Schedule Schedule(string name, string cron, string queue, string? error)
    {
        var run = new RunSummary
        {
            Id = Run, Done = isBad ? 1 : 2_001, Dead = isBad ? 2_000 : 0, StartedAt = Now.AddHours(-4.5), EndedAt = Now.AddHours(-4),
        };
        var recent = new ScheduleRun
        {
            Id = Run, Time = run.StartedAt, Job = new() { Topic = queue, Partition = 0, Offset = 0 }, Queue = queue, State = run.State, Run = run,
        };
        return new(JsonSerializer.SerializeToElement(new
        {
            name, cron, timeZone = "UTC", topic = queue, missed = "once", paused = false, nextRun = run.StartedAt.AddDays(1),
            lastRun = run.StartedAt, skipIfUnfinished = true, error,
            recentRuns = new[] { JsonSerializer.SerializeToElement(recent, WiberJsonContext.Default.ScheduleRun) },
        }));
    }
}
