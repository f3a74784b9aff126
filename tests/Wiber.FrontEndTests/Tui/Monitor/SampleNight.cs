using System.Text.Json;
using Wiber.Admin.Queues;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// The monitor's default views of a nightly import. On a bad night, a node is down, jobs are dead, and names and errors are long.
/// </summary>
internal sealed class SampleNight(bool isBad)
{
    private const string Run = "nightly@2026-11-21T02:00:00Z";
    private const string LongName = "customer-notifications-for-the-european-warehouse";
    private const string Error = "Import-Row.ps1:14: the database rejected the row: ERROR 23503, no account for customer c1500\nat line 14";

    public Dictionary<string, Action<SampleCluster>> Views => new()
    {
        ["start"] = cluster => Start(cluster),
        ["problems"] = cluster => Start(cluster).Press('!'),
        ["queues"] = cluster => Queues(cluster),
        ["jobs"] = cluster => Jobs(Queues(cluster).Press('j')),
        ["job"] = cluster => Jobs(Queues(cluster).Press('j')).Press(KeyCode.Enter),
        ["schedules"] = cluster => Schedules(cluster),
        ["runs"] = cluster => Schedules(cluster).Press(KeyCode.Enter),
        ["run"] = cluster => Jobs(Schedules(cluster).Press(KeyCode.Enter), isRun: true),
        ["topics"] = cluster => Topics(cluster),
        ["topics with those of queues"] = cluster => Topics(cluster).Press('i'),
        ["groups"] = cluster => Respond(Start(cluster).Press('g'), request => new MonitorEvent.GroupsLoaded(request, [SampleCluster.Group("billing", isBad ? 1_234 : 0)])),
        ["dead letters"] = cluster => Respond(Start(cluster).Press('l'), request => new MonitorEvent.DeadLettersLoaded(request, isBad ? [Letter("import", "import"), Letter("billing", "orders")] : [], Own)),
    };

    private GroupDescription[] Declared =>
    [
        Queue(isBad ? LongName : "files", workers: isBad ? 0 : 1, new() { Waiting = isBad ? 1_250_000 : 0, Running = 0, Retrying = 0, Dead = 0, Done = 31 }),
        Queue("import", workers: 2, isBad
            ? new() { Waiting = 1, Postponed = 1, Running = 1, Retrying = 1, Dead = 2_000, Done = 12_345_678, Failing = true }
            : new() { Waiting = 1, Running = 1, Retrying = 0, Dead = 0, Done = 1_998 }),
    ];

    private OwnTopics Own => new(Declared);

    private static SampleCluster Respond(SampleCluster cluster, Func<int, MonitorEvent> response) => cluster.Happen(response(cluster.State.LatestRequest));

    private static GroupDescription Queue(string name, int workers, QueueJobs jobs) => new()
    {
        Group = name,
        Kind = "queue",
        State = workers == 0 ? "empty" : "stable",
        Generation = 1,
        Lag = jobs.Waiting - jobs.Postponed + jobs.Running + jobs.Retrying,
        Jobs = jobs with { Policy = new QueuePolicy() },
        Members =
        [
            .. Enumerable.Range(1, workers).Select(i =>
                new GroupMemberDescription { Member = $"app-{i}", Topics = [name], SessionTimeoutMs = 10_000, PartitionCount = 0, RevokingCount = 0 }),
        ],
        Partitions = [new GroupPartition { Topic = name, Partition = 0, EndOffset = 0, Lag = 0 }],
    };

    private static DeadLetter Letter(string group, string topic) => new()
    {
        Message = SampleCluster.Message(3, "c1500,12.50,EUR,standard delivery") with { Topic = $"{topic}.dead" },
        Reason = Error,
        Attempts = 10,
        Group = group,
        Topic = topic,
        Partition = 0,
        Offset = 1_499,
    };

    private SampleCluster Start(SampleCluster cluster) => !isBad ? cluster : cluster.Down("n3").Happen(new MonitorEvent.ProblemsFound(
    [
        new(ClusterFinding.Error("Node", "n3", "the node is not running", new MonitorAdvice().Start("n3")), ProblemSubject.Node),
        new(
            ClusterFinding.Error(
                "Dead jobs",
                "import",
                $"2000 jobs are dead: {Run}/row-1500 and 1999 more; latest error: {Error}",
                ((IClusterAdvice)new MonitorAdvice()).HandleDeadJobs("import")),
            ProblemSubject.Queue),
    ]));

    private SampleCluster Queues(SampleCluster cluster) => Respond(Start(cluster).Press('Q'), request => new MonitorEvent.GroupsLoaded(request, Declared));

    private SampleCluster Topics(SampleCluster cluster) => Respond(Start(cluster).Press('t'), request => new MonitorEvent.TopicsLoaded(
        request,
        [
            .. Declared.SelectMany(queue => (string[])[queue.Group, $"{queue.Group}.dead", $"{queue.Group}.job-output"]).Append("orders")
                .Select(name => SampleCluster.Topic(name, 2_000) with { DiskBytes = 3_900_000 }),
        ],
        Own));

    private SampleCluster Schedules(SampleCluster cluster)
    {
        DateTimeOffset started = cluster.Now.AddMinutes(-5);
        var run = new { id = Run, dead = isBad ? 2_000 : 0, done = 1_998, startedAt = started, endedAt = started.AddSeconds(125) };
        object[] runs = [new { run.id, time = started, job = new { topic = "import", partition = 0, offset = 0 }, queue = "import", state = isBad ? "dead" : "done", run }];
        return Respond(Start(cluster).Press('a'), request => new MonitorEvent.SchedulesLoaded(
            request, [Create("nightly", "import", runs), Create(isBad ? LongName : "tick", "orders", [])], Own));

        Schedule Create(string name, string topic, object[] recentRuns) => new(JsonSerializer.SerializeToElement(new
        {
            name,
            cron = "0 2 * * *",
            timeZone = "Europe/Berlin",
            topic,
            paused = false,
            nextRun = started.AddDays(1),
            lastRun = started,
            error = (string?)null,
            recentRuns,
        }));
    }

    private SampleCluster Jobs(SampleCluster cluster, bool isRun = false)
    {
        string[] states = isBad ? ["retrying", "running", "postponed"] : ["running", "waiting"];
        IEnumerable<QueueJob> jobs = states.Select((state, i) => new QueueJob
        {
            Queue = "import",
            Topic = "import",
            Offset = 1_499 + i,
            Id = $"{Run}/{(isBad ? "customers-of-the-european-warehouse-" : "")}row-{1_500 + i}",
            State = state,
            Since = cluster.Now.AddSeconds(-40),
            Preview = $"c{1_500 + i},12.50,EUR,standard delivery",
            Attempts = state == "retrying" ? 9 : state == "running" ? 1 : 0,
            Worker = state is "retrying" or "running" ? "app-1" : null,
            Progress = state == "running" ? "checking the account" : null,
            NextRetry = state is "retrying" or "postponed" ? cluster.Now.AddMinutes(16) : null,
            LastError = state == "retrying" ? Error : null,
        });
        return Respond(cluster.Press(KeyCode.Enter), request => new MonitorEvent.JobsLoaded(request, isRun ? null : Declared[1], new JobPage { Jobs = [.. jobs] }));
    }
}
