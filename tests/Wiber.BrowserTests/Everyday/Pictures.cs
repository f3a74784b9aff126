using Microsoft.Playwright;
using Wiber.Client.Api;

namespace Wiber.BrowserTests.Everyday;

/// <summary>Takes the pictures of docs/guides/gateway.md, each of today's page.</summary>
internal static class Pictures
{
    /// <summary>Until then the charts have nothing to show.</summary>
    private static readonly TimeSpan Past = TimeSpan.FromSeconds(100);

    private static readonly TimeSpan Watched = TimeSpan.FromSeconds(4);

    private static readonly ViewportSize Desk = new() { Width = 1440, Height = 900 };

    public static async Task<int> TakeAsync(string folder, string target)
    {
        await using EverydayCluster cluster = await EverydayCluster.StartAsync(folder);
        await using RunningBrowser running = await RunningBrowser.StartAsync();
        await using DashboardBrowser browser = running.Open(cluster.Address);
        await Task.Delay(Past);
        await TakeAsync("gateway-cluster.png", "cluster", new() { ViewportSize = Desk });
        await TakeAsync("gateway-messages.png", $"messages/{EverydayCluster.Orders}", new() { ViewportSize = new() { Width = 1280, Height = 720 } });
        await TakeAsync("gateway-dark.png", "overview", new() { ViewportSize = Desk, ColorScheme = ColorScheme.Dark });
        if ((await cluster.Client.GetGroupsAsync()).All(group => group.Group != "import"))
        {
            await FailingQueue.CreateAsync(cluster.Client, "import", "rows");
        }

        await cluster.Client.CreateScheduleAsync("nightly-import", "0 2 * * *", "rows", "start", new() { TimeZone = "Europe/Berlin" });
        await TakeAsync("gateway.png", "overview", new() { ViewportSize = Desk });
        await TakeAsync("gateway-phone.png", "overview", new()
        {
            ViewportSize = new() { Width = 390, Height = 844 },
            DeviceScaleFactor = 2,
            IsMobile = true,
        });
        await TakeAsync("gateway-schedules.png", "schedules", new() { ViewportSize = new() { Width = 1440, Height = 560 } });
        await TakeAsync("gateway-jobs.png", "queues/import", new() { ViewportSize = Desk });
        ClusterStatus status = await cluster.Client.GetClusterStatusAsync();
        Uri leader = cluster.AddressOf(status.Leader!);
        await TakeAsync("gateway-consensus.png", "consensus", new() { ViewportSize = Desk }, isWhole: true, () => cluster.Client.IsolateAsync(leader));
        await cluster.Client.HealAsync(leader);
        return browser.Complaints.Count;

        async Task TakeAsync(
            string name, string address, BrowserNewContextOptions options, bool isWhole = false, Func<Task>? meanwhile = null)
        {
            IPage page = await browser.NewPageAsync(options);
            await cluster.LogInAsync(page);
            await browser.GoAsync(page, address);
            await page.Locator(".section .panel-content:visible").First.WaitForAsync();
            await Task.Delay(Watched);
            if (meanwhile is not null)
            {
                await meanwhile();
                await Task.Delay(Watched);
            }

            await page.ScreenshotAsync(new() { Path = Path.Combine(target, name), FullPage = isWhole });
            await page.Context.CloseAsync();
        }
    }
}
