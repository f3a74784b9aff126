using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Wiber.Client.Api;
using static Microsoft.Playwright.Assertions;

namespace Wiber.BrowserTests;

/// <summary>
/// Goal: what somebody sees of a topic has an address, can be filtered by all that a message has, and sent again.
/// Method: a cluster, and pages used as people do, by mouse and by keys alone.
/// </summary>
public sealed class MessageViewTests(DashboardFixture fixture) : DashboardTests(fixture)
{
    private static readonly OutgoingMessage Order = OutgoingMessage.Json("""{"id": 12345678901234567890, "price": 1.10}"""u8.ToArray()) with
    {
        Key = "cust-7",
        Sender = "shop",
        Headers = new Dictionary<string, string> { ["trace"] = "7:f=3", ["tenant"] = "acme" },
    };

    [BrowserFact]
    public async Task Filters_place_and_open_message_survive_reload_back_and_a_link()
    {
        await FillAsync("linked", 120, i => OutgoingMessage.Text($"number {i}") with { Key = i % 2 == 0 ? "even" : "odd" });
        IPage page = await Browser.OpenAsync("messages");
        ILocator find = FormOf(page);
        await find.GetByLabel("Topic").FillAsync("linked");
        await find.GetByLabel("Key").FillAsync("even");
        await find.GetByRole(AriaRole.Button, new() { Name = "Find" }).ClickAsync();
        await Expect(RowsOf(page).First).ToContainTextAsync("number 118");
        await page.GetByRole(AriaRole.Button, new() { Name = "Older" }).ClickAsync();
        await Expect(RowsOf(page).First).ToContainTextAsync("number 18");
        await RowsOf(page).Nth(1).ClickAsync();
        ILocator dialog = page.GetByRole(AriaRole.Dialog, new() { Name = "linked/0 @ 16" });
        await Expect(dialog).ToContainTextAsync("number 16");

        await page.ReloadAsync();
        await Expect(dialog).ToContainTextAsync("number 16");
        IPage colleague = await Browser.NewPageAsync();
        await colleague.GotoAsync(page.Url);
        await Expect(colleague.GetByRole(AriaRole.Dialog, new() { Name = "linked/0 @ 16" })).ToContainTextAsync("number 16");
        await Expect(FormOf(colleague).GetByLabel("Key")).ToHaveValueAsync("even");

        await page.GoBackAsync();
        await Expect(dialog).ToHaveCountAsync(0);
        await Expect(RowsOf(page).First).ToContainTextAsync("number 18");
        await page.GoBackAsync();
        await Expect(RowsOf(page).First).ToContainTextAsync("number 118");

        // Another section, and here again: everything is as it was left.
        await page.GetByRole(AriaRole.Link, new() { Name = "Groups" }).ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "Messages" }).ClickAsync();
        await Expect(RowsOf(page).First).ToContainTextAsync("number 118");
        await Expect(FormOf(page).GetByLabel("Key")).ToHaveValueAsync("even");
    }

    [BrowserFact]
    public async Task A_filter_is_saved_and_used_again()
    {
        await Cluster.Client.PublishAsync("saved", [Order, OutgoingMessage.Text("other")]);
        IPage page = await Browser.OpenAsync("messages");
        await FormOf(page).GetByLabel("Topic").FillAsync("saved");
        await FormOf(page).GetByLabel("Header").FillAsync("trace:7:f=3");
        await FormOf(page).GetByRole(AriaRole.Button, new() { Name = "Find" }).ClickAsync();
        await Expect(RowsOf(page)).ToHaveCountAsync(1);
        await page.GetByRole(AriaRole.Button, new() { Name = "Saved filters" }).ClickAsync();
        await page.GetByLabel("Save the current filter as").FillAsync("one trace");
        await page.GetByRole(AriaRole.Button, new() { Name = "Save", Exact = true }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Close", Exact = true }).ClickAsync();
        await FormOf(page).GetByRole(AriaRole.Button, new() { Name = "Clear filter" }).ClickAsync();
        await Expect(RowsOf(page)).ToHaveCountAsync(2);

        await page.GetByRole(AriaRole.Button, new() { Name = "Saved filters" }).ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "one trace" }).ClickAsync();
        await Expect(RowsOf(page)).ToHaveCountAsync(1);
        await Expect(FormOf(page).GetByLabel("Header")).ToHaveValueAsync("trace:7:f=3");
    }

    [BrowserTheory]
    [InlineData("Key", "cust-7")]
    [InlineData("Id", "order-1")]
    [InlineData("Header", "trace:7:f=3")]
    [InlineData("Sender", "shop")]
    public async Task Messages_are_found_by_what_they_have_also_while_they_come(string label, string value)
    {
        string topic = $"by-{label.ToLowerInvariant()}";
        await Cluster.Client.PublishAsync(topic, [OutgoingMessage.Text("before"), Order with { Id = "order-1" }, OutgoingMessage.Text("behind")]);
        IPage page = await Browser.OpenAsync("messages");
        await FormOf(page).GetByLabel("Topic").FillAsync(topic);
        await FormOf(page).GetByLabel(label).FillAsync(value);
        await FormOf(page).GetByRole(AriaRole.Button, new() { Name = "Find" }).ClickAsync();
        await Expect(RowsOf(page)).ToHaveCountAsync(1);
        await Expect(RowsOf(page)).ToContainTextAsync("cust-7");
        await Expect(RowsOf(page).Locator(".headers")).ToContainTextAsync("trace 7:f=3");

        await FormOf(page).GetByLabel("Live").CheckAsync();
        await page.GetByText("Live: waiting").WaitForAsync();
        await Cluster.Client.PublishAsync(topic, [OutgoingMessage.Text("passed over"), Order with { Id = "order-2" }]);
        if (label != "Id")
        {
            await Expect(RowsOf(page)).ToHaveCountAsync(2);
            await Expect(RowsOf(page).First).ToContainTextAsync("1.10");
        }
    }

    [BrowserFact]
    public async Task Live_messages_do_not_run_away_from_who_points_at_one()
    {
        await Cluster.Client.PublishAsync("held", OutgoingMessage.Text("one"));
        IPage page = await Browser.OpenAsync("messages/held?live=true");
        await page.GetByText("Live: waiting").WaitForAsync();
        await RowsOf(page).First.HoverAsync();
        await Cluster.Client.PublishAsync("held", OutgoingMessage.Text("two"));
        await page.GetByText("1 received, 0.5/s; paused while a message has the pointer or focus").WaitForAsync();
        await Expect(RowsOf(page)).ToHaveTextAsync([new Regex("one")]);

        await page.GetByRole(AriaRole.Heading, new() { Name = "Messages", Level = 2 }).HoverAsync();
        await Expect(RowsOf(page)).ToHaveTextAsync([new Regex("two"), new Regex("one")]);
    }

    [BrowserFact]
    public async Task Reading_begins_at_an_offset_in_all_partitions()
    {
        await Cluster.Client.CreateTopicAsync(new NewTopic { Topic = "spread", Partitions = 2 });
        foreach (int partition in (int[])[0, 1])
        {
            await Cluster.Client.PublishAsync(
                "spread", [.. Enumerable.Range(0, 3).Select(i => OutgoingMessage.Text($"{partition} at {i}"))], partition: partition);
        }

        IPage page = await Browser.OpenAsync("messages/spread?offset=2");
        await Expect(RowsOf(page).Locator(".payload")).ToHaveTextAsync(["0 at 2", "1 at 2"]);
        await Expect(RowsOf(page).Locator(".partition")).ToHaveTextAsync(["0", "1"]);
    }

    [BrowserFact]
    public async Task A_page_of_messages_of_a_megabyte_is_light_and_one_is_loaded_when_it_is_asked_for()
    {
        byte[] payload = JsonSerializer.SerializeToUtf8Bytes(new { rows = Enumerable.Range(0, 60_000).Select(i => $"row {i}"), last = "the end" });
        await FillAsync("large", 12, _ => OutgoingMessage.Json(payload));
        IPage page = await Browser.NewPageAsync();
        var bodies = new ConcurrentQueue<Task<byte[]>>();
        page.Response += (_, response) =>
        {
            if (response.Url.Contains("/v1/topics/large", StringComparison.Ordinal))
            {
                bodies.Enqueue(response.BodyAsync());
            }
        };
        await Browser.GoAsync(page, "messages/large");
        await Expect(RowsOf(page)).ToHaveCountAsync(12);
        Assert.InRange((await Task.WhenAll(bodies)).Sum(body => body.Length), 1, 50_000);

        await RowsOf(page).First.ClickAsync();
        ILocator dialog = page.GetByRole(AriaRole.Dialog);
        await dialog.GetByRole(AriaRole.Button, new() { NameRegex = new Regex("^Load all") }).ClickAsync();
        await Expect(dialog.Locator(".json")).ToContainTextAsync("\"last\": \"the end\"");
        await dialog.GetByText("\"rows\":").ClickAsync();
        await Expect(dialog.Locator(".json")).ToContainTextAsync("\"row 99\"");
    }

    [BrowserFact]
    public async Task A_message_is_sent_again_as_it_was_and_changed()
    {
        await Cluster.Client.PublishAsync("again", Order);
        IPage page = await Browser.OpenAsync("messages/again?open=0@0");
        await page.GetByRole(AriaRole.Button, new() { Name = "Send again" }).ClickAsync();
        ILocator write = page.GetByRole(AriaRole.Form, new() { Name = "Message to publish" });
        await Expect(write.GetByLabel("Topic")).ToHaveValueAsync("again");
        await write.GetByRole(AriaRole.Button, new() { Name = "Publish" }).ClickAsync();
        await Expect(RowsOf(page)).ToHaveCountAsync(2);

        FetchAnswer stored = await Cluster.Client.FetchAsync("again", FetchStart.Earliest, consistency: ReadConsistency.Linearizable);
        Message copy = stored.Messages[1];
        Assert.Equal(stored.Messages[0].GetText(), copy.GetText());
        Assert.Equal(("cust-7", "shop", "application/json"), (copy.Key, copy.Sender, copy.ContentType));
        Assert.Equal(Order.Headers!, copy.Headers!);

        // What the filter hides is said to be stored.
        await FormOf(page).GetByLabel("Key").FillAsync("cust-7");
        await FormOf(page).GetByRole(AriaRole.Button, new() { Name = "Find" }).ClickAsync();
        await write.GetByLabel("Payload", new() { Exact = true }).FillAsync("{}");
        await write.GetByLabel("Key").FillAsync("another");
        await write.GetByRole(AriaRole.Button, new() { Name = "Publish" }).ClickAsync();
        await Expect(page.Locator(".notice:visible")).ToContainTextAsync("the filter hides it: key cust-7");
        await page.GetByRole(AriaRole.Button, new() { Name = "Show it" }).ClickAsync();
        await page.GetByRole(AriaRole.Dialog, new() { Name = "again/0 @ 2" }).WaitForAsync();
    }

    [BrowserFact]
    public async Task A_message_is_found_opened_and_closed_by_keys_alone()
    {
        await Cluster.Client.PublishAsync("keys", [OutgoingMessage.Text("one"), OutgoingMessage.Text("two")]);
        IPage page = await Browser.OpenAsync("messages/keys");
        await Expect(RowsOf(page)).ToHaveCountAsync(2);
        await page.Locator(".row-open").First.FocusAsync();
        await page.Keyboard.PressAsync("ArrowDown");
        await page.Keyboard.PressAsync("Enter");
        ILocator dialog = page.GetByRole(AriaRole.Dialog, new() { Name = "keys/0 @ 0" });
        await Expect(dialog).ToContainTextAsync("one");
        await page.Keyboard.PressAsync("ArrowLeft");
        await Expect(page.GetByRole(AriaRole.Dialog, new() { Name = "keys/0 @ 1" })).ToContainTextAsync("two");
        await page.Keyboard.PressAsync("ArrowRight");
        await Expect(dialog).ToContainTextAsync("one");
        await page.Keyboard.PressAsync("Escape");
        await Expect(dialog).ToHaveCountAsync(0);
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Message 0 of partition 0" })).ToBeFocusedAsync();

        await page.Keyboard.PressAsync("n");
        await page.Keyboard.TypeAsync("by hand");
        ILocator write = page.GetByRole(AriaRole.Form, new() { Name = "Message to publish" });
        await Expect(write.GetByLabel("Topic")).ToHaveValueAsync("keys");
        await write.GetByRole(AriaRole.Button, new() { Name = "Publish" }).PressAsync("Enter");
        await Expect(RowsOf(page).First).ToContainTextAsync("by hand");
    }

    [BrowserTheory]
    [InlineData("n", "#messages/closed-n")]
    [InlineData("q", "#queues")]
    public async Task A_shortcut_works_immediately_after_a_message_is_closed(string key, string address)
    {
        await Cluster.Client.PublishAsync($"closed-{key}", OutgoingMessage.Text("one"));
        IPage page = await Browser.OpenAsync($"messages/closed-{key}");
        await RowsOf(page).ClickAsync();
        ILocator dialog = page.GetByRole(AriaRole.Dialog);

        // The key arrives in the task that clicks Close, before any asynchronous event or navigation.
        string state = await dialog.EvaluateAsync<string>(
            """
            (dialog, key) => {
              dialog.querySelector('.dialog-buttons').lastElementChild.click();
              document.body.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));
              return `${location.hash}, ${document.querySelectorAll('dialog[open]').length} dialogs`;
            }
            """,
            key);
        Assert.Equal($"{address}, 0 dialogs", state);

        // Each step is in the history, so none was undone.
        if (key == "q")
        {
            await page.GoBackAsync();
        }

        await page.GoBackAsync();
        await Expect(dialog).ToContainTextAsync("one");
    }

    [BrowserFact]
    public async Task Escape_removes_a_message_from_the_address_before_its_dialog_closes()
    {
        await Cluster.Client.PublishAsync("escaped", OutgoingMessage.Text("one"));
        IPage page = await Browser.OpenAsync("messages/escaped");
        await RowsOf(page).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).EvaluateAsync("dialog => dialog.addEventListener('cancel', () => window.address = location.hash)");

        await page.Keyboard.PressAsync("Escape");

        Assert.Equal("#messages/escaped", await page.EvaluateAsync<string>("window.address"));
    }

    [BrowserFact]
    public async Task A_published_message_is_listed_although_another_was_opened_before_the_response()
    {
        await Cluster.Client.PublishAsync("overtaken", OutgoingMessage.Text("one"));
        IPage page = await Browser.OpenAsync("messages/overtaken");
        var publish = new TaskCompletionSource<IRoute>();
        await page.RouteAsync("**/v1/topics/overtaken/messages", publish.SetResult);
        ILocator write = await DashboardBrowser.OpenWriteAsync(page);
        await write.GetByLabel("Payload", new() { Exact = true }).FillAsync("two");
        await write.GetByRole(AriaRole.Button, new() { Name = "Publish" }).ClickAsync();

        await RowsOf(page).ClickAsync();
        await page.GetByRole(AriaRole.Dialog).WaitForAsync();
        await (await publish.Task.WaitAsync(TimeSpan.FromMilliseconds(DashboardBrowser.PatienceMs))).ContinueAsync();

        await Expect(RowsOf(page).Locator(".payload")).ToHaveTextAsync(["two", "one"]);
    }

    [BrowserTheory]
    [InlineData(390)]
    [InlineData(768)]
    [InlineData(1440)]
    public async Task Everyone_can_use_it_on_every_screen(int width)
    {
        string topic = $"everyone-{width}";
        await Cluster.Client.PublishAsync(topic, [Order, OutgoingMessage.Text(new string('x', 500)) with { Recipient = "bo" }]);
        IPage page = await Browser.OpenAsync(
            $"messages/{topic}", new BrowserNewContextOptions { ViewportSize = new() { Width = width, Height = 800 } });
        await Expect(RowsOf(page)).ToHaveCountAsync(2);

        // The payload has the room: most of the width, whatever stands beside it.
        double share = await RowsOf(page).First.Locator(".payload").EvaluateAsync<double>(
            "each => each.clientWidth / each.closest('tr').clientWidth");
        Assert.True(share > (width < 1000 ? 0.9 : 0.5), $"the payload has {share:P0} of the width");

        // The dialogs have the same colours at every width, and SectionTests checks those of a narrow list.
        bool checksContrast = width > 1000;
        await AxeCheck.PassAsync(page, "the list", checksContrast);

        await page.GetByRole(AriaRole.Button, new() { Name = "New message", Exact = true }).ClickAsync();
        await AxeCheck.PassAsync(page, "the form", checksContrast);
        await RowsOf(page).Last.ClickAsync();
        await page.Locator(".json-number").First.WaitForAsync();
        await AxeCheck.PassAsync(page, "a message", checksContrast);
        await page.GetByRole(AriaRole.Button, new() { Name = "As command" }).Last.ClickAsync();
        await page.GetByText("Get-WiberMessage").WaitForAsync();
        await AxeCheck.PassAsync(page, "commands", checksContrast);
    }

    private static ILocator FormOf(IPage page) => page.GetByRole(AriaRole.Form, new() { Name = "Message filter" });

    private static ILocator RowsOf(IPage page) => page.Locator(".messages tbody tr");

    /// <summary>One after the other, so that no request is larger than a node takes.</summary>
    private async Task FillAsync(string topic, int count, Func<int, OutgoingMessage> make)
    {
        foreach (OutgoingMessage[] part in Enumerable.Range(0, count).Select(make).Chunk(count > 100 ? 100 : 1))
        {
            await Cluster.Client.PublishAsync(topic, part);
        }
    }
}
