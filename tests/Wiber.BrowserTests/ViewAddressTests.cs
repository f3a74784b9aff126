using Microsoft.Playwright;
using Wiber.Client.Api;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: whatever somebody looks at has an address. Method: lists that are filtered and sorted, charts, a conversation and a message
/// over another section; then reload, back, and the same address in another browser.
/// </summary>
public sealed class ViewAddressTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    [BrowserFact]
    public async Task A_list_is_filtered_and_sorted_as_it_was_left()
    {
        await Cluster.Client.PublishAsync("sorted.few", OutgoingMessage.Text("one"));
        await Cluster.Client.PublishAsync("sorted.many", [OutgoingMessage.Text("one"), OutgoingMessage.Text("two")]);
        IPage page = await Browser.OpenAsync("topics");
        ILocator names = page.Locator("#section-topics tbody .name");
        await page.GetByLabel("Filter the topics").FillAsync("sorted.");
        await page.GetByRole(AriaRole.Button, new() { Name = "Messages", Exact = true }).ClickAsync();
        await Expect(names).ToHaveTextAsync(["sorted.many", "sorted.few"]);

        await page.ReloadAsync();
        await Expect(names).ToHaveTextAsync(["sorted.many", "sorted.few"]);
        IPage colleague = await Browser.NewPageAsync();
        await colleague.GotoAsync(page.Url);
        await Expect(colleague.Locator("#section-topics tbody .name")).ToHaveTextAsync(["sorted.many", "sorted.few"]);

        // From a topic both ways lead to the list as it was.
        await names.GetByText("sorted.few").ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "All topics" }).ClickAsync();
        await Expect(names).ToHaveTextAsync(["sorted.many", "sorted.few"]);
        await page.GoBackAsync();
        await page.GoBackAsync();
        await Expect(page.GetByLabel("Filter the topics")).ToHaveValueAsync("sorted.");
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task Charts_logs_and_a_conversation_are_found_again()
    {
        IPage page = await Browser.OpenAsync("cluster");
        await page.GetByLabel("Time range").First.SelectOptionAsync("21600000");
        await page.ReloadAsync();
        await Expect(page.GetByLabel("Time range").First).ToHaveValueAsync("21600000");

        await Browser.GoAsync(page, "logs?n1=STATE");
        ILocator log = page.GetByRole(AriaRole.Log, new() { Name = "Log of n1" });
        await Expect(log.GetByText("STATE ->").First).ToBeVisibleAsync();
        await Expect(log.GetByText("[n1] API")).ToHaveCountAsync(0);

        await Cluster.Client.PublishAsync("water-cooler", OutgoingMessage.Text("hello"));
        await Browser.GoAsync(page, "chat/water-cooler");
        await Expect(page.Locator(".said p")).ToHaveTextAsync(["hello"]);
        await Expect(page.GetByLabel("Conversation", new() { Exact = true }).First).ToHaveValueAsync("water-cooler");
        Assert.Empty(Browser.Complaints);
    }

    [BrowserFact]
    public async Task A_message_stays_open_over_the_section_in_which_it_was_opened()
    {
        await Cluster.Client.PublishAsync("delivered", OutgoingMessage.Text("at the door"));
        IPage page = await Browser.OpenAsync();
        await page.Locator(".delivery").GetByText("at the door").ClickAsync();
        ILocator dialog = page.GetByRole(AriaRole.Dialog, new() { Name = "delivered/0 @ 0" });
        await Expect(dialog).ToContainTextAsync("at the door");
        await page.ReloadAsync();
        await Expect(dialog).ToContainTextAsync("at the door");

        await page.GoBackAsync();
        await Expect(dialog).ToHaveCountAsync(0);
        await Expect(page).ToHaveTitleAsync("Cluster – Wiber");
        await page.GoForwardAsync();
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Close" }).ClickAsync();
        await Expect(dialog).ToHaveCountAsync(0);
        Assert.DoesNotContain("message=", page.Url, StringComparison.Ordinal);
        Assert.Empty(Browser.Complaints);
    }
}
