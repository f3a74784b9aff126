using Microsoft.Playwright;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing.Jobs;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>Goal: what a page names can be found, and what it shows can be read. Method: searches, addresses and long names.</summary>
public sealed class FindAndReadTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private WiberClient Client => Cluster.Client;

    [BrowserFact]
    public async Task Search_finds_each_name_that_a_page_shows()
    {
        await Client.CreateQueueAsync("sought", new QueuePolicy { Attempts = 1 });
        await Client.CreateScheduleAsync("sought-nightly", "0 2 29 2 *", "sought", "x");
        await Client.StartJobsAsync("sought", [OutgoingMessage.Text("x") with { Id = "given-up" }, "x"]);
        await DeadJobs.EndAsync(Client, "sought", 1, _ => "the kiln is cold");
        await Client.CancelFailedJobsAsync("sought", default);
        IPage page = await Browser.OpenAsync("search");

        foreach ((string text, string job) in ((string, string)[])[("sought@1", "sought@1"), ("kiln is cold", "given-up"), ("sought/given-up", "given-up")])
        {
            await page.VisitAsync($"search?text={Uri.EscapeDataString(new string('é', 2_000))}");
            await page.GetByText("No job matches.").WaitForAsync();
            await page.VisitAsync($"search?text={Uri.EscapeDataString(text)}");
            await Expect(page.Locator("#section-search .place")).ToHaveTextAsync([job]);
        }

        await page.VisitAsync("search?text=SOUGHT");
        await Expect(page.Locator(".found-names a")).ToContainTextAsync(["queue sought", "schedule sought-nightly"]);

        var join = new GroupJoin { Topics = ["sought"], SessionTimeoutMs = 300_000 };
        await Client.JoinGroupAsync("readers", "kiln-reader", join with { Client = "kiln-app" });
        GroupAssignment worker = await Client.JoinGroupAsync("sought", "kiln-worker", join with { Queue = true, Client = "kiln-host" });
        await Cluster.WaitForCatchUpAsync();
        await page.VisitAsync("search?text=kiln-");
        await Expect(page.Locator(".found-names a")).ToHaveTextAsync(
            ["member kiln-app of readers", "worker kiln-host of sought", "member kiln-reader of readers", "worker kiln-worker of sought"]);

        // The link to a client leads to its row.
        await page.VisitAsync("search?text=wiber.client");
        await page.Locator(".found-names a", new() { HasText = "client Wiber.Client/" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Table: Connected clients" })).ToContainTextAsync("Wiber.Client/");
        string host = await page.Locator("#section-clients tbody .place").First.InnerTextAsync();
        foreach (string link in (string[])[$"host {host}", "node n2", $"cluster {await page.Locator(".cluster-name").InnerTextAsync()}"])
        {
            IPage loaded = await Browser.OpenAsync($"search?text={Uri.EscapeDataString(link.Split(' ', 2)[1])}");
            await loaded.GetByRole(AriaRole.Link, new() { Name = link, Exact = true }).WaitForAsync();
        }

        Assert.Empty(Browser.Complaints);
        await Client.LeaveGroupAsync("sought", "kiln-worker", worker.JoinedAt);
        await Client.DeleteGroupAsync("sought");
    }

    [BrowserTheory]
    [InlineData(200, 0)]
    [InlineData(201, 1)]
    public async Task Search_reports_that_it_has_omitted_the_members_of_further_groups(int groups, int hints)
    {
        // So many real groups would crowd the lists of the other tests.
        await Client.PublishAsync("crowd", "x");
        await Client.JoinGroupAsync("crowd", $"one-of-{groups}", new GroupJoin { Topics = ["crowd"], SessionTimeoutMs = 300_000 });
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.NewPageAsync();
        await page.RouteAsync("**/v1/groups", route => route.FulfillAsync(
            new() { Json = new { groups = Enumerable.Repeat(new { group = "crowd", memberCount = 1 }, groups) } }));

        await Browser.GoAsync(page, $"search?text=one-of-{groups}");

        await page.GetByText($"member one-of-{groups}").First.WaitForAsync();
        Assert.Equal(hints, await page.GetByText("Only the members of 200 groups were searched.").CountAsync());
    }

    [BrowserTheory]
    [InlineData("held-a", "queues/held-a")]
    [InlineData("held-b", "search?text=held-b-job")]
    [InlineData("held-c", "schedules/held-c%2Fheld-c-job")]
    public async Task The_address_holds_an_open_job(string queue, string address)
    {
        await Client.CreateQueueAsync(queue);
        await Client.StartJobsAsync(queue, [OutgoingMessage.Text("its payload") with { Id = $"{queue}-job" }]);
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync(address);
        await page.ClickButtonAsync($"{queue}-job");
        ILocator dialog = page.GetByRole(AriaRole.Dialog, new() { Name = $"Job {queue}-job" });

        await page.ReloadAsync();
        await Expect(dialog).ToContainTextAsync("its payload");
        await page.GoBackAsync();
        await Expect(dialog).ToHaveCountAsync(0);
        await page.GoForwardAsync();
        await page.ClickButtonAsync("Close");

        Assert.DoesNotContain("job=", page.Url, StringComparison.Ordinal);
        await Client.DeleteGroupAsync(queue);
    }

    [BrowserFact]
    public async Task A_missing_queue_is_called_a_queue_and_offers_nothing()
    {
        IPage page = await Browser.OpenAsync("queues/absent");

        await page.GetByText("The queue absent does not exist.").WaitForAsync();
        await Expect(page.Button("Start job")).ToBeDisabledAsync();
        await Expect(page.Button("Delete")).ToBeDisabledAsync();
    }

    [BrowserFact]
    public async Task A_run_lists_only_unfinished_jobs_as_unfinished_and_has_the_time_zone_of_its_job()
    {
        await Client.CreateQueueAsync("zoned");
        await Client.CreateScheduleAsync("tokyo", "0 2 29 2 *", "zoned", "first", new() { TimeZone = "Asia/Tokyo" });
        string parent = $"zoned/{(await Client.RunScheduleAsync("tokyo")).Id}";
        await Client.StartChildrenAsync("zoned", parent, ["child"]);
        await DeadJobs.EndAsync(Client, "zoned", 1, _ => null);
        IPage page = await Browser.OpenAsync("schedules/tokyo", new() { TimezoneId = "America/Lima" });
        await Expect(page.Locator(".job-payload")).ToHaveCountAsync(2);
        string started = await page.Locator("[data-title=Started]").InnerTextAsync();
        await Expect(page.Locator(".job-list tr", new() { HasText = "first" })).ToContainTextAsync(started[..4]);

        await page.GetByRole(AriaRole.Link, new() { Name = "1 Unfinished" }).ClickAsync();

        await Expect(page.Locator(".job-payload")).ToHaveTextAsync(["child"]);
        await Client.DeleteGroupAsync("zoned");
    }

    [BrowserFact]
    public async Task A_reset_takes_a_partition_and_seconds()
    {
        await Client.CreateTopicAsync(new NewTopic { Topic = "rewound", Partitions = 2 });
        await Client.PublishAsync("rewound", OutgoingMessage.Text("x"), partition: 0);
        await Client.PublishAsync("rewound", OutgoingMessage.Text("x"), partition: 1);
        await Client.ResetGroupAsync("rewinders", new GroupReset { Topic = "rewound", To = "latest" });
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("groups/rewinders");
        await page.ClickButtonAsync("Reset offsets");
        await page.GetByLabel("Partition", new() { Exact = true }).SelectOptionAsync("1");
        await page.GetByLabel("Reset to").SelectOptionAsync("time");
        await page.GetByLabel("Start at").FillAsync("2020-01-01T00:00:17");

        await page.ClickButtonAsync("Reset");

        await page.GetByText("reset rewinders; its lag is 1 message").WaitForAsync();
        Assert.Equal([1L, 0L], (await Client.GetGroupAsync("rewinders")).Partitions.Select(each => each.Offset));
    }

    [BrowserFact]
    public async Task The_header_filter_reads_a_header_as_the_publish_form_does()
    {
        await Client.PublishAsync("headed", [OutgoingMessage.Text("this") with { HeaderList = [new("n", "17")] }, "other"]);
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("messages/headed");

        await page.GetByLabel("Header", new() { Exact = true }).FillAsync("n: 17");
        await page.Keyboard.PressAsync("Enter");

        await Expect(page.Payloads()).ToHaveTextAsync(["this"]);
    }

    [BrowserFact]
    public async Task A_list_says_that_an_open_transaction_hides_messages()
    {
        // A real transaction needs a Kafka client.
        IPage page = await Browser.NewPageAsync();
        await page.RouteAsync("**/live/topics/pending", route => route.FulfillAsync(new() { Body = """{"hiddenCount":3}""" }));

        await Browser.GoAsync(page, "messages/pending");

        await page.GetByText("An open transaction hides the newest messages").WaitForAsync();
    }

    [BrowserFact]
    public async Task A_dialog_stays_open_if_a_selection_ends_outside_it_and_a_form_also_after_a_click()
    {
        IPage page = await Browser.OpenAsync("topics");
        ILocator dialog = page.GetByRole(AriaRole.Dialog);
        await page.Keyboard.PressAsync("?");
        await dialog.GetByText("Go to the filter").HoverAsync();
        await page.Mouse.DownAsync();
        await page.Mouse.MoveAsync(5, 5);
        await page.Mouse.UpAsync();
        Assert.True(await dialog.IsVisibleAsync());
        await page.Mouse.ClickAsync(5, 5);
        await Expect(dialog).ToHaveCountAsync(0);

        await page.ClickButtonAsync("New topic");
        await page.Mouse.ClickAsync(5, 5);

        Assert.True(await dialog.IsVisibleAsync());
    }

    [BrowserFact]
    public async Task Every_page_fits_a_laptop_and_a_phone_with_long_names()
    {
        const string Name = "customer-onboarding.document-verification.europe-west.priority";
        OutgoingMessage job = OutgoingMessage.Text(new string('x', 300)) with { Key = $"tenant-{Name}" };
        await Client.CreateQueueAsync($"{Name}-jobs", new QueuePolicy { Attempts = 1 });
        await Client.CreateScheduleAsync(Name, "0 2 29 2 *", $"{Name}-jobs", job, new() { TimeZone = "America/Argentina/Buenos_Aires" });
        await Client.RunScheduleAsync(Name);
        await DeadJobs.EndAsync(Client, $"{Name}-jobs", 1, _ => $"cannot reach {Name}.example.com, which has not responded");
        await Client.PublishAsync(Name, [job with { Sender = Name }, job]);
        await DeadLetterPageTests.GiveUpAsync(Client, $"{Name}-readers", Name, 1, $"no price for {Name}");
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("overview");
        string[] addresses =
        [
            "overview", "queues", $"queues/{Name}-jobs?state=dead", "schedules", $"schedules/{Name}", $"search?text={Name}", "cluster", $"messages/{Name}",
            "topics?filter=customer-", $"topics/{Name}", "dead", $"dead/{Name}.dead", "groups", $"groups/{Name}-readers", "clients", "logs", "quotas",
            "transactions", $"chat/{Name}", "time", "consensus",
        ];

        // On a phone, a table may scroll within its box.
        const string findWide = """
            () => [document.documentElement, ...innerWidth > 1000 ? document.querySelectorAll('.scroll') : []]
              .filter(each => each.scrollWidth > each.clientWidth + 1).map(each => `${location.hash} at ${innerWidth}: ${each.ariaLabel ?? 'the page'}`)
            """;
        var tooWide = new List<string>();
        foreach (string address in addresses)
        {
            await page.VisitAsync(address);
            await Expect(page.GetByText("Loading …").Locator("visible=true")).ToHaveCountAsync(0);
            foreach (int width in (int[])[390, 1280])
            {
                await page.SetViewportSizeAsync(width, 800);
                await page.EvaluateAsync("async () => { for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame); }");
                tooWide.AddRange(await page.EvaluateAsync<string[]>(findWide));
                if (Environment.GetEnvironmentVariable("WIBER_SCREENSHOTS") is { Length: > 0 } folder)
                {
                    await page.ScreenshotAsync(new() { Path = $"{folder}/{width}-{Array.IndexOf(addresses, address):00}.png", FullPage = true });
                }
            }
        }

        await Client.DeleteGroupAsync($"{Name}-jobs");
        Assert.True(tooWide.Count == 0, string.Join('\n', tooWide));
    }
}
