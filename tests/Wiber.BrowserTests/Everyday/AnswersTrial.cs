using System.Globalization;
using System.Text;
using Microsoft.Playwright;

namespace Wiber.BrowserTests.Everyday;

/// <summary>Does everything that a person can do on the page, over a link of 20 Mbit/s, and prints how long each answer takes.</summary>
internal sealed class AnswersTrial
{
    private const float PatienceMs = 20_000;

    private readonly IPage _page;
    private readonly PageMeter _meter;

    private AnswersTrial(IPage page, PageMeter meter)
    {
        _page = page;
        _meter = meter;
    }

    private ILocator Section => _page.Locator(".section:not([hidden])");

    private ILocator Dialog => _page.GetByRole(AriaRole.Dialog).Last;

    private ILocator Rows => Section.Locator("tbody tr:visible");

    /// <summary>A search tells how far it is, and then what it found.</summary>
    private ILocator Found => _page.Locator(".browse-status:not(:empty), .browser .state.empty:not([hidden])");

    private ILocator AllFound => _page.Locator(".browse-status", new() { HasText = "first" }).Or(_page.Locator(".browser .state.empty:not([hidden])"));

    public static async Task<int> RunAsync(string folder)
    {
        await using EverydayCluster cluster = await EverydayCluster.StartAsync(folder);
        await using RunningBrowser running = await RunningBrowser.StartAsync();
        await using DashboardBrowser browser = running.Open(cluster.Address);
        IPage page = await browser.NewPageAsync(new() { ViewportSize = new() { Width = 1440, Height = 900 } });
        page.SetDefaultTimeout(PatienceMs);

        await cluster.LogInAsync(page);
        PageMeter meter = await PageMeter.StartAsync(page);
        PageMeter.Begin();
        await meter.TimeAsync("open the page", () => browser.GoAsync(page, "cluster"), page.Locator(".node[data-role=leader]"));
        var trial = new AnswersTrial(page, meter);
        foreach (Func<Task> part in (Func<Task>[])
        [
            trial.ClusterAsync, trial.MessagesAsync, trial.LargeMessagesAsync, trial.WritingAsync, trial.TopicsAsync,
            trial.DeadLettersAsync, trial.GroupsAsync, trial.SmallSectionsAsync, trial.NodesAsync,
        ])
        {
            await meter.TryAsync(part);
        }

        await meter.TimeAsync("open the page again", () => page.ReloadAsync(), page.Locator(".node[data-role=leader]"));
        meter.End();
        foreach (string complaint in browser.Complaints)
        {
            Console.WriteLine($"the page complains: {complaint}");
        }

        return meter.Failures.Count + browser.Complaints.Count == 0 ? 0 : 1;
    }

    private async Task ClusterAsync()
    {
        await _meter.WatchAsync("Cluster");
        ILocator span = Section.GetByLabel("Time range").First;
        await _meter.TimeAsync("charts of an hour", () => span.SelectOptionAsync("3600000"), Section.Locator(".plot .tick", new() { HasText = "−1 h" }));
        await _meter.TimeAsync("charts of 6 hours", () => span.SelectOptionAsync("21600000"), Section.Locator(".plot .tick", new() { HasText = "−6 h" }));
        await _meter.TimeAsync("open a delivery", () => Section.Locator(".delivery").First.ClickAsync(), Dialog.Locator(".payload-whole"));
        await CloseAsync();
    }

    private async Task MessagesAsync()
    {
        await OpenAsync("Messages", Found);
        await _meter.WatchAsync("Messages");
        await _meter.TimeAsync("older messages", () => PressAsync("Older"), Found, AllFound);
        await _meter.TimeAsync("older still", () => PressAsync("Older"), Found, AllFound);
        await _meter.TimeAsync("newer messages", () => PressAsync("Newer"), Found, AllFound);
        await _meter.TimeAsync("open a message", () => Rows.Nth(3).ClickAsync(), Dialog.Locator(".payload-whole"));
        await _meter.TimeAsync("find the same key", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Find same Key" }).ClickAsync(), Found, AllFound);
        await FindAsync("the oldest messages", () => Field("From").SelectOptionAsync("earliest"));
        await _meter.TimeAsync("next page", () => PressAsync("Next page"), Found, AllFound);
        await FindAsync("from an offset in the middle", async () =>
        {
            await Field("From").SelectOptionAsync("offset");
            await Field("Start at").FillAsync("150000");
        });
        await Field("From").SelectOptionAsync("latest");
        await FindAsync("a key", () => Field("Key").FillAsync("customer-4711"));
        await FindAsync("an id", () => Field("Id").FillAsync("order-77000"));
        await FindAsync("a header", () => Field("Header").FillAsync("trace:0000000b"));
        await FindAsync("a sender", () => Field("Sender").FillAsync("shop-3"));
        await FindAsync(
            "a text that one of the first messages has",
            () => Field("Text in payload").FillAsync(EverydayCluster.Coupon),
            Rows.Filter(new() { HasText = EverydayCluster.Coupon }));
        await FindAsync("a text that no message has", () => Field("Text in payload").FillAsync("nowhere"));
        await FindAsync("a time", () => Field("Until").FillAsync(
            DateTime.Now.AddSeconds(-15).ToString("yyyy-MM-ddTHH:mm:ss", CultureInfo.InvariantCulture)));
        await PressAsync("Clear filter");
        await AllFound.First.WaitForAsync();
        await _meter.TimeAsync("live messages", () => Section.GetByLabel("Live").CheckAsync(), Section.GetByText("received"));
        await _meter.WatchAsync("Messages, live");
        await _meter.TimeAsync("no live messages", () => Section.GetByLabel("Live").UncheckAsync(), AllFound);
        await _meter.TimeAsync("commands", () => PressAsync("As command"), Dialog.GetByText("Get-WiberMessage"));
        await CloseAsync();
        await PressAsync("Export");
        await _meter.TimeAsync("a file of 1,000 messages", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Save as file" }).ClickAsync(), Dialog.GetByText("1,000 messages saved"));
        await CloseAsync();
    }

    private async Task LargeMessagesAsync()
    {
        await FindAsync("messages of 1 MB", () => Field("Topic").FillAsync(EverydayCluster.Documents));
        await _meter.TimeAsync("open one of them", () => Rows.First.ClickAsync(), Dialog.Locator(".payload-whole"));
        await _meter.TimeAsync(
            "all of it", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Load all" }).ClickAsync(), Dialog.Locator(".json-fold"));
        await _meter.TimeAsync("unfold it", () => Dialog.GetByText("\"rows\":").ClickAsync(), Dialog.GetByRole(AriaRole.Button, new() { Name = "Show more" }));
        await CloseAsync();
    }

    private async Task WritingAsync()
    {
        await PressAsync("New message");
        ILocator write = _page.GetByRole(AriaRole.Form, new() { Name = "Message to publish" });
        await write.GetByLabel("Topic").FillAsync("reviews.created");
        await write.GetByLabel("Payload", new() { Exact = true }).FillAsync("by hand");
        await _meter.TimeAsync("publish", () => write.GetByRole(AriaRole.Button, new() { Name = "Publish" }).ClickAsync(), Toast("stored as"));
        await Rows.Filter(new() { HasText = "by hand" }).First.ClickAsync();
        await _meter.TimeAsync("send again", async () =>
        {
            await Dialog.GetByRole(AriaRole.Button, new() { Name = "Send again" }).ClickAsync();
            await write.GetByRole(AriaRole.Button, new() { Name = "Publish" }).ClickAsync();
        }, Toast("stored as"));
        await Rows.Filter(new() { HasText = "by hand" }).First.ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await _meter.TimeAsync("delete a message", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete message" }).ClickAsync(), Toast("deleted"));
        await PressAsync("Publish file");
        await Dialog.GetByLabel("File", new() { Exact = true }).SetInputFilesAsync(new FilePayload
        {
            Name = "lines.txt",
            MimeType = "text/plain",
            Buffer = Encoding.UTF8.GetBytes(string.Join('\n', Enumerable.Range(0, 1_000).Select(i => $"line {i}"))),
        });
        await _meter.TimeAsync("publish a file of 1,000 messages", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Publish file" }).ClickAsync(), Dialog.GetByText("1,000 messages stored."));
        await CloseAsync();
    }

    private async Task TopicsAsync()
    {
        await OpenAsync("Topics", Rows.Nth(EverydayCluster.TopicCount - 1));
        await _meter.WatchAsync("Topics");
        await _meter.TimeAsync("sort the topics", () => PressAsync("Messages"), Rows.First.GetByText(EverydayCluster.Orders));
        await _meter.TimeAsync("filter the topics", () => Section.GetByLabel("Filter the topics").FillAsync("orders.cr"), Section.GetByText("1 of "));
        await _meter.TimeAsync("open a topic", () => Section.GetByRole(AriaRole.Link, new() { Name = EverydayCluster.Orders }).ClickAsync(), Section.Locator(".about dd:visible"));
        await _meter.WatchAsync("A topic");
        await OpenAsync("Topics", Rows);
        await PressAsync("New topic");
        await Dialog.GetByLabel("Name").FillAsync("trial");
        await _meter.TimeAsync("make a topic", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Create topic" }).ClickAsync(), Section.GetByRole(AriaRole.Heading, new() { Name = "trial" }).And(_page.Locator(":visible")));
        await PressAsync("Settings");
        await Dialog.GetByLabel("Retention time").FillAsync("2d");
        await _meter.TimeAsync("change it", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync(), Section.Locator(".about", new() { HasText = "2d" }));
        await PressAsync("Empty");
        await _meter.TimeAsync("empty it", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete all messages" }).ClickAsync(), Toast("emptied"));
        await PressAsync("Delete");
        await _meter.TimeAsync("delete it", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete topic" }).ClickAsync(), Rows.Nth(10));
    }

    private async Task DeadLettersAsync()
    {
        await OpenAsync("Dead letters", Rows);
        await _meter.WatchAsync("Dead letters");
        await _meter.TimeAsync("open dead letters", () => Section.GetByRole(AriaRole.Link).First.ClickAsync(), Section.Locator(".letters tbody tr:visible"));
        await _meter.TimeAsync("open one", () => Rows.First.Locator(".row-open").ClickAsync(), Dialog.Locator(".payload-whole"));
        await CloseAsync();
        await Rows.First.GetByRole(AriaRole.Checkbox).CheckAsync();
        await _meter.TimeAsync("send it back", () => PressAsync("Send back"), Toast("sent back 1"));
        await Rows.First.GetByRole(AriaRole.Checkbox).CheckAsync();
        await PressAsync("Remove");
        await _meter.TimeAsync("remove one", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Remove" }).ClickAsync(), Toast("removed 1"));
    }

    private async Task GroupsAsync()
    {
        await OpenAsync("Groups", Rows);
        await _meter.WatchAsync("Groups");
        await _meter.TimeAsync("open a group", () => Section.GetByRole(AriaRole.Link, new() { Name = "analytics" }).ClickAsync(), Section.Locator(".about dd:visible"));
        await _meter.WatchAsync("A group");
        await _meter.TimeAsync("its lag of an hour", () => Section.GetByLabel("Time range").SelectOptionAsync("3600000"), Section.Locator(".plot .tick", new() { HasText = "−1 h" }));
        await PressAsync("Reset offsets");
        await Dialog.GetByLabel("Reset to").SelectOptionAsync("latest");
        await _meter.TimeAsync("reset it", () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Reset", Exact = true }).ClickAsync(), Toast("to latest in"));
    }

    private async Task SmallSectionsAsync()
    {
        await _page.GetByLabel("More sections").ClickAsync();
        await OpenAsync("Clients", Rows);
        await _meter.WatchAsync("Clients");
        await _meter.TimeAsync("filter the clients", () => Section.GetByLabel("Filter the clients").FillAsync("n1"), Section.GetByText("shown"));
        await OpenAsync("Chat", Section.Locator(".chat-status", new() { HasNotText = "Loading" }));
        await Section.GetByLabel("Message", new() { Exact = true }).FillAsync("good morning");
        await _meter.TimeAsync("say something", () => PressAsync("Send"), Section.Locator(".said").GetByText("good morning").Last);
        await OpenAsync("Time", Rows);
        await _meter.WatchAsync("Time");
        await _meter.TimeAsync("measure the clocks", () => PressAsync("Measure now"), Toast("measured all clocks"));
        await OpenAsync("Consensus", Section.Locator(".spacetime .tip"));
        await _meter.WatchAsync("Consensus");
        await _meter.TimeAsync("45 s of consensus", () => Section.GetByLabel("Time range").SelectOptionAsync("45000"), Section.Locator(".spacetime .tip"));
        await OpenAsync("Logs", Section.Locator(".log-line"));
        await _meter.WatchAsync("Logs");
        await _meter.TimeAsync("filter a log", () => Section.GetByLabel("Filter the log of n1").FillAsync("API"), Section.GetByText("lines").First);
    }

    private async Task NodesAsync()
    {
        await OpenAsync("Cluster", Section.Locator(".node[data-role=follower]"));
        string follower = (await Section.Locator(".node[data-role=follower]").First.GetAttributeAsync("data-node"))!;
        foreach ((string action, string done) in ((string, string)[])
            [("Isolate", "cut off from"), ("Heal", "healed"), ("Suspend", "suspended"), ("Resume", "resumed"), ("Make leader", "made leader")])
        {
            await _page.GetByLabel($"More actions for {follower}").ClickAsync();
            await PressAsync($"{action} {follower}");
            await _meter.TimeAsync(
                $"{action.ToLowerInvariant()}: a node",
                async () =>
                {
                    if (action is "Isolate" or "Suspend")
                    {
                        await Dialog.GetByRole(AriaRole.Button, new() { Name = action, Exact = true }).ClickAsync();
                    }
                },
                Toast(done));
        }
    }

    private Task OpenAsync(string section, ILocator shown) => _meter.TimeAsync(
        $"**{section}**",
        () => _page.GetByRole(AriaRole.Navigation).GetByRole(AriaRole.Link, new() { Name = section, Exact = true }).ClickAsync(),
        shown);

    /// <summary>Clears the filter, fills in another one and looks.</summary>
    private async Task FindAsync(string what, Func<Task> fill, ILocator? whole = null)
    {
        await PressAsync("Clear filter");
        await AllFound.First.WaitForAsync();
        await fill();
        await _meter.TimeAsync($"find {what}", () => PressAsync("Find"), Found, whole ?? AllFound);
    }

    private ILocator Field(string label) =>
        _page.GetByRole(AriaRole.Form, new() { Name = "Message filter" }).GetByLabel(label, new() { Exact = true });

    private Task PressAsync(string name) => Section.GetByRole(AriaRole.Button, new() { Name = name, Exact = true }).First.ClickAsync();

    private Task CloseAsync() => Dialog.GetByRole(AriaRole.Button, new() { Name = "Close", Exact = true }).ClickAsync();

    /// <summary>The newest report: those of before are gone by then, or say something else.</summary>
    private ILocator Toast(string text) => _page.Locator(".toast").Last.GetByText(text);
}
