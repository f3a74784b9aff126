using Microsoft.Playwright;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;
using Wiber.Testing.Jobs;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>The morning after: causes, actions on them, the search, and starting a job.</summary>
public sealed class CausePageTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private WiberClient Client => Cluster.Client;

    [BrowserFact]
    public async Task One_click_shows_the_three_causes_and_two_more_retry_one()
    {
        await DeadJobs.CreateAsync(Client, "import", 2_000);
        IPage page = await Browser.OpenAsync("overview");
        ILocator problem = page.Locator("#section-overview .problem", new() { HasText = "Dead jobs: import" });
        await Expect(problem).ToContainTextAsync($"causes: 1200 × {DeadJobs.Offline}; 799 × {DeadJobs.NoAccount}");

        await problem.GetByText("Show causes").ClickAsync();

        await Expect(page.Locator(".cause-text")).ToHaveTextAsync([DeadJobs.Offline, DeadJobs.NoAccount, DeadJobs.DiskFull]);
        await Expect(page.Locator(".cause-count")).ToHaveTextAsync(["1,200", "799", "1"]);
        await AxeCheck.PassOnDeskAndPhoneAsync(page, "the causes");

        await Press(page, $"Retry {DeadJobs.Offline}");
        await Client.StartJobsAsync("import", [OutgoingMessage.Text("x") with { Id = "late" }]);
        await DeadJobs.EndAsync(Client, "import", 1, _ => DeadJobs.Offline);
        await Press(page, "Retry 1,200 jobs");

        await page.GetByText("retried 1,200 jobs").WaitForAsync();
        await Expect(page.Locator(".cause-count")).ToHaveTextAsync(["799", "1", "1"]);
        Assert.Equal(1_200, (await Client.GetGroupAsync("import")).Jobs!.Waiting);

        // The addresses of a cause and of its example work in another browser.
        await page.GetByRole(AriaRole.Link, new() { Name = DeadJobs.DiskFull }).ClickAsync();
        IPage other = await Browser.OpenAsync(page.Url.Split('#')[1]);
        await Expect(other.Locator(".job-error")).ToHaveTextAsync([DeadJobs.DiskFull]);
        await Browser.GoAsync(
            other, (await page.GetByRole(AriaRole.Link, new() { Name = "c1999" }).GetAttributeAsync("href"))![1..]);
        await Expect(other.GetByLabel("Last error")).ToHaveTextAsync(DeadJobs.DiskFull);

        await Browser.GoAsync(page, "overview");
        await Press(page, "Cancel all import");
        await Press(page, "Cancel 801 jobs");
        await Expect(problem).ToHaveCountAsync(0);
        await Client.DeleteGroupAsync("import");
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task A_follow_up_that_is_retried_alone_gets_the_warning()
    {
        await CreateFailedRunAsync("payroll");
        IPage page = await Browser.OpenAsync("queues/payroll?job=night%2Fsum");

        await page.GetByRole(AriaRole.Dialog).GetByText("Retry now").ClickAsync();

        await Expect(page.Locator(".toast.warning")).ToContainTextAsync(
            "run payroll/night still has 1001 other dead jobs, which its follow-up will report");
        await Client.DeleteGroupAsync("payroll");
    }

    [BrowserTheory]
    [InlineData("by-cause", "queues/by-cause", "Retry <b>offline</b>")]
    [InlineData("by-error", "queues/by-error?error=offline", "Retry all")]
    [InlineData("by-run", "schedules/by-run%2Fnight", "Retry all")]
    public async Task A_bulk_retry_takes_the_follow_up_last(string queue, string address, string button)
    {
        await CreateFailedRunAsync(queue);
        IPage page = await Browser.OpenAsync(address);

        await Press(page, button);
        await Press(page, "Retry 1,002 jobs");

        await page.GetByText("retried 1,002 jobs").WaitForAsync();
        QueueJob summary = (await Client.GetJobsAsync(queue, id: "night/sum")).Jobs[0];
        QueueJob last = (await Client.GetJobsAsync(queue, id: "night/r1000")).Jobs[0];
        Assert.Equal($"{queue}/night", summary.WaitsFor);
        Assert.True(summary.ChangedAt > last.ChangedAt, "the follow-up was retried before the last page");
        await Expect(page.Locator(".toast.warning")).ToHaveCountAsync(0);
        await Client.DeleteGroupAsync(queue);
    }

    [BrowserFact]
    public async Task The_buttons_for_all_causes_are_absent_while_one_is_open()
    {
        await DeadJobs.CreateAsync(Client, "refunds", 20);
        IPage page = await Browser.OpenAsync("queues/refunds");
        await Press(page, "Cancel all");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("The jobs of all 3 causes");
        await Press(page, "Keep");

        await page.GetByRole(AriaRole.Link, new() { Name = DeadJobs.DiskFull }).ClickAsync();

        await Expect(page.Locator(".job-error")).ToHaveTextAsync([DeadJobs.DiskFull]);
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Cancel all", Exact = true })).ToHaveCountAsync(0);
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Retry all", Exact = true })).ToHaveCountAsync(0);
        await Client.DeleteGroupAsync("refunds");
    }

    [BrowserFact]
    public async Task The_field_Error_narrows_the_causes_and_the_jobs_of_a_run_in_all_of_its_queues()
    {
        OutgoingMessage job = OutgoingMessage.Text("x");
        string[] queues = ["split", "rows-a", "rows-b"];
        await Task.WhenAll(queues.Select(queue => Client.CreateQueueAsync(queue, new QueuePolicy { Attempts = 1 })));
        await Client.StartJobsAsync("split", [job with { Id = "night" }]);
        foreach (string queue in queues[1..])
        {
            await Client.StartChildrenAsync(queue, "split/night", Enumerable.Range(0, 31).Select(i => job with { Id = $"{queue}{i}" }));
            await DeadJobs.EndAsync(Client, queue, 31, leased => leased.Offset == 0 ? DeadJobs.DiskFull : DeadJobs.Offline);
        }

        IPage page = await Browser.OpenAsync("schedules/split%2Fnight");
        await page.Locator("#section-schedules").GetByRole(AriaRole.Searchbox, new() { Name = "Error" }).FillAsync("offline");
        await page.Keyboard.PressAsync("Enter");

        await Expect(page.Locator(".cause-count")).ToHaveTextAsync(["30", "30"]);
        await Expect(page.Locator(".job-error")).ToHaveTextAsync(Enumerable.Repeat(DeadJobs.Offline, 50));
        await Press(page, "Next page");
        await Expect(page.Locator(".job-error")).ToHaveTextAsync(Enumerable.Repeat(DeadJobs.Offline, 10));
        Assert.Empty(Browser.Complaints);
        await Task.WhenAll(queues.Select(queue => Client.DeleteGroupAsync(queue)));
    }

    [BrowserFact]
    public async Task An_error_cannot_reverse_its_text_and_a_missing_right_is_not_called_outdated()
    {
        await Client.CreateQueueAsync("attachments", new QueuePolicy { Attempts = 1 });
        await Client.StartJobsAsync("attachments", [OutgoingMessage.Text("x")]);
        await DeadJobs.EndAsync(Client, "attachments", 1, _ => "no \u202Etxt.exe");

        IPage page = await Browser.OpenAsync("queues/attachments?state=dead");

        await Expect(page.Locator(".cause-text, .job-error")).ToHaveTextAsync([@"no \u202etxt.exe", @"no \u202etxt.exe"]);
        await page.RouteAsync("**/live/groups/attachments/jobs*", route => route.FulfillAsync(
            new() { Status = 403, ContentType = "application/problem+json", Body = """{"code":"forbidden","detail":"no role"}""" }));
        await page.GetByText("Not permitted: no role").WaitForAsync();
        await Client.DeleteGroupAsync("attachments");
    }

    [BrowserFact]
    public async Task A_job_is_started_from_its_queue_and_found_by_a_part_of_its_id()
    {
        await Client.CreateQueueAsync("letters");
        IPage page = await Browser.OpenAsync("queues/letters");
        await Press(page, "Start job");
        await page.GetByLabel("Payload", new() { Exact = true }).FillAsync("""{"to":12345678901234567890}""");
        await page.GetByRole(AriaRole.Dialog).GetByLabel("Id", new() { Exact = true }).FillAsync("welcome-4711");
        await Press(page, "Start");
        await Expect(page.GetByRole(AriaRole.Dialog, new() { Name = "Job welcome-4711" })).ToContainTextAsync(
            "12345678901234567890");
        await page.Keyboard.PressAsync("Escape");

        await page.GetByRole(AriaRole.Link, new() { Name = "Search" }).ClickAsync();
        await page.GetByLabel("A name, or a part").FillAsync("COME-47");
        await page.Keyboard.PressAsync("Enter");

        await Expect(page.Locator("#section-search .place")).ToHaveTextAsync(["welcome-4711"]);
        await AxeCheck.PassOnDeskAndPhoneAsync(page, "the search");
        await Client.DeleteGroupAsync("letters");
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task The_button_of_a_problem_heals_its_node()
    {
        string node = Cluster.NodeIds.First();
        await Client.SkewClockAsync(Cluster.Address(node).ClientUri, TimeSpan.FromMilliseconds(20));
        IPage page = await Browser.OpenAsync("overview");

        await Press(page, $"Heal {node}");

        await Expect(page.Locator("#section-overview .problem", new() { HasText = "clock is skewed" })).ToHaveCountAsync(0);
        Assert.All(await Cluster.GetStatusesAsync(), status => Assert.Equal(0, status.ClockSkewMs));
    }

    private static Task Press(IPage page, string button) =>
        page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    /// <summary>The follow-up is on the first page of the dead jobs, and the last child on the second.</summary>
    private async Task CreateFailedRunAsync(string queue)
    {
        OutgoingMessage job = OutgoingMessage.Text("x");
        await Client.CreateQueueAsync(queue, new QueuePolicy { Attempts = 1 });
        await Client.StartJobsAsync(queue, [job with { Id = "night" }]);
        await Client.StartJobAfterAsync(queue, $"{queue}/night", job with { Id = "sum" });
        await Client.StartChildrenAsync(
            queue, $"{queue}/night", Enumerable.Range(0, 1_001).Select(i => job with { Id = $"r{i}" }));
        await DeadJobs.EndAsync(Client, queue, 1_003, leased => leased.Id == "night" ? null : "<b>offline</b>");
        await TestCluster.WaitUntilAsync(async () => (await Client.GetJobCausesAsync(queue)).Count == 1_002, "the dead jobs");
    }
}
