using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Jobs;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Api;
using Wiber.Protocol.Api.Groups;
using Wiber.Protocol.Security;
using Wiber.Testing;
using Wiber.Testing.Jobs;

namespace Wiber.NodeTests.Api.Jobs;

/// <summary>Counting, selecting and searching failed jobs, against a node that requires tokens.</summary>
public sealed class JobCauseTests(GuardedNode node) : IClassFixture<GuardedNode>, IDisposable
{
    private readonly RunBench _admin = new(node.Http.BaseAddress!, node.TokenOf(ApiRole.Admin));
    private readonly string _queue = $"q{Guid.NewGuid():n}";

    private WiberClient Client => _admin.Client;

    public void Dispose() => _admin.Dispose();

    [Fact]
    public async Task An_action_on_a_cause_changes_the_jobs_that_were_counted_and_no_later_ones()
    {
        await DeadJobs.CreateAsync(Client, _queue, 20);
        JobCauseList counted = await Client.GetJobCausesAsync(_queue);
        await _admin.StartAsync(_queue, "", "late");
        await DeadJobs.EndAsync(Client, _queue, 1, _ => "customer c99 has no account");

        Assert.Equal([$"12 × {DeadJobs.Offline}", $"7 × {DeadJobs.NoAccount}", $"1 × {DeadJobs.DiskFull}"],
            counted.Causes.Select(each => $"{each}"));
        Assert.Equal(("c18", "customer c18 has no account"), (counted.Causes[1].Job, counted.Causes[1].Error));
        Assert.Equal(7, await Client.RetryFailedJobsAsync(_queue, counted.Filter with { Cause = counted.Causes[1].Id }));
        Assert.Equal(12, await Client.CancelFailedJobsAsync(_queue, new JobFilter { Error = "DATABASE…offline" }));
        Assert.Equal(["c19", "late"], (await Client.GetJobsAsync(_queue, "dead")).Jobs.Select(job => job.Id));
    }

    [Fact]
    public async Task More_jobs_than_one_request_examines_are_counted_searched_and_named_by_the_problem()
    {
        const int Count = FailedJobScan.JobsPerRequest + 1_000;
        await DeadJobs.CreateAsync(Client, _queue, Count);
        string[] expected = [$"15600 × {DeadJobs.Offline}", $"10399 × {DeadJobs.NoAccount}", $"1 × {DeadJobs.DiskFull}"];

        Assert.Equal(
            JsonValueKind.String, (await _admin.GetAsync($"/v1/jobs/causes?queue={_queue}")).GetProperty("next").ValueKind);
        Assert.Equal(expected, (await Client.GetJobCausesAsync(_queue)).Causes.Select(each => $"{each}"));
        Assert.NotNull((await Client.SearchJobsAsync("c25999")).Next);
        Assert.Equal(["c25999"], await SearchAsync(Client, "c25999"));
        IReadOnlyList<JobCause>? named = null;
        for (int calls = 0; named is null && calls <= 3 * Count / DeadCauseScan.JobsPerCall; calls++)
        {
            named = (await _admin.GetAsync("/v1/status")).Deserialize(WiberJsonContext.Default.NodeStatus)!.WorkProblems!
                .Single(each => each.Name == _queue).Causes;
        }

        Assert.Equal(expected, named?.Select(each => $"{each}"));
        Assert.Equal(1, await Client.RetryFailedJobsAsync(_queue, new JobFilter { Error = "disk" }));
        await Client.DeleteGroupAsync(_queue);
    }

    [Fact]
    public async Task The_largest_cause_is_counted_and_named_after_more_small_ones_than_a_list_holds()
    {
        const int Small = CauseCounter.CausesMax + 1;
        await Client.CreateQueueAsync(_queue, new QueuePolicy { Attempts = 1 });
        foreach (OutgoingMessage[] page in Enumerable.Repeat(OutgoingMessage.Text("x"), Small + 5).Chunk(1_000))
        {
            await Client.StartJobsAsync(_queue, page);
        }

        await DeadJobs.EndAsync(Client, _queue, Small + 5, job => job.Offset < Small ? $"error {job.Offset}" : "offline");

        JobCauseList counted = await Client.GetJobCausesAsync(_queue);
        Assert.Equal(("5 × offline", Small + 5L, CauseCounter.CausesMax), ($"{counted.Causes[0]}", counted.Count, counted.Causes.Count));
        await TestCluster.WaitUntilAsync(
            async () => (await _admin.GetAsync("/v1/status")).Deserialize(WiberJsonContext.Default.NodeStatus)!.WorkProblems!
                .Single(each => each.Name == _queue).Causes is [{ Text: "offline", Count: 5 }, ..],
            "the problem to name the largest cause");
        await Client.DeleteGroupAsync(_queue);
    }

    [Fact]
    public async Task The_causes_of_a_run_cover_its_queues_and_its_follow_up_is_retried_last()
    {
        (string first, string rows) = (await _admin.CreateQueueAsync("a"), await _admin.CreateQueueAsync("b"));
        await _admin.StartAsync(first, "", "night");
        await _admin.StartAsync(first, $"after={first}/night", "sum");
        await _admin.StartAsync(rows, $"parent={first}/night", "ana", "bo");
        await _admin.StartAsync(rows, "", "unrelated");
        await DeadJobs.EndAsync(Client, first, 1, _ => null);
        await DeadJobs.EndAsync(Client, rows, 3, _ => "offline");
        await DeadJobs.EndAsync(Client, first, 1, _ => "offline");

        JobCauseList counted = await Client.GetJobCausesAsync(null, new JobFilter { Run = $"{first}/night" });

        Assert.Equal([(rows, 2), (first, 1)], counted.Causes.Select(each => (each.Queue, (int)each.Count)));
        Assert.Equal(3, await Client.RetryFailedJobsAsync(null, counted.Filter));
        Assert.Equal($"{first}/night", Assert.Single((await Client.GetJobsAsync(first)).Jobs).WaitsFor);
    }

    [Fact]
    public async Task A_follow_up_that_is_retried_alone_gets_a_warning()
    {
        await CreateFailedRunAsync();
        var warnings = new List<string>();

        Assert.Equal(1, await Client.RetryFailedJobsAsync(_queue, new JobFilter { Error = "no total" }, warn: warnings.Add));

        Assert.StartsWith($"run {_queue}/night still has 1 other dead job", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejected_retry_throws_after_the_other_jobs_were_retried()
    {
        await CreateFailedRunAsync();
        var cancelFollowUp = new BlockingProgress(() => Client.CancelFailedJobsAsync(_queue, new JobFilter { Error = "no total" }));

        WiberApiException error =
            await Assert.ThrowsAsync<WiberApiException>(() => Client.RetryFailedJobsAsync(_queue, default, cancelFollowUp));

        Assert.StartsWith("retried 1 of 2 jobs of 2 causes; cannot retry job night/sum", error.Detail, StringComparison.Ordinal);
        Assert.Equal("night/ana", Assert.Single((await Client.GetJobsAsync(_queue, "waiting")).Jobs).Id);
    }

    [Theory]
    [InlineData("/v1/jobs/causes?queue=QUEUE")]
    [InlineData("/v1/jobs/search?text=offline")]
    [InlineData("/v1/groups/QUEUE/jobs?error=offline")]
    [InlineData("/v1/groups/QUEUE/jobs?cause=000000000000")]
    [InlineData("/v1/groups/QUEUE/jobs?asOf=1")]
    public async Task A_scan_waits_for_the_one_before_it_but_a_plain_list_does_not(string path)
    {
        await DeadJobs.CreateAsync(Client, _queue, 2);
        using var ended = new SemaphoreSlim(0);
        Task<bool> first = node.Get<JobScanGate>().RunAsync(Caller.Cluster, () => ended.Wait(Timeout.Infinite), default);

        Task<JsonElement> second = _admin.GetAsync(path.Replace("QUEUE", _queue, StringComparison.Ordinal));
        for (int i = 0; i < 20; i++)
        {
            await Client.GetJobsAsync(_queue, "dead");
        }

        bool hasWaited = !second.IsCompleted;
        ended.Release();
        await first;
        Assert.True(hasWaited);
        Assert.False((await second).TryGetProperty("detail", out _));
    }

    [Fact]
    public async Task A_search_finds_a_part_of_an_id_a_key_or_an_error_once_and_failed_jobs_first()
    {
        await Client.CreateQueueAsync(_queue, new QueuePolicy { Attempts = 2, PauseMs = 3_600_000 });
        OutgoingMessage job = OutgoingMessage.Text("zebra");
        await Client.StartJobsAsync(
            _queue, [job with { Id = "done-Zebra" }, job with { Id = "zebra-2" }, job with { Id = "e" },
                job with { Id = "k", Key = "a zebra" }, job with { Id = "no" }]);
        await DeadJobs.EndAsync(Client, _queue, 3, leased => leased.Offset == 0 ? null : "the zebra has escaped");

        Assert.Equal(["zebra-2", "e", "done-Zebra", "k"], await SearchAsync(Client, "zebra"));
        Assert.Equal(2, (await Client.GetJobCausesAsync(_queue, new JobFilter { State = "retrying" })).Count);
        Assert.Equal(0, (await Client.GetJobCausesAsync(_queue, new JobFilter { State = "dead" })).Count);
    }

    [Fact]
    public async Task A_search_finds_the_jobs_of_a_worker_that_has_left()
    {
        await Client.CreateQueueAsync(_queue, new QueuePolicy { Attempts = 1, KeepOutput = true });
        OutgoingMessage job = OutgoingMessage.Text("x");
        await Client.StartJobsAsync(_queue, [job with { Id = "1" }, job with { Id = "2" }, job with { Id = "3" }]);
        await using (GroupConsumer worker = await GroupConsumer.JoinQueueAsync(Client, _queue))
        {
            using var stop = new CancellationTokenSource();
            Task working = worker.HandleAsync((each, _) => each.Id == "2" ? throw new IOException("no paper") : Task.CompletedTask, stop.Token);
            await TestCluster.WaitUntilAsync(async () => (await Client.GetGroupAsync(_queue)).Jobs is { Done: 2, Dead: 1 }, "the jobs");
            await stop.CancelAsync();
            await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        QueueJob? done = null;
        await TestCluster.WaitUntilAsync(
            async () => (done = (await Client.GetJobsAsync(_queue, id: "3")).Jobs.Single()).LastAttempt is not null, "the record");
        string name = done!.WorkerLabel!;

        Assert.Equal(["2", "1", "3"], await SearchAsync(Client, name));
        Assert.Equal(["2", "1", "3"], await SearchAsync(Client, name.Split('/')[0]));
        Assert.Empty(await SearchAsync(Client, name[..^1]));
    }

    [Fact]
    public async Task A_search_finds_a_job_once_by_each_of_its_names_and_by_the_error_that_it_had_when_it_was_cancelled()
    {
        await Client.CreateQueueAsync(_queue, new QueuePolicy { Attempts = 1 });
        OutgoingMessage job = OutgoingMessage.Text("x");
        await Client.StartJobsAsync(_queue, [job with { Id = "kiln-1" }, job with { Id = "b" }, job with { Key = $"{_queue}@2" }]);
        await DeadJobs.EndAsync(Client, _queue, 2, _ => "the kiln is cold");
        await Client.CancelFailedJobsAsync(_queue, default);
        string generatedId = Assert.Single((await Client.GetJobsAsync(_queue)).Jobs).Id!;

        Assert.Equal(["kiln-1", "b"], await SearchAsync(Client, "kiln"));
        Assert.Equal(["b"], await SearchAsync(Client, $"{_queue}/b"));
        Assert.Equal([generatedId], await SearchAsync(Client, $"{_queue}@2"));
        Assert.Equal([generatedId], await SearchAsync(Client, generatedId));
        Assert.Empty(await SearchAsync(Client, $"{_queue}@3"));
        Assert.Empty(await SearchAsync(Client, $"{_queue}[7]@0"));
        Assert.Empty(await SearchAsync(Client, new string('\u6f22', JobError.CharsMax)));
    }

    [Fact]
    public async Task A_token_sees_only_the_errors_of_the_jobs_that_it_may_read()
    {
        foreach (string queue in (string[])["bank-pay", "shop-pay"])
        {
            await Client.CreateQueueAsync(queue, new QueuePolicy { Attempts = 1 });
            await _admin.StartAsync(queue, "", $"secret-{queue}", "other");
            await DeadJobs.EndAsync(Client, queue, 2, _ => $"secret of {queue}");
        }

        using var shop = new RunBench(
            node.Http.BaseAddress!, await node.AddTokenAsync(
                "seller", ApiRole.Admin, TokenRights.Of(ApiRole.Admin, ["shop-*", "bank-*"], ["shop-*"])));
        using var monitor = new RunBench(node.Http.BaseAddress!, node.TokenOf(ApiRole.Monitor));

        Assert.Equal("secret of shop-pay", Assert.Single((await shop.Client.GetJobCausesAsync(null)).Causes).Text);
        Assert.Equal(["secret-shop-pay", "other"], await SearchAsync(shop.Client, "secret"));
        Assert.Empty(await SearchAsync(shop.Client, "bank-pay@0"));
        Assert.Equal(
            "forbidden", (await Assert.ThrowsAsync<WiberApiException>(() => shop.Client.GetJobCausesAsync("bank-pay"))).Code);
        Assert.Equal(
            "forbidden", (await Assert.ThrowsAsync<WiberApiException>(() => monitor.Client.GetJobCausesAsync("shop-pay"))).Code);
        Assert.Equal("forbidden", (await Assert.ThrowsAsync<WiberApiException>(() => monitor.Client.GetJobCausesAsync(null))).Code);
        Assert.Equal("forbidden", (await Assert.ThrowsAsync<WiberApiException>(() => monitor.Client.SearchJobsAsync("x"))).Code);
        Assert.Null((await shop.Client.GetJobCausesAsync(null)).Warning);
        using var watcher = new RunBench(node.Http.BaseAddress!, await node.AddTokenAsync("watcher", ApiRole.Read, new TokenRights(
            [.. TokenRights.Of(ApiRole.Read, ["shop-*"], ["shop-*"]).Rules, .. TokenRights.Of(ApiRole.Monitor, ["bank-*"], ["bank-*"]).Rules])));
        const string Omitted = "the jobs of 1 queue are omitted, because this token may not read them";
        Assert.Equal(Omitted, (await watcher.Client.GetJobCausesAsync(null)).Warning);
        Assert.Equal(Omitted, (await watcher.Client.SearchJobsAsync("secret")).Warning);
        foreach (string path in (string[])["/v1/jobs/causes", "/v1/jobs/search?text=secret", "/v1/status"])
        {
            await TestCluster.WaitUntilAsync(
                async () => $"{await _admin.GetAsync(path)}".Contains("secret of bank", StringComparison.Ordinal), path);
            Assert.DoesNotContain("secret", $"{await monitor.GetAsync(path)}", StringComparison.Ordinal);
            Assert.DoesNotContain("bank", $"{await shop.GetAsync(path)}", StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_token_that_may_not_read_the_output_finds_it_in_no_error()
    {
        await Client.CreateQueueAsync(_queue, new QueuePolicy { Attempts = 1 });
        await _admin.StartAsync(_queue, "", "a", "b", "c");
        await DeadJobs.EndAsync(Client, _queue, 3, job => JobError.Compose(job.Id switch
        {
            "a" => "exit code 1: hunter",
            "b" => "exit code 1",
            _ => "no account",
        }, null, "hunter two"));
        using var denied = new RunBench(node.Http.BaseAddress!, await node.AddTokenAsync("denied", ApiRole.Read, TokenRights.Parse(
            $"{TokenRights.Of(ApiRole.Read, [_queue], [_queue])} deny:read:topic:{_queue}.job-output")));

        foreach (string path in (string[])[$"/v1/groups/{_queue}/jobs?state=dead", $"/v1/jobs/causes?queue={_queue}", "/v1/status"])
        {
            await TestCluster.WaitUntilAsync(async () => $"{await _admin.GetAsync(path)}".Contains("hunter", StringComparison.Ordinal), path);
            string shown = $"{await denied.GetAsync(path)}";
            Assert.Matches("exit code 1|no account", shown);
            Assert.DoesNotContain("hunter", shown, StringComparison.Ordinal);
        }

        Assert.Empty(await SearchAsync(denied.Client, "hunter"));
        Assert.Equal(0, (await denied.Client.GetJobCausesAsync(_queue, new JobFilter { Error = "hunter" })).Count);
        Assert.Equal(3, (await denied.Client.GetJobCausesAsync(_queue)).Causes.Count);
        Assert.Equal(
            ["exit code 1", "exit code 1", "no account"],
            (await denied.Client.FetchAsync($"{_queue}.dead", FetchStart.Earliest)).Messages.Select(
                letter => letter.Headers![DeadLetterHeaders.Reason]).Order());
    }

    [Theory]
    [InlineData("/v1/jobs/causes?state=done", "cannot be done")]
    [InlineData("/v1/jobs/causes?cause=offline", "is not the ID of a cause")]
    [InlineData("/v1/jobs/causes?after=1", "is not a cursor")]
    [InlineData("/v1/jobs/causes?queue=absent", "does not exist")]
    [InlineData("/v1/jobs/search", "specify \"text\"")]
    public async Task Bad_input_is_rejected(string path, string detail) =>
        Assert.Contains(detail, (await _admin.GetAsync(path)).GetProperty("detail").GetString(), StringComparison.Ordinal);

    private static async Task<List<string?>> SearchAsync(WiberClient client, string text)
    {
        var ids = new List<string?>();
        for (JobPage? page = null; page is not { Next: null };)
        {
            page = await client.SearchJobsAsync(text, page?.Next, limit: 1);
            ids.AddRange(page.Jobs.Select(job => job.Id));
        }

        return ids;
    }

    private async Task CreateFailedRunAsync()
    {
        await Client.CreateQueueAsync(_queue, new QueuePolicy { Attempts = 1 });
        await _admin.StartAsync(_queue, "", "night");
        await _admin.StartAsync(_queue, $"after={_queue}/night", "sum");
        await _admin.StartAsync(_queue, $"parent={_queue}/night", "ana");
        await DeadJobs.EndAsync(Client, _queue, 3, job => job.Id switch { "night" => null, "night/sum" => "no total", _ => "offline" });
        await TestCluster.WaitUntilAsync(async () => (await Client.GetJobsAsync(_queue, "dead")).Jobs.Count == 2, "the dead jobs");
    }

    /// <summary>Acts between two pages of a change.</summary>
    private sealed class BlockingProgress(Func<Task> act) : IProgress<long>
    {
        public void Report(long value) => Task.Run(act).GetAwaiter().GetResult();
    }
}
