using Microsoft.Playwright;
using Wiber.Client.Api;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: topics are looked after from the page, also two hundred of them, and a page that is only watched costs little. Method: the
/// buttons and keys of the section against real nodes, and what goes over the page's connection.
/// </summary>
public sealed class TopicPageTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private const int TopicCount = 200;
    private const int BytesPerSecondMax = 100_000;

    [BrowserFact]
    public async Task A_topic_is_made_changed_emptied_and_deleted_with_keys_alone()
    {
        IPage page = await Browser.OpenAsync("topics");
        await PressAsync(page, page.GetByRole(AriaRole.Button, new() { Name = "New topic" }));
        ILocator dialog = page.GetByRole(AriaRole.Dialog);
        await Expect(dialog.GetByLabel("Name")).ToBeFocusedAsync();
        await page.Keyboard.TypeAsync("invoices");
        await page.Keyboard.PressAsync("Tab");
        await page.Keyboard.TypeAsync("3");
        await page.Keyboard.PressAsync("Tab");
        await page.Keyboard.TypeAsync("soon");
        await page.Keyboard.PressAsync("Enter");
        await Expect(dialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("“soon” is not valid");
        await dialog.GetByLabel("Retention time").PressAsync("Control+a");
        await page.Keyboard.TypeAsync("7d");
        await page.Keyboard.PressAsync("Enter");

        ILocator section = page.Locator("#section-topics");
        await section.GetByRole(AriaRole.Heading, new() { Name = "invoices" }).WaitForAsync();
        await Expect(section.Locator(".about")).ToContainTextAsync("7d");
        TopicDescription made = await Cluster.Client.GetTopicAsync("invoices");
        Assert.Equal((3, 604_800_000L), (made.Partitions.Count, made.RetentionMs));

        await PressAsync(page, section.GetByRole(AriaRole.Button, new() { Name = "Settings" }));
        await Expect(dialog.GetByLabel("Retention time")).ToHaveValueAsync("7d");
        await dialog.GetByLabel("Retained messages per partition").FillAsync("1000");
        await page.Keyboard.PressAsync("Enter");
        await Expect(section.Locator(".about")).ToContainTextAsync("1,000 messages per partition");

        await Cluster.Client.PublishAsync("invoices", [OutgoingMessage.Text("one"), OutgoingMessage.Text("two")]);
        await Expect(section.Locator(".about dd").First).ToHaveTextAsync("2");
        foreach ((string cleanup, string text) in ((string, string)[])[("compact", "latest per key"), ("finished", "until finished")])
        {
            await PressAsync(page, section.GetByRole(AriaRole.Button, new() { Name = "Settings" }));
            await dialog.GetByLabel("Cleanup").SelectOptionAsync(cleanup);
            await PressAsync(page, dialog.GetByRole(AriaRole.Button, new() { Name = "Save" }));
            await Expect(section.Locator(".about")).ToContainTextAsync(text);
        }

        await PressAsync(page, section.GetByRole(AriaRole.Button, new() { Name = "Empty" }));
        await PressAsync(page, dialog.GetByRole(AriaRole.Button, new() { Name = "Delete all messages" }));
        await Expect(section.Locator(".about dd").First).ToHaveTextAsync("0");
        TopicDescription emptied = await Cluster.Client.GetTopicAsync("invoices");
        Assert.Equal((0, 2), (emptied.MessageCount, emptied.Partitions.Sum(partition => partition.EndOffset)));

        await PressAsync(page, section.GetByRole(AriaRole.Button, new() { Name = "Delete" }));
        await PressAsync(page, dialog.GetByRole(AriaRole.Button, new() { Name = "Delete topic" }));
        await section.GetByRole(AriaRole.Heading, new() { Name = "Topics", Exact = true, Level = 2 }).WaitForAsync();
        await Assert.ThrowsAsync<WiberApiException>(() => Cluster.Client.GetTopicAsync("invoices"));

        // The browser logs the gateway's rejection of "soon".
        Assert.Contains("status of 422", Assert.Single(Browser.Complaints), StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task Two_hundred_topics_are_filtered_sorted_and_watched_for_little()
    {
        await Task.WhenAll(Enumerable.Range(0, TopicCount).Select(i => Cluster.Client.PublishAsync($"many.{i}", OutgoingMessage.Text("x"))));
        IPage page = await Browser.NewPageAsync();
        long bytes = 0;
        page.WebSocket += (_, socket) => socket.FrameReceived += (_, frame) => Interlocked.Add(ref bytes, frame.Text?.Length ?? 0);
        await Browser.GoAsync(page, "topics");
        ILocator rows = page.Locator("#section-topics tbody tr");
        await rows.Nth(TopicCount - 1).WaitForAsync();

        // Something comes all the time, so that the list is sent again and again.
        var watched = TimeSpan.FromSeconds(4);
        Interlocked.Exchange(ref bytes, 0);
        using (var ending = new CancellationTokenSource(watched))
        {
            for (int i = 0; !ending.IsCancellationRequested; i = (i + 1) % TopicCount)
            {
                await Cluster.Client.PublishAsync($"many.{i}", OutgoingMessage.Text("more"));
            }
        }

        Assert.InRange(Interlocked.Read(ref bytes) / watched.TotalSeconds, 1, BytesPerSecondMax);

        await Cluster.Client.PublishAsync("many.77", [.. Enumerable.Range(0, 500).Select(i => OutgoingMessage.Text($"{i}"))]);
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "many.77" })).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Messages" }).ClickAsync();
        await Expect(rows.First).ToContainTextAsync("many.77");
        await page.Keyboard.PressAsync("/");
        await page.Keyboard.TypeAsync("many.19");
        await Expect(rows).ToHaveCountAsync(11);
        await page.GetByRole(AriaRole.Link, new() { Name = "many.199" }).ClickAsync();
        await page.GetByRole(AriaRole.Heading, new() { Name = "many.199" }).WaitForAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Topics", Exact = true }).ClickAsync();
        await Expect(rows.First).ToBeVisibleAsync();
    }

    /// <summary>Goes to a button as keys do, and presses it.</summary>
    private static async Task PressAsync(IPage page, ILocator button)
    {
        await button.FocusAsync();
        await page.Keyboard.PressAsync("Enter");
    }
}
