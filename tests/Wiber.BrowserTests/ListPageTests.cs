using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: the lists of schedules and transactions show their rows and act on them. Method: a schedule on real nodes, seen from another
/// time zone; a stubbed transaction, because a real one needs a Kafka client.
/// </summary>
public sealed class ListPageTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    [BrowserFact]
    public async Task A_schedule_shows_times_in_the_browsers_zone_and_is_run_paused_and_resumed()
    {
        await Cluster.Client.CreateScheduleAsync("leap", "30 2 29 2 *", "leaps", "jump", new() { TimeZone = "Asia/Tokyo" });
        IPage page = await Browser.OpenAsync("schedules?filter=leap", new() { TimezoneId = "America/Lima" });
        ILocator row = page.Locator("#section-schedules tbody tr");
        await Expect(row).ToContainTextAsync("-02-28 12:30:00");
        await Expect(row.GetByRole(AriaRole.Link)).ToHaveTextAsync("topic leaps");
        await AxeCheck.PassOnDeskAndPhoneAsync(page, "schedules");

        await row.GetByText("Run now").ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Run now" }).ClickAsync();
        await page.GetByText("ran leap").WaitForAsync();
        await row.GetByLabel("Pause leap").ClickAsync();
        await Expect(row.Locator(".status")).ToHaveTextAsync("paused");
        await row.GetByLabel("Resume leap").ClickAsync();
        await Expect(row.Locator(".status")).ToHaveTextAsync("active");
        await Cluster.WaitForCatchUpAsync();
        await row.GetByRole(AriaRole.Link).ClickAsync();
        await Expect(page.Locator(".messages .payload")).ToHaveTextAsync(["jump"]);

        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task A_transaction_is_aborted_by_its_number()
    {
        const string open = """
            {"transactions": [{"transactionalId": "billing-1", "number": 7, "started": "2026-01-31T12:00:00Z", "timeoutMs": 60000,
              "partitions": [{"topic": "bills", "partition": 0}], "groups": []}]}
            """;
        IPage page = await Browser.OpenAsync("transactions");
        await page.GetByText("No transaction is open.").WaitForAsync();
        await page.RouteAsync("**/v1/transactions", route => route.FulfillAsync(new() { Body = open }));

        await page.GetByLabel("Abort billing-1").ClickAsync();
        IRequest request = await page.RunAndWaitForRequestAsync(() => page.Locator("dialog .danger").ClickAsync(), "**/v1/transactions/7");

        Assert.Equal("DELETE", request.Method);
    }
}
