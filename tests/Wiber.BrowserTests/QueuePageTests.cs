using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Testing;
using Wiber.Testing.Jobs;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: the page shows a queue's jobs by state and its oldest unfinished job, and pauses and resumes it. Method: one worker that
/// leases jobs from real nodes and leaves a different number in each state.
/// </summary>
public sealed class QueuePageTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private const string Topic = "frames";
    private const string Queue = "render";

    [BrowserFact]
    public async Task A_queue_shows_its_jobs_and_is_paused_and_resumed()
    {
        WiberClient client = Cluster.Client;
        await client.PublishAsync(Topic, [.. Enumerable.Range(0, 11).Select(i => OutgoingMessage.Text($"frame {i}"))]);
        await client.EnsureQueueAsync(Queue, Topic);
        GroupAssignment joined = await client.JoinGroupAsync(
            Queue, "w1", new GroupJoin { Topics = [Topic], Queue = true, SessionTimeoutMs = 120_000 });
        var request = new LeaseRequest
        {
            JoinedAt = joined.JoinedAt,
            After = 0,
            Attempts = 5,
            PauseMs = 600_000,
            PauseMsMax = 600_000,
        };
        request = request with { After = (await client.LeaseAsync(Queue, "w1", request with { Max = 7 })).Lease };
        var done = new JobRange { Topic = Topic, Partition = 0, Offset = 6 };
        await client.LeaseAsync(Queue, "w1", request with { Output = new JobOutput { Job = done, Payload = "<b>rendered</b>"u8.ToArray() } });
        await client.LeaseAsync(Queue, "w1", request with { Attempts = 1, Failed = [Failure(0)] });
        await client.LeaseAsync(Queue, "w1", request with
        {
            Failed = [Failure(1), Failure(2)],
            Acknowledged = [done],
        });

        // A released address, which now leads to the Queues section.
        IPage page = await Browser.NewPageAsync();
        await Browser.GoAsync(page, $"groups?filter={Queue}&sort=-dead");
        ILocator row = page.Locator("#section-queues .sorted tbody tr");
        await Expect(row.Locator(".jobs")).ToHaveTextAsync(["4", "3", "2", "0", "1", "1"]);
        await row.GetByRole(AriaRole.Link, new() { Name = "2" }).ClickAsync();
        await Expect(page.Locator(".job-payload")).ToHaveTextAsync(["frame 1", "frame 2"]);
        ILocator queue = page.GetByRole(AriaRole.Region, new() { Name = Queue });
        await Expect(queue.Locator(".tile")).ToHaveTextAsync(
            ["4 Waiting", "3 Running", "2 Retrying", "0 Postponed", "1 Dead", "1 Done", "0 Cancelled", "0 Expired"]);
        await Expect(queue.Locator(".about").First).ToContainTextAsync(
            new Regex(@"Oldest unfinished jobframes@1, \d+ \w+ old"));

        await queue.GetByRole(AriaRole.Button, new() { Name = "Pause" }).ClickAsync();
        await queue.GetByText("paused", new() { Exact = true }).WaitForAsync();
        Assert.True((await client.GetGroupAsync(Queue)).Paused);
        await AxeCheck.PassAsync(page, "a paused queue");
        await page.GoBackAsync();
        await row.GetByText("paused").WaitForAsync();
        await page.GoForwardAsync();

        await queue.GetByRole(AriaRole.Button, new() { Name = "Resume" }).ClickAsync();
        await queue.GetByText("failing", new() { Exact = true }).WaitForAsync();
        Assert.False((await client.GetGroupAsync(Queue)).Paused);

        await queue.GetByRole(AriaRole.Link, new() { Name = "1 Done" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "frames@6" }).ClickAsync();
        await Expect(page.GetByLabel("Output")).ToHaveTextAsync("<b>rendered</b>");
        await page.Keyboard.PressAsync("Escape");

        await queue.Locator(".about").GetByRole(AriaRole.Link, new() { Name = "frames@1" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog, new() { Name = "Job frames@1" })).ToContainTextAsync("frame 1");
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task A_failing_queue_lists_its_errors_and_the_selected_jobs_are_retried_and_cancelled()
    {
        await FailingQueue.CreateAsync(Cluster.Client, "loader", "ledger");
        IPage page = await Browser.OpenAsync("dead?filter=ledger");
        await page.GetByRole(AriaRole.Link, new() { Name = "loader (1)" }).WaitForAsync();
        await Expect(page.Locator("#section-dead .loading:visible")).ToHaveCountAsync(0);
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "ledger-rejected" })).ToHaveCountAsync(0);
        await page.GetByLabel("Show the letters of jobs").CheckAsync();
        await page.GetByRole(AriaRole.Cell, new() { Name = "ledger-rejected" }).WaitForAsync();
        await Browser.GoAsync(page, "queues?filter=loader");
        await Expect(page.Locator("#section-queues .sorted .status .fair")).ToHaveTextAsync("failing");
        await Browser.GoAsync(page, "");
        ILocator problem = page.GetByRole(AriaRole.Link, new() { Name = "Dead jobs: loader" }).First;
        await page.Locator("#section-overview .problem", new() { HasText = "Dead jobs: loader" }).GetByText(
            "Details and remedy").ClickAsync();
        await Expect(page.Locator(".problem code", new() { HasText = "wiber jobs retry loader" }).First).ToBeVisibleAsync();
        await Expect(page.Locator("#section-overview .problems")).Not.ToContainTextAsync("`");
        await AxeCheck.PassOnDeskAndPhoneAsync(page, "the overview");
        await problem.ClickAsync();
        ILocator jobs = page.Locator(".job-panel:visible");
        ILocator states = jobs.Locator("td:nth-child(3)");

        await Expect(states).ToHaveTextAsync(["dead"]);
        await jobs.GetByLabel("Until").FillAsync("2001-01-01T00:00");
        await jobs.GetByText("No job matches.").WaitForAsync();
        await Browser.GoAsync(page, "queues/loader");
        await Expect(states.First).ToHaveTextAsync("retrying");
        await AxeCheck.PassOnDeskAndPhoneAsync(page, "a failing queue");
        await jobs.Locator(".job-error").First.ClickAsync();
        await Expect(page.GetByLabel("Last error")).ToHaveTextAsync(FailingQueue.Error);
        await page.Keyboard.PressAsync("Escape");
        await jobs.GetByLabel("Select row-2").CheckAsync();
        await jobs.GetByText("Retry now").ClickAsync();
        await page.GetByText("retried job row-2").WaitForAsync();
        await jobs.GetByLabel("Select row-3").CheckAsync();
        await jobs.GetByLabel("Select row-6").CheckAsync();
        await jobs.GetByText("Cancel jobs").ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByText("Cancel jobs").ClickAsync();
        await Expect(states).ToHaveTextAsync(["retrying", "waiting", "retrying", "retrying", "cancelling", "waiting", "waiting"]);

        await page.Locator("#section-queues .tile", new() { HasText = "Dead" }).ClickAsync();
        await Expect(states).ToHaveTextAsync(["dead"]);
        await jobs.GetByLabel("Select all").CheckAsync();
        await jobs.GetByText("Retry now").ClickAsync();
        await page.GetByText("retried job row-0").WaitForAsync();
        await page.EvaluateAsync("location.hash = '#groups/loader?key=customer-3'");
        await Expect(states).ToHaveTextAsync(["cancelled"]);
        await jobs.GetByRole(AriaRole.Button, new() { Name = "row-3" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog).GetByText("Retry now")).ToBeDisabledAsync();
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync(new Regex(@"Changed by hand.+ by \S+"));
        await page.Keyboard.PressAsync("Escape");

        await Cluster.Client.AlterTopicAsync("ledger", new() { DeleteFinished = true });
        await Browser.GoAsync(page, "topics/ledger");
        await Expect(page.Locator("#section-topics .about a")).ToHaveTextAsync("loader");
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task Delayed_jobs_have_their_own_count_and_an_action_on_one_page_says_how_many_remain()
    {
        await Cluster.Client.CreateQueueAsync("reminders");
        await Cluster.Client.StartJobsAsync(
            "reminders", [.. Enumerable.Repeat(OutgoingMessage.Text("call") with { Delay = TimeSpan.FromDays(1) }, 53)]);

        IPage page = await Browser.OpenAsync("queues/reminders?state=postponed");
        await Expect(page.Locator("#section-queues .tile")).ToContainTextAsync(["0 Waiting", "53 Postponed"]);
        ILocator jobs = page.Locator(".job-panel:visible");
        await jobs.GetByLabel("Select all").CheckAsync();
        await jobs.GetByText("Retry now").ClickAsync();

        await page.GetByText("retried 50 jobs; 3 still postponed").WaitForAsync();
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task A_failed_run_leads_to_its_job_with_host_and_output()
    {
        WiberClient client = Cluster.Client;
        await client.CreateScheduleAsync("dusk", "0 2 29 2 *", "sweeps", "floor");
        await client.RunScheduleAsync("dusk");
        await FailingWorker.RunAsync(client, "sweeps", "sweeper");
        await Cluster.WaitForCatchUpAsync();

        IPage page = await Browser.OpenAsync("schedules?filter=dusk");
        await Expect(page.Locator(".runs a")).ToHaveTextAsync("dead");
        await AxeCheck.PassOnDeskAndPhoneAsync(page, "a schedule's runs");
        await page.Locator(".runs a").ClickAsync();
        await page.Locator(".job-payload", new() { HasText = "floor" }).ClickAsync();

        await Expect(page.GetByLabel("Output")).ToHaveTextAsync("<b>disk</b> full");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("attempt 1 on night-1, PID 42");
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task A_run_shows_its_counts_and_steers_jobs_of_several_queues()
    {
        WiberClient client = Cluster.Client;
        await client.CreateQueueAsync("files");
        await client.CreateQueueAsync("lines");
        await client.CreateScheduleAsync("dawn", "0 2 29 2 *", "files", "a.csv");
        string parent = $"files/{(await client.RunScheduleAsync("dawn")).Id}";
        await client.StartChildrenAsync("lines", parent, ["first", "second"]);
        await client.StartJobAfterAsync("files", parent, "summary");
        await Cluster.WaitForCatchUpAsync();

        IPage page = await Browser.OpenAsync("schedules?filter=dawn");
        await page.GetByRole(AriaRole.Link, new() { Name = "queue files" }).WaitForAsync();
        await page.Locator(".runs a").ClickAsync();
        ILocator jobs = page.Locator(".job-panel:visible");
        await Expect(jobs).ToContainTextAsync("waits for run dawn@");
        await AxeCheck.PassOnDeskAndPhoneAsync(page, "a run");
        await jobs.GetByLabel("Select all").CheckAsync();
        await jobs.GetByText("Cancel jobs").ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByText("Cancel jobs").ClickAsync();

        await Expect(page.Locator("#section-schedules .tile")).ToContainTextAsync(["cancelled Outcome", "4 Cancelled"]);
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task An_open_job_shows_its_lines_as_text_while_it_runs_and_the_chart_counts_it()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var seen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Cluster.Client.CreateQueueAsync("reels");
        await Cluster.Client.StartJobsAsync("reels", [OutgoingMessage.Text("scene") with { Id = "teaser" }]);
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(Cluster.Client, "reels");
        _ = worker.HandleAsync(
            async (job, token) =>
            {
                job.WriteOutput("<b>first</b>");
                await seen.Task.WaitAsync(token);
                job.WriteOutput("last");
                await job.StoreOutputAsync(OutgoingMessage.Text("the result"), token);
                job.FailPermanently("no film");
            },
            deadline.Token);
        IPage page = await Browser.OpenAsync("queues/reels");
        await page.GetByRole(AriaRole.Button, new() { Name = "teaser" }).ClickAsync();

        await Expect(page.GetByLabel("Output")).ToHaveTextAsync("<b>first</b>");
        seen.SetResult();
        await Expect(page.GetByLabel("Stored record")).ToHaveTextAsync("the result");
        await page.Keyboard.PressAsync("Escape");
        await page.GetByRole(AriaRole.Combobox, new() { Name = "Period of the chart" }).SelectOptionAsync("30 days");
        await page.GetByRole(AriaRole.Img, new() { Name = "Jobs per hour: done 0, dead 1" }).WaitForAsync();
        await AxeCheck.PassOnDeskAndPhoneAsync(page, "a queue's chart");
        await deadline.CancelAsync();
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task An_open_job_stays_current_after_it_has_left_the_list_or_says_that_it_is_not()
    {
        WiberClient client = Cluster.Client;
        await client.CreateQueueAsync("films");
        await client.StartJobsAsync("films", [OutgoingMessage.Text("scene") with { Id = "trailer" }]);
        IPage page = await Browser.OpenAsync("queues/films");
        await page.GetByRole(AriaRole.Button, new() { Name = "trailer" }).ClickAsync();
        ILocator dialog = page.GetByRole(AriaRole.Dialog, new() { Name = "Job trailer" });
        await Expect(dialog.Locator("dd").First).ToHaveTextAsync("waiting");

        await FailingWorker.RunAsync(client, "films", "films");

        await Expect(dialog.Locator("dd").First).ToHaveTextAsync("dead");
        await Expect(dialog.GetByLabel("Output")).ToContainTextAsync("<b>disk</b> full");
        await Expect(dialog.GetByText("Retry now")).ToBeEnabledAsync();
        await client.DeleteGroupAsync("films");
        await dialog.GetByText("Not current: ").WaitForAsync();
    }

    [BrowserFact]
    public async Task The_topics_of_a_queue_appear_on_request_and_a_new_message_goes_to_the_open_queue()
    {
        await Cluster.Client.CreateQueueAsync("postcards");
        IPage page = await Browser.OpenAsync("topics?filter=postcards");
        ILocator names = page.Locator("#section-topics .sorted .name a:visible");
        await page.GetByText("of queues not shown").WaitForAsync();
        await Expect(names).ToHaveCountAsync(0);
        await page.GetByLabel("Show the topics of queues").CheckAsync();
        await Expect(names.First).ToHaveTextAsync("postcards");

        await Browser.GoAsync(page, "queues/postcards");
        await page.GetByText("No job is unfinished.").WaitForAsync();
        Assert.DoesNotMatch(@"(?i)\b(group|member|lag|partition|offset)", await page.Locator("#section-queues").InnerTextAsync());
        await page.Keyboard.PressAsync("n");

        await Expect(page.GetByRole(AriaRole.Form, new() { Name = "Message to publish" }).GetByLabel("Topic")).ToHaveValueAsync("postcards");
        Assert.Empty(Browser.Complaints);
    }

    private static JobFailure Failure(long offset) =>
        new() { Topic = Topic, Partition = 0, Offset = offset, Reason = "no light" };
}
