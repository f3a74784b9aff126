using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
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
        await client.LeaseAsync(Queue, "w1", request with { Attempts = 1, Failed = [Failure(0)] });
        await client.LeaseAsync(Queue, "w1", request with
        {
            Failed = [Failure(1), Failure(2)],
            Acknowledged = [new JobRange { Topic = Topic, Partition = 0, Offset = 6 }],
        });

        IPage page = await Browser.OpenAsync($"groups?filter={Queue}");
        ILocator row = page.Locator("#section-groups .sorted tbody tr");
        await Expect(row.Locator(".jobs")).ToHaveTextAsync(["4", "3", "2", "1"]);
        await row.GetByRole(AriaRole.Link).ClickAsync();
        ILocator queue = page.GetByRole(AriaRole.Region, new() { Name = Queue });
        await Expect(queue.Locator(".about").Last).ToHaveTextAsync("Waiting4Running3Retrying2Dead1");
        await Expect(queue.Locator(".about").First).ToContainTextAsync(
            new Regex(@"Oldest unfinished jobframes/0 @ 1, \d+ \w+ old"));

        await queue.GetByRole(AriaRole.Button, new() { Name = "Pause" }).ClickAsync();
        await queue.GetByText("paused: members get no new jobs").WaitForAsync();
        Assert.True((await client.GetGroupAsync(Queue)).Paused);
        await AxeCheck.PassAsync(page, "a paused queue");
        await page.GoBackAsync();
        await row.GetByText("paused").WaitForAsync();
        await page.GoForwardAsync();

        await queue.GetByRole(AriaRole.Button, new() { Name = "Resume" }).ClickAsync();
        await queue.GetByText("stable").WaitForAsync();
        Assert.False((await client.GetGroupAsync(Queue)).Paused);

        await queue.GetByRole(AriaRole.Link, new() { Name = "frames/0 @ 1" }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByText("frame 1").WaitForAsync();
        Assert.Empty(Browser.Complaints);
    }

    private static JobFailure Failure(long offset) =>
        new() { Topic = Topic, Partition = 0, Offset = offset, Reason = "no light" };
}
