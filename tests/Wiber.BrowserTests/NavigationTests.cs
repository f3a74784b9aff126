using Microsoft.Playwright;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Gateway.Hosting;
using Wiber.Testing;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: every page loads, whichever page was open before. Method: clicks from each page to each other and back, on a cluster of its
/// own in which nothing changes, so that the gateway sends no feed twice.
/// </summary>
[Collection(Dashboards.Name)]
public sealed class NavigationTests(DashboardFixture fixture)
{
    /// <summary>Each page, with a text that needs its data.</summary>
    private static readonly Dictionary<string, string> Pages = new()
    {
        ["overview"] = "1 Waiting",
        ["queues"] = "invoices",
        ["schedules"] = "No schedules yet",
        ["search"] = "Find a job in any queue",
        ["cluster"] = "n1",
        ["messages"] = "Topic",
        ["topics"] = "news",
        ["dead"] = "There are no dead letters",
        ["groups"] = "No consumer groups yet",
        ["clients"] = "n1",
        ["logs"] = "[n1]",
        ["quotas"] = "no quotas",
        ["transactions"] = "No transaction is open",
        ["chat"] = "Chat",
        ["time"] = "n1",
        ["consensus"] = "n1",
    };

    [BrowserFact]
    public async Task Every_page_loads_from_every_other_while_nothing_changes()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        await cluster.Client.PublishAsync("news", OutgoingMessage.Text("hello"));
        await cluster.Client.CreateQueueAsync("invoices");
        await cluster.Client.StartJobsAsync("invoices", [OutgoingMessage.Text("4711")]);
        await using GatewayHost gateway = await GatewayHost.StartAsync(new GatewayOptions { Cluster = cluster.Config, Port = FreePorts.Pick(1)[0] });
        await using DashboardBrowser browser = fixture.Open(gateway.Address);
        IPage page = await browser.OpenAsync("overview");
        await Expect(page.Locator("#sections a")).ToHaveCountAsync(Pages.Count);

        foreach (string from in Pages.Keys)
        {
            // A page is created by its first visit, which only a new document repeats.
            await browser.GoAsync(page, from);
            await page.ReloadAsync();
            await ExpectLoadedAsync(page, from);
            foreach (string to in Pages.Keys.Where(each => each != from))
            {
                await ClickAsync(page, to);
                await ClickAsync(page, from);
            }
        }

        // A cluster without tokens rejects the request for quotas, which the browser logs.
        Assert.All(browser.Complaints, each => Assert.StartsWith("console: Failed to load resource", each, StringComparison.Ordinal));
    }

    private static async Task ClickAsync(IPage page, string section)
    {
        await page.Locator($"#sections a[href*='#{section}']").DispatchEventAsync("click");
        await ExpectLoadedAsync(page, section);
    }

    private static async Task ExpectLoadedAsync(IPage page, string section)
    {
        const string isLoaded = """
            ([id, text]) => {
              const section = document.querySelector(`#section-${id}:not([hidden])`);
              return section?.textContent.includes(text) && ![...section.querySelectorAll('.loading')].some(each => each.checkVisibility());
            }
            """;
        try
        {
            await page.WaitForFunctionAsync(isLoaded, new[] { section, Pages[section] });
        }
        catch (TimeoutException)
        {
            Assert.Fail($"{section} did not load \"{Pages[section]}\":\n{await page.Locator("main").InnerTextAsync()}");
        }
    }
}
