using Wiber.Client;
using Wiber.Fixtures.Client.Consuming;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api.Groups;
using Wiber.Tui.CommandLine;
using static Wiber.Fixtures.Tui.StepProgram;

namespace Wiber.NodeTests.Tui;

/// <summary>A run in the CLI, from its start to its retry or cancellation.</summary>
public sealed class WholeRunTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-run-").FullName;
    private readonly string _name = $"n{Guid.NewGuid():n}"[..7];
    private readonly List<Task> _workers = [];

    public async ValueTask InitializeAsync()
    {
        await _client.CreateQueueAsync(_name, new() { Attempts = 1 });
        await _client.CreateQueueAsync($"{_name}-rows", new() { Attempts = 1 });
        await _client.CreateScheduleAsync(_name, "0 2 29 2 *", _name, "file", new() { SkipIfUnfinished = true });
    }

    public async ValueTask DisposeAsync()
    {
        await _deadline.CancelAsync();
        await Task.WhenAll(_workers);
        _deadline.Dispose();
        _client.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_bad_night_is_dead_until_one_command_retries_it()
    {
        (string log, string fix) = (Path.Combine(_folder, "log"), Path.Combine(_folder, "fixed"));
        string run = (await _client.RunScheduleAsync(_name)).Id!;
        await RunAsync($"queue start NAME-rows --parent NAME/{run}", "a\nb\n");
        await RunAsync($"queue start NAME summary --id last --after NAME/{run}");
        Assert.Contains($"waits for run {run}", (await RunAsync("jobs --run NAME")).Output, StringComparison.Ordinal);
        Work("NAME", $"write|{log}|%WIBER_MESSAGE_JOB% %WIBER_MESSAGE_RUN_DEAD%\n");
        Work("NAME-rows", $"unless|{fix}|exit|1");

        ConsoleRun failed = await RunAsync("jobs wait --run NAME");

        Assert.Equal(ExitCode.Failed, failed.ExitCode);
        Assert.Matches($"^{run} is dead after .*: 2 dead, 2 done\n.*\n.*-rows.* dead ", failed.Output);
        Assert.Matches($@"^{_name}:\d+/{run}/last 2$", File.ReadLines(log).Last());
        Assert.Matches($@"^TIME.*\n.* dead .* 4 +2 +2  {run}\n$", (await RunAsync("schedule history NAME")).Output);

        await File.WriteAllTextAsync(fix, "");
        Assert.Equal(ExitCode.Done, (await RunAsync("jobs retry --run NAME")).ExitCode);
        Assert.Matches("\"state\":\"done\".*\"done\":4", (await RunAsync("jobs wait NAME NAME@0 --whole-run --json")).Output);
    }

    [Fact]
    public async Task A_cancelled_run_does_not_start_its_summary()
    {
        string run = (await _client.RunScheduleAsync(_name)).Id!;
        await RunAsync($"queue start NAME row --parent NAME/{run}");
        await RunAsync($"queue start NAME-rows summary --after NAME/{run}");
        Assert.Contains($"unfinished run {run}", (await RunAsync("schedule run NAME")).Error, StringComparison.Ordinal);

        ConsoleRun cancelled = await RunAsync($"jobs cancel --run {run} --json");

        Assert.Contains("summary", cancelled.Output.Split('\n')[0], StringComparison.Ordinal);
        Assert.Equal("3 cancelled", (await _client.GetRunAsync(run)).Run!.ToString());
    }

    [Fact]
    public async Task A_changed_row_fails_the_start_of_children()
    {
        await RunAsync("queue start NAME file --id day");
        await RunAsync("queue start NAME-rows old --id ana --parent NAME/day");

        ConsoleRun changed = await RunAsync("queue start NAME-rows new --id ana --parent NAME/day");

        Assert.Equal(ExitCode.Failed, changed.ExitCode);
        Assert.Contains("\"day/ana\" belongs to a job with another payload", changed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_job_that_dies_before_its_first_child_is_a_run()
    {
        await RunAsync("queue start NAME file --id day");
        Work("NAME", "exit|1");

        ConsoleRun failed = await RunAsync("jobs wait --run NAME/day");

        Assert.Equal(ExitCode.Failed, failed.ExitCode);
        Assert.Matches("/day is dead after .*: 1 dead\n.*\n.* dead ", failed.Output);
        Assert.Equal(ExitCode.Done, (await RunAsync("jobs cancel --run NAME/day")).ExitCode);
        Assert.Equal("1 cancelled", (await _client.GetRunAsync($"{_name}/day")).Run!.ToString());
    }

    [Fact]
    public async Task A_start_fails_for_an_id_that_belongs_to_a_deleted_queue()
    {
        await RunAsync("queue start NAME-rows a --id old");
        Assert.DoesNotContain(
            "will not run", (await RunAsync("queue start NAME-rows a --id old")).Error, StringComparison.Ordinal);
        await _client.DeleteGroupAsync($"{_name}-rows");
        await _client.CreateQueueAsync($"{_name}-rows", runExisting: false);

        ConsoleRun repeated = await RunAsync("queue start NAME-rows a --id old");

        Assert.Contains("which the queue will not run", repeated.Error, StringComparison.Ordinal);
        Assert.Equal(1, repeated.ExitCode);
    }

    [Theory]
    [InlineData("send NAME-rows")]
    [InlineData("queue start NAME-rows")]
    public async Task An_id_with_another_payload_fails_after_the_other_lines_are_stored(string command)
    {
        string lines = """{"id":"a","payload":"2"}""" + "\n" + string.Concat(Enumerable.Repeat("""{"payload":"x"}""" + "\n", 3_000));
        await RunAsync($"{command} 1 --id a");

        ConsoleRun[] failed = [await RunAsync($"{command} 2 --id a"), await RunAsync($"{command} --ndjson", lines)];
        ConsoleRun[] silent = [await RunAsync($"{command} 1 --id a"), await RunAsync($"{command} 2 --id a --keep-first")];

        Assert.All(failed, run => Assert.True(run.ExitCode == 1 && run.Error.Contains("--keep-first", StringComparison.Ordinal), run.Error));
        Assert.All(silent, run => Assert.Equal((0, ""), (run.ExitCode, run.Error)));
        Assert.Equal(3_001, (await _client.GetTopicAsync($"{_name}-rows")).MessageCount);
    }

    [Theory]
    [InlineData("jobs --run NAME@typo", ExitCode.Done)]
    [InlineData("jobs NAME --run NAME@typo --state dead", ExitCode.Done)]
    [InlineData("jobs show --run NAME@typo", ExitCode.Done)]
    [InlineData("jobs cancel NAME --run NAME@typo", ExitCode.Done)]
    [InlineData("jobs wait NAME --run NAME@typo", ExitCode.Failed)]
    [InlineData("jobs retry --run NAME@typo", ExitCode.Failed)]
    public async Task A_run_that_does_not_exist_is_reported(string line, int exitCode)
    {
        ConsoleRun mistyped = await RunAsync(line);
        await RunAsync("queue start NAME-rows a --id NAME@typo/a");

        Assert.Equal((exitCode, true), (mistyped.ExitCode, mistyped.Error.Contains("does not exist", StringComparison.Ordinal)));
        Assert.DoesNotContain("does not exist", (await RunAsync(line)).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_run_is_selected_by_every_name_that_a_front_end_shows_and_by_no_ambiguous_one()
    {
        string run = (await _client.RunScheduleAsync(_name)).Id!;
        await RunAsync($"queue start NAME-rows a --id scheduled --parent NAME/{run}");
        await RunAsync("queue start NAME-rows b --id NAME-by-hand");
        await RunAsync("queue start NAME-rows c --id manual --parent NAME-by-hand");

        foreach ((string name, string child) in ((string, string)[])
        [
            (JobNames.Shorten(run, 20), "scheduled"), ("NAME-rows@1", "manual"), ("NAME-by-hand", "manual"), ("NAME-r…-hand", "manual"),
        ])
        {
            Assert.Contains($"/{child}\"", (await RunAsync($"jobs --run {name} --json")).Output, StringComparison.Ordinal);
            Assert.Contains($"/{child}\"", (await RunAsync($"jobs show NAME-rows --run {name} --json")).Output, StringComparison.Ordinal);
        }

        foreach ((string name, string error) in ((string, string)[])
            [("NAME-rows@9", "does not exist"), ("NAME…typo", "does not exist"), ("NAME…", "several runs")])
        {
            foreach (string command in (string[])["jobs", "jobs show", "jobs cancel NAME-rows"])
            {
                ConsoleRun rejected = await RunAsync($"{command} --run {name}");

                Assert.Equal((ExitCode.Failed, true), (rejected.ExitCode, rejected.Error.Contains(error, StringComparison.Ordinal)));
            }
        }
    }

    [Theory]
    [InlineData("NAME@0")]
    [InlineData("NAME-parent")]
    public async Task A_parent_is_cancelled_as_a_run_before_it_has_started_a_job(string name)
    {
        await RunAsync("queue start NAME a --id NAME-parent");

        Assert.Equal(ExitCode.Done, (await RunAsync($"jobs cancel --run {name}")).ExitCode);

        Assert.Contains("\"cancelled\"", (await RunAsync("jobs show NAME NAME@0 --json")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_shortened_name_that_also_fits_the_run_of_a_removed_schedule_cancels_nothing()
    {
        string run = (await _client.RunScheduleAsync(_name)).Id!;
        string removed = run.Replace("@", "-removed@", StringComparison.Ordinal);
        await RunAsync($"queue start NAME-rows a --id {removed}");
        await RunAsync($"queue start NAME-rows b --id row --parent NAME-rows/{removed}");

        ConsoleRun rejected = await RunAsync($"jobs cancel --run {run.Replace("@", "…@", StringComparison.Ordinal)}");

        Assert.Equal((ExitCode.Failed, true), (rejected.ExitCode, rejected.Error.Contains("several runs", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("jobs retry --state dead")]
    [InlineData("jobs wait")]
    [InlineData("jobs wait NAME --whole-run")]
    [InlineData("jobs wait --run NAME --state dead")]
    [InlineData("queue start NAME x --parent unknown-job")]
    [InlineData("queue start NAME x --after NAME/day --delay 1h")]
    public async Task An_incomplete_or_contradictory_selection_is_rejected(string line)
    {
        ConsoleRun run = await RunAsync(line);
        Assert.True(run.ExitCode == ExitCode.Usage, $"exit code {run.ExitCode}: {run.Error}");
    }

    private void Work(string queue, string step) =>
        _workers.Add(
            Task.Run(() => ConsoleRun.OfAsync([.. Split($"queue run {queue}"), "--", Dotnet, Steps, step], "", _deadline.Token)));

    private Task<ConsoleRun> RunAsync(string line, string input = "") => ConsoleRun.OfAsync(Split(line), input, _deadline.Token);

    private string[] Split(string line) =>
        [.. line.Replace("NAME", _name, StringComparison.Ordinal).Split(' '), "--config", node.Http.BaseAddress!.ToString()];
}
