using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures.Client.Consuming;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing.Jobs;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;

namespace Wiber.NodeTests.Tui;

/// <summary>Goal: a terminal shows queues and jobs by the user's names, and scripts get what was released. Method: the CLI and one node.</summary>
public sealed class QueueViewTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task A_job_is_found_by_every_name_that_a_front_end_shows()
    {
        const string Id = "nightly@2026-03-10T02:00:00Z/row-17";
        await _client.CreateQueueAsync("named");
        await _client.StartJobsAsync("named", [OutgoingMessage.Text("a") with { Id = "ana@1" }, OutgoingMessage.Text("b") with { Id = Id }]);

        foreach (string name in (string[])[Id, $"named/{Id}", "…/row-17", "named@1", "named[0]@1", "named/0 @ 1"])
        {
            Assert.StartsWith($"job       {Id}\n", (await ShowAsync("jobs", "show", "named", name)).Output, StringComparison.Ordinal);
            Assert.StartsWith($"job       {Id}\n", (await ShowAsync("jobs", "show", name)).Output, StringComparison.Ordinal);
        }

        Assert.Matches("\nnamed@0 +cancelled", (await ShowAsync("jobs", "cancel", "named", "ana@1")).Output);
        Assert.StartsWith("1 cancelled\n", (await ShowAsync("jobs", "wait", "named/ana@1")).Output, StringComparison.Ordinal);
        Assert.Matches(@"\nnamed +named\[0\]@1 +waiting", (await PipeAsync("jobs", "named")).Output);
        Assert.Equal("named@2\n", (await PipeAsync("queue", "start", "named", "c", "--id", "child", "--parent", "named@1")).Output);
        Assert.Equal($"named/{Id}", (await _client.GetJobsAsync("named")).Jobs[^1].Parent);
    }

    [Fact]
    public async Task A_name_that_is_ambiguous_or_unknown_cancels_nothing()
    {
        foreach (string queue in (string[])["east", "west"])
        {
            await _client.CreateQueueAsync(queue);
            await _client.StartJobsAsync(queue, [.. ((string[])["s@1/x", "s@2/x", "east"]).Select(id => OutgoingMessage.Text("") with { Id = id })]);
        }

        Assert.Contains("s@1/x or s@2/x", (await ShowAsync("jobs", "cancel", "east", "…/x")).Error, StringComparison.Ordinal);
        Assert.Contains("east, west", (await ShowAsync("jobs", "cancel", "s@1/x")).Error, StringComparison.Ordinal);
        Assert.Contains("no job \"y\"", (await ShowAsync("jobs", "cancel", "east", "s@1/x", "y")).Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, (await ShowAsync("jobs", "cancel", "east")).ExitCode);
        Assert.Equal(3, (await _client.GetGroupAsync("east")).Jobs!.Waiting);
    }

    [Fact]
    public async Task A_handle_selects_its_job_although_another_job_has_it_as_its_ID()
    {
        await _client.CreateQueueAsync("twins");
        await _client.StartJobsAsync("twins", [OutgoingMessage.Text("a"), OutgoingMessage.Text("b") with { Id = "twins@0" }]);

        Assert.Equal(0, Assert.Single((await _client.PollJobsAsync("twins", new() { Id = "twins@0" }, null, 10, default)).Jobs).Offset);
        Assert.Matches("\ntwins@0 +cancelled", (await ShowAsync("jobs", "cancel", "twins", "twins@0")).Output);
        Assert.Matches("\ntwins@1 +cancelled", (await ShowAsync("jobs", "cancel", "twins", "--id", "twins@0")).Output);
    }

    [Fact]
    public async Task A_parent_is_read_as_a_queue_and_an_ID_first_and_then_as_an_ID()
    {
        await _client.CreateQueueAsync("tree");
        await _client.StartJobsAsync(
            "tree", [.. ((string[])["a/row-1", "tree/leaf", "leaf", "tree/twig"]).Select(id => OutgoingMessage.Text("") with { Id = id })]);

        foreach ((string name, string parent) in
            ((string, string)[])[("a/row-1", "tree/a/row-1"), ("tree/leaf", "tree/leaf"), ("tree/twig", "tree/tree/twig")])
        {
            Assert.Empty((await PipeAsync("queue", "start", "tree", "c", "--parent", name)).Error);
            Assert.Equal(parent, (await _client.GetJobsAsync("tree")).Jobs[^1].Parent);
        }

        Assert.NotEqual(ExitCode.Done, (await PipeAsync("queue", "start", "tree", "c", "--parent", "tree/none")).ExitCode);
    }

    [Fact]
    public async Task A_shortened_name_of_two_nights_selects_neither_and_a_wait_needs_no_queue()
    {
        await _client.CreateQueueAsync("nights");
        await _client.StartJobsAsync("nights", [.. ((string[])["n@1/y", "n@2/y", "lone"]).Select(id => OutgoingMessage.Text("") with { Id = id })]);
        await ShowAsync("jobs", "cancel", "nights", "n@1/y", "lone");

        Assert.Contains("n@1/y or n@2/y", (await ShowAsync("jobs", "cancel", "…/y")).Error, StringComparison.Ordinal);
        Assert.Contains("n@1/y or n@2/y", (await ShowAsync("jobs", "show", "nights", "…/y")).Error, StringComparison.Ordinal);
        await Assert.ThrowsAsync<WiberApiException>(() => _client.PollJobsAsync("nights", new() { Id = "…/y" }, null, 10, default));
        Assert.Contains("has no job \"--all\"", (await ShowAsync("jobs", "retry", "nights", "--all")).Error, StringComparison.Ordinal);
        Assert.Equal(1, (await _client.GetGroupAsync("nights")).Jobs!.Waiting);
        Assert.StartsWith("1 cancelled\n", (await ShowAsync("jobs", "wait", "lone", "--within", "30s")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pipe_gets_the_state_of_a_queue_and_the_monitor_filters_by_its_status()
    {
        await _client.CreateQueueAsync("piped");

        Assert.Matches("\npiped +empty ", (await PipeAsync("groups", "--all")).Output);
        Assert.StartsWith("queue piped: empty,", (await PipeAsync("groups", "describe", "piped")).Output, StringComparison.Ordinal);
        Assert.Matches("\npiped +idle ", (await ShowAsync("groups", "--all")).Output);

        await _client.StartJobAsync("piped", "a");
        var loaded = (MonitorEvent.GroupsLoaded)await RowEffects.LoadGroupsAsync(_client, new(1, "unattended", null, IsQueues: true), default);
        Assert.Contains(loaded.Groups, group => group.Group == "piped");

        await _client.PauseGroupAsync("piped");
        Assert.Matches("\nstate +paused;", (await PipeAsync("queue", "show", "piped")).Output);
    }

    [Fact]
    public async Task A_queue_is_listed_paused_resumed_and_deleted_without_the_words_of_groups()
    {
        await _client.CreateQueueAsync("steered");
        await _client.StartJobAsync("steered", "a");

        ConsoleRun[] runs =
        [
            await ShowAsync("queue", "pause", "steered"), await ShowAsync("queue", "resume", "steered"),
            await ShowAsync("queue", "list"), await ShowAsync("queue", "show", "steered"), await ShowAsync("jobs", "steered"),
        ];

        Assert.Matches("\nsteered +paused +1 ", runs[0].Output);
        Assert.All(runs[1..3], run => Assert.Matches("\nsteered +unattended +1 ", run.Output));
        Assert.All(runs, run => Assert.DoesNotMatch("(?i)group|member|lag|partition|offset", run.Output + run.Error));
        Assert.Contains(
            """{"queue":"steered","status":"unattended","waiting":1,"postponed":0,"running":0,"retrying":0,"dead":0,"done":0,"workers":0}""",
            (await PipeAsync("queue", "--json")).Output,
            StringComparison.Ordinal);
        Assert.Contains("did you mean \"steered\"?", (await ShowAsync("queue", "pause", "steerd")).Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, (await PipeAsync("queue", "delete", "steered")).ExitCode);
        Assert.Equal(ExitCode.Done, (await PipeAsync("queue", "delete", "steered", "--yes")).ExitCode);
        Assert.DoesNotContain("steered", (await ShowAsync("queue")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_output_folds_the_topics_and_the_group_of_a_queue()
    {
        await _client.CreateQueueAsync("folded");
        await _client.StartJobAsync("folded", "a");
        await FailingWorker.RunAsync(_client, "folded", "folded");
        await _client.PublishAsync("visible", "a");

        foreach (string[] command in (string[][])[["topics"], ["groups"], ["topics", "list"], ["groups", "list"]])
        {
            ConsoleRun folded = await ShowAsync(command);
            Assert.DoesNotContain("folded", folded.Output, StringComparison.Ordinal);
            Assert.Contains("--all", folded.Error, StringComparison.Ordinal);
            Assert.Contains("folded", (await ShowAsync([.. command, "--all"])).Output, StringComparison.Ordinal);
            Assert.DoesNotContain("folded", (await ShowAsync([.. command, "--json"])).Output, StringComparison.Ordinal);
            Assert.DoesNotContain("folded", (await PipeAsync(command)).Output, StringComparison.Ordinal);
        }

        Assert.Contains("wiber jobs folded --state dead", (await ShowAsync("dead", "list", "folded.dead")).Error, StringComparison.Ordinal);
        Assert.Contains("visible", (await ShowAsync("topics")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_queue_is_declared_on_a_topic_and_a_mistyped_one_is_rejected()
    {
        Assert.Contains("on topic videos", (await PipeAsync("queue", "create", "rendering", "--topic", "videos")).Output, StringComparison.Ordinal);

        ConsoleRun mistyped = await PipeAsync("receive", "videos", "--queue", "rendrng");

        Assert.Contains(
            "did you mean \"rendering\"? Otherwise, declare it with wiber queue create rendrng --topic videos or",
            mistyped.Error,
            StringComparison.Ordinal);
        await Assert.ThrowsAsync<WiberApiException>(() => _client.GetGroupAsync("rendrng"));
    }

    [Fact]
    public async Task A_schedule_has_its_own_time_zone_in_a_terminal_and_UTC_in_a_pipe()
    {
        string zone = OperatingSystem.IsWindows() ? "Tokyo Standard Time" : "Asia/Tokyo";
        await _client.CreateScheduleAsync("tokyo", "0 11 29 2 *", "zoned", "a", new ScheduleOptions { TimeZone = zone });

        Assert.Matches(@"-02-29 11:00(\+09:00)?\s", (await ShowAsync("schedule")).Output);
        Assert.Contains("-02-29 02:00:00Z", (await PipeAsync("schedule")).Output, StringComparison.Ordinal);
    }

    private Task<ConsoleRun> ShowAsync(params string[] args) => ConsoleRun.InTerminalAsync([.. args, "--config", $"{node.Http.BaseAddress}"]);

    private Task<ConsoleRun> PipeAsync(params string[] args) => ConsoleRun.OfAsync([.. args, "--config", $"{node.Http.BaseAddress}"]);
}
