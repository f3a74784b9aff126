using System.Diagnostics;
using System.Net;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>Three nodes that create no topic automatically.</summary>
public sealed class ThreeStrictNodes() : SharedCluster(() => TestCluster.StartAsync(topics: new TopicOptions { AutoCreate = false }));

/// <summary>Declared queues from the CLI, C# and HTTP.</summary>
public sealed class DeclaredQueueTests(ThreeStrictNodes shared) : IClassFixture<ThreeStrictNodes>, IAsyncLifetime
{
    private const string BadRow = "1234";

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);
    private static readonly string Cli = ProgramRun.Locate("Wiber.Tui", "wiber");
    private static readonly string[] Rows = [.. Enumerable.Range(0, 2_000).Select(row => $"{row}")];

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-queue-").FullName;
    private readonly List<Process> _workers = [];
    private TestCluster _cluster = null!;

    private static IEnumerable<string> Reports => Rows.Where(row => row != BadRow).Select(row => $"report {row}");

    private WiberClient Client => _cluster.Client;

    private string[] Options => [.. _cluster.CliOptions, "--request-timeout", "60"];

    public async ValueTask InitializeAsync() => _cluster = await shared.ResetAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (Process worker in _workers)
        {
            worker.Kill(entireProcessTree: true);
            await worker.WaitForExitAsync();
            worker.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }

    [UnixFact("needs sh and env")]
    public async Task The_cli_reports_every_row_despite_a_killed_leader_a_killed_worker_and_a_bad_row()
    {
        const string Read = "read row < \"$WIBER_MESSAGE_PAYLOAD_FILE\"; ";
        await SucceedAsync("queue create reports --pause 10ms --longest-pause 20ms");
        Process doomed = StartWorker("reports --parallel 4", Read + "[ $row -lt 500 ] || { : > stuck; sleep 600; }; echo report $row");
        Task<ProgramRun> sender = RunAsync("queue start reports --wait", string.Join('\n', Rows));

        await TestCluster.WaitUntilAsync(() => Task.FromResult(File.Exists(Path.Combine(_folder, "stuck"))), "a job to hang");
        StartWorker("reports --parallel 4", Read + $"[ $row != {BadRow} ] || {{ echo no such customer >&2; exit 1; }}; echo report $row");
        await KillLeaderAsync("reports");
        doomed.Kill(entireProcessTree: true);

        ProgramRun run = await sender;
        Assert.Matches($"@{BadRow} is dead: .*no such customer", run.Errors);
        Assert.Equal(Reports, run.Output.Split('\n').Where(line => line.StartsWith("report", StringComparison.Ordinal)));
        Assert.Equal(1, run.ExitCode);
        await AssertOneDeadAsync("reports");
    }

    [Fact]
    public async Task The_client_reports_every_row_despite_a_killed_leader_a_lost_worker_and_a_bad_row()
    {
        using var deadline = new CancellationTokenSource(Deadline);
        var stuck = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Client.CreateQueueAsync("exports", new() { PauseMs = 10, PauseMsMax = 20 });
        using WiberClient doomedClient = _cluster.CreateClient(Deadline);
        GroupConsumer doomed = await GroupConsumer.JoinQueueAsync(doomedClient, "exports");
        _ = doomed.HandleAsync((_, _) =>
        {
            stuck.TrySetResult();
            return Task.Delay(Timeout.Infinite, deadline.Token);
        });
        IReadOnlyList<JobHandle> jobs = await Client.StartJobsAsync("exports", [.. Rows.Select(OutgoingMessage.Text)]);
        Task<IReadOnlyList<QueueJob>> waiting = Client.WaitForJobsAsync("exports", jobs.Select(job => job.ToRange()), null, deadline.Token);
        await stuck.Task.WaitAsync(deadline.Token);
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(Client, "exports", options => options with { Parallel = 16 });
        _ = worker.HandleAsync((job, stop) =>
            job.GetText() == BadRow ? throw new InvalidDataException("no such customer") : job.StoreOutputAsync($"report {job.GetText()}", stop));

        await KillLeaderAsync("exports");

        // Like a killed process, a worker without a client neither returns its job nor leaves the queue.
        doomedClient.Dispose();

        IReadOnlyList<QueueJob> ended = await waiting;
        var outputs = new List<string?>();
        foreach (QueueJob job in ended.Where(job => job.State == "done"))
        {
            outputs.Add((await Client.GetLastOutputAsync(job))?.GetText());
        }

        Assert.Equal(Reports, outputs);
        await AssertOneDeadAsync("exports");
        await deadline.CancelAsync();
        _ = await Record.ExceptionAsync(() => doomed.CloseAsync(TimeSpan.Zero).AsTask());
    }

    [UnixFact("needs sh and env")]
    public async Task Following_marks_the_gap_of_a_killed_worker_and_repeats_no_line_after_a_killed_leader()
    {
        const string Count = "i=0; while [ ! -e stop ]; do i=$((i+1)); echo $name $i; sleep 0.05; done; printf \"$name end $i\"";
        using var deadline = new CancellationTokenSource(Deadline);
        await SucceedAsync("queue create followed");
        await SucceedAsync("queue start followed job --id long");
        string leader = await _cluster.WaitForLeaderAsync();
        Process doomed = StartWorker("followed --session-timeout 20s", $"name=a; {Count}");
        var lines = new List<JobLine>();
        Task<ProgramRun> cli = RunAsync("jobs show followed long --follow");

        await foreach (JobLine line in Client.FollowJobAsync("followed", new() { Topic = "followed", Partition = 0, Offset = 0 }, deadline.Token))
        {
            lines.Add(line);
            if (lines.Count == 20)
            {
                await _cluster.Node(leader).KillAsync(deadline.Token);
            }
            else if (line.Text == "a 200")
            {
                doomed.Kill(entireProcessTree: true);
                StartWorker("followed", $"name=b; {Count}");
            }
            else if (line.Text == "b 20")
            {
                await File.WriteAllTextAsync(Path.Combine(_folder, "stop"), "", deadline.Token);
            }
        }

        string[] texts = [.. lines.Select(line => line.ToString())];
        string[] Expect(string name) =>
            [.. texts.Where(text => text[0] == name[0] && char.IsDigit(text[2])).Select((_, i) => $"{name} {i + 1}")];
        (string[] first, string[] second) = (Expect("a"), Expect("b"));
        Assert.Equal(
            [.. first, "[any further lines of this attempt are missing]", "[the worker was lost]", "[attempt 1]", .. second, $"b end {second.Length}"],
            texts);
        ProgramRun run = await cli;
        Assert.Equal((0, string.Concat(lines.Where(line => line.Kind == "output").Select(line => $"{line}\n"))), (run.ExitCode, run.Output));
        Assert.Contains("[any further lines of this attempt are missing]", run.Errors, StringComparison.Ordinal);

        await _cluster.KillAllAsync();
        await _cluster.StartAllAsync();
        Assert.Matches(@"\dZ +1 +0\n", (await RunAsync("queue history followed")).Output);
    }

    [Fact]
    public async Task A_permanent_failure_is_reported_to_the_next_leader()
    {
        using var deadline = new CancellationTokenSource(Deadline);
        await Client.CreateQueueAsync("invalid", new() { PauseMs = 10, PauseMsMax = 20 });
        string leader = await _cluster.WaitForLeaderAsync();
        JobHandle job = await Client.StartJobAsync("invalid", "job");
        await using GroupConsumer worker =
            await GroupConsumer.JoinQueueAsync(Client, "invalid", options => options with { SessionTimeout = Deadline });
        int runs = 0;

        _ = worker.HandleAsync(
            async (message, _) =>
            {
                if (Interlocked.Increment(ref runs) == 1)
                {
                    await _cluster.Node(leader).KillAsync(CancellationToken.None);
                    message.FailPermanently("no such customer");
                }
            },
            deadline.Token);

        Assert.True(await job.WaitAsync(deadline.Token) is { State: "dead", Attempts: 1, LastError: "no such customer" });
        await deadline.CancelAsync();
    }

    [Fact]
    public async Task A_permanent_failure_without_a_letter_survives_the_crash_of_its_worker_and_of_all_nodes()
    {
        using var deadline = new CancellationTokenSource(Deadline);
        await Client.CreateQueueAsync("final", new() { PauseMs = 10, PauseMsMax = 20 });

        // The rejection of the letter holds the job between its failure and its death.
        await Client.AlterTopicAsync("final.dead", new() { MessageBytesMax = 1 });
        JobHandle job = await Client.StartJobAsync("final", "job");
        using WiberClient doomedClient = _cluster.CreateClient(Deadline);
        GroupConsumer doomed = await GroupConsumer.JoinQueueAsync(doomedClient, "final");
        _ = doomed.HandleAsync(
            (message, _) =>
            {
                message.FailPermanently("no such customer");
                return Task.CompletedTask;
            },
            deadline.Token);
        await TestCluster.WaitUntilAsync(async () => (await job.GetAsync()).LastError is not null, "the failure");

        doomedClient.Dispose();
        await _cluster.KillAllAsync();
        await _cluster.StartAllAsync();
        await _cluster.WaitForLeaderAsync();
        await Client.AlterTopicAsync("final.dead", new() { MessageBytesMax = 1_000 });
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(Client, "final");
        _ = worker.HandleAsync((_, _) => Task.CompletedTask, deadline.Token);

        Assert.True(await job.WaitAsync(deadline.Token) is { State: "dead", Attempts: 1, LastError: "no such customer" });
        await deadline.CancelAsync();
        _ = await Record.ExceptionAsync(() => doomed.CloseAsync(TimeSpan.Zero).AsTask());
    }

    [UnixFact("needs sh and env")]
    public async Task A_mistyped_name_suggests_the_queue_and_creates_nothing()
    {
        await Client.CreateQueueAsync("mails");

        foreach (string command in (string[])
            ["queue start mials x", "queue run mials -- true", "queue set mials", "queue show mials", "schedule create s @daily mials x --queue"])
        {
            ProgramRun run = await RunAsync(command);
            Assert.Contains("queue \"mials\" does not exist; did you mean \"mails\"?", run.Errors, StringComparison.Ordinal);
            Assert.Equal(1, run.ExitCode);
        }

        Assert.DoesNotContain(await Client.GetTopicsAsync(), topic => topic.Topic == "mials");
        Assert.DoesNotContain(await Client.GetGroupsAsync(), group => group.Group == "mials");
    }

    [UnixFact("needs sh and env")]
    public async Task The_payload_is_in_a_file_unless_the_worker_asks_for_standard_input()
    {
        const string Script = "echo \"input=$(cat) file=$(cat \"${WIBER_MESSAGE_PAYLOAD_FILE:-/dev/null}\")\"";
        await Client.CreateQueueAsync("filed");
        await Client.CreateQueueAsync("piped");
        StartWorker("filed", Script);
        StartWorker("piped --stdin", Script);

        Assert.Equal("input= file=ana", await SucceedAsync("queue start filed ana --wait"));
        Assert.Equal("input=ana file=", await SucceedAsync("queue start piped ana --wait"));
    }

    [UnixFact("needs sh and env")]
    public async Task The_printed_position_of_a_delayed_job_works_before_and_after_it_is_due()
    {
        await Client.CreateQueueAsync("later");
        StartWorker("later --stdin", "cat");
        string late = await SucceedAsync("queue start later tomorrow --delay 1d --id a/b@c");
        string soon = await SucceedAsync("queue start later soon --delay 2s");

        await SucceedAsync($"jobs wait later {soon}");
        Assert.Equal("soon", await SucceedAsync($"jobs show later {soon} --output"));
        Assert.Matches("postponed", await SucceedAsync($"jobs show later {late}"));
        await SucceedAsync($"jobs cancel later {late}");
        Assert.Matches("cancelled", await SucceedAsync($"jobs show later {late}"));
        Assert.Equal(1, (await RunAsync($"jobs wait later {late}")).ExitCode);
    }

    [Fact]
    public async Task Queue_set_changes_only_the_specified_values()
    {
        Assert.Matches("attempts +10, with backoffs from 30s to 2h\ntime limit +1h", await SucceedAsync("queue create videos"));
        QueuePolicy before = (await Client.GetQueueAsync("videos")).Policy;

        await SucceedAsync("queue set videos --keep-output false --retention 1d");
        string printed = await SucceedAsync("queue set videos --time-limit 0");

        Assert.Equal(before with { KeepOutput = false, RetentionMs = 86_400_000, TimeLimitMs = 0 }, (await Client.GetQueueAsync("videos")).Policy);
        string[] shown = (await SucceedAsync("queue show videos")).Split('\n');
        Assert.Equal(printed.Split('\n'), shown.Where(line => line.Split(' ')[0] is not ("jobs" or "workers")));
    }

    [UnixFact("needs sh and env")]
    public async Task A_schedule_of_a_queue_has_the_local_time_zone_and_skips_while_a_run_is_unfinished()
    {
        await Client.CreateQueueAsync("nightly");

        ProgramRun run = await ProgramRun.OfAsync(
            "env", ["TZ=Asia/Tokyo", Cli, .. Options, "schedule", "create", "night", "0 2 * * *", "nightly", "go", "--queue"], null, Deadline);

        Assert.Matches("Asia/Tokyo", run.Output + run.Errors);
        Assert.True(await Client.GetSchedulesAsync() is [{ Topic: "nightly", TimeZone: "Asia/Tokyo", SkipIfUnfinished: true }]);
        await Client.RemoveScheduleAsync("night");
    }

    [Fact]
    public async Task A_follower_accepts_a_job_over_http()
    {
        await Client.CreateQueueAsync("web");
        string leader = await _cluster.WaitForLeaderAsync();
        using HttpClient http = _cluster.CreateHttpClient(followsRedirects: false);
        http.BaseAddress = _cluster.Address(_cluster.NodeIds.First(id => id != leader)).ClientUri;
        using var body = new StringContent("""{"payload":{"customer":"ana"}}""", null, "application/json");

        using HttpResponseMessage started = await http.PostAsync("/v1/queues/web/jobs", body);
        using HttpResponseMessage mistyped = await http.PostAsync("/v1/queues/webb/jobs", body);

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.NotFound), (started.StatusCode, mistyped.StatusCode));
        Assert.Equal("""{"customer":"ana"}""", Assert.Single((await Client.GetJobsAsync("web")).Jobs).Preview);
    }

    private async Task KillLeaderAsync(string queue)
    {
        string leader = await _cluster.WaitForLeaderAsync();
        await TestCluster.WaitUntilAsync(async () => (await Client.GetGroupAsync(queue)).Jobs!.Done > 600, "the second worker");
        await _cluster.Node(leader).KillAsync();
    }

    private async Task AssertOneDeadAsync(string queue)
    {
        QueueJob dead = Assert.Single((await Client.GetJobsAsync(queue, "dead")).Jobs);
        Assert.Equal((BadRow, 10, Rows.Length - 1), (dead.Preview, dead.Attempts, (await Client.GetGroupAsync(queue)).Jobs!.Done));
        Assert.Matches("no such customer", dead.LastError);
    }

    private Process StartWorker(string arguments, string script)
    {
        Process worker = Process.Start(new ProcessStartInfo(Cli, [.. Options, "queue", "run", .. arguments.Split(' '), "--", "sh", "-c", script])
        {
            WorkingDirectory = _folder,
            Environment = { ["TMPDIR"] = _folder },
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        worker.BeginOutputReadLine();
        worker.BeginErrorReadLine();
        _workers.Add(worker);
        return worker;
    }

    private Task<ProgramRun> RunAsync(string command, string? input = null) =>
        ProgramRun.OfAsync(Cli, [.. Options, .. command.Split(' ')], input, Deadline);

    private async Task<string> SucceedAsync(string command)
    {
        ProgramRun run = await RunAsync(command);
        Assert.True(run.ExitCode == 0, $"{command}: {run}");
        return run.Output.TrimEnd();
    }
}
