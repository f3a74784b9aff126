using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.Jobs;
using Wiber.NodeTests.Api.Security;
using Wiber.Testing.Jobs;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.NodeTests.Tui;

/// <summary>The commands that retry, cancel and show runs, against a node that requires tokens.</summary>
public sealed class RunCommandTests(GuardedNode node) : IClassFixture<GuardedNode>, IDisposable
{
    private readonly RunBench _admin = new(node.Http.BaseAddress!, node.TokenOf(ApiRole.Admin));

    public void Dispose() => _admin.Dispose();

    [Theory]
    [InlineData("night/sum night/ana", 0, "^$")]
    [InlineData("night/sum", 1, "still has 1 other dead job, .* wiber jobs retry --run .*/night")]
    public async Task A_retry_of_named_jobs_takes_the_follow_up_last_or_warns(string names, int dead, string warning)
    {
        string queue = await _admin.CreateQueueAsync();
        await _admin.StartAsync(queue, "", "night");
        await _admin.StartAsync(queue, $"after={queue}/night", "sum");
        await _admin.StartAsync(queue, $"parent={queue}/night", "ana");
        await _admin.RunNextAsync(queue);
        await _admin.RunNextAsync(queue, fails: true);
        await _admin.RunNextAsync(queue, fails: true);

        ConsoleRun retried = await RunCliAsync(ApiRole.Admin, $"jobs retry {queue} {names} --json");

        Assert.Equal(ExitCode.Done, retried.ExitCode);
        Assert.Matches("night/sum", retried.Output.TrimEnd().Split('\n')[^1]);
        Assert.Matches(warning, retried.Error);
        if (dead == 0)
        {
            await _admin.RunNextAsync(queue);
        }

        Assert.Equal(dead, Assert.Single((await _admin.LeaseAsync(queue)).Runs!)!.Dead);
    }

    [Fact]
    public async Task Jobs_are_counted_retried_and_found_by_their_errors()
    {
        await DeadJobs.CreateAsync(_admin.Client, "import", 20);

        ConsoleRun causes = await RunCliAsync(ApiRole.Admin, "jobs import --state dead --by-error");
        ConsoleRun retried = await RunCliAsync(ApiRole.Admin, "jobs retry import --state dead --error offline");
        ConsoleRun cancelled = await RunCliAsync(ApiRole.Admin,
            $"jobs cancel import --cause {causes.Output.Split('\n')[2].Split(' ', StringSplitOptions.RemoveEmptyEntries)[2]}");

        Assert.Matches($"12 .*{DeadJobs.Offline}\\s+7 .*{DeadJobs.NoAccount}\\s+1 .*{DeadJobs.DiskFull}", causes.Output);
        Assert.Equal((ExitCode.Done, "wiber: selected 12 jobs of 1 cause"), (retried.ExitCode, retried.Error.Trim()));
        Assert.Equal((ExitCode.Done, "wiber: selected 7 jobs of 1 cause"), (cancelled.ExitCode, cancelled.Error.Trim()));
        Assert.Equal("c19", Assert.Single((await _admin.Client.GetJobsAsync("import", "dead")).Jobs).Id);
        Assert.Contains("c19", (await RunCliAsync(ApiRole.Admin, "jobs --search disk")).Output, StringComparison.Ordinal);
        Assert.Contains("examined every job", (await RunCliAsync(ApiRole.Admin, "jobs --search shop-1 --max 1")).Error,
            StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, (await RunCliAsync(ApiRole.Admin, "jobs --by-error retry import --state dead")).ExitCode);
    }

    [Fact]
    public async Task A_terminal_shows_only_the_count_of_a_retried_cause_and_a_monitor_gets_no_empty_list()
    {
        await DeadJobs.CreateAsync(_admin.Client, "orders", 20);

        ConsoleRun retried = await RunCliAsync(ApiRole.Admin, "jobs retry orders --error offline --yes", isTerminal: true);

        Assert.Equal("retried 12 jobs", retried.Output.Trim());
        foreach (string line in (string[])["jobs --by-error", "jobs --search c1"])
        {
            ConsoleRun rejected = await RunCliAsync(ApiRole.Monitor, line);
            Assert.NotEqual(ExitCode.Done, rejected.ExitCode);
            Assert.Contains("requires a token with the role read", rejected.Error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_history_in_a_terminal_shows_the_jobs_that_died_after_they_are_cancelled()
    {
        string queue = await _admin.CreateQueueAsync();
        await _admin.StartScheduleAsync(queue);
        await _admin.RunNextAsync(queue, fails: true);
        await RunCliAsync(ApiRole.Admin, $"jobs cancel --run {queue}");
        Schedule schedule = (await _admin.Client.GetSchedulesAsync()).Single(each => each.Name == queue);

        string[] Format(int? width) => [.. SchedulesText.ToHistory(schedule, new Palette(false, width), DateTimeOffset.UtcNow)];

        Assert.Matches(@"DEAD  DIED  RUN\n.* 0 +1  \S+$", string.Join('\n', Format(80)));
        Assert.All(Format(80), line => Assert.InRange(line.Length, 1, 80));
        Assert.EndsWith("DONE  DEAD  RUN", Format(null)[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData(" --json")]
    public async Task A_monitor_is_told_that_a_history_is_hidden(string option)
    {
        string queue = await _admin.CreateQueueAsync();
        await _admin.StartScheduleAsync(queue);

        ConsoleRun history = await RunCliAsync(ApiRole.Monitor, $"schedule history {queue}{option}");

        Assert.Equal((ExitCode.Done, ""), (history.ExitCode, history.Output));
        Assert.Contains("this token may not read its topic", history.Error, StringComparison.Ordinal);
    }

    private async Task<ConsoleRun> RunCliAsync(ApiRole role, string line, bool isTerminal = false)
    {
        string token = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(token, node.TokenOf(role));
            string[] args = [.. line.Split(' '), "--config", $"{node.Http.BaseAddress}", "--token-file", token];
            return await (isTerminal ? ConsoleRun.InTerminalAsync(args) : ConsoleRun.OfAsync(args, "", CancellationToken.None));
        }
        finally
        {
            File.Delete(token);
        }
    }
}
