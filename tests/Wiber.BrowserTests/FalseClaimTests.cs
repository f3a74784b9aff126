using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Protocol.Processes;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>Goal: the page reports only what has happened. Method: actions and views on real nodes, compared with the cluster.</summary>
public sealed class FalseClaimTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private WiberClient Client => Cluster.Client;

    [BrowserFact]
    public async Task Clearing_the_maximum_message_size_restores_the_default()
    {
        await Client.CreateTopicAsync(new NewTopic { Topic = "narrow", MessageBytesMax = 1024 });
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("topics/narrow");
        await page.ClickButtonAsync("Settings");
        await page.GetByLabel("Maximum message size").FillAsync("");

        await page.ClickButtonAsync("Save");

        await page.Locator(".toast.done").WaitForAsync();
        Assert.Equal(1 << 20, (await Client.GetTopicAsync("narrow")).MessageBytesMax);
        await Expect(page.Locator(".toast.done")).ToContainTextAsync("messages of up to 1M");
    }

    [BrowserFact]
    public async Task Only_a_paused_schedule_is_offered_to_be_resumed()
    {
        await Client.CreateQueueAsync("unattended");
        await Client.CreateScheduleAsync("stuck", "* * * * * *", "unattended", "x", new() { SkipIfUnfinished = true });
        await Client.PublishAsync("vanishing", "x");
        await Client.CreateScheduleAsync("orphan", "0 2 29 2 *", "vanishing", "x");
        await Client.DeleteTopicAsync("vanishing");
        IPage page = await Browser.OpenAsync("overview");
        try
        {
            // A schedule is blocked after it has skipped its occurrences for a minute.
            await page.Locator("#section-overview .problem", new() { HasText = "Schedule: stuck" }).WaitForAsync(
                new() { Timeout = 60_000 + DashboardBrowser.PatienceMs });
            await page.Button("Resume schedule orphan").WaitForAsync();
            Assert.Equal(0, await page.Button("Resume schedule stuck").CountAsync());

            await page.ClickButtonAsync("Resume schedule orphan");
            await page.GetByText("resumed orphan").WaitForAsync();
        }
        finally
        {
            await Client.RemoveScheduleAsync("stuck");
            await Client.DeleteGroupAsync("unattended");
        }
    }

    [BrowserFact]
    public async Task A_heartbeat_has_no_invented_duration()
    {
        // Each end records only some of a run of equal heartbeats, and not the same ones.
        const string call = """
            m => {
              const beat = (at, outcome) => ({ at, outcome, from: 'n1', to: 'n2', kind: 'append_entries', term: 2, index: 7, entries: 0, count: 1 });
              const records = new Map([['n1', [beat(1000, 'sent'), beat(2000, 'sent')]], ['n2', [beat(1400, 'received'), beat(2400, 'received')]]]);
              return m.pair(records, 3000).map(each => `${each.receivedAt - (each.sentAt ?? each.receivedAt)} ms ${each.fate}`).join();
            }
            """;
        Assert.Equal("0 ms ,0 ms ", await CallAsync("consensus/pairing.js", call));
    }

    [BrowserFact]
    public async Task A_message_that_its_receiver_dropped_is_lost()
    {
        const string call = """
            m => {
              const vote = outcome => [{ at: 1000, outcome, from: 'n1', to: 'n2', kind: 'request_vote', term: 2, index: 7, entries: 0, count: 1 }];
              return m.pair(new Map([['n1', vote('sent')], ['n2', vote('dropped')]]), 1500).map(each => each.fate).join();
            }
            """;
        Assert.Equal("lost", await CallAsync("consensus/pairing.js", call));
    }

    [BrowserFact]
    public async Task A_log_that_is_followed_shows_its_end_when_it_scrolls_into_view()
    {
        string log = NodeFiles.ConsoleLog(Cluster.Address("n3").DataDirectory);
        await File.AppendAllLinesAsync(log, [.. Enumerable.Repeat($"a long line {new string('x', 150)}", 60), "the last line"]);
        IPage page = await Browser.OpenAsync("logs", new() { ViewportSize = new() { Width = 1280, Height = 720 } });
        ILocator pane = page.GetByRole(AriaRole.Log, new() { Name = "Log of n3" });
        await pane.GetByText("the last line").WaitForAsync(new() { State = WaitForSelectorState.Attached });

        // The third pane is below the others, and its end is off the screen. Its lines then wrap, which moves the end.
        await page.SetViewportSizeAsync(500, 720);
        int hiddenPixels = await pane.EvaluateAsync<int>("""
            async pane => {
              for (let i = 0; i < 40; i++) {
                scrollTo(0, i < 20 ? 0 : document.body.scrollHeight);
                await new Promise(requestAnimationFrame);
              }
              return Math.round(pane.scrollHeight - pane.scrollTop - pane.clientHeight);
            }
            """);
        Assert.InRange(hiddenPixels, 0, 2);
    }

    [BrowserFact]
    public async Task A_job_whose_response_was_lost_is_reported_as_started()
    {
        await Client.CreateQueueAsync("parcels");
        await Cluster.WaitForCatchUpAsync();
        IPage page = await Browser.OpenAsync("queues/parcels");
        await page.RouteAsync(
            "**/v1/queues/parcels/jobs",
            async route =>
            {
                await route.FetchAsync();
                await route.AbortAsync("connectionreset");
            },
            new() { Times = 1 });
        await page.GetByText("No job is unfinished.").WaitForAsync();
        await page.ClickButtonAsync("Start job");
        await page.GetByRole(AriaRole.Dialog).GetByLabel("Id", new() { Exact = true }).FillAsync("parcel-1");
        await page.ClickButtonAsync("Start");
        await Expect(page.Locator("dialog [role=alert]")).ToHaveTextAsync(new Regex("not responding"));

        await page.ClickButtonAsync("Start");

        await page.GetByText("job parcel-1 was already started").WaitForAsync();
        Assert.Single((await Client.GetJobsAsync("parcels")).Jobs);
        await Client.DeleteGroupAsync("parcels");
    }
}
