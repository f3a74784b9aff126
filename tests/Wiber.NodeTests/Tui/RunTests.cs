using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text.Json;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Messages;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Tui;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.Jobs;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Handlers;
using static Wiber.Fixtures.Tui.StepProgram;

namespace Wiber.NodeTests.Tui;

/// <summary>
/// Goal: a program gets each message whole, its exit code decides, what it gives up can be looked at and sent back, and what it writes
/// answers who asked. Method: the console within the test, a node of its own, and <see cref="StepProgram"/>.
/// </summary>
public sealed class RunTests : IClassFixture<SingleNode>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-run-").FullName;
    private readonly SingleNode _node;
    private readonly WiberClient _client;
    private readonly string _config;

    public RunTests(SingleNode node)
    {
        _node = node;
        _client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        _config = Path.Combine(_folder, ClusterConfig.DefaultFileName);
        ClusterConfig cluster = node.Cluster;
        new ClusterConfig(cluster.Name, _config, "data", cluster.Raft, cluster.Nodes).Save();
    }

    private string Out => Path.Combine(_folder, "out");

    public void Dispose()
    {
        _client.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_program_gets_the_message_and_its_place()
    {
        await _client.PublishAsync("told", OutgoingMessage.Text("tea; rm -rf /") with
        {
            Key = "ana",
            Headers = new Dictionary<string, string> { ["trace-id"] = "7", ["PATH"] = "/nowhere" },
        });

        ConsoleRun run = await RunAsync(
            "told", "--max", "1", "--", Dotnet, Steps,
            $"write|{Out}|%INPUT% %WIBER_MESSAGE_TOPIC% %WIBER_MESSAGE_OFFSET% %WIBER_MESSAGE_KEY% %WIBER_HEADER_TRACE_ID%\n");

        Assert.True(run.ExitCode == 0, run.Error);
        Assert.Equal("tea; rm -rf / told 0 ana 7\n", await File.ReadAllTextAsync(Out));
        Assert.Equal(0, (await _client.GetGroupAsync("g")).Partitions.Single(each => each.Topic == "told").Lag);
    }

    [Fact]
    public async Task A_queue_is_consumed_described_paused_and_reset()
    {
        await _client.EnsureQueueAsync("q", "jobs");
        await _client.PublishAsync(
            "jobs", [OutgoingMessage.Text("good"), OutgoingMessage.Text("bad"), OutgoingMessage.Text("rest")]);

        ConsoleRun run = await ConsoleRun.OfAsync(
            ["queue", "run", "q", "--stdin", "--config", _config, "--attempts", "1", "--max", "2", "--", Dotnet, Steps, "require|%INPUT%|good"]);

        Assert.True(run.ExitCode == 0, run.Error);
        Assert.StartsWith("queue q: paused", await SucceedAsync("groups", "pause", "q"), StringComparison.Ordinal);
        Assert.Matches(@"(?m)^q +paused .* queue", await SucceedAsync("groups", "--all"));
        Assert.Matches(
            @"(?s)jobs: 1 waiting, 0 running, 0 retrying, 1 dead.*oldest unfinished message: jobs\[0\]@2",
            await SucceedAsync("groups", "describe", "q"));
        await SucceedAsync("groups", "resume", "q");
        Assert.EndsWith("rest\n", await SucceedAsync("receive", "jobs", "--queue", "q", "--max", "1"), StringComparison.Ordinal);
        Assert.Equal(0, (await _client.GetGroupAsync("q")).Lag);
        Assert.Contains(
            "jobs: 3 waiting",
            await SucceedAsync("groups", "reset", "q", "--topic", "jobs", "--to", "earliest"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Programs_of_several_keys_run_at_a_time()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "beside", Partitions = 1 });
        await _client.PublishAsync("beside", [.. "abab".Select((key, i) => OutgoingMessage.Text($"{i}") with { Key = $"{key}" })]);

        // Neither of the first two ends before the other one has begun.
        ConsoleRun run = await RunAsync(
            "beside", "--parallel", "2", "--max", "4", "--", Dotnet, Steps,
            $"write|{_folder}/%WIBER_MESSAGE_KEY%|%INPUT%", $"await|{_folder}/a", $"await|{_folder}/b");

        Assert.True(run.ExitCode == 0, run.Error);
        Assert.Equal("02", await File.ReadAllTextAsync(Path.Combine(_folder, "a")));
        Assert.Equal("13", await File.ReadAllTextAsync(Path.Combine(_folder, "b")));
        Assert.Equal(0, (await _client.GetGroupAsync("g")).Partitions.Single(each => each.Topic == "beside").Lag);
    }

    [Fact]
    public async Task What_a_program_gives_up_is_listed_and_sent_back()
    {
        await _client.PublishAsync("given", OutgoingMessage.Text("bad"));
        ConsoleRun run = await RunAsync(
            "given", "--max", "1", "--attempts", "2", "--pause", "10ms", "--", Dotnet, Steps, "write|stderr|no price\n", "exit|3");

        Assert.True(run.ExitCode == 0, run.Error);
        Assert.Contains("attempt 1, exit code 3: no price; retrying in 10ms", run.Error, StringComparison.Ordinal);
        Assert.Contains("attempt 2, exit code 3: no price; dead-lettered to given.dead[0]@0", run.Error, StringComparison.Ordinal);
        Assert.Contains("given[0]@0  g             2  exit code 3: no price", (await SucceedAsync("dead", "list", "given.dead")), StringComparison.Ordinal);
        ConsoleRun ofSource = await ConsoleRun.OfAsync(["dead", "list", "given", "--config", _config]);
        Assert.Contains("specify given.dead", ofSource.Error, StringComparison.Ordinal);
        Assert.Contains("payload   bad", await SucceedAsync("dead", "show", "given.dead", "0"), StringComparison.Ordinal);
        Assert.StartsWith("given[0]@1", await SucceedAsync("dead", "send-back", "given.dead", "--all"), StringComparison.Ordinal);
        Assert.DoesNotContain("given[0]@0", await SucceedAsync("dead", "list", "given.dead"), StringComparison.Ordinal);

        // Set back, the group gives the first one up anew.
        await _client.ResetGroupAsync("g", new() { Topic = "given", To = "earliest" });
        await RunAsync("given", "--max", "1", "--attempts", "1", "--", Dotnet, Steps, "exit|1");
        Assert.Contains("given[0]@0", await SucceedAsync("dead", "list", "given.dead"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_program_that_cannot_be_started_is_no_fault_of_the_message()
    {
        await _client.PublishAsync("unstarted", OutgoingMessage.Text("x"));

        ConsoleRun run = await RunAsync("unstarted", "--attempts", "1", "--", Path.Combine(_folder, "nothing"));

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("cannot start", run.Error, StringComparison.Ordinal);
        Assert.Equal(1, (await _client.GetGroupAsync("g")).Partitions.Single(each => each.Topic == "unstarted").Lag);
    }

    [Fact]
    public async Task A_mistyped_option_is_not_started_as_the_program()
    {
        ConsoleRun run = await RunAsync("mistyped", "--paralel", "2", "--", "program");

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("unknown option --paralel", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_program_ends_its_message_before_the_run_ends()
    {
        await _client.PublishAsync("ended", OutgoingMessage.Text("x"));
        await _client.PublishAsync("ended", OutgoingMessage.Text("y"));
        using var interrupt = new CancellationTokenSource();
        string go = Path.Combine(_folder, "go");

        Task<ConsoleRun> running = RunAsync(
            interrupt.Token, "ended", "--", Dotnet, Steps, $"write|{Out}|begun\n", $"await|{go}");
        await ScriptedGroupNode.WaitAsync(() => File.Exists(Out), "the program to begin");
        await interrupt.CancelAsync();
        await File.WriteAllTextAsync(go, "");

        Assert.Equal(ExitCode.Interrupted, (await running).ExitCode);
        Assert.Equal("begun\n", await File.ReadAllTextAsync(Out));
        Assert.Equal(1, (await _client.GetGroupAsync("g")).Partitions.Single(each => each.Topic == "ended").Offset);
    }

    [UnixFact("only a shell starts its child reliably within the time limit; Wiber.WindowsTests stops a tree")]
    public async Task A_program_is_killed_with_its_children_at_the_time_limit()
    {
        await _client.PublishAsync("hanging", OutgoingMessage.Text("x"));

        ConsoleRun run = await RunAsync(
            "hanging", "--max", "1", "--attempts", "1", "--time-limit", "2s", "--", "sh", "-c", "sleep 600 & echo $! > $0; wait", Out);

        Assert.Contains("attempt 1, time limit of 2s exceeded; dead-lettered", run.Error, StringComparison.Ordinal);
        string child = $"/proc/{(await File.ReadAllTextAsync(Out)).Trim()}/cwd";
        await ScriptedGroupNode.WaitAsync(() => !Directory.Exists(child), "the child to exit");
    }

    [UnixFact("Windows has no SIGTERM")]
    public async Task After_the_grace_a_program_is_notified_and_its_exit_code_0_commits_nothing()
    {
        await _client.PublishAsync("deploy", OutgoingMessage.Text("x"));
        using var interrupt = new CancellationTokenSource();
        Task<ConsoleRun> running = RunAsync(
            interrupt.Token, "deploy", "--shutdown-grace", "10ms", "--session-timeout", "2m", "--attempts", "1", "--", "sh", "-c",
            "(trap 'echo child >> $0; exit' TERM; : > $0; sleep 60 & wait) & trap 'exit 0' TERM; : > $0.2; wait", Out);
        await ScriptedGroupNode.WaitAsync(() => File.Exists(Out) && File.Exists($"{Out}.2"), "the traps");
        Assert.Equal(120_000, (await _client.GetGroupAsync("g")).Members.Single().SessionTimeoutMs);

        await interrupt.CancelAsync();

        Assert.Equal(ExitCode.Interrupted, (await running).ExitCode);
        Assert.Equal("child\n", await File.ReadAllTextAsync(Out));
        Assert.Equal(1, (await _client.GetGroupAsync("g")).Partitions.Single(each => each.Topic == "deploy").Lag);
    }

    [UnixFact("Windows has no Unix sessions")]
    public async Task A_program_in_its_own_session_is_killed_if_it_ignores_the_notification()
    {
        using SafeHandle input = ProgramStarter.Fill("leads a group\n"u8.ToArray());
        using var program = SupervisedProcess.Start(new ProcessStartInfo("sh", ["-c", "trap '' TERM; kill -0 -$$ && cat >&2; sleep 60"])
        {
            StartDetached = true,
            StandardInputHandle = UnixPipe.Borrow(input),
        });
        using StreamReader error = program.Error;
        Assert.Equal("leads a group", await error.ReadLineAsync());

        await program.StopAsync(() => TimeSpan.FromMilliseconds(50));

        Assert.Equal(137, await program.Exit);
    }

    [Fact]
    public async Task Ctrl_C_on_a_terminal_lets_the_program_finish()
    {
        if (!OperatingSystem.IsLinux() || !File.Exists("/usr/bin/script"))
        {
            return;
        }

        await _client.EnsureQueueAsync("typed");
        await _client.PublishAsync("typed", OutgoingMessage.Text($": > {Out}; while [ -e {Out} ]; do sleep 0.05; done"));
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using Process terminal = StartOnTerminal("queue run typed --stdin --shutdown-grace 1m");
        try
        {
            while (!File.Exists(Out))
            {
                await Task.Delay(20, deadline.Token);
            }

            await terminal.StandardInput.WriteAsync('\x03');
            while (await terminal.StandardOutput.ReadLineAsync(deadline.Token) is { } line)
            {
                if (line.Contains("waiting up to 1m", StringComparison.Ordinal))
                {
                    File.Delete(Out);
                }
            }
        }
        finally
        {
            terminal.Kill(entireProcessTree: true);
        }

        Assert.Equal(1, (await _client.GetGroupAsync("typed")).Jobs!.Done);
    }

    [Fact]
    public async Task A_program_that_exits_with_0_at_Ctrl_C_has_not_done_its_job()
    {
        if (!OperatingSystem.IsLinux() || !File.Exists("/usr/bin/script"))
        {
            return;
        }

        await _client.EnsureQueueAsync("trapped");
        await _client.PublishAsync("trapped", OutgoingMessage.Text($"trap 'exit 0' INT; : > {Out}; while :; do sleep 0.05; done"));
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using Process terminal = StartOnTerminal("queue run trapped --stdin");
        try
        {
            while (!File.Exists(Out))
            {
                await Task.Delay(20, deadline.Token);
            }

            await terminal.StandardInput.WriteAsync('\x03');
            await terminal.StandardOutput.ReadToEndAsync(deadline.Token);
        }
        finally
        {
            terminal.Kill(entireProcessTree: true);
        }

        Assert.Equal(0, (await _client.GetGroupAsync("trapped")).Jobs!.Done);
    }

    [Fact]
    public async Task By_default_a_program_can_open_the_terminal()
    {
        if (!OperatingSystem.IsLinux() || !File.Exists("/usr/bin/script"))
        {
            return;
        }

        await _client.EnsureQueueAsync("prompted");
        await _client.PublishAsync("prompted", OutgoingMessage.Text("echo password: > /dev/tty"));
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using Process terminal = StartOnTerminal("queue run prompted --stdin --attempts 1 --max 1");
        try
        {
            Assert.Contains("password:", await terminal.StandardOutput.ReadToEndAsync(deadline.Token), StringComparison.Ordinal);
        }
        finally
        {
            terminal.Kill(entireProcessTree: true);
        }
    }

    [Fact]
    public async Task Jobs_are_listed_cancelled_retried_and_awaited()
    {
        // Each job is a list of steps, and the one slot runs them in order.
        string[] scripts =
        [
            "write|stderr|no price in attempt %WIBER_MESSAGE_ATTEMPT%\n;require|%WIBER_MESSAGE_ATTEMPT%|2",
            $"unless|{Out}.1|write|%WIBER_MESSAGE_POSTPONE_FILE%|1h\n;write|{Out}.1|%WIBER_MESSAGE_ATTEMPT%\n",
            $"succeed-at-sigterm;write|{Out}|;await|{Out}.never",
        ];
        await _client.EnsureQueueAsync("steer");
        await _client.PublishAsync("steer", [.. scripts.Select((script, i) => OutgoingMessage.Text(script) with { Id = $"job{i}" })]);
        await _client.LimitQueueAsync("steer", 2);
        Assert.Contains("\"maxRunning\":1", await SucceedAsync("queue", "set", "steer", "--max-running", "1", "--json"), StringComparison.Ordinal);
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        Task<ConsoleRun> worker = ConsoleRun.OfAsync(
            ["queue", "run", "steer", "--stdin", "-c", _config, "--pause", "1h", "--max", "3", "--", Dotnet, Steps],
            cancellationToken: deadline.Token);
        await ScriptedGroupNode.WaitAsync(() => File.Exists(Out), "the last job");

        Assert.Matches(@"@0 +retrying +1 +job0 .* no price in attempt 1\n.*@1 +postponed .*\n.*@2 +running", await SucceedAsync("jobs", "steer"));
        Assert.Contains("error     exit code 1: no", await SucceedAsync("jobs", "show", "steer", "steer@0"), StringComparison.Ordinal);
        Assert.Equal(ExitCode.NoLeader, await ExitCodeAsync("wait", "steer", "--within", "50ms"));
        Assert.Equal(ExitCode.Usage, await ExitCodeAsync("cancel", "steer"));
        Assert.Equal(ExitCode.Usage, await ExitCodeAsync("--key", "k", "cancel", "steer", "--state", "running"));

        await SucceedAsync("jobs", "cancel", "steer", "--id", "job2");
        await SucceedAsync("jobs", "retry", "steer", "steer[0]@0", "steer@1");

        Assert.Equal("2 done\n", await SucceedAsync("jobs", "wait", "steer", "steer@0", "steer@1", "--within", "1m"));
        Assert.Equal(ExitCode.Done, (await worker).ExitCode);
        Assert.Matches("@0 +done +- +job0", await SucceedAsync("jobs", "steer", "--id", "job0"));
        Assert.DoesNotContain("attempts", await SucceedAsync("jobs", "steer", "--id", "job0", "--json"), StringComparison.Ordinal);
        Assert.Equal("1\n1\n", await File.ReadAllTextAsync($"{Out}.1"));
        Assert.Equal(ExitCode.Failed, await ExitCodeAsync("wait", "steer", "steer@2"));
        Assert.Equal(ExitCode.Failed, await ExitCodeAsync("cancel", "steer", "steer@0"));
        Assert.Equal(ExitCode.Failed, await ExitCodeAsync("retry", "steer", "steer@0"));

        async Task<int> ExitCodeAsync(params string[] args) => (await ConsoleRun.OfAsync(["jobs", .. args, "-c", _config])).ExitCode;
    }

    [Fact]
    public async Task Unstarted_dead_and_cancelled_jobs_are_no_success()
    {
        Task<ConsoleRun> RunAsync(params string[] args) => ConsoleRun.OfAsync([.. args, "-c", _config]);

        OutgoingMessage job = OutgoingMessage.Text("exit|1") with { Id = "bad" };
        await _client.EnsureQueueAsync("early");
        await _client.PublishAsync("early", job);
        Task<ConsoleRun> byPosition = RunAsync("jobs", "wait", "early", "early@0", "--within", "2m");
        Assert.Equal(ExitCode.NoLeader, (await RunAsync("jobs", "wait", "early", "--within", "300ms")).ExitCode);

        await ConsoleRun.OfAsync(["queue", "run", "early", "--stdin", "-c", _config, "--max", "1", "--attempts", "1", "--", Dotnet, Steps]);
        Assert.StartsWith("1 dead", (await byPosition).Output, StringComparison.Ordinal);
        ConsoleRun late = await RunAsync("jobs", "wait", "early");
        Assert.Equal(ExitCode.Failed, late.ExitCode);
        Assert.Contains("cancel early --state dead", late.Error, StringComparison.Ordinal);
        Assert.False((await _client.PublishAsync("early", job)).Cancelled);

        await SucceedAsync("jobs", "cancel", "early", "early@0");
        await SucceedAsync("jobs", "wait", "early");
        Assert.Equal(ExitCode.Failed, (await RunAsync("send", "early", "x", "--id", "bad")).ExitCode);
        Assert.True((await _client.PublishAsync("early", job)).Cancelled);
        Assert.Equal([true, false], (await _client.PublishAsync("early", [job, job with { Id = "new" }])).Select(each => each.Cancelled));
        Assert.True((await _client.PublishAsync("early", job with { Delay = TimeSpan.FromDays(1) })).Cancelled);
        foreach (string delay in (string[])["", ",\"delayMs\":86400000"])
        {
            string lines = string.Concat(Enumerable.Repeat($"{{\"id\":\"bad\",\"payload\":\"exit|1\"{delay}}}\n", 200));
            ConsoleRun many = await ConsoleRun.OfAsync(["send", "early", "--ndjson", "-c", _config], lines);
            Assert.Contains(delay == "" ? "200 messages will not run" : "cancel the message before", many.Error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_wait_fails_for_a_job_that_expired_before_it()
    {
        await _client.PublishAsync("stale", [OutgoingMessage.Text("a"), OutgoingMessage.Text("b"), OutgoingMessage.Text("c")]);
        await _node.StoreOldQueueAsync("stale", "stale");
        await SucceedAsync("receive", "stale", "--queue", "stale", "--max", "1");
        await SucceedAsync("jobs", "cancel", "stale", "stale@2");
        await _client.AlterTopicAsync("stale", new TopicSettings { RetentionMessages = 1 });
        await TestCluster.WaitUntilAsync(async () => (await _client.GetGroupAsync("stale")).Expired == 1, "the expiry");

        ConsoleRun wait = await ConsoleRun.OfAsync(["jobs", "wait", "stale", "-c", _config]);

        Assert.Equal(ExitCode.Failed, wait.ExitCode);
        Assert.StartsWith("1 expired", wait.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_topic_in_place_of_a_queue_is_reported_with_its_queues()
    {
        async Task FailsAsync(string hint, params string[] args)
        {
            ConsoleRun run = await ConsoleRun.OfAsync(["jobs", .. args, "-c", _config]);
            Assert.Equal(ExitCode.Failed, run.ExitCode);
            Assert.Contains($"queue \"clips\" does not exist; {hint} (unknown_group)", run.Error, StringComparison.Ordinal);
        }

        const string Declare = "declare it with wiber queue create clips or New-WiberQueue clips";
        await FailsAsync(Declare, "clips");
        await FailsAsync(Declare, "wait", "clips");

        await _client.EnsureQueueAsync("encode", "clips");
        await FailsAsync($"did you mean \"encode\"? Otherwise, {Declare}", "clips");
        await FailsAsync($"did you mean \"encode\"? Otherwise, {Declare}", "cancel", "clips", "clips@0");
    }

    [Fact]
    public async Task A_wait_warns_of_a_missing_worker_and_ends_if_its_queue_is_missing()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var notice = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var control = new JobControl(_client, "absent", _ => { }) { Warn = notice.SetResult };
        JobRange[] jobs = [new() { Topic = "absent", Partition = 0, Offset = 0 }];
        static async Task FailsAsync(Task wait) => Assert.Equal("unknown_group", (await Assert.ThrowsAsync<WiberApiException>(() => wait)).Code);

        await FailsAsync(_client.WaitForJobsAsync("absent", jobs, cancellationToken: deadline.Token));
        await FailsAsync(control.WaitAsync(jobs, null, deadline.Token));

        await _client.EnsureQueueAsync("absent");
        await _client.StartJobAsync("absent", "job");
        Task waiting = control.WaitAsync(default(JobFilter), null, deadline.Token);
        Assert.Contains("has no worker", await notice.Task.WaitAsync(deadline.Token), StringComparison.Ordinal);
        await _client.DeleteGroupAsync("absent");
        await FailsAsync(waiting);
    }

    [Fact]
    public async Task Declaring_a_running_schedule_as_paused_fails_unless_it_is_replaced()
    {
        string[] create = ["schedule", "create", "running", "0 0 29 2 *", "running", "x"];
        await SucceedAsync(create);

        Assert.Equal(ExitCode.Failed, (await ConsoleRun.OfAsync([.. create, "--paused", "-c", _config])).ExitCode);
        Assert.Contains("\"paused\":true", await SucceedAsync([.. create, "--paused", "--force", "--json"]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_topic_description_names_what_holds_it_back()
    {
        await SucceedAsync("topics", "create", "watched", "--delete-finished");
        await _client.PublishAsync("watched", [OutgoingMessage.Text("a"), OutgoingMessage.Text("b"), OutgoingMessage.Text("c")]);
        await SucceedAsync("receive", "watched", "--group", "watch", "--from", "1", "--max", "1");

        Assert.Matches("held back by group watch\nheld back by 1 message that", await SucceedAsync("topics", "describe", "watched"));
        Assert.Matches("watched.*keeps its finished", (await ConsoleRun.OfAsync(["doctor", "--json", "-c", _config])).Output);
    }

    [Fact]
    public async Task A_postponement_that_is_too_long_fails_the_job()
    {
        await _client.EnsureQueueAsync("too-late");
        await _client.PublishAsync("too-late", OutgoingMessage.Text("write|%WIBER_MESSAGE_POSTPONE_FILE%|999d"));

        ConsoleRun run = await ConsoleRun.OfAsync(
            ["queue", "run", "too-late", "--stdin", "-c", _config, "--max", "1", "--attempts", "1", "--", Dotnet, Steps]);

        Assert.Contains("a duration of at most 366d", run.Error, StringComparison.Ordinal);
    }

    [UnixFact("Windows has no SIGTERM")]
    public async Task A_program_that_a_signal_kills_has_failed()
    {
        await _client.PublishAsync("signaled", OutgoingMessage.Text("x"));

        ConsoleRun run = await RunAsync("signaled", "--max", "1", "--attempts", "1", "--", "sh", "-c", "kill $$");

        Assert.Contains("exit code 143; dead-lettered", run.Error, StringComparison.Ordinal);
    }

    /// <summary>No writer is left whose death could truncate the input, so a read that does not wait gets all of it.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(MessageBatchLimits.PayloadBytesMax)]
    [InlineData(3 * MessageBatchLimits.PayloadBytesMax)]
    public async Task The_whole_input_is_there_before_a_program_starts(int length)
    {
        byte[] input = RandomNumberGenerator.GetBytes(length);
        var start = new ProcessStartInfo(Dotnet, [Steps, $"read-once|{Out}"]);

        using SupervisedProcess program = ProgramStarter.Start(start, () => ProgramStarter.Fill(input), usesTerminal: true);
        using StreamReader error = program.Error;

        Assert.Equal(0, await program.Exit);
        Assert.Equal(input, await File.ReadAllBytesAsync(Out));
    }

    [Fact]
    public async Task A_group_shows_its_oldest_unfinished_message()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "stuck", Partitions = 2 });
        foreach (int partition in (int[])[1, 1, 0])
        {
            await _client.PublishAsync("stuck", OutgoingMessage.Text("x"), partition: partition);
        }

        await _client.ResetGroupAsync("stuck", new() { Topic = "stuck", To = "earliest" });
        await _client.ResetGroupAsync("stuck", new() { Topic = "stuck", Partition = 1, Offset = 1 });
        Assert.Contains(
            "oldest unfinished message: stuck[1]@1,", await SucceedAsync("groups", "describe", "stuck"), StringComparison.Ordinal);
        using JsonDocument group = JsonDocument.Parse(await SucceedAsync("groups", "describe", "stuck", "--json"));
        Assert.Equal(1, group.RootElement.GetProperty("oldestUnfinished").GetProperty("partition").GetInt32());
    }

    [Fact]
    public async Task Every_request_gets_a_reply_or_a_report_and_runs_once()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "replies", Partitions = 1 });
        byte[] binary = [0xF1, 0x9C, 0xFF];
        (string Text, byte[] Correlation, string Partition)[] requests =
            [("lost", [49], "7"), ("first", [49], "0"), ("again", [49], "0"), ("bytes", binary, "0")];
        foreach ((string text, byte[] correlation, string partition) in requests)
        {
            MessageHeader[] headers =
            [
                new(ReplyHeaders.ReplyTo, "replies"),
                new(ReplyHeaders.Partition, partition),
                MessageHeader.OfBytes(ReplyHeaders.CorrelationId, correlation),
            ];
            await _client.PublishAsync("foreign", OutgoingMessage.Text(text) with { HeaderList = headers }, partition: 0);
        }

        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        ConsoleRun run = await RunAsync(
            deadline.Token, "foreign", "--reply", "--max", "4", "--", Dotnet, Steps, $"write|{Out}|%INPUT%", "write|stdout|%INPUT%");

        Assert.Equal("lostfirstagainbytes", await File.ReadAllTextAsync(Out));
        Assert.Contains("request foreign[0]@0 was processed, but its reply was rejected", run.Error, StringComparison.Ordinal);
        IReadOnlyList<Message> replies = (await _client.FetchAsync("replies", FetchStart.Earliest)).Messages;
        Assert.Equal(["first", "again", "bytes"], replies.Select(reply => reply.GetText()));
        Assert.Equal(binary, Assert.Single(replies[2].GetHeaders()).Bytes?.ToArray());
    }

    [Fact]
    public async Task A_request_is_answered_with_what_a_program_writes()
    {
        using var interrupt = new CancellationTokenSource();
        Task<ConsoleRun> answering = RunAsync(
            interrupt.Token, "prices", "--reply", "--", Dotnet, Steps, "write|stdout|%INPUT% costs %WIBER_HEADER_PRICE%\n", "write|stderr|asked\n");

        Assert.Equal("tea costs 3\n", await AskAsync("prices", "tea", "--header", "price=3"));
        using JsonDocument answer = JsonDocument.Parse(await AskAsync("prices", "milk", "--json"));
        Assert.Equal("milk costs %WIBER_HEADER_PRICE%", answer.RootElement.GetProperty("payload").GetString());

        // Its output is the answer, and not shown beside it.
        await interrupt.CancelAsync();
        ConsoleRun run = await answering;
        Assert.Equal((ExitCode.Interrupted, ""), (run.ExitCode, run.Output));
        Assert.Contains("asked", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_answer_may_be_bytes_and_come_from_a_second_attempt()
    {
        string failed = Path.Combine(_folder, "failed");
        Task<ConsoleRun> answering = RunAsync(
            "pictures", "--reply", "--max", "1", "--pause", "10ms", "--", Dotnet, Steps,
            $"unless|{failed}|write|stdout|half an answer", $"write|{failed}|", "require|%WIBER_MESSAGE_ATTEMPT%|2", "write-hex|stdout|FF00");

        using JsonDocument answer = JsonDocument.Parse(await AskAsync("pictures", "cat", "--json"));

        Assert.Equal("/wA=", answer.RootElement.GetProperty("payload").GetString());
        Assert.Equal("base64", answer.RootElement.GetProperty("encoding").GetString());
        Assert.Equal(ExitCode.Done, (await answering).ExitCode);
    }

    [Fact]
    public async Task Only_requests_for_whose_answer_nobody_waits_any_more_are_passed_over()
    {
        await _client.PublishAsync("late", OutgoingMessage.Text("old") with
        {
            Headers = new Dictionary<string, string>
            {
                [ReplyHeaders.ReplyTo] = ReplyAddress.RepliesTopic,
                [ReplyHeaders.CorrelationId] = "1",
                [ReplyHeaders.TimeoutMs] = "1",
            },
        });
        await _client.PublishAsync("late", OutgoingMessage.Text("no request"));

        ConsoleRun run = await RunAsync("late", "--reply", "--max", "2", "--", Dotnet, Steps, $"write|{Out}|%INPUT%", "write|stdout|answer");

        Assert.True(run.ExitCode == 0, run.Error);
        Assert.Contains("request late[0]@0 was skipped, because it has timed out", run.Error, StringComparison.Ordinal);
        Assert.Equal("no request", await File.ReadAllTextAsync(Out));
        Assert.Equal(0, (await _client.GetGroupAsync("g")).Partitions.Single(each => each.Topic == "late").Lag);
    }

    [Fact]
    public async Task A_worker_whose_clock_is_ahead_of_the_cluster_replies()
    {
        var node = new SingleNode { ClockOffsetMs = -3_600_000 };
        await node.InitializeAsync();
        try
        {
            using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
            ClusterConfig cluster = node.Cluster;
            File.Delete(_config);
            new ClusterConfig(cluster.Name, _config, "data", cluster.Raft, cluster.Nodes).Save();
            Task<Message> reply = client.RequestAsync("early", "tea", new RequestOptions { Timeout = TimeSpan.FromMinutes(1) });

            ConsoleRun run = await RunAsync("early", "--reply", "--max", "1", "--", Dotnet, Steps, "write|stdout|%INPUT%");

            Assert.DoesNotContain("skipped", run.Error, StringComparison.Ordinal);
            Assert.Equal("tea", (await reply).GetText());
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    [Theory]
    [InlineData("50ms", ExitCode.NoLeader, "no reply to the request on topic \"unasked\" arrived within 0.05 s")]
    [InlineData("2h", ExitCode.Usage, "--within must be at most 1h")]
    [InlineData("0", ExitCode.Usage, "--within must be greater than 0")]
    [InlineData("soon", ExitCode.Usage, "--within must be a duration")]
    public async Task A_request_without_an_answer_says_so(string within, int exitCode, string said)
    {
        ConsoleRun run = await ConsoleRun.OfAsync(["request", "unasked", "tea", "--within", within, "--config", _config]);

        Assert.Equal(exitCode, run.ExitCode);
        Assert.Contains(said, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void No_header_reaches_a_variable_that_other_programs_heed()
    {
        var environment = new Dictionary<string, string?> { ["PATH"] = "/bin", ["WIBER_HEADER_OLD"] = "of the one before" };
        var message = new Message
        {
            Topic = "t",
            Partition = 0,
            Offset = 1,
            Id = "a\0b",
            HeaderList =
            [
                new MessageHeader("PATH", "/evil"), new MessageHeader("=é\n", "1"), new MessageHeader("nul", "a\0b"),
                new MessageHeader("long", new string('x', MessageEnvironment.HeaderCharsMax + 1)), MessageHeader.OfBytes("null", (byte[]?)null),
            ],
        };

        MessageEnvironment.Set(environment, message, "g");

        Assert.Equal("/bin", environment["PATH"]);
        Assert.Equal(
            ["WIBER_HEADER_PATH", "WIBER_HEADER____"],
            environment.Keys.Where(name => name.StartsWith("WIBER_HEADER_", StringComparison.Ordinal)));
        Assert.DoesNotContain("WIBER_MESSAGE_ID", environment.Keys);
    }

    private Task<ConsoleRun> RunAsync(params string[] args) => RunAsync(CancellationToken.None, args);

    private Task<ConsoleRun> RunAsync(CancellationToken cancellationToken, params string[] args) => ConsoleRun.OfAsync(
        ["run", "--config", _config, "--group", "g", .. args], cancellationToken: cancellationToken);

    /// <summary>Waits for the answer for as long as a busy machine may take.</summary>
    private Task<string> AskAsync(params string[] args) => SucceedAsync(["request", .. args, "--within", "1m"]);

    private async Task<string> SucceedAsync(params string[] args)
    {
        ConsoleRun run = await ConsoleRun.OfAsync([.. args, "--config", _config]);
        Assert.True(run.ExitCode == 0, run.Error);
        return run.Output;
    }

    private Process StartOnTerminal(string arguments)
    {
        ProcessStartInfo start = ConsoleExecutable.CreateStart();
        string wiber = string.Join(' ', start.ArgumentList.Prepend(start.FileName).Select(word => $"'{word}'"));
        string command = $"exec env --default-signal {wiber} {arguments} -c {_config} -- sh";
        start.ArgumentList.Clear();
        (start.FileName, start.Arguments) = ("script", $"-qc \"{command}\" /dev/null");
        (start.RedirectStandardInput, start.RedirectStandardOutput, start.Environment["SHELL"]) = (true, true, "/bin/sh");
        return Process.Start(start)!;
    }
}
