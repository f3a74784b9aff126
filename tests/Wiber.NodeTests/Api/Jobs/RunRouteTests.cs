using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Security;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Security;

namespace Wiber.NodeTests.Api.Jobs;

/// <summary>Parents, runs across queues, and the schedules that start them.</summary>
public sealed class RunRouteTests(GuardedNode node) : IClassFixture<GuardedNode>, IDisposable
{
    private readonly RunBench _admin = new(node.Http.BaseAddress!, node.TokenOf(ApiRole.Admin));

    public void Dispose() => _admin.Dispose();

    /// <summary>jobrunr/jobrunr #871: a follow-up started before the grandchildren.</summary>
    [Fact]
    public async Task A_summary_waits_for_grandchildren_and_not_behind_a_dead_job()
    {
        (string split, string rows, string summary) = await CreateQueuesAsync();
        await _admin.StartAsync(split, "", "night");
        LeaseResponse parent = await _admin.LeaseAsync(split);
        await _admin.StartAsync(summary, $"after={split}/night", "sum");
        JsonElement started = await _admin.StartAsync(rows, $"parent={split}/night", "ana", "ben");
        await _admin.EndAsync(parent);
        LeaseResponse ana = await _admin.LeaseAsync(rows);
        await _admin.StartAsync(rows, $"parent={rows}/night/ana", "page");
        await _admin.EndAsync(ana);
        await _admin.RunNextAsync(rows, fails: true);

        Assert.Equal("night/ana", started[0].GetProperty("id").GetString());
        QueueJob waiting = Assert.Single((await _admin.Client.GetJobsAsync(summary)).Jobs);
        Assert.Equal(("postponed", $"{split}/night", null), (waiting.State, waiting.WaitsFor, waiting.NextRetry));
        Assert.Equal(waiting.WaitsFor, (await _admin.Client.RetryJobsAsync(summary, [waiting.ToRange()]))[0].WaitsFor);
        Assert.Equal(
            "running: ben dead, sum postponed, page waiting, night done, ana done", await _admin.ListAsync($"{split}/night"));
        Assert.Equal("running: page waiting, ana done", await _admin.ListAsync($"{rows}/night/ana"));

        await _admin.RunNextAsync(rows);
        LeaseResponse sum = await _admin.LeaseAsync(summary);
        await _admin.EndAsync(sum);
        Assert.True(sum.Runs is [{ State: "dead", Unfinished: 0, Done: 3, Dead: 1, Cancelled: 0 }]);
        Assert.Equal("dead: ben dead", await _admin.ListAsync($"{split}/night", "&state=dead"));

        await _admin.Client.RetryJobsAsync(rows, [new JobRange { Topic = rows, Partition = 0, Offset = 1 }]);
        await _admin.RunNextAsync(rows);
        Assert.True(
            Assert.Single((await _admin.Client.GetJobsAsync(split, id: "night")).Jobs).Run
                is { State: "done", Done: 5, EndedAt: not null });
    }

    [Fact]
    public async Task Parents_with_one_id_in_two_queues_each_get_their_children()
    {
        (string import, string export, string mail) = await CreateQueuesAsync();
        await _admin.StartAsync(import, "", "night");
        await _admin.StartAsync(export, "", "night");
        async Task<string> StartAsync(string queue, params string[] ids) => string.Join(
            ' ', (await _admin.StartAsync(mail, $"parent={queue}/night", ids)).EnumerateArray()
                .Select(job => $"{job.GetProperty("id")}@{job.GetProperty("offset")}"));

        Assert.Equal("night/report@0", await StartAsync(import, "report"));
        Assert.Equal($"{export}/night/report@1 night/own@2", await StartAsync(export, "report", "own"));

        Assert.Equal($"{export}/night/report@1 night/own@2", await StartAsync(export, "report", "own"));
        Assert.Equal("night/report@0", await StartAsync(import, "report"));
        Assert.Equal("running: report waiting, own waiting, night waiting", await _admin.ListAsync($"{export}/night"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_parent_that_is_named_like_its_queue_gets_each_child(bool isTaken)
    {
        (string own, string other, string mail) = await CreateQueuesAsync();
        await _admin.StartAsync(own, "", own);
        await _admin.StartAsync(other, "", own);
        await _admin.StartAsync(mail, $"parent={other}/{own}", isTaken ? "x" : "y");
        async Task<string> StartAsync(string id) => (await _admin.StartAsync(mail, $"parent={own}/{own}", id)).EnumerateArray()
            .Select(job => $"{job.GetProperty("id")}@{job.GetProperty("offset")}").Single();

        Assert.Equal($"{own}/{own}/x@1", await StartAsync($"{own}/x"));
        string second = await StartAsync("x");

        Assert.Matches(isTaken ? "^[0-9a-f]{32}/x@2$" : $"^{own}/x@2$", second);
        Assert.Equal(second, await StartAsync("x"));
    }

    [Fact]
    public async Task A_retry_of_a_run_takes_the_follow_ups_last_and_the_innermost_of_them_first()
    {
        (string split, string rows, string summary) = await CreateQueuesAsync();
        await _admin.StartAsync(split, "", "night");
        await _admin.StartAsync(summary, $"after={split}/night", "total");
        await _admin.StartAsync(rows, $"parent={split}/night", "ana");
        await _admin.StartAsync(summary, $"after={rows}/night/ana", "subtotal");
        await _admin.RunNextAsync(split);
        foreach (string queue in (string[])[rows, summary, summary])
        {
            await _admin.RunNextAsync(queue, fails: true);
        }

        var change = new JobChange(_admin.Client, JobAction.Retry);
        await foreach (JobChangeResult[] page in change.RunAsync(new RunJobs(_admin.Client, new() { Run = $"{split}/night" }), default))
        {
            (QueueJob retried, string? error) = Assert.Single(page);
            Assert.Equal(retried.Queue == summary ? "postponed" : "waiting", retried.State);
            Assert.Null(error);
        }

        Assert.Equal(3, change.Count);
        await _admin.RunNextAsync(rows);
        await _admin.RunNextAsync(summary);
        LeaseResponse total = await _admin.LeaseAsync(summary);
        Assert.Equal("3 done (3 died)", Assert.Single(total.Runs!)!.ToString());
    }

    [Fact]
    public async Task A_parent_that_runs_again_starts_nothing_twice_and_reports_a_changed_input()
    {
        (string split, string rows) = (await _admin.CreateQueueAsync(), await _admin.CreateQueueAsync());
        string id = (await _admin.StartAsync(split, "", "0"))[0].GetProperty("id").GetString()!;
        string parent = $"parent={split}/{id}";
        LeaseResponse first = await _admin.LeaseAsync(split);
        JsonElement one = await _admin.StartAsync(rows, parent, "1");
        await _admin.StartAsync(rows, parent, "2", "ana");
        await _admin.EndAsync(first, fails: true);
        await _admin.Client.CancelJobsAsync(rows, [new JobRange { Topic = rows, Partition = 0, Offset = 2 }]);
        await _admin.Client.RetryJobsAsync(split, [new JobRange { Topic = split, Partition = 0, Offset = 0 }]);
        await _admin.LeaseAsync(split);

        JsonElement again = (await _admin.StartAsync(rows, parent, "1", "9", "ana", "3")).GetProperty("results");

        Assert.Equal(
            ["0 duplicate", "1 duplicate payloadDiffers", "2 duplicate", "3"],
            again.EnumerateArray().Select(result => string.Join(' ', result.EnumerateObject()
                .Where(field => field.Value.ValueKind == JsonValueKind.True).Select(field => field.Name)
                .Prepend($"{result.GetProperty("offset")}"))));
        Assert.Equal(one[0].GetProperty("id").GetString(), again[0].GetProperty("id").GetString());
        Assert.Equal(4, (await _admin.Client.FindJobsAsync(rows, new JobFilter { Run = $"{split}/{id}" })).Jobs.Count);
    }

    [Fact]
    public async Task An_attempt_that_has_ended_cannot_take_the_position_of_the_next_one()
    {
        (string split, string rows, _) = await CreateQueuesAsync();
        await _admin.StartAsync(split, "", "night");
        LeaseResponse first = await _admin.LeaseAsync(split);
        await _admin.EndAsync(first, fails: true);
        await _admin.Client.RetryJobsAsync(split, [new JobRange { Topic = split, Partition = 0, Offset = 0 }]);
        JsonElement between = await _admin.StartAsync(rows, $"after={split}:{first.Lease}/night", "1");
        string current = $"{split}:{(await _admin.LeaseAsync(split)).Lease}/night";

        JsonElement beside = await _admin.StartAsync(rows, $"after={split}:{first.Lease}/night", "1");
        await _admin.StartAsync(rows, $"after={current}", "1");

        Assert.All([between, beside], each => Assert.Equal("run_conflict", each.GetProperty("code").GetString()));
        Assert.Equal("running: night running, 1 postponed", await _admin.ListAsync(current));
    }

    [Fact]
    public async Task A_changed_input_is_reported_after_the_children_were_removed()
    {
        (string split, string rows, _) = await CreateQueuesAsync();
        await _admin.StartAsync(split, "", "night");
        LeaseResponse first = await _admin.LeaseAsync(split);
        await _admin.StartAsync(rows, $"parent={split}/night", "1", "2");
        await _admin.EndAsync(first, fails: true);
        await _admin.Client.DeleteMessageAsync(rows, 0, 0);
        await _admin.Client.DeleteMessageAsync(rows, 0, 1);
        await _admin.Client.RetryJobsAsync(split, [new JobRange { Topic = split, Partition = 0, Offset = 0 }]);
        await _admin.LeaseAsync(split);

        JsonElement again = (await _admin.StartAsync(rows, $"parent={split}/night", "1", "9")).GetProperty("results");

        Assert.Equal([false, true], again.EnumerateArray().Select(result => result.TryGetProperty("payloadDiffers", out _)));
    }

    [Fact]
    public async Task A_parent_is_named_by_its_message_id_if_the_id_in_its_header_is_too_long()
    {
        string queue = await _admin.CreateQueueAsync();
        await _admin.PostAsync(
            $"/v1/queues/{queue}/jobs",
            $$$"""{"payload":"p","id":"p","headers":{"wiber-sent-back-to":"{{{queue}}}","wiber-sent-back-id":"{{{new string('x', 65_500)}}}"}}""");

        Assert.Equal("p/c", (await _admin.StartAsync(queue, $"parent={queue}/p", "c"))[0].GetProperty("id").GetString());
    }

    [Fact]
    public async Task The_name_of_a_deleted_parent_does_not_select_the_job_at_its_offset()
    {
        (string split, string rows, _) = await CreateQueuesAsync();
        await _admin.StartAsync(split, "", "old");
        await _admin.StartAsync(rows, $"parent={split}/old", "ana");
        await _admin.Client.DeleteTopicAsync(split);
        await _admin.Client.CreateQueueAsync(split);
        await _admin.StartAsync(split, "", "new");

        Assert.Equal(
            "unknown_job", (await _admin.StartAsync(rows, $"parent={split}/old", "ben")).GetProperty("code").GetString());
    }

    [Fact]
    public async Task A_schedule_has_the_run_of_a_message_that_precedes_its_queue()
    {
        (string split, string rows) = ($"q{Guid.NewGuid():n}", await _admin.CreateQueueAsync());
        string run = await _admin.StartScheduleAsync(split);
        await _admin.PutAsync($"/v1/queues/{split}?from=earliest");

        await _admin.StartAsync(rows, $"parent={split}/{run}", "ana");
        await _admin.RunNextAsync(split);

        Assert.Equal("running: ana waiting, go done", await _admin.ListAsync(split));
    }

    [Fact]
    public async Task A_queue_that_only_reads_the_topic_of_a_declared_one_does_not_join_its_runs()
    {
        string split = await _admin.CreateQueueAsync();
        await node.StoreOldQueueAsync($"a{split}", split);

        await _admin.StartScheduleAsync(split);
        await _admin.RunNextAsync(split);

        Assert.Equal("done: go done", await _admin.ListAsync(split));
    }

    [Fact]
    public async Task Jobs_that_wait_for_a_run_that_has_ended_start_in_their_order()
    {
        (string split, _, string summary) = await CreateQueuesAsync();
        await _admin.StartAsync(split, "", "night");
        await _admin.RunNextAsync(split);
        await _admin.StartAsync(summary, $"after={split}/night", "sum");
        await _admin.StartAsync(summary, $"after={summary}/night/sum", "mail");

        await _admin.RunNextAsync(summary, fails: true);

        Assert.True((await _admin.LeaseAsync(summary)).Runs is [{ Done: 0, Dead: 1 }]);
    }

    [Fact]
    public async Task The_jobs_of_a_deleted_queue_count_as_cancelled()
    {
        (string split, string rows, string summary) = await CreateQueuesAsync();
        await _admin.StartAsync(split, "", "night");
        await _admin.StartAsync(rows, $"parent={split}/night", "ana");
        await _admin.StartAsync(summary, $"after={split}/night", "sum");
        await _admin.RunNextAsync(split);

        await _admin.Client.DeleteGroupAsync(rows);
        await _admin.RunNextAsync(summary);

        Assert.Equal("cancelled:  cancelled, night done, sum done", await _admin.ListAsync($"{split}/night"));
    }

    [Theory]
    [InlineData("parent=QUEUE/nobody", "unknown_job")]
    [InlineData("parent=nowhere/night", "unknown_job")]
    [InlineData("parent=night", "invalid_argument")]
    [InlineData("parent=QUEUE/night&after=QUEUE/night", "invalid_argument")]
    [InlineData("after=QUEUE/night", "invalid_message")]
    [InlineData("parent=QUEUE/night", "run_conflict")]
    public async Task A_rejected_child_is_not_stored(string query, string code)
    {
        string queue = await _admin.CreateQueueAsync();
        await _admin.StartAsync(queue, "", "night", "night/ana");

        JsonElement problem = await _admin.PostAsync(
            $"/v1/queues/{queue}/jobs?{query.Replace("QUEUE", queue, StringComparison.Ordinal)}",
            """[{"payload":"new"},{"payload":"taken","id":"ana","delayMs":1000}]""");

        Assert.Equal(code, problem.GetProperty("code").GetString());
        Assert.Equal(2, (await _admin.Client.GetJobsAsync(queue)).Jobs.Count);
    }

    [Fact]
    public async Task A_run_is_limited_in_depth_but_not_by_the_length_of_its_ids()
    {
        string queue = await _admin.CreateQueueAsync();
        JsonElement last = await _admin.StartAsync(queue, "", "top");
        for (int depth = 1; last.ValueKind == JsonValueKind.Array; depth++)
        {
            last = await _admin.StartAsync(queue, $"parent={queue}/{last[0].GetProperty("id")}", new string('x', 100));
            Assert.Equal(depth <= 32, last.ValueKind == JsonValueKind.Array);
        }

        Assert.Contains("more than 32 ancestors", last.GetProperty("detail").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_team_can_neither_join_nor_read_a_run()
    {
        using var shop = new RunBench(node.Http.BaseAddress!, await AddTeamAsync("sales"));
        using var other = new RunBench(node.Http.BaseAddress!, await AddTeamAsync("other"));
        (string ours, string theirs) = (await shop.CreateQueueAsync("sales."), await other.CreateQueueAsync("other."));
        string run = await shop.StartScheduleAsync(ours);

        JsonElement joined = await other.StartAsync(theirs, $"parent={ours}/{run}", "x");
        await other.PostAsync(
            $"/v1/queues/{theirs}/jobs",
            $$$"""{"payload":"x","id":"{{{run}}}/x","headers":{"wiber-job-parent":"{{{ours}}}/{{{run}}}"}}""");
        await shop.RunNextAsync(ours);

        Assert.Equal("forbidden", joined.GetProperty("code").GetString());
        Assert.All(
            await Task.WhenAll(other.ListAsync(run), other.ListAsync($"{ours}/{run}")), code => Assert.Equal("unknown_job", code));
        Assert.Equal("done: go done", await shop.ListAsync(run));
        Assert.False((await shop.PostAsync($"/v1/schedules/{ours}/run", "")).TryGetProperty("overlaps", out _));
    }

    [Fact]
    public async Task A_monitor_is_told_that_it_may_not_read_a_run_whether_or_not_that_exists()
    {
        using var monitor = new RunBench(node.Http.BaseAddress!, node.TokenOf(ApiRole.Monitor));
        string queue = await _admin.CreateQueueAsync();
        string run = await _admin.StartScheduleAsync(queue);

        string[] names = [queue, run, $"{queue}/{run}", $"{queue}/nobody"];

        Assert.All(await Task.WhenAll(names.Select(name => monitor.ListAsync(name))), code => Assert.Equal("forbidden", code));
        Assert.Equal("forbidden", (await monitor.GetAsync($"/v1/groups/{queue}/jobs?run={queue}")).GetProperty("code").GetString());
        Assert.Equal("unknown_job", await monitor.ListAsync("nowhere/night"));
    }

    [Fact]
    public async Task A_cancellation_reports_the_jobs_that_its_token_cannot_read()
    {
        using var team = new RunBench(node.Http.BaseAddress!, await AddTeamAsync("staff"));
        (string split, string foreign) = (await team.CreateQueueAsync("staff."), await _admin.CreateQueueAsync());
        await team.StartAsync(split, "", "night");
        await _admin.StartAsync(foreign, $"parent={split}/night", "ana");

        var error = await Assert.ThrowsAsync<WiberApiException>(async () =>
        {
            await foreach (var jobs in new RunJobs(team.Client, new() { Run = $"{split}/night" }).ListToCancelAsync(default))
            {
                await team.Client.CancelJobsAsync(split, jobs.Select(job => job.ToRange()));
            }
        });

        Assert.Contains("1 of the jobs", error.Detail, StringComparison.Ordinal);
        Assert.Equal("running: night cancelled, ana waiting", await _admin.ListAsync($"{split}/night"));
    }

    [Fact]
    public async Task A_schedule_reports_its_whole_run_but_waits_only_for_children()
    {
        (string split, string rows, _) = await CreateQueuesAsync();
        string run = await _admin.StartScheduleAsync(split);
        await _admin.StartAsync(rows, $"parent={split}/{run}", "child");
        await _admin.StartAsync(rows, "", $"{run}/prefixed");
        await _admin.RunNextAsync(split);

        Assert.Equal("running", await FindOutcomeAsync());
        Assert.Equal(run, await RunNowAsync());
        await _admin.RunNextAsync(rows);
        Assert.Equal(("running", null), (await FindOutcomeAsync(), await RunNowAsync()));
        await _admin.RunNextAsync(rows, fails: true);
        Assert.Equal("dead", await FindOutcomeAsync());
        Assert.Equal($"dead: {run}/prefixed dead, go done, child done", await _admin.ListAsync(run));
        await _admin.Client.CancelJobsAsync(rows, [new JobRange { Topic = rows, Partition = 0, Offset = 1 }]);
        Assert.Equal("cancelled", await FindOutcomeAsync());

        async Task<string?> FindOutcomeAsync() =>
            (await _admin.Client.GetSchedulesAsync()).Single(each => each.Name == split).RecentRuns[^1].State;

        async Task<string?> RunNowAsync()
        {
            JsonElement result = await _admin.PostAsync($"/v1/schedules/{split}/run", "");
            await _admin.RunNextAsync(split);
            return result.TryGetProperty("overlaps", out JsonElement id) ? id.GetString() : null;
        }
    }

    [Fact]
    public async Task An_occurrence_ends_the_backoff_of_an_earlier_run_instead_of_overlapping_it()
    {
        (string split, string rows) = (await _admin.CreateQueueAsync(), await _admin.CreateQueueAsync(attempts: 3));
        string run = await _admin.StartScheduleAsync(split);
        await _admin.StartAsync(rows, $"parent={split}/{run}", "ana");
        await _admin.RunNextAsync(split);
        await _admin.RunNextAsync(rows, fails: true);

        // These push the run out of the schedule's history.
        for (int i = 0; i < 10; i++)
        {
            await _admin.Client.RunScheduleAsync(split);
            await _admin.RunNextAsync(split);
        }

        await _admin.Client.CreateScheduleAsync(
            split, "* * * * * *", split, "go", new() { SkipIfUnfinished = true, Replace = true });
        LeaseResponse retry = await _admin.LeaseAsync(rows);

        Assert.Empty((await _admin.Client.GetJobsAsync(split)).Jobs);
        await _admin.EndAsync(retry);
        await _admin.LeaseAsync(split);
        await _admin.Client.RemoveScheduleAsync(split);
    }

    private Task<string> AddTeamAsync(string name) =>
        node.AddTokenAsync(name, ApiRole.Admin, TokenRights.Of(ApiRole.Admin, [$"{name}.*"], [$"{name}.*"]));

    private async Task<(string Split, string Rows, string Summary)> CreateQueuesAsync() =>
        (await _admin.CreateQueueAsync(), await _admin.CreateQueueAsync(), await _admin.CreateQueueAsync());
}
